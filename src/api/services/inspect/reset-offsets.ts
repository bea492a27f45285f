/** Plans an offset reset for a group, and commits it on request. */

import { keyOf, logOffsets, metadataIn } from "../../../client/admin/log-offsets.ts";
import type {
  Admin,
  GroupDescription,
  GroupPosition,
  GroupPositions,
  GroupType,
  TopicDescription,
  TopicPartition,
} from "../../../client/index.ts";
import { count } from "../../../core/base/text.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { done, nothingToDo, type Result } from "../../../core/model/outcome.ts";
import { findGroup, shownGroup } from "./group-facts.ts";
import {
  type PlannedOffset,
  planOffset,
  type ResetPartition,
  type ResetTarget,
  type TopicScope,
} from "./reset-plan.ts";
import { previewedOffsets, previewOf } from "./reset-preview.ts";

export interface WantedOffset extends TopicPartition {
  readonly offset?: number;
  /** Where the user named the partition, for errors. */
  readonly place?: string;
}

export interface Reset {
  readonly groupId: string;
  /** Describes those of the topics that exist. Default: `admin` asks any broker. */
  readonly findTopics?: (topics: readonly string[]) => Promise<readonly TopicDescription[]>;
  /** Default: every partition of the group's topics. */
  readonly scopes?: readonly TopicScope[] | undefined;
  /** Replaces `scopes` and `target`. */
  readonly offsets?: readonly WantedOffset[] | undefined;
  /** The `preview` of an earlier plan. It replaces all three. */
  readonly previewed?: string | undefined;
  readonly target: ResetTarget | undefined;
  readonly execute: boolean;
}

export interface ResetOffset extends PlannedOffset {
  readonly newLag: number;
  /** The offsets that the group will not read. Without a committed offset, from the log's start. */
  readonly skipped: number;
  /** The offsets that it will read again. */
  readonly repeated: number;
}

export interface ResetPlan extends Result {
  readonly offsets: readonly ResetOffset[];
  /** As `previewed`, it applies exactly this plan. */
  readonly preview: string;
  /** Whether "all topics" leaves out some that the caller may not describe. */
  readonly hasHiddenTopics: boolean;
}

/**
 * Rejects with NON_EMPTY_GROUP, with PREVIEW_OUTDATED, or with INVALID_REQUEST whose field is `to`,
 * `topics` or `previewed`.
 */
export async function resetOffsets(admin: Admin, reset: Reset): Promise<ResetPlan> {
  const { groupId, previewed, scopes, target } = reset;
  const { findTopics = (topics) => admin.listTopics({ topics }) } = reset;
  const named = previewed === undefined ? reset.offsets : previewedOffsets(previewed);
  const group = await findGroup(admin, groupId);
  checkEmpty(group);
  const type = group?.type ?? "classic";
  const standing = await admin.describeGroupPositions(groupId, { type });
  const committed = standing.positions;
  const mentioned = [...committed, ...(named ?? scopes ?? [])].map(({ topic }) => topic);
  const found = await findTopics([...mentioned, ...standing.topics]);
  const topics = new Map(found.map((topic) => [topic.name, topic]));
  const wanted =
    named ?? (scopes === undefined ? allOf(reset, standing, topics) : inScope(scopes, topics));
  if (previewed !== undefined && !wanted.every(metadataIn(topics))) throw outdated(groupId);
  const offsets = await planOf(admin, { wanted, committed, topics, target });
  const preview = previewOf(groupId, offsets, topics);
  // A repeated request finds its own work. A refusal would invite the user to shift the offsets again.
  const standsAt = new Map(committed.map((each) => [keyOf(each), each.offset]));
  const isRepeat =
    type !== "share" &&
    !offsets.some(isMove) &&
    named?.every((each) => standsAt.get(keyOf(each)) === each.offset);
  if (previewed !== undefined && preview !== previewed && !isRepeat) throw outdated(groupId);
  const change = {
    groupId,
    type,
    offsets,
    expected: previewed === undefined ? undefined : committed,
  };
  if (reset.execute)
    await commit(admin, change).catch((thrown) => explainFailure(admin, change, thrown));
  const hasHiddenTopics = standing.hasHiddenTopics && (named ?? scopes) === undefined;
  return { ...resultOf(change, reset.execute), offsets, preview, hasHiddenTopics };
}

