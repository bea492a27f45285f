/** Describes and pauses a queue, for the SDK and the HTTP API alike. */
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { type QueueProblem, queueProblem } from "../../../core/model/queue-problems.ts";
import { givenUpCount } from "../../../core/model/share-state.ts";
import type { Admin } from "../../admin/admin.ts";
import type { CallOptions } from "../../admin/types.ts";
import { DEAD_LETTER_KEY } from "../options.ts";
import { type LetterPage, letterPage, type PageRequest } from "./letter-pages.ts";
import { type Backlog, backlogsOf, letterOf, type QueueClients } from "./letters.ts";
import type { QueueDeadLetter, QueueDescription, QueueGivenUpRange } from "./types.ts";

type Jobs = Pick<QueueDescription, "workers" | "partitions" | "problems" | keyof typeof UNCOUNTED>;

const UNCOUNTED = { lost: null, givenUp: null, givenUpRanges: [] } as const;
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

/** Cuts off what retention has removed, so that each range can be read. */
async function withinLogs(
  admin: Admin,
  ranges: readonly QueueGivenUpRange[],
): Promise<readonly QueueGivenUpRange[]> {
  if (ranges.length === 0) return [];
  const queries = new Map(
    ranges.map(({ partition, topic }) => [
      `${topic} ${partition}`,
      { topic, partition, offset: "beginning" } as const,
    ]),
  );
  // A partition without a leader is among the queue's problems, and its ranges stay whole.
  const starts = await admin.listOffsets([...queries.values()], PATIENT).catch(() => []);
  return ranges.flatMap((range) => {
    const { count, lastOffset, partition, topic } = range;
    const start = starts.find((each) => each.topic === topic && each.partition === partition);
    const firstOffset = Math.max(range.firstOffset, start?.offset ?? 0);
    const length = lastOffset + 1 - firstOffset;
    return length > 0 ? [{ ...range, firstOffset, count: Math.min(count, length) }] : [];
  });
}

async function lettersOf(
  clients: QueueClients,
  groupId: string,
  topic: string | null,
): Promise<Pick<QueueDescription, "dead" | "lastErrors" | "problems">> {
  try {
    const backlogs = topic === null ? [] : await backlogsOf(clients.admin, groupId, topic, PATIENT);
    const page = await letterPage(clients, groupId, backlogs, {
      limit: LAST_ERRORS,
      show: letterOf,
    });
    return { dead: deadCount(backlogs), lastErrors: page.letters, problems: [] };
  } catch (thrown) {
    const message = `The dead letters cannot be counted: ${outageOf(thrown)}.`;
    const problems = [queueProblem("dead-letters-unreadable", message, topic ?? "")];
    return { dead: 0, lastErrors: [], problems };
  }
}

/** Null for a queue without a dead-letter topic. */
export async function countDead(
  admin: Admin,
  groupId: string,
  call: CallOptions,
): Promise<number | null> {
  const { deadLetterTopic: topic } = await settingsOf(admin, groupId);
  return topic === null ? null : deadCount(await backlogsOf(admin, groupId, topic, call));
}

export async function listDeadLetters<Letter extends QueueDeadLetter>(
  clients: QueueClients,
  groupId: string,
  request: PageRequest<Letter>,
): Promise<LetterPage<Letter>> {
  const { admin } = clients;
  const backlogs = await backlogsOf(admin, groupId, await deadLetterTopicOf(admin, groupId));
  return await letterPage(clients, groupId, backlogs, request);
}

export async function deadLetterTopicOf(admin: Admin, groupId: string): Promise<string> {
  await workersOf(admin, groupId);
  const { deadLetterTopic } = await settingsOf(admin, groupId);
  if (deadLetterTopic !== null) return deadLetterTopic;
  throw new OttlaError("INVALID_REQUEST", `share group ${groupId} has no dead-letter topic`);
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
      const ranges = offsets.flatMap(({ givenUp = [], partition, topic }) =>
        givenUp.map((range) => ({ topic, partition, ...range })),
      );
      const givenUpRanges = await withinLogs(admin, ranges);
      return { workers, partitions, lost, givenUp: givenUpCount(ranges), givenUpRanges, problems };
    }
    // Older brokers report no problems, but these two are plain to see.
    const plain: QueueProblem[] = [];
    if (isPaused) plain.push(queueProblem("paused", "The queue is paused."));
    else if (workers === 0 && partitions.some(({ waiting }) => waiting)) {
      plain.push(queueProblem("no-workers", "Jobs are waiting, and the queue has no worker."));
    }
    return { workers, partitions, ...UNCOUNTED, problems: plain };
  } catch (thrown) {
    const message = `The group's coordinator is unavailable, so workers and jobs cannot be counted: ${outageOf(thrown)}.`;
    const problems = [queueProblem("coordinator-unavailable", message)];
    return { workers: 0, partitions: [], ...UNCOUNTED, problems };
  }
}

/** Throws any error that does not come from an outage. */
function outageOf(thrown: unknown): string {
  const { message, retriable } = toOttlaError(thrown);
  if (retriable) return message;
  throw thrown;
}

function deadCount(backlogs: readonly Backlog[]): number {
  return backlogs.reduce((sum, { from, sent, to }) => sum + to - from - sent.size, 0);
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
  return {
    deadLetterTopic: text(DEAD_LETTER_KEY) || null,
    paused: text(PAUSED_KEY)?.toLowerCase() === "true",
  };
}
