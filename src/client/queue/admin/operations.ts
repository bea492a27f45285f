/** Describes and pauses a queue, for the SDK and the HTTP API alike. */
import { defaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { queueProblem } from "../../../core/model/queue-problems.ts";
import type { Admin } from "../../admin/admin.ts";
import type { ShareGroupDiagnosis } from "../../admin/share-offsets.ts";
import type { CallOptions } from "../../admin/types.ts";
import { DEAD_LETTER_KEY } from "../options.ts";
import { beforeOf, type LetterPage, letterPage, type PageRequest } from "./letter-pages.ts";
import {
  type Backlog,
  backlogsOf,
  letterOf,
  marksGroupOf,
  orIfDenied,
  type QueueClients,
} from "./letters.ts";
import { type LetterCount, needsReading, type OwnLetters } from "./own-letters.ts";
import type { PauseResult, QueueDeadLetter, QueueDescription, QueueJobs } from "./types.ts";

type Jobs = Pick<QueueDescription, "workers" | "jobs" | "partitions" | "problems" | "lost">;
type Letters = Pick<
  QueueDescription,
  "dead" | "deadComplete" | "deadBefore" | "lastErrors" | "problems"
>;

const PAUSED_KEY = "share.paused";
const LAST_ERRORS = 10;
const RIGHTS = { describe: "Describe", "describe-configs": "DescribeConfigs", read: "Read" };
const UNKNOWN_JOBS = { waiting: null, active: null, delayed: null };
/** Longer than a failover. Operators describe a queue during an outage, and should not wait for long. */
const PATIENT = { timeoutMs: 8_000 };

/** The setting is written in any case, because the broker that was asked may be behind. */
export async function setPaused(
  clients: QueueClients,
  groupId: string,
  isPaused: boolean,
): Promise<PauseResult> {
  const { admin } = clients;
  await workersOf(admin, groupId);
  const settings = clients.allows("describe-configs", "group", groupId)
    ? await settingsOf(admin, groupId).catch(orIfDenied(undefined))
    : undefined;
  const wasPaused =
    settings?.paused ??
    (await admin.diagnoseShareGroup(groupId)).problems?.some(({ reason }) => reason === "paused");
  await admin.alterGroupConfigs(groupId, { [PAUSED_KEY]: isPaused ? true : null });
  return { outcome: wasPaused === isPaused ? "nothing" : "done" };
}

/** A figure that an outage or a missing right hides is null, and a problem says why. */
export async function describeQueue(
  clients: QueueClients,
  groupId: string,
  own: OwnLetters,
): Promise<QueueDescription> {
  const { admin } = clients;
  const { deadLetterTopic, paused } = await settingsOf(admin, groupId);
  const [jobs, letters] = await Promise.all([
    jobsOf(admin, groupId),
    lettersOf(clients, groupId, deadLetterTopic, own),
  ]);
  const problems = [...jobs.problems, ...letters.problems];
  return { groupId, paused, ...jobs, deadLetterTopic, ...letters, problems };
}

async function lettersOf(
  clients: QueueClients,
  groupId: string,
  topic: string | null,
  own: OwnLetters,
): Promise<Letters> {
  try {
    const { backlogs, complete, count } = await countIn(clients, groupId, topic, own, PATIENT);
    // Describe on the group is enough to count the letters in its default topic.
    const readable = backlogs.filter((one) => clients.allows("read", "topic", one.topic));
    const page = await letterPage(clients, groupId, count === 0 ? [] : readable, {
      limit: LAST_ERRORS,
      show: letterOf,
    }).catch(orIfDenied({ letters: [] }));
    const counted = { dead: count, deadComplete: complete, deadBefore: beforeOf(backlogs) };
    return { ...counted, lastErrors: page.letters, problems: [] };
  } catch (thrown) {
    const { code, message } = toOttlaError(thrown);
    const isDenied = code.endsWith("_AUTHORIZATION_FAILED");
    const problem = queueProblem(
      isDenied ? "dead-letters-hidden" : "dead-letters-unreadable",
      `The dead letters cannot be counted: ${isDenied ? message : outageOf(thrown)}.`,
      topic ?? "",
    );
    return {
      dead: null,
      deadComplete: false,
      deadBefore: null,
      lastErrors: [],
      problems: [problem],
    };
  }
}

export async function countDead(
  clients: QueueClients,
  groupId: string,
  own: OwnLetters,
  call: CallOptions,
): Promise<LetterCount> {
  need(clients, "describe-configs", "group", groupId);
  const { deadLetterTopic } = await settingsOf(clients.admin, groupId);
  return await countIn(clients, groupId, deadLetterTopic, own, call);
}

async function countIn(
  clients: QueueClients,
  groupId: string,
  topic: string | null,
  own: OwnLetters,
  call: CallOptions,
): Promise<LetterCount> {
  if (topic !== null && topic !== defaultLetterTopic(groupId)) {
    need(clients, "describe", "topic", topic);
    need(clients, "describe", "group", marksGroupOf(groupId));
  }
  const backlogs = await backlogsOf(clients.admin, groupId, topic, call);
  for (const one of backlogs.filter(needsReading)) need(clients, "read", "topic", one.topic);
  return await own.count(clients, groupId, backlogs);
}

function need(clients: QueueClients, ...right: Parameters<QueueClients["allows"]>): void {
  if (clients.allows(...right)) return;
  const [operation, type, name] = right;
  const code = type === "topic" ? "TOPIC_AUTHORIZATION_FAILED" : "GROUP_AUTHORIZATION_FAILED";
  throw new OttlaError(code, `you need ${RIGHTS[operation]} on ${type} ${name}`);
}

export async function listDeadLetters<Letter extends QueueDeadLetter>(
  clients: QueueClients,
  groupId: string,
  request: PageRequest<Letter>,
): Promise<LetterPage<Letter>> {
  return await letterPage(clients, groupId, await queueBacklogs(clients.admin, groupId), request);
}

/** Throws GROUP_ID_NOT_FOUND unless the group is a share group, or has left a default dead-letter topic. */
export async function queueBacklogs(admin: Admin, groupId: string): Promise<Backlog[]> {
  try {
    await workersOf(admin, groupId);
  } catch (thrown) {
    if (toOttlaError(thrown).code !== "GROUP_ID_NOT_FOUND") throw thrown;
    const left = await backlogsOf(admin, groupId, null);
    if (left.length === 0) throw thrown;
    return left;
  }
  return await backlogsOf(admin, groupId, await letterTopicOf(admin, groupId));
}

/** A worker's user may lack DescribeConfigs. Its coordinator names the topic too, but only while it is up. */
async function letterTopicOf(admin: Admin, groupId: string): Promise<string | null> {
  try {
    return (await settingsOf(admin, groupId)).deadLetterTopic;
  } catch (thrown) {
    if (toOttlaError(thrown).code !== "GROUP_AUTHORIZATION_FAILED") throw thrown;
    const { deadLetterTopic } = await admin.diagnoseShareGroup(groupId);
    if (deadLetterTopic === null) throw thrown;
    return deadLetterTopic;
  }
}

async function jobsOf(admin: Admin, groupId: string): Promise<Jobs> {
  try {
    // The members are hidden if one of their topics is.
    const membersCount = await workersOf(admin, groupId, PATIENT).catch((thrown: unknown) => {
      if (toOttlaError(thrown).code === "TOPIC_AUTHORIZATION_FAILED") return null;
      throw thrown;
    });
    const diagnosis = await admin.diagnoseShareGroup(groupId, PATIENT);
    const workers = diagnosis.workers ?? membersCount;
    return { workers, ...countJobs(diagnosis), problems: diagnosis.problems ?? [] };
  } catch (thrown) {
    const message = `The group's coordinator is unavailable, so workers and jobs cannot be counted: ${outageOf(thrown)}.`;
    const problems = [queueProblem("coordinator-unavailable", message)];
    return { workers: null, jobs: UNKNOWN_JOBS, partitions: [], lost: null, problems };
  }
}

/** A sum is unknown if a partition is hidden or offline, even one that no worker has read yet. */
export function countJobs({
  partitions: offsets,
  problems,
}: ShareGroupDiagnosis): Pick<Jobs, "jobs" | "partitions" | "lost"> {
  const has = (wanted: string) => problems?.some(({ reason }) => reason === wanted) === true;
  const partitions = offsets
    .filter(({ startOffset }) => startOffset >= 0)
    .map(({ delayedCount: delayed = 0, lag, lockedCount: active = 0, partition, topic }) => {
      if (lag < 0) return { topic, partition, waiting: null, active: null, delayed };
      return { topic, partition, waiting: Math.max(0, lag - active - delayed), active, delayed };
    });
  if (has("topics-hidden")) return { jobs: UNKNOWN_JOBS, partitions, lost: null };
  const sum = (state: keyof QueueJobs): number =>
    partitions.reduce((all, one) => all + (one[state] ?? 0), 0);
  const isOffline = has("partition-offline") || partitions.some(({ waiting }) => waiting === null);
  const ofLeaders = isOffline ? UNKNOWN_JOBS : { waiting: sum("waiting"), active: sum("active") };
  const lost = problems && offsets.reduce((all, { lostCount }) => all + lostCount, 0);
  return { jobs: { ...ofLeaders, delayed: sum("delayed") }, partitions, lost };
}

/** Throws any error that does not come from an outage. */
function outageOf(thrown: unknown): string {
  const { message, retriable } = toOttlaError(thrown);
  if (retriable) return message;
  throw thrown;
}

/** Throws GROUP_ID_NOT_FOUND unless the group is a share group. */
async function workersOf(admin: Admin, groupId: string, call: CallOptions = {}): Promise<number> {
  const [group] = await admin.describeGroups([groupId], call);
  if (group?.type === "share") return group.members.length;
  throw new OttlaError("GROUP_ID_NOT_FOUND", `${groupId} is not a share group`);
}

export async function settingsOf(
  admin: Admin,
  groupId: string,
): Promise<Pick<QueueDescription, "deadLetterTopic" | "paused">> {
  const entries = await admin.describeGroupConfigs(groupId);
  const text = (name: string) => entries.find(({ key }) => key === name)?.value.trim();
  const isSetEmpty = entries.some(
    ({ key, source }) => key === DEAD_LETTER_KEY && source !== "DEFAULT_CONFIG",
  );
  return {
    deadLetterTopic: text(DEAD_LETTER_KEY) || (isSetEmpty ? defaultLetterTopic(groupId) : null),
    paused: text(PAUSED_KEY)?.toLowerCase() === "true",
  };
}
