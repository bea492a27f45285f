/** Collects the state of a group from its coordinator and from the partition leaders. */

import { fewAtOnce } from "../../../client/admin/few-at-once.ts";
import {
  keyOf,
  LEADER_MS,
  type LogOffsets,
  logOffsets,
  metadataIn,
} from "../../../client/admin/log-offsets.ts";
import {
  type BlockingTransaction,
  findOffsetsHolder,
  findUnread,
} from "../../../client/admin/open-transactions.ts";
import type {
  Admin,
  GroupDescription,
  GroupMemberDescription,
  GroupPositions,
  PartitionDescription,
  TopicDescription,
  TopicPartition,
  TransactionListing,
} from "../../../client/index.ts";
import { compareText } from "../../../core/base/text.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import { printable } from "./wording.ts";

/** How long records may wait at an offset that does not move: three auto-commit intervals. */
export const STALLED_MS = 15_000;

export interface GroupPartition extends TopicPartition {
  /** Null if no offset is committed. In a share group, the start offset. */
  readonly currentOffset: number | null;
  /** Leader epoch of the last record before the offset; null if unknown. */
  readonly leaderEpoch: number | null;
  /** When it was committed, ms since 1970. */
  readonly committedAtMs: number | null;
  /** Commits since this time have repeated the offset. Undefined if the coordinator does not say. */
  readonly unchangedSinceMs?: number | undefined;
  /** Whether the commit at that time is known to have raised the offset. */
  readonly hasAdvanced?: boolean | undefined;
  /** Set if the unread records are younger than `STALLED_MS`. */
  readonly isRecent?: boolean;
  /** Null if no leader responds. */
  readonly logStartOffset: number | null;
  readonly logEndOffset: number | null;
  /**
   * In offsets, from the next record that is not a marker or aborted; null if the log end offset is
   * unknown, or if there are records and no committed offset. In a share group, the unfinished offsets.
   */
  readonly lag: number | null;
  /** The open transaction that starts where the group would read next. */
  readonly blockedBy?: BlockingTransaction | undefined;
  /** The member that owns the partition. Null in a share group, whose partitions have no owner. */
  readonly member: GroupMemberDescription | null;
  /** Undefined if the partition or the topic does not exist. */
  readonly metadata: PartitionDescription | undefined;
}

export interface GroupFacts {
  readonly group: GroupDescription;
  /**
   * Partitions with a committed offset or an owner, and the others of the group's topics unless they are
   * empty. Sorted by topic and number.
   */
  readonly partitions: readonly GroupPartition[];
  /** Whether the group also reads topics that the caller may not describe. */
  readonly hasHiddenTopics?: boolean;
  /** The committed offsets that have metadata. */
  readonly commits?: readonly { readonly offset: number; readonly metadata: string }[];
  /** Partitions of topics that members subscribed to. */
  readonly subscribed: readonly TopicDescription[];
  /** Topics that members subscribed to and that do not exist. */
  readonly unknownTopics: readonly string[];
  /** The open transaction that has offsets of the group. Only `factsToExplain` looks for it. */
  readonly offsetsHolder?: TransactionListing | undefined;
  /** A share group's settings. Only `factsToExplain` reads them. */
  readonly locks?: { readonly windowCount: number; readonly durationMs: number } | undefined;
  readonly isPaused?: boolean;
}

/** Undefined if the group does not exist. */
export async function findGroup(
  admin: Admin,
  groupId: string,
): Promise<GroupDescription | undefined> {
  try {
    return (await admin.describeGroups([groupId]))[0];
  } catch (thrown) {
    if (toOttlaError(thrown).code !== "GROUP_ID_NOT_FOUND") throw thrown;
    return undefined;
  }
}

interface Standing extends GroupPositions {
  readonly group: GroupDescription;
}

/** Rejects with GROUP_ID_NOT_FOUND. */
export async function groupFacts(
  admin: Admin,
  groupIds: readonly string[],
  nowMs = Date.now(),
): Promise<readonly GroupFacts[]> {
  const groups = await admin.describeGroups(groupIds);
  return await withLogs(admin, await fewAtOnce(groups, (group) => standingOf(admin, group)), nowMs);
}

/** For a list. A group that was just deleted, is hidden or has lost its coordinator is left out. */
export async function availableFacts(
  admin: Admin,
  groupIds: readonly string[],
  { nowMs, timeoutMs }: { readonly nowMs: number; readonly timeoutMs: number },
): Promise<readonly GroupFacts[]> {
  const describe = (ids: readonly string[]) =>
    admin.describeGroups(ids, { timeoutMs }).catch(ifUnavailable);
  const groups =
    (await describe(groupIds)) ??
    (await fewAtOnce(groupIds, (id) => describe([id]))).flatMap((found) => found ?? []);
  const standings = await fewAtOnce(groups, (group) =>
    standingOf(admin, group, timeoutMs).catch(ifUnavailable),
  );
  const known = standings.filter((each) => each !== undefined);
  return known.length === 0
    ? []
    : ((await withLogs(admin, known, nowMs).catch(ifUnavailable)) ?? []);
}

