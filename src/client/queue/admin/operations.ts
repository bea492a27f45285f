/** Describes and pauses a queue, for the SDK and the HTTP API alike. */
import { defaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { type QueueProblem, queueProblem } from "../../../core/model/queue-problems.ts";
import type { Admin } from "../../admin/admin.ts";
import type { CallOptions } from "../../admin/types.ts";
import { DEAD_LETTER_KEY } from "../options.ts";
import { type LetterPage, letterPage, type PageRequest } from "./letter-pages.ts";
import {
  type Backlog,
  backlogsOf,
  deadCount,
  letterOf,
  orIfDenied,
  type QueueClients,
} from "./letters.ts";
import type { QueueDeadLetter, QueueDescription } from "./types.ts";

type Jobs = Pick<QueueDescription, "workers" | "partitions" | "problems" | "lost">;

const PAUSED_KEY = "share.paused";
const LAST_ERRORS = 10;
/** Longer than a failover. Operators describe a queue during an outage, and should not wait for long. */
const PATIENT = { timeoutMs: 8_000 };

export async function setPaused(admin: Admin, groupId: string, isPaused: boolean): Promise<void> {
  await workersOf(admin, groupId);
  await admin.alterGroupConfigs(groupId, { [PAUSED_KEY]: isPaused ? true : null });
}

/** A part of the cluster that is down becomes a problem of the queue, not an error. */
export async function describeQueue(
  clients: QueueClients,
  groupId: string,
): Promise<QueueDescription> {
  const { admin } = clients;
  const { deadLetterTopic, paused } = await settingsOf(admin, groupId);
  const [jobs, letters] = await Promise.all([
    jobsOf(admin, groupId, paused),
    lettersOf(clients, groupId, deadLetterTopic),
  ]);
  const problems = [...jobs.problems, ...letters.problems];
  return { groupId, paused, ...jobs, deadLetterTopic, ...letters, problems };
}

async function lettersOf(
  clients: QueueClients,
  groupId: string,
  topic: string | null,
): Promise<Pick<QueueDescription, "dead" | "lastErrors" | "problems">> {
  try {
    const backlogs = await backlogsOf(clients.admin, groupId, topic, PATIENT);
    const page = await letterPage(clients, groupId, backlogs, {
      limit: LAST_ERRORS,
      show: letterOf,
    }).catch((thrown: unknown) => {
      // Describe on the group is enough to count the letters in its default topic.
      if (backlogs.some((one) => one.topic !== defaultLetterTopic(groupId))) throw thrown;
      return orIfDenied({ letters: [] })(thrown);
    });
    return { dead: deadCount(backlogs), lastErrors: page.letters, problems: [] };
  } catch (thrown) {
    const message = `The dead letters cannot be counted: ${outageOf(thrown)}.`;
    const problems = [queueProblem("dead-letters-unreadable", message, topic ?? "")];
    return { dead: 0, lastErrors: [], problems };
  }
}

export async function countDead(admin: Admin, groupId: string, call: CallOptions): Promise<number> {
  const { deadLetterTopic } = await settingsOf(admin, groupId);
  return deadCount(await backlogsOf(admin, groupId, deadLetterTopic, call));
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

async function jobsOf(admin: Admin, groupId: string, isPaused: boolean): Promise<Jobs> {
  try {
    const membersCount = await workersOf(admin, groupId, PATIENT);
    const diagnosis = await admin.diagnoseShareGroup(groupId, PATIENT);
    const { partitions: offsets, problems } = diagnosis;
    const workers = diagnosis.workers ?? membersCount;
    const partitions = offsets
      .filter(({ startOffset }) => startOffset >= 0)
      .map(({ delayedCount: delayed = 0, lag, lockedCount: active = 0, partition, topic }) => {
        if (lag < 0) return { topic, partition, waiting: null, active: null, delayed };
        return { topic, partition, waiting: Math.max(0, lag - active - delayed), active, delayed };
      });
    if (problems !== null) {
      const lost = offsets.reduce((sum, { lostCount }) => sum + lostCount, 0);
      return { workers, partitions, lost, problems };
    }
    // Older brokers report no problems, but these two are plain to see.
    const plain: QueueProblem[] = [];
    if (isPaused) plain.push(queueProblem("paused", "The queue is paused."));
    else if (workers === 0 && partitions.some(({ waiting }) => waiting)) {
      plain.push(queueProblem("no-workers", "Jobs are waiting, and the queue has no worker."));
    }
    return { workers, partitions, lost: null, problems: plain };
  } catch (thrown) {
    const message = `The group's coordinator is unavailable, so workers and jobs cannot be counted: ${outageOf(thrown)}.`;
    const problems = [queueProblem("coordinator-unavailable", message)];
    return { workers: 0, partitions: [], lost: null, problems };
  }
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

async function settingsOf(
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
