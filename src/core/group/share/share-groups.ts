/**
 * The share groups of one partition of `__consumer_offsets`. It finds the group for each call, and
 * chooses the proposal that the answer must wait for.
 */

import { DeadlineQueue } from "../../coordinator/deadline-queue.ts";
import type { ProposedRecord } from "../../coordinator/proposal-queue.ts";
import { NONE } from "../../model/ids.ts";
import type { ShareStateRequest, ShareStateWrite } from "../../model/share-state.ts";
import type { GroupError, Now, Token } from "../calls.ts";
import { JOIN_EPOCH } from "../consumer/calls.ts";
import { noGroup, wrongType } from "../errors.ts";
import type { GroupKind, GroupSummary, KindContext, TopicCatalog } from "../kind.ts";
import { type PlacedPosition, refusedVerdicts } from "../mirrored.ts";
import { proposeOffsetRecords } from "../offsets/offset-manager.ts";
import {
  type AlterShareGroupOffsets,
  type DeleteShareGroupOffsets,
  type DescribeShareGroupOffsets,
  refusedShareDescription,
  refusedShareHeartbeat,
  type ShareGroupHeartbeat,
} from "./calls.ts";
import { ShareGroup, ShareMember } from "./group.ts";
import { ShareMembership } from "./membership.ts";
import { decodeShareRecord, encodeRanges, type ShareRecord } from "./records.ts";
import type { ShareGroupSettings } from "./settings.ts";
import { refusedState, ShareStates, type StoredShareOffset } from "./states.ts";

export interface ShareGroupsOptions {
  readonly topics: TopicCatalog;
  readonly settingsOf: (groupId: string) => ShareGroupSettings;
  /** How long a group without members and without state is kept. */
  readonly retentionMs: number;
  /** Whether a leader may have another default start than this broker, and the group has no setting. */
  readonly lacksStart?: (groupId: string) => boolean;
  /** Whether the cluster's level lets a group store the names of its topics. */
  readonly storesTopics?: () => boolean;
}

export interface StoredShareOffsets {
  readonly error: GroupError | undefined;
  readonly partitions: readonly StoredShareOffset[];
}

export class ShareGroups implements GroupKind {
  readonly type = "share";
  readonly #context: KindContext;
  readonly #options: ShareGroupsOptions;
  readonly #membership: ShareMembership;
  readonly #states: ShareStates;
  readonly #groups = new Map<string, ShareGroup>();
  /** The groups that the replay has found so far. */
  readonly #replayed = new Map<string, ShareGroup>();
  readonly #deadlines = new DeadlineQueue<ShareMember | ShareGroup>();

