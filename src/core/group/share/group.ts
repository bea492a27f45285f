/** One share group in memory: its members, their target assignment, and its share partitions. */
import type { Timed } from "../../coordinator/deadline-queue.ts";
import type { ProposedRecord } from "../../coordinator/proposal-queue.ts";
import type { PartitionIndex, TopicId, TopicPartition } from "../../model/ids.ts";
import type { TopicCatalog } from "../kind.ts";
import { assignShares, type ShareAssignment } from "./assignor.ts";
import {
  groupRecord,
  memberRecord,
  type ShareMemberValue,
  type ShareStateValue,
  stateRecord,
} from "./records.ts";

/** Each change of the members writes the names again. */
const REMEMBERED_TOPICS_COUNT = 200;

/** Its deadline is the end of its session. */
export class ShareMember implements Timed {
  readonly group: ShareGroup;
  readonly id: string;
  /** As last proposed. */
  value: ShareMemberValue;
  /** What it gets with its next heartbeat. This is not stored, because nothing is revoked first. */
  target: ShareAssignment;
  /** The proposal that holds `value`. */
  sequence = 0;
  deadlineMs = Number.POSITIVE_INFINITY;
  queuedMs = Number.POSITIVE_INFINITY;

  constructor(group: ShareGroup, id: string, value: ShareMemberValue) {
    this.group = group;
    this.id = id;
    this.value = value;
    this.target = value.assignment;
  }

  get topics(): readonly string[] {
    return this.value.topics;
  }
}

/** Its deadline is the next check whether it has expired. */
export class ShareGroup implements Timed {
  readonly id: string;
  readonly members = new Map<string, ShareMember>();
  readonly states = new Map<TopicId, Map<PartitionIndex, ShareStateValue>>();
  /** As in a consumer group, the first join raises it to 2. */
  epoch = 1;
  /** Whether the log has, or will have, the group's own record. */
  isRecorded = false;
  /**
   * A release whose default start was `latest` wrote the group's record, and the group may not have
   * that value as its own setting yet. Until then it begins no partition.
   */
  hasOldStart = false;
  /**
   * The topics that departed members have read or awaited, until their offsets are deleted. The queue holds their
   * jobs even if such a topic is created, or created again, while no worker runs.
   */
  topics: readonly string[] = [];
  /** The members' targets must be computed again. */
  isStale = true;
  /** The last proposal about the members. Heartbeats do not wait for writes of share state. */
  membersSequence = 0;
  deadlineMs = Number.POSITIVE_INFINITY;
  queuedMs = Number.POSITIVE_INFINITY;

  constructor(id: string) {
    this.id = id;
  }

  /** Returns the array of another member if it has the same topics, which must be sorted. */
  subscription(topics: readonly string[]): readonly string[] {
    const seen = new Set<readonly string[]>();
    for (const { topics: other } of this.members.values()) {
      if (other.length !== topics.length || seen.has(other)) continue;
      if (other.every((name, index) => name === topics[index])) return other;
      seen.add(other);
    }
    return topics;
  }

  updateTargets(catalog: TopicCatalog): void {
    if (!this.isStale) return;
    this.isStale = false;
    const members = [...this.members.values()];
    const targets = assignShares(members, catalog);
    for (const [index, member] of members.entries()) {
      member.target = targets[index] as ShareAssignment;
    }
  }

  /** Returns the record that must be proposed. */
  raiseEpoch(): ProposedRecord {
    this.epoch++;
    this.isRecorded = true;
    return this.record();
  }

  record(): ProposedRecord {
    return groupRecord(this.id, this.epoch, this);
  }

  /** The next record stores them. */
  remember(topics: readonly string[]): void {
    this.topics = [...new Set([...this.topics, ...topics])].slice(-REMEMBERED_TOPICS_COUNT);
  }

  stateOf({ topicId, partition }: TopicPartition): ShareStateValue | undefined {
    return this.states.get(topicId)?.get(partition);
  }

  setState({ topicId, partition }: TopicPartition, value: ShareStateValue | null): void {
    const partitions = this.states.get(topicId) ?? new Map<PartitionIndex, ShareStateValue>();
    if (value === null) partitions.delete(partition);
    else partitions.set(partition, value);
    if (partitions.size === 0) this.states.delete(topicId);
    else this.states.set(topicId, partitions);
  }

  /** Forgets the topic's state, and returns the tombstones that must be proposed. */
  dropTopic(topicId: TopicId): ProposedRecord[] {
    const partitions = [...(this.states.get(topicId)?.keys() ?? [])];
    this.states.delete(topicId);
    return partitions.map((partition) =>
      stateRecord({ groupId: this.id, topicId, partition }, null),
    );
  }

  /** The group's own tombstone is last, so a partly committed deletion leaves a valid group. */
  dropAll(): ProposedRecord[] {
    return [
      ...[...this.members.keys()].map((memberId) => memberRecord(this.id, memberId, null)),
      ...[...this.states.keys()].flatMap((topicId) => this.dropTopic(topicId)),
      groupRecord(this.id, null),
    ];
  }
}