function ifUnavailable(thrown: unknown): undefined {
  const { code, retriable } = toOttlaError(thrown);
  if (retriable || code === "GROUP_ID_NOT_FOUND" || code.endsWith("_AUTHORIZATION_FAILED")) return;
  throw thrown;
}

async function standingOf(
  admin: Admin,
  group: GroupDescription,
  timeoutMs?: number,
): Promise<Standing> {
  const { groupId, type } = group;
  return { group, ...(await admin.describeGroupPositions(groupId, { type, timeoutMs })) };
}

async function withLogs(
  admin: Admin,
  standings: readonly Standing[],
  nowMs: number,
): Promise<readonly GroupFacts[]> {
  const named = await admin.listTopics({ topics: standings.flatMap(topicsNamedBy) });
  const topics = new Map(named.map((topic) => [topic.name, topic]));
  const wanted = new Map<string, TopicPartition>();
  for (const standing of standings) {
    for (const each of partitionsOf(standing, topics)) wanted.set(keyOf(each), each);
  }
  const logs = await logOffsets(admin, [...wanted.values()], metadataIn(topics));
  const facts = standings.map((standing) => factsOf(standing, { topics, logs }));
  return await withRecency(admin, await withTransactions(admin, facts), nowMs);
}

/** An offset that has rested for long is no sign of a stall if its next record has only just arrived. */
async function withRecency(
  admin: Admin,
  facts: readonly GroupFacts[],
  nowMs: number,
): Promise<readonly GroupFacts[]> {
  const timestampMs = Math.max(0, Math.floor(nowMs - STALLED_MS));
  const resting = facts
    .flatMap(({ partitions }) => partitions)
    .filter(({ lag, member }) => member !== null && (lag ?? 0) > 0)
    .filter((one) => (one.unchangedSinceMs ?? one.committedAtMs ?? 0) < timestampMs);
  if (resting.length === 0) return facts;
  const queries = new Map(
    resting.map(({ partition, topic }) => [
      keyOf({ topic, partition }),
      { topic, partition, offset: { timestampMs } },
    ]),
  );
  const found = await admin
    .listOffsets([...queries.values()], { timeoutMs: LEADER_MS })
    .catch(ifUnavailable);
  const firstRecent = new Map(found?.map((each) => [keyOf(each), each.offset]));
  const recent = new Set(
    resting.filter((one) => {
      const offset = firstRecent.get(keyOf(one)) ?? -1;
      return offset >= 0 && offset <= (one.logEndOffset ?? 0) - (one.lag ?? 0);
    }),
  );
  const marked = (one: GroupPartition) => (recent.has(one) ? { ...one, isRecent: true } : one);
  return facts.map((each) => ({ ...each, partitions: each.partitions.map(marked) }));
}

/** Like `groupFacts`, with the facts that only an explanation needs. */
export async function factsToExplain(
  admin: Admin,
  groupIds: readonly string[],
  { readsSettings = true, nowMs = Date.now() } = {},
): Promise<readonly GroupFacts[]> {
  const all: GroupFacts[] = [];
  for (const facts of await groupFacts(admin, groupIds, nowMs)) {
    if (facts.group.type === "share") {
      all.push(await withLocks(admin, facts, readsSettings));
      continue;
    }
    const offsetsHolder = await findOffsetsHolder(admin, facts.group.groupId, LEADER_MS);
    all.push({ ...facts, offsetsHolder });
  }
  return all;
}

async function withLocks(
  admin: Admin,
  facts: GroupFacts,
  readsSettings: boolean,
): Promise<GroupFacts> {
  const { group } = facts;
  // Read after the log end offsets, so that records appended in between do not look finished.
  const latest = await admin.describeGroupPositions(group.groupId, { type: group.type });
  const positions = new Map(latest.positions.map((each) => [keyOf(each), each]));
  const partitions = facts.partitions.map((one) => {
    const { lag = -1, offset = -1 } = positions.get(keyOf(one)) ?? {};
    return lag < 0 || offset < 0 ? one : { ...one, currentOffset: offset, lag };
  });
  if (!readsSettings) return { ...facts, partitions };
  const entries = await admin.describeGroupConfigs(group.groupId).catch((thrown: unknown) => {
    if (toOttlaError(thrown).code !== "GROUP_AUTHORIZATION_FAILED") throw thrown;
    return undefined;
  });
  const setting = (name: string): number => Number(entries?.find(({ key }) => key === name)?.value);
  const locks = entries && {
    windowCount: setting("share.partition.max.record.locks"),
    durationMs: setting("share.record.lock.duration.ms"),
  };
  const isPaused = entries?.some(
    ({ key, value }) => key === "share.paused" && /true/i.test(value ?? ""),
  );
  return { ...facts, partitions, locks, isPaused: isPaused === true };
}