interface Change {
  readonly groupId: string;
  readonly type: GroupType;
  readonly offsets: readonly ResetOffset[];
  /** The coordinator replaces only these offsets. */
  readonly expected: readonly GroupPosition[] | undefined;
}

function commit(admin: Admin, { expected, groupId, offsets, type }: Change): Promise<void> {
  if (type === "share") {
    return admin.alterShareGroupOffsets(
      groupId,
      offsets.map(({ newOffset: startOffset, partition, topic }) => ({
        topic,
        partition,
        startOffset,
      })),
    );
  }
  const before = new Map(expected?.map((each) => [keyOf(each), each]));
  const changes = offsets.map(({ newOffset, partition, topic }) => {
    const found = before.get(keyOf({ topic, partition }));
    const { metadata = "", offset = -1 } = found ?? {};
    // Any negative offset that a Kafka client has committed is listed as -1, and would never match.
    const isComparable = expected !== undefined && (found === undefined || offset >= 0);
    const replaces = isComparable ? { offset, metadata } : undefined;
    return { topic, partition, offset: newOffset, replaces };
  });
  return admin.alterGroupOffsets(groupId, changes);
}

/** The coordinator refuses each partition by itself, and an attempt may succeed without an answer. */
async function explainFailure(admin: Admin, change: Change, thrown: unknown): Promise<void> {
  const { groupId, offsets, type } = change;
  const { code, message, retriable } = toOttlaError(thrown);
  if (retriable) throw thrown;
  const { positions } = await admin.describeGroupPositions(groupId, { type });
  const now = new Map(positions.map((each) => [keyOf(each), each.offset]));
  const moves = offsets.filter(isMove);
  const made = moves.filter((each) => now.get(keyOf(each)) === each.newOffset).length;
  const isConflict = code === "INVALID_UPDATE_VERSION";
  if (made === 0) throw isConflict ? outdated(groupId) : thrown;
  if (isConflict && offsets.every((each) => now.get(keyOf(each)) === each.newOffset)) return;
  const text = `only ${made} of ${count(moves.length, "partition")} ${made === 1 ? "was" : "were"} reset: ${message}`;
  throw new OttlaError(code, text, { cause: thrown });
}

function isMove({ currentOffset, newOffset }: PlannedOffset): boolean {
  return currentOffset !== newOffset;
}

function resultOf({ offsets, type }: Change, isExecuted: boolean): Result {
  if (!isExecuted) return nothingToDo("This is a preview. Nothing was changed.");
  // A share group also forgets which records after its start offset are finished.
  if (type !== "share" && !offsets.some(isMove))
    return nothingToDo("The group already has these offsets.");
  return done(`Reset the offsets of ${count(offsets.length, "partition")}.`);
}

function outdated(groupId: string): OttlaError {
  const message = `nothing was reset: the offsets of group ${shownGroup(groupId)} or their topics have changed since the preview`;
  return new OttlaError("PREVIEW_OUTDATED", message, { field: "previewed" });
}

/** Fails before planning, although the broker checks this too. A missing group counts as empty. */
function checkEmpty(group: GroupDescription | undefined): void {
  if (group === undefined || group.state === "Empty") return;
  throw new OttlaError(
    "NON_EMPTY_GROUP",
    `group ${shownGroup(group.groupId)} is ${group.state} and has members (${group.members.length}); its offsets can be reset only while it has none`,
    { field: "group" },
  );
}

