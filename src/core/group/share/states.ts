/**
 * The stored state of share partitions: reads and writes by partition leaders, and an operator's
 * changes. Each method changes the group in memory, and adds to `records` what must be proposed.
 */

import { type ProposedRecord, recordBytes } from "../../coordinator/proposal-queue.ts";
import {
  type LeaderEpoch,
  NONE,
  type Offset,
  type TopicId,
  type TopicPartition,
} from "../../model/ids.ts";
import { LIMITS } from "../../model/limits.ts";
import {
  NO_SHARE_STATE,
  type SharePartitionState,
  type ShareStateReadResult,
  type ShareStateRequest,
  type ShareStateWrite,
} from "../../model/share-state.ts";
import type { GroupError, Now } from "../calls.ts";
import type { TopicCatalog } from "../kind.ts";
import { judgeShare, type PlacedPosition, type Verdict } from "../mirrored.ts";
import {
  type AlterShareGroupOffsets,
  type DescribedShareOffset,
  type NamedPartition,
  NO_SHARE_OFFSET,
  type SharePartitionResult,
  type ShareTopicResult,
} from "./calls.ts";
import type { ShareGroup } from "./group.ts";
import { longestDelayOf } from "./longest-delay.ts";
import { type ShareStateValue, stateEpochRecord, stateRecord } from "./records.ts";

/** A share partition without its lag, which needs the log's end. */
export interface StoredShareOffset extends DescribedShareOffset {
  /** The offsets above the start offset that will not be delivered again. */
  readonly finishedCount: number;
}

/** As in Kafka, an added partition is read from its beginning, whatever `share.auto.offset.reset` is. */
const ADDED_PARTITION: SharePartitionState = { startOffset: 0, ranges: [] };

export class ShareStates {
  /** It outlives all groups, so that a recreated group never repeats a state epoch. */
  lastStateEpoch = 0;
  readonly #topics: TopicCatalog;

  constructor(topics: TopicCatalog) {
    this.#topics = topics;
  }

