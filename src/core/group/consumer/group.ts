/**
 * One consumer group in memory. Each change keeps the indexes consistent and adds its records to
 * `unwritten`, which the call then proposes as one atomic proposal.
 *
 * Epochs are ordered: a member's epoch <= `targetEpoch` <= `epoch`.
 */
import { assert } from "../../base/assert.ts";
import { utf8 } from "../../base/bytes.ts";
import type { Timed } from "../../coordinator/deadline-queue.ts";
import type { ProposedRecord } from "../../coordinator/proposal-queue.ts";
import type { PartitionIndex, TopicId } from "../../model/ids.ts";
import type { Assignment } from "./assignor.ts";
import type { ConsumerGroupState } from "./calls.ts";
import { NO_PARTITIONS, put } from "./partitions.ts";
import { type CurrentAssignment, UNASSIGNED } from "./reconcile.ts";
import {
  encodeKey,
  encodeValue,
  type MemberMetadata,
  type RecordType,
  type RecordValues,
  tombstone,
} from "./records.ts";

export const NEVER: number = Number.POSITIVE_INFINITY;

export class Timer implements Timed {
  readonly group: ConsumerGroup;
  /** A member is removed when one of its timers expires. */
  readonly member: ConsumerMember | undefined;
  deadlineMs: number = NEVER;
  queuedMs: number = NEVER;

  constructor(group: ConsumerGroup, member?: ConsumerMember) {
    this.group = group;
    this.member = member;
  }
}

export class ConsumerMember {
  /** A static member gets a new id when it returns. */
  id: string;
  metadata: MemberMetadata;
  current: CurrentAssignment = UNASSIGNED;
  target: Assignment = NO_PARTITIONS;
  /** The last proposal with a record of the member. Its successful answers wait for that. */
  proposedSequence = 0;
  readonly session: Timer;
  /** Runs while the member must revoke partitions or, in the classic protocol, rejoin or sync. */
  readonly rebalance: Timer;

  constructor(group: ConsumerGroup, id: string, metadata: MemberMetadata) {
    this.id = id;
    this.metadata = metadata;
    this.session = new Timer(group, this);
    this.rebalance = new Timer(group, this);
  }
}

export interface SubscribedPattern {
  membersCount: number;
  /** Sorted. Undefined until the pattern has been matched. */
  topics: readonly string[] | undefined;
  /** When the pattern must be matched again. */
  staleAtMs: number;
  /** The rights of the last member that sent a heartbeat. After a load, matching waits for them. */
  mayDescribe: ((topic: string) => boolean) | undefined;
}

/** Weighs a member's keys so that all members' records of one type fit a proposal. */
const KEY_WEIGHT = 6;
const KEY_OVERHEAD_BYTES = 64;

/** What a member counts against its group's size limit. */
export function memberBytes(groupId: string, id: string, metadata: MemberMetadata): number {
  const { classic, clientHost, clientId, instanceId, pattern, rackId, topics } = metadata;
  let bytes = KEY_WEIGHT * (utf8(groupId + id).length + KEY_OVERHEAD_BYTES);
  for (const text of [clientHost, clientId, instanceId, pattern, rackId])
    bytes += text?.length ?? 0;
  for (const topic of topics) bytes += topic.length + 1;
  for (const protocol of classic?.protocols ?? []) bytes += protocol.metadata.length;
  return bytes;
}

export class ConsumerGroup {
  readonly id: string;
  readonly members = new Map<string, ConsumerMember>();
  readonly patterns = new Map<string, SubscribedPattern>();
  /** Ids that classic clients were given and have not joined with yet, with their deadlines. */
  readonly pendingIds = new Map<string, number>();
  readonly assignmentTimer: Timer = new Timer(this);
  readonly notificationTimer: Timer = new Timer(this);
  readonly #instances = new Map<string, ConsumerMember>();
  readonly #owners = new Map<TopicId, Map<PartitionIndex, ConsumerMember>>();
  unwritten: ProposedRecord[] = [];
  /** Epochs start at 1, because a member epoch of 0 means a join. */
  epoch = 1;
  targetEpoch = 1;
  /** When the target was computed, or the last member left. */
  targetTimestampMs = 0;
  /** Covers the ids and partition counts of the subscribed topics. */
  metadataHash = 0;
  proposedSequence = 0;
  classicMembersCount = 0;
  /** The sum of `memberBytes`. */
  bytes = 0;
  changedAtMs = 0;
  nextAssignmentMs = 0;
  nextNotificationMs = 0;

  constructor(id: string) {
    this.id = id;
  }

  get state(): ConsumerGroupState {
    if (this.members.size === 0) return "Empty";
    if (this.epoch > this.targetEpoch) return "Assigning";
    for (const { current } of this.members.values()) {
      if (current.state !== "stable" || current.epoch !== this.targetEpoch) return "Reconciling";
    }
    return "Stable";
  }

  memberOf(instanceId: string | null): ConsumerMember | undefined {
    return instanceId === null ? undefined : this.#instances.get(instanceId);
  }

