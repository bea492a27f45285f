/** Collects the state of a group from its coordinator and from the partition leaders. */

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
  PartitionDescription,
  TopicDescription,
  TopicPartition,
  TransactionListing,
} from "../../../client/index.ts";
import { compareText } from "../../../core/base/text.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import { printable } from "./wording.ts";

export interface GroupPartition extends TopicPartition {
  /** Null if no offset is committed. In a share group, the start offset. */
  readonly currentOffset: number | null;
  /** Leader epoch of the last record before the offset; null if unknown. */
  readonly leaderEpoch: number | null;
  /** When it was committed, ms since 1970. */
  readonly committedAtMs: number | null;
  /** Null if no leader responds. */
  readonly logStartOffset: number | null;
  readonly logEndOffset: number | null;
  /**
   * In offsets, from the next record that is not a marker or aborted; null if the committed offset or
   * the log end offset is unknown. In a share group, the offsets that are not finished.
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
  /** Partitions with a committed offset or an owner, sorted by topic and number. */
  readonly partitions: readonly GroupPartition[];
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
}

/** A committed offset, or a share group's start offset with its lag. -1 means unknown. */
export interface GroupPosition extends TopicPartition {
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly commitTimestampMs?: number;
  readonly lag?: number;
  readonly metadata?: string;
}

export async function groupPositions(
  admin: Admin,
  { groupId, type }: Pick<GroupDescription, "groupId" | "type">,
): Promise<readonly GroupPosition[]> {
  if (type !== "share") return await admin.listGroupOffsets(groupId);
  const offsets = await admin.listShareGroupOffsets(groupId);
  return offsets.map(({ startOffset, ...each }) => ({ ...each, offset: startOffset }));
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

/** How many groups have their offsets fetched at a time. */
const AT_ONCE_COUNT = 20;

/** Rejects with GROUP_ID_NOT_FOUND. */
export async function groupFacts(
  admin: Admin,
  groupIds: readonly string[],
): Promise<readonly GroupFacts[]> {
  const groups = await admin.describeGroups(groupIds);
  const topics = new Map((await admin.listTopics()).map((topic) => [topic.name, topic]));
  const offsets: (readonly GroupPosition[])[] = [];
  for (let at = 0; at < groups.length; at += AT_ONCE_COUNT) {
    const some = groups.slice(at, at + AT_ONCE_COUNT);
    const asked = some.map((group) => groupPositions(admin, group));
    offsets.push(...(await Promise.all(asked)));
  }
  const metadataOf = metadataIn(topics);
  const wanted = new Map<string, TopicPartition>();
  for (const [index, group] of groups.entries()) {
    for (const each of partitionsOf(group, offsets[index] ?? [])) wanted.set(keyOf(each), each);
  }
  const logs = await logOffsets(admin, [...wanted.values()], metadataOf);
  const facts = groups.map((group, at) => factsOf(group, offsets[at] ?? [], { topics, logs }));
  return await withTransactions(admin, facts);
}

/** Like `groupFacts`, with the facts that only an explanation needs. */
export async function factsToExplain(
  admin: Admin,
  groupIds: readonly string[],
  { readsSettings = true } = {},
): Promise<readonly GroupFacts[]> {
  const all: GroupFacts[] = [];
  for (const facts of await groupFacts(admin, groupIds)) {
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
  const positions = new Map(
    (await groupPositions(admin, group)).map((each) => [keyOf(each), each]),
  );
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
  return { ...facts, partitions, locks };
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
    const lag = one.lag === null ? null : Math.max(0, (one.logEndOffset ?? 0) - nextOffset);
    return { ...one, lag, blockedBy };
  };
  return facts.map((each) => ({ ...each, partitions: each.partitions.map(corrected) }));
}

/** Partitions with a committed offset or an owner, sorted by topic and number. */
function partitionsOf(
  { members }: GroupDescription,
  offsets: readonly GroupPosition[],
): readonly TopicPartition[] {
  const names = new Map<string, TopicPartition>();
  for (const { partition, topic } of [...offsets, ...members.flatMap(ownedBy)]) {
    names.set(keyOf({ topic, partition }), { topic, partition });
  }
  return [...names.values()].sort(byName);
}

function ownedBy({ assignment, revoking = [] }: GroupMemberDescription): readonly TopicPartition[] {
  return [...assignment, ...revoking];
}

interface Surroundings {
  readonly topics: ReadonlyMap<string, TopicDescription>;
  readonly logs: ReadonlyMap<string, LogOffsets>;
}

function factsOf(
  group: GroupDescription,
  offsets: readonly GroupPosition[],
  { logs, topics }: Surroundings,
): GroupFacts {
  const metadataOf = metadataIn(topics);
  const committed = new Map(offsets.map((each) => [keyOf(each), each]));
  const members = new Map(
    group.members.flatMap((member) => ownedBy(member).map((each) => [keyOf(each), member])),
  );
  const partitions = partitionsOf(group, offsets).map(({ partition, topic }): GroupPartition => {
    const key = keyOf({ topic, partition });
    const offset = committed.get(key);
    const currentOffset = offset === undefined || offset.offset < 0 ? null : offset.offset;
    const { end: logEndOffset = null, start: logStartOffset = null } = logs.get(key) ?? {};
    const isShared = group.type === "share";
    const unfinished = offset?.lag === undefined || offset.lag < 0 ? null : offset.lag;
    const lag =
      currentOffset === null || logEndOffset === null
        ? null
        : Math.max(0, logEndOffset - currentOffset);
    return {
      topic,
      partition,
      currentOffset,
      leaderEpoch: offset === undefined || offset.leaderEpoch < 0 ? null : offset.leaderEpoch,
      committedAtMs: currentOffset === null ? null : (offset?.commitTimestampMs ?? null),
      logStartOffset,
      logEndOffset,
      lag: isShared ? unfinished : lag,
      member: isShared ? null : (members.get(key) ?? null),
      metadata: metadataOf({ topic, partition }),
    };
  });
  const wantedTopics = [...new Set(group.members.flatMap((member) => member.topics))].sort(
    compareText,
  );
  const subscribed = wantedTopics.flatMap((name) => topics.get(name) ?? []);
  const unknownTopics = wantedTopics.filter((name) => !topics.has(name));
  const commits = offsets.flatMap(({ metadata, offset }) =>
    metadata ? [{ offset, metadata }] : [],
  );
  return { group, partitions, commits, subscribed, unknownTopics };
}

/** The empty id, which old Java clients use by default, is shown as it is typed in a shell. */
export function shownGroup(groupId: string): string {
  return groupId === "" ? '""' : printable(groupId);
}

function byName(left: TopicPartition, right: TopicPartition): number {
  if (left.topic !== right.topic) return left.topic < right.topic ? -1 : 1;
  return left.partition - right.partition;
}