async function withTransactions(
  admin: Admin,
  facts: readonly GroupFacts[],
): Promise<readonly GroupFacts[]> {
  // A member that starts at an open transaction has no offset to commit yet.
  const offsetOf = (one: GroupPartition): number => one.currentOffset ?? one.logStartOffset ?? 0;
  const behind = facts
    .filter(({ group }) => group.type !== "share")
    .flatMap(({ partitions }) => partitions)
    .filter((one) => offsetOf(one) < (one.logEndOffset ?? 0));
  const queries = behind.map((one) => ({
    topic: one.topic,
    partition: one.partition,
    offset: offsetOf(one),
  }));
  const found = await findUnread(admin, queries, LEADER_MS);
  const unread = new Map(behind.map((one, index) => [one, found[index]]));
  const corrected = (one: GroupPartition): GroupPartition => {
    const { blockedBy, nextOffset } = unread.get(one) ?? {};
    if (nextOffset === undefined) return one;
    const unreadCount = Math.max(0, (one.logEndOffset ?? 0) - nextOffset);
    return { ...one, lag: one.lag === null && unreadCount > 0 ? null : unreadCount, blockedBy };
  };
  return facts.map((each) => ({ ...each, partitions: each.partitions.map(corrected) }));
}

/** Partitions with a committed offset, an owner or a subscription, sorted by topic and number. */
function partitionsOf(
  { group: { members }, positions, topics: subscribed }: Standing,
  topics: Surroundings["topics"],
): readonly TopicPartition[] {
  const others = subscribed.flatMap(
    (topic) => topics.get(topic)?.partitions.map(({ partition }) => ({ topic, partition })) ?? [],
  );
  const names = new Map<string, TopicPartition>();
  for (const { partition, topic } of [...positions, ...members.flatMap(ownedBy), ...others]) {
    names.set(keyOf({ topic, partition }), { topic, partition });
  }
  return [...names.values()].sort(byName);
}

function topicsNamedBy({ group: { members }, positions, topics }: Standing): readonly string[] {
  const partitions = [...positions, ...members.flatMap(ownedBy)];
  return [
    ...topics,
    ...members.flatMap((each) => each.topics),
    ...partitions.map(({ topic }) => topic),
  ];
}

function ownedBy({ assignment, revoking = [] }: GroupMemberDescription): readonly TopicPartition[] {
  return [...assignment, ...revoking];
}

interface Surroundings {
  readonly topics: ReadonlyMap<string, TopicDescription>;
  readonly logs: ReadonlyMap<string, LogOffsets>;
}

function factsOf(standing: Standing, { logs, topics }: Surroundings): GroupFacts {
  const { group, hasHiddenTopics, positions: offsets } = standing;
  const metadataOf = metadataIn(topics);
  const committed = new Map(offsets.map((each) => [keyOf(each), each]));
  const members = new Map(
    group.members.flatMap((member) => ownedBy(member).map((each) => [keyOf(each), member])),
  );
  const all = partitionsOf(standing, topics).map(({ partition, topic }): GroupPartition => {
    const key = keyOf({ topic, partition });
    const offset = committed.get(key);
    const currentOffset = offset === undefined || offset.offset < 0 ? null : offset.offset;
    const { end: logEndOffset = null, start: logStartOffset = null } = logs.get(key) ?? {};
    const isShared = group.type === "share";
    const unfinished = offset?.lag === undefined || offset.lag < 0 ? null : offset.lag;
    // Without an offset, the group's start depends on its clients, unless there are no records.
    const from = currentOffset ?? (logStartOffset === logEndOffset ? logEndOffset : null);
    const lag = from === null || logEndOffset === null ? null : Math.max(0, logEndOffset - from);
    return {
      topic,
      partition,
      currentOffset,
      leaderEpoch: offset === undefined || offset.leaderEpoch < 0 ? null : offset.leaderEpoch,
      committedAtMs: currentOffset === null ? null : (offset?.commitTimestampMs ?? null),
      unchangedSinceMs: offset?.unchangedSinceMs,
      hasAdvanced: offset?.hasAdvanced,
      logStartOffset,
      logEndOffset,
      lag: isShared ? unfinished : lag,
      member: isShared ? null : (members.get(key) ?? null),
      metadata: metadataOf({ topic, partition }),
    };
  });
  const partitions = all.filter(
    (one) => one.lag !== 0 || one.member !== null || committed.has(keyOf(one)),
  );
  const wantedTopics = [...new Set(group.members.flatMap((member) => member.topics))].sort(
    compareText,
  );
  const subscribed = wantedTopics.flatMap((name) => topics.get(name) ?? []);
  const unknownTopics = wantedTopics.filter((name) => !topics.has(name));
  const commits = offsets.flatMap(({ metadata, offset }) =>
    metadata ? [{ offset, metadata }] : [],
  );
  return { group, partitions, hasHiddenTopics, commits, subscribed, unknownTopics };
}

/** The empty id, which old Java clients use by default, is shown as it is typed in a shell. */
export function shownGroup(groupId: string): string {
  return groupId === "" ? '""' : printable(groupId);
}

function byName(left: TopicPartition, right: TopicPartition): number {
  if (left.topic !== right.topic) return left.topic < right.topic ? -1 : 1;
  return left.partition - right.partition;
}