  /** A read is recorded like a write, so that every later coordinator refuses older leaders. */
  access(
    group: ShareGroup,
    request: ShareStateRequest | ShareStateWrite,
    now: Now,
    records: ProposedRecord[],
    awaitsStart: boolean,
  ): ShareStateReadResult {
    const { leaderEpoch, partition, sequence, topicId } = request;
    if (partition >= (this.#topics.byId(topicId)?.partitionsCount ?? 0)) {
      return refusedState(unknownPartition(`with the id ${topicId}`, partition));
    }
    const stored = group.stateOf(request);
    const fenced = stored && leaderRefusal(stored, request);
    if (fenced !== undefined) return refusedState(fenced);
    const isWrite = "state" in request;
    const isUnstarted = !group.states.has(topicId) || stored?.state.startOffset === NONE;
    const isUnwanted = request.ifStarted === true && isUnstarted;
    if (isUnwanted || (isWrite && request.stateEpoch !== stored?.stateEpoch)) {
      const message = `the offsets of share group ${group.id} were reset or deleted`;
      return refusedState({ code: "FENCED_STATE_EPOCH", message });
    }
    if (request.awaitsHandover === true && stored?.state.lockingBrokerEpoch !== undefined) {
      const state = { lockingBrokerEpoch: stored.state.lockingBrokerEpoch, ...NO_SHARE_STATE };
      return { error: undefined, stateEpoch: NONE, state };
    }
    if (awaitsStart && isUnstarted && !isWrite) {
      const message = `share group ${group.id} is waiting for the controller to store its share.auto.offset.reset`;
      return refusedState({ code: "COORDINATOR_LOAD_IN_PROGRESS", message });
    }
    const stateEpoch = stored?.stateEpoch ?? this.#nextStateEpoch(now, records);
    const unread = group.states.has(topicId) ? ADDED_PARTITION : NO_SHARE_STATE;
    const state = isWrite ? request.state : stored ? afterLoss(stored, request) : unread;
    // Leaders send losses from metadata.version 11, which is also the first to store this.
    const longestDelay = state.losses
      ? longestDelayOf(state, stored?.longestDelay)
      : stored?.longestDelay;
    const value = {
      stateEpoch,
      leaderEpoch,
      sequence,
      state,
      ...(longestDelay && { longestDelay }),
    };
    const record = stateRecord(request, value);
    if (recordBytes(record) > LIMITS.groupMetadataBytes) {
      const message = `the state of a share partition has ${recordBytes(record)} bytes; the limit is ${LIMITS.groupMetadataBytes}`;
      return refusedState({ code: "LIMIT_EXCEEDED", message });
    }
    this.#notePartitions(group, request, stateEpoch, records);
    group.setState(request, value);
    records.push(record);
    return { error: undefined, stateEpoch, state: isWrite ? NO_SHARE_STATE : state };
  }

  alter(
    group: ShareGroup,
    partitions: AlterShareGroupOffsets["partitions"],
    now: Now,
    records: ProposedRecord[],
  ): readonly SharePartitionResult[] {
    const stateEpoch = this.#nextStateEpoch(now, records);
    return partitions.map(({ partition, startOffset, topic }) => {
      const known = this.#topics.byName(topic);
      if (known === undefined || partition < 0 || partition >= known.partitionsCount) {
        return { topic, partition, topicId: known?.id, error: unknownPartition(topic, partition) };
      }
      const id = { groupId: group.id, topicId: known.id, partition };
      // Leaders that were fenced stay fenced.
      const { leaderEpoch, sequence } = group.stateOf(id) ?? { leaderEpoch: NONE, sequence: NONE };
      const value = { stateEpoch, leaderEpoch, sequence, state: { startOffset, ranges: [] } };
      this.#notePartitions(group, id, stateEpoch, records);
      group.setState(id, value);
      records.push(stateRecord(id, value));
      return { topic, partition, topicId: known.id, error: undefined };
    });
  }

  /** A partition that has no state on the source gets none here, and so starts at offset 0 on both. */
  copy(
    group: ShareGroup,
    positions: readonly PlacedPosition[],
    now: Now,
    records: ProposedRecord[],
  ): Verdict[] {
    const stateEpoch = this.#nextStateEpoch(now, records);
    return positions.map((position) => {
      const stored = group.stateOf(position);
      const verdict = judgeShare(stored, position);
      if (verdict !== "write") return verdict;
      const { leaderEpoch = NONE, sequence = NONE } = stored ?? {};
      const state = { startOffset: position.offset, ranges: position.ranges };
      const value = { stateEpoch, leaderEpoch, sequence, state, copiedAtMs: position.readAtMs };
      group.setState(position, value);
      records.push(stateRecord({ ...position, groupId: group.id }, value));
      return verdict;
    });
  }

  delete(group: ShareGroup, topic: string, records: ProposedRecord[]): ShareTopicResult {
    const topicId = this.#topics.byName(topic)?.id;
    const wasRemembered = group.topics.includes(topic);
    if (wasRemembered) {
      group.topics = group.topics.filter((name) => name !== topic);
      records.push(group.record());
    }
    if (topicId === undefined || !(wasRemembered || group.states.has(topicId))) {
      const message = `share group ${group.id} has no offsets for topic ${topic}`;
      const error: GroupError = { code: "UNKNOWN_TOPIC_OR_PARTITION", message, field: "topic" };
      return { topic, topicId: undefined, error };
    }
    for (const tombstone of group.dropTopic(topicId)) records.push(tombstone);
    return { topic, topicId, error: undefined };
  }

  dropDeletedTopics(group: ShareGroup, records: ProposedRecord[]): void {
    for (const topicId of [...group.states.keys()]) {
      if (this.#topics.byId(topicId) !== undefined) continue;
      for (const tombstone of group.dropTopic(topicId)) records.push(tombstone);
    }
  }

  /**
   * A join assigns the topics that exist, so a subscribed topic that no member was assigned is newer than
   * the queue. So is a remembered topic without state. It starts at offset 0, or `latest` would skip its jobs.
   */
  startNewTopics(group: ShareGroup, now: Now, records: ProposedRecord[]): void {
    const members = [...group.members.values()];
    const subscriptions = new Set(members.map(({ topics }) => topics));
    for (const topic of [group.topics, ...subscriptions].flat()) {
      const known = this.#topics.byName(topic);
      if (known === undefined || known.isRestored || group.states.has(known.id)) continue;
      if (members.some(({ target }) => target.has(known.id))) continue;
      const stateEpoch = this.#nextStateEpoch(now, records);
      const value = { stateEpoch, leaderEpoch: NONE, sequence: NONE, state: ADDED_PARTITION };
      for (let partition = 0; partition < known.partitionsCount; partition++) {
        const id = { groupId: group.id, topicId: known.id, partition };
        group.setState(id, value);
        records.push(stateRecord(id, value));
      }
    }
  }

  /** Null describes every partition that has state. */
  describe(
    group: ShareGroup | undefined,
    partitions: readonly NamedPartition[] | null,
    wallMs = Infinity,
  ): readonly StoredShareOffset[] {
    if (partitions !== null) {
      return partitions.map((named) => {
        const topicId = this.#topics.byName(named.topic)?.id;
        const stored = group?.states.get(topicId ?? "")?.get(named.partition);
        return describeState(named, topicId, stored, wallMs);
      });
    }
    return [...(group?.states ?? [])].flatMap(([topicId, states]) => {
      const topic = this.#topics.byId(topicId)?.name;
      if (topic === undefined) return [];
      return [...states]
        .sort(([left], [right]) => left - right)
        .map(([partition, stored]) => describeState({ topic, partition }, topicId, stored, wallMs));
    });
  }

  /**
   * With a group's first state for a topic, the topic's other partitions get one without a start
   * offset. A partition that has no state later was therefore added after the group began.
   */
  #notePartitions(
    group: ShareGroup,
    { partition: first, topicId }: TopicPartition,
    stateEpoch: number,
    records: ProposedRecord[],
  ): void {
    if (group.states.has(topicId)) return;
    const value = { stateEpoch, leaderEpoch: NONE, sequence: NONE, state: NO_SHARE_STATE };
    const count = this.#topics.byId(topicId)?.partitionsCount ?? 0;
    for (let partition = 0; partition < count; partition++) {
      if (partition === first) continue;
      const id = { groupId: group.id, topicId, partition };
      group.setState(id, value);
      records.push(stateRecord(id, value));
    }
  }

  /** The wall clock keeps epochs apart even if an unclean election loses the last one. */
  #nextStateEpoch(now: Now, records: ProposedRecord[]): number {
    this.lastStateEpoch = Math.max(this.lastStateEpoch + 1, Math.floor(now.wallMs));
    records.push(stateEpochRecord(this.lastStateEpoch));
    return this.lastStateEpoch;
  }
}