  /** The member that has the partition, or was told to revoke it and has not confirmed. */
  ownerOf(topicId: TopicId, partition: PartitionIndex): ConsumerMember | undefined {
    return this.#owners.get(topicId)?.get(partition);
  }

  /** Undefined while a pattern has not been matched. */
  subscribedTopics(): ReadonlySet<string> | undefined {
    const names = new Set<string>();
    for (const { topics } of this.patterns.values()) {
      if (topics === undefined) return undefined;
      for (const topic of topics) names.add(topic);
    }
    for (const { metadata } of this.members.values()) {
      for (const topic of metadata.topics) names.add(topic);
    }
    return names;
  }

  setEpoch(epoch: number): void {
    this.epoch = epoch;
    this.write("group", "", { epoch, metadataHash: this.metadataHash });
  }

  setTargetEpoch(epoch: number, timestampMs: number): void {
    this.targetEpoch = epoch;
    this.targetTimestampMs = timestampMs;
    this.write("targetEpoch", "", { epoch, timestampMs });
  }

  add(id: string, metadata: MemberMetadata): ConsumerMember {
    const member = this.restore(id, metadata);
    this.write("member", id, metadata);
    return member;
  }

  /** Adds a member that is in the log already. */
  restore(id: string, metadata: MemberMetadata): ConsumerMember {
    assert(!this.members.has(id), `member ${id} is in group ${this.id} already`);
    const member = new ConsumerMember(this, id, metadata);
    this.members.set(id, member);
    this.#count(member, 1);
    return member;
  }

  update(member: ConsumerMember, metadata: MemberMetadata): void {
    const { pattern } = member.metadata;
    this.#count(member, -1);
    member.metadata = metadata;
    this.#count(member, 1);
    this.write("member", member.id, metadata);
    this.#dropIfUnused(pattern);
  }

  /** A static member has returned under a new id, and keeps its partitions. */
  rename(member: ConsumerMember, id: string): void {
    this.#unlist(member);
    member.id = id;
    this.members.set(id, member);
    this.#count(member, 1);
    this.write("member", id, member.metadata);
    this.write("target", id, member.target);
    this.write("current", id, member.current);
  }

  remove(member: ConsumerMember): void {
    this.restoreCurrent(member, UNASSIGNED);
    this.#unlist(member);
    this.#dropIfUnused(member.metadata.pattern);
  }

  setCurrent(member: ConsumerMember, current: CurrentAssignment): void {
    this.restoreCurrent(member, current);
    this.write("current", member.id, current);
  }

  /** Sets an assignment that is in the log already. */
  restoreCurrent(member: ConsumerMember, current: CurrentAssignment): void {
    for (const held of [member.current.assigned, member.current.revoking]) {
      for (const [topicId, partitions] of held) {
        const owners = this.#owners.get(topicId);
        for (const partition of partitions.keys()) owners?.delete(partition);
        if (owners?.size === 0) this.#owners.delete(topicId);
      }
    }
    member.current = current;
    for (const held of [current.assigned, current.revoking]) {
      for (const [topicId, partitions] of held) {
        for (const partition of partitions.keys()) put(this.#owners, topicId, partition, member);
      }
    }
  }

  write<Type extends RecordType>(type: Type, name: string, value: RecordValues[Type]): void {
    this.unwritten.push({ key: encodeKey(type, this.id, name), value: encodeValue(type, value) });
  }

  /** The tombstones of all of the group's records. The group's own comes last. */
  tombstones(): ProposedRecord[] {
    return [
      ...[...this.members.keys()].flatMap((id) => memberTombstones(this.id, id)),
      ...[...this.patterns.keys()].map((pattern) => tombstone("pattern", this.id, pattern)),
      tombstone("targetEpoch", this.id),
      tombstone("group", this.id),
    ];
  }

  #unlist(member: ConsumerMember): void {
    this.members.delete(member.id);
    this.#count(member, -1);
    this.unwritten.push(...memberTombstones(this.id, member.id));
  }

  #count(member: ConsumerMember, sign: 1 | -1): void {
    const { classic, instanceId, pattern } = member.metadata;
    this.bytes += sign * memberBytes(this.id, member.id, member.metadata);
    if (classic !== undefined) this.classicMembersCount += sign;
    if (instanceId !== null) {
      if (sign > 0) this.#instances.set(instanceId, member);
      else this.#instances.delete(instanceId);
    }
    if (pattern === "") return;
    const unmatched = { membersCount: 0, topics: undefined, staleAtMs: 0, mayDescribe: undefined };
    const subscribed: SubscribedPattern = this.patterns.get(pattern) ?? unmatched;
    subscribed.membersCount += sign;
    this.patterns.set(pattern, subscribed);
  }

  #dropIfUnused(pattern: string): void {
    if (this.patterns.get(pattern)?.membersCount !== 0) return;
    this.patterns.delete(pattern);
    this.unwritten.push(tombstone("pattern", this.id, pattern));
  }
}

export function memberTombstones(groupId: string, memberId: string): ProposedRecord[] {
  const types = ["current", "target", "member"] as const;
  return types.map((type) => tombstone(type, groupId, memberId));
}