  constructor(context: KindContext, options: ShareGroupsOptions) {
    this.#context = context;
    this.#options = options;
    this.#states = new ShareStates(options.topics);
    this.#membership = new ShareMembership(context, {
      ...options,
      setDeadline: (member, deadlineMs) => this.#deadlines.set(member, deadlineMs),
      onEmpty: (group, now) => this.#retain(group, now),
    });
  }

  get size(): number {
    return this.#groups.size;
  }

  has(groupId: string): boolean {
    return this.#groups.has(groupId);
  }

  /** The group as it is in memory, which may be ahead of the log. */
  peek(groupId: string): ShareGroup | undefined {
    return this.#groups.get(groupId);
  }

  ids(): Iterable<string> {
    return this.#groups.keys();
  }

  /** The groups that begin no partition until they have their start as a setting, with its value. */
  *wantedStarts(): Iterable<readonly [groupId: string, start: "latest" | "earliest"]> {
    for (const { hasOldStart, id } of this.#groups.values()) {
      if (hasOldStart) yield [id, "latest"];
      else if (this.#options.lacksStart?.(id)) yield [id, "earliest"];
    }
  }

  /** Called once the group has a start setting of its own. */
  markStartKept(token: Token, groupId: string, now: Now): void {
    const group = this.#groups.get(groupId);
    if (group?.hasOldStart) {
      group.hasOldStart = false;
      this.#propose([group.record()], now);
    }
    this.#answer<unknown>(token, null, (error) => error);
  }

  reads(groupId: string, topic: string): boolean {
    const { members, states } = this.#groups.get(groupId) as ShareGroup;
    if (states.has(this.#options.topics.byName(topic)?.id ?? "")) return true;
    return members.values().some(({ topics }) => topics.includes(topic));
  }

  summary(groupId: string): GroupSummary {
    const group = this.#groups.get(groupId) as ShareGroup;
    const membersCount = group.members.size;
    const state = membersCount === 0 ? "Empty" : "Stable";
    const offsets = () =>
      this.#states
        .describe(group, null)
        .filter(({ startOffset }) => startOffset !== NONE)
        .map(({ finishedCount, partition, startOffset, topic }) => ({
          topic,
          partition,
          offset: startOffset,
          finishedCount,
        }));
    return { protocolType: "share", state, epoch: group.epoch, membersCount, offsets };
  }

  // Members.

  /** `writeRefusal` is set while the partition takes no writes. */
  heartbeat(token: Token, request: ShareGroupHeartbeat, now: Now, writeRefusal?: GroupError): void {
    this.#context.proposals.nowMs = now.monotonicMs;
    const { groupId, memberEpoch } = request;
    const group = memberEpoch === JOIN_EPOCH ? this.#findOrNew(groupId) : this.#find(groupId);
    if ("code" in group) {
      this.#answer(token, refusedShareHeartbeat(group), refusedShareHeartbeat);
      return;
    }
    const { result, sequence } = this.#membership.heartbeat(group, request, now, writeRefusal);
    if (group.isRecorded) this.#groups.set(groupId, group);
    this.#context.answer(sequence, token, result, refusedShareHeartbeat);
  }

  describe(token: Token, groupId: string): void {
    const refuse = (error: GroupError) => refusedShareDescription(error, groupId);
    const group = this.#find(groupId);
    if ("code" in group) this.#context.answer(0, token, refuse(group), refuse);
    else {
      const described = this.#membership.describe(group);
      this.#context.answer(group.membersSequence, token, described, refuse);
    }
  }

  // Share partitions.

  /** Reads and writes for any groups of this shard. They share one proposal and one answer. */
  accessStates(
    token: Token,
    requests: readonly (ShareStateRequest | ShareStateWrite)[],
    now: Now,
  ): void {
    const records: ProposedRecord[] = [];
    const results = requests.map((request) => {
      const group = this.#find(request.groupId);
      if ("code" in group) return refusedState(group);
      const awaitsStart = group.hasOldStart || this.#options.lacksStart?.(group.id) === true;
      return this.#states.access(group, request, now, records, awaitsStart);
    });
    this.#propose(records, now);
    this.#answer(token, results, (error) => requests.map(() => refusedState(error)));
  }

  describeOffsets(
    token: Token,
    { groupId, includeRanges, partitions: asked }: DescribeShareGroupOffsets,
    now?: Now,
  ): void {
    const group = this.#groups.get(groupId);
    const partitions = this.#states.describe(group, asked, now?.wallMs).map((one) => {
      if (!includeRanges || asked !== null) return one;
      const stored = group?.states.get(one.topicId ?? "")?.get(one.partition);
      return { ...one, ranges: encodeRanges(stored?.state.ranges ?? []) };
    });
    this.#answer<StoredShareOffsets>(token, { error: undefined, partitions }, refusedPartitions);
  }

  alterOffsets(token: Token, request: AlterShareGroupOffsets, now: Now): void {
    const group = requireEmpty(this.#findOrNew(request.groupId));
    if ("code" in group) {
      this.#answer(token, refusedPartitions(group), refusedPartitions);
      return;
    }
    const records = this.#add(group, now);
    const partitions = this.#states.alter(group, request.partitions, now, records);
    this.#propose(records, now);
    this.#answer<unknown>(token, { error: undefined, partitions }, refusedPartitions);
  }

  /** Members are no obstacle, because they get no jobs from a mirror. */
  copyPositions(
    token: Token,
    groupId: string,
    positions: readonly PlacedPosition[],
    now: Now,
  ): void {
    const group = this.#findOrNew(groupId);
    if ("code" in group || positions.length === 0) {
      this.#answer(
        token,
        { error: "code" in group ? group : undefined, verdicts: [] },
        refusedVerdicts,
      );
      return;
    }
    const records = this.#add(group, now);
    const verdicts = this.#states.copy(group, positions, now, records);
    this.#propose(records, now);
    this.#answer(token, { error: undefined, verdicts }, refusedVerdicts);
  }

  deleteOffsets(token: Token, request: DeleteShareGroupOffsets, now: Now): void {
    const group = requireEmpty(this.#find(request.groupId));
    if ("code" in group) {
      this.#answer(token, refusedTopics(group), refusedTopics);
      return;
    }
    const records: ProposedRecord[] = [];
    const topics = request.topics.map((topic) => this.#states.delete(group, topic, records));
    this.#propose(records, now);
    this.#answer<unknown>(token, { error: undefined, topics }, refusedTopics);
  }

  // Calls of the shard.

  remove(groupId: string): readonly ProposedRecord[] | GroupError {
    const group = requireEmpty(this.#find(groupId));
    return "code" in group ? group : this.#forget(group);
  }

  get nextDeadlineMs(): number {
    return this.#deadlines.nextMs;
  }

  /** As in Kafka, share state never expires: a queue would skip or repeat its records. */
  tick(now: Now): void {
    for (;;) {
      const due = this.#deadlines.pop(now.monotonicMs);
      if (due === undefined) return;
      if (due instanceof ShareMember) this.#membership.remove(due, now);
      else if (this.#isInUse(due)) this.#retain(due, now);
      else this.#propose(this.#forget(due), now);
    }
  }

  /** A remembered topic may have jobs although the group has no state in it. */
  #isInUse({ members, states, topics }: ShareGroup): boolean {
    const exists = (topic: string): boolean => this.#options.topics.byName(topic) !== undefined;
    return members.size > 0 || states.size > 0 || topics.some(exists);
  }

  onTopicsChanged(now: Now): void {
    const records: ProposedRecord[] = [];
    for (const group of this.#groups.values()) {
      group.isStale = true;
      this.#states.dropDeletedTopics(group, records);
      this.#states.startNewTopics(group, now, records);
    }
    this.#propose(records, now);
  }

  /** Compaction can leave a group's own record after those of its members and partitions. */
  replay(key: Uint8Array, value: Uint8Array | null): boolean {
    const record = decodeShareRecord(key, value);
    if (record === undefined) return false;
    if (record.type === "state-epoch") this.#sawStateEpoch(record.value ?? 0);
    else if (record.type === "group" && record.value === null) {
      this.#replayed.delete(record.groupId);
    } else {
      const group = this.#replayed.get(record.groupId) ?? new ShareGroup(record.groupId);
      this.#replayed.set(group.id, group);
      this.#apply(group, record);
    }
    return true;
  }

  loaded(now: Now): void {
    for (const group of this.#replayed.values()) {
      for (const { value } of group.members.values()) {
        group.epoch = Math.max(group.epoch, value.epoch);
      }
      if (!group.isRecorded) {
        if (group.members.size === 0 && group.states.size === 0) continue;
        // A replica that missed tombstones has records of a deleted group, whose id may be in use.
        const isTaken = this.#context.typeOf(group.id) !== undefined;
        const records = isTaken ? group.dropAll() : [group.raiseEpoch()];
        this.#propose(records, now);
        if (isTaken) continue;
      }
      this.#groups.set(group.id, group);
      for (const member of group.members.values()) this.#membership.renew(member, now);
      this.#retain(group, now);
    }
    this.#replayed.clear();
    this.onTopicsChanged(now);
  }

  #apply(group: ShareGroup, record: Exclude<ShareRecord, { type: "state-epoch" }>): void {
    if (record.type === "group") {
      group.epoch = record.value ?? 0;
      group.isRecorded = true;
      group.hasOldStart = record.hasOldStart;
      group.topics = record.topics;
    } else if (record.type === "state") {
      group.setState(record, record.value);
      this.#sawStateEpoch(record.value?.stateEpoch ?? 0);
    } else if (record.value === null) group.members.delete(record.memberId);
    else {
      const value = { ...record.value, topics: group.subscription(record.value.topics) };
      group.members.set(record.memberId, new ShareMember(group, record.memberId, value));
    }
  }

  #sawStateEpoch(stateEpoch: number): void {
    this.#states.lastStateEpoch = Math.max(this.#states.lastStateEpoch, stateEpoch);
  }

  #find(groupId: string): ShareGroup | GroupError {
    const group = this.#groups.get(groupId);
    if (group !== undefined) return group;
    const type = this.#context.typeOf(groupId);
    return type ? wrongType(groupId, type, "share") : noGroup("GROUP_ID_NOT_FOUND", groupId);
  }

  /** A new group is not in the table until it has a record. */
  #findOrNew(groupId: string): ShareGroup | GroupError {
    const isFree = this.#context.typeOf(groupId) === undefined;
    return isFree ? new ShareGroup(groupId) : this.#find(groupId);
  }

  /** Returns the record of a new group, which must be proposed. */
  #add(group: ShareGroup, now: Now): ProposedRecord[] {
    if (group.isRecorded) return [];
    this.#groups.set(group.id, group);
    this.#retain(group, now);
    return [group.raiseEpoch()];
  }

  #retain(group: ShareGroup, now: Now): void {
    this.#deadlines.set(group, now.monotonicMs + this.#options.retentionMs);
  }

  #forget(group: ShareGroup): readonly ProposedRecord[] {
    this.#deadlines.set(group, Number.POSITIVE_INFINITY);
    this.#groups.delete(group.id);
    return group.dropAll();
  }

  #propose(records: readonly ProposedRecord[], now: Now): void {
    if (records.length === 0) return;
    this.#context.proposals.nowMs = now.monotonicMs;
    proposeOffsetRecords(this.#context.proposals, records, () => undefined);
  }

  /** Answers when everything proposed so far is committed, since a refusal may depend on it too. */
  #answer<Result>(token: Token, result: Result, refuse: (error: GroupError) => Result): void {
    this.#context.answer(this.#context.proposals.lastSequence, token, result, refuse);
  }
}

export function refusedPartitions(error: GroupError): { error: GroupError; partitions: never[] } {
  return { error, partitions: [] };
}

export function refusedTopics(error: GroupError): { error: GroupError; topics: never[] } {
  return { error, topics: [] };
}

function requireEmpty(group: ShareGroup | GroupError): ShareGroup | GroupError {
  if ("code" in group || group.members.size === 0) return group;
  const message = `share group ${group.id} has members (${group.members.size})`;
  return { code: "NON_EMPTY_GROUP", message, field: "group" };
}