export function refusedState(error: GroupError): ShareStateReadResult {
  return { error, stateEpoch: NONE, state: NO_SHARE_STATE };
}

/** `skippedCount` markers and aborted records follow the start offset, and may be finished already. */
export function shareLag(
  { finishedCount, startOffset }: Pick<StoredShareOffset, "finishedCount" | "startOffset">,
  end: Offset,
  skippedCount: number,
): number {
  return Math.max(0, end - startOffset - Math.max(finishedCount, skippedCount));
}

function leaderRefusal(
  stored: ShareStateValue,
  request: ShareStateRequest,
): GroupError | undefined {
  const order = request.leaderEpoch - stored.leaderEpoch || request.sequence - stored.sequence;
  if (order >= 0) return undefined;
  const message = `request ${request.sequence} of leader epoch ${request.leaderEpoch} is older than request ${stored.sequence} of leader epoch ${stored.leaderEpoch}`;
  return { code: "FENCED_LEADER_EPOCH", message };
}

export function describeState(
  { partition, topic }: NamedPartition,
  topicId: TopicId | undefined,
  stored: ShareStateValue | undefined,
  wallMs: number,
): StoredShareOffset {
  const none = { topic, partition, topicId, error: undefined, ...NO_SHARE_OFFSET };
  if (stored === undefined) return { ...none, finishedCount: 0 };
  const { leaderEpoch, state } = stored;
  const { startOffset } = state;
  const described = { ...none, startOffset, leaderEpoch, finishedCount: finishedCountOf(state) };
  let delayedCount = 0;
  for (const { delay, firstOffset, lastOffset } of state.ranges) {
    if (delay !== undefined && delay.dueAtMs > wallMs) delayedCount += lastOffset - firstOffset + 1;
  }
  return delayedCount === 0 ? described : { ...described, delayedCount };
}

function finishedCountOf({ ranges }: SharePartitionState): number {
  let count = 0;
  for (const { firstOffset, lastOffset, state } of ranges) {
    if (state === "acknowledged" || state === "archived") count += lastOffset - firstOffset + 1;
  }
  return count;
}

function unknownPartition(topic: string, partition: number): GroupError {
  const message = `partition ${partition} of the topic ${topic} is not known`;
  return { code: "UNKNOWN_TOPIC_OR_PARTITION", message, field: "topic" };
}

/** The read also raises the stored epoch, so each loss cuts the state once. */
function afterLoss(
  {
    leaderEpoch,
    state,
  }: { readonly leaderEpoch: LeaderEpoch; readonly state: SharePartitionState },
  { epochsToLoss }: ShareStateRequest,
): SharePartitionState {
  const end = epochsToLoss?.find(({ epoch }) => epoch > leaderEpoch)?.startOffset;
  if (end === undefined || leaderEpoch === NONE) return state;
  const ranges = state.ranges
    .filter(({ firstOffset }) => firstOffset < end)
    .map((range) => ({ ...range, lastOffset: Math.min(range.lastOffset, end - 1) }));
  return { ...state, startOffset: Math.min(state.startOffset, end), ranges };
}