/** A partition without an offset belongs to the group too, unless the target is relative to that offset. */
function allOf(
  { groupId, target }: Reset,
  { hasHiddenTopics, positions, topics: subscribed }: GroupPositions,
  topics: ReadonlyMap<string, TopicDescription>,
): readonly TopicPartition[] {
  const names = new Set([...positions.map(({ topic }) => topic), ...subscribed]);
  const scopes = [...names]
    .filter((name) => topics.has(name))
    .map((topic) => ({ topic, partitions: undefined }));
  const isRelative = target?.type === "shift" || target?.type === "current";
  const all = isRelative ? positions : inScope(scopes, topics);
  if (all.length > 0) return all;
  const where = hasHiddenTopics ? " in the topics that you may describe" : "";
  const message = `group ${shownGroup(groupId)} has no committed offsets${where}`;
  throw new OttlaError("INVALID_REQUEST", message, { field: "topics" });
}

function inScope(
  scopes: readonly TopicScope[],
  topics: ReadonlyMap<string, TopicDescription>,
): readonly TopicPartition[] {
  const wanted = new Map<string, TopicPartition>();
  const whole = new Set<string>();
  for (const { partitions, topic } of scopes) {
    if (partitions === undefined && whole.has(topic)) continue;
    if (partitions === undefined) whole.add(topic);
    const all = topics.get(topic)?.partitions ?? [];
    for (const partition of partitions ?? (all.length > 0 ? all.keys() : [0])) {
      // Planning refuses it, so the rest does not matter.
      if (partition >= all.length) return [{ topic, partition }];
      wanted.set(keyOf({ topic, partition }), { topic, partition });
    }
  }
  return [...wanted.values()];
}

interface Planning {
  readonly wanted: readonly WantedOffset[];
  readonly committed: readonly GroupPosition[];
  readonly topics: ReadonlyMap<string, TopicDescription>;
  readonly target: ResetTarget | undefined;
}

async function planOf(admin: Admin, planning: Planning): Promise<readonly ResetOffset[]> {
  const { committed, target, topics, wanted } = planning;
  const metadataOf = metadataIn(topics);
  for (const one of wanted) {
    const size = topics.get(one.topic)?.partitions.length;
    if (metadataOf(one) !== undefined) continue;
    const where = one.place === undefined ? "" : `${one.place}: `;
    const message =
      size === undefined
        ? `topic ${one.topic} does not exist`
        : `topic ${one.topic} has no partition ${one.partition}; its partitions are 0 to ${size - 1}`;
    throw new OttlaError("UNKNOWN_TOPIC_OR_PARTITION", where + message, { field: "topic" });
  }
  const logs = await logOffsets(admin, wanted, metadataOf);
  const times = await atTimestamp(admin, wanted, target);
  const currents = new Map(committed.map((each) => [keyOf(each), each.offset]));
  return wanted.map((one) => {
    const log = logs.get(keyOf(one));
    if (log === undefined) {
      const message = `the leader of ${one.topic}-${one.partition} is not responding`;
      throw new OttlaError("LEADER_NOT_AVAILABLE", message);
    }
    const current = currents.get(keyOf(one)) ?? -1;
    const partition: ResetPartition = {
      topic: one.topic,
      partition: one.partition,
      committed: current < 0 ? null : current,
      logStart: log.start,
      logEnd: log.end,
      atTimestamp: times.get(keyOf(one)) ?? null,
    };
    const planned = planOffset(partition, target ?? { type: "offset", offset: one.offset ?? 0 });
    const move = planned.newOffset - Math.min(Math.max(current, log.start), log.end);
    const newLag = Math.max(0, log.end - planned.newOffset);
    return { ...planned, newLag, skipped: Math.max(0, move), repeated: Math.max(0, -move) };
  });
}

async function atTimestamp(
  admin: Admin,
  partitions: readonly TopicPartition[],
  target: ResetTarget | undefined,
): Promise<ReadonlyMap<string, number>> {
  if (target?.type !== "timestamp") return new Map();
  const { timestampMs } = target;
  const found = await admin.listOffsets(
    partitions.map(({ partition, topic }) => ({ topic, partition, offset: { timestampMs } })),
  );
  return new Map(found.flatMap((each) => (each.offset < 0 ? [] : [[keyOf(each), each.offset]])));
}
