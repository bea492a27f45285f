/**
 * The most balanced assignment that the subscriptions allow, with few moves (KIP-54). A member
 * keeps its partitions unless that would unbalance the group.
 *
 * `sticky` revokes everything before a rebalance, so members report their last assignment in
 * Kafka's user data format.
 */

import { compareText } from "../../base/text.ts";
import { MalformedFrame, WireReader } from "../../kafka-wire/reader.ts";
import { WireWriter } from "../../kafka-wire/writer.ts";
import type { PartitionIndex } from "../../model/ids.ts";
import {
  readTopicPartitions,
  type TopicPartitions,
  writeTopicPartitions,
} from "../classic/consumer-protocol.ts";
import {
  AssignmentBuilder,
  type Assignments,
  type Assignor,
  type AssignorMember,
  inOrder,
  type MemberState,
  type PartitionCounts,
  subscribedTopicsOf,
} from "./assignor.ts";

/** What a member had, and in which generation; -1 if it does not say. */
export interface Claim {
  readonly generationId: number;
  readonly partitions: readonly TopicPartitions[];
}

export const STICKY: Assignor = {
  name: "sticky",
  protocol: "eager",
  assign: (counts, members) => assignSticky(counts, members, claimOfUserData),
  userData: encodeUserData,
};

interface Slot {
  readonly topic: string;
  readonly partition: PartitionIndex;
}

interface Consumer {
  readonly memberId: string;
  readonly topics: ReadonlySet<string>;
  readonly slots: Slot[];
}

interface Owner {
  readonly consumer: Consumer;
  readonly generationId: number;
  /** Two members claim the partition in the same generation, so neither claim is trusted. */
  disputed: boolean;
}

export function assignSticky(
  counts: PartitionCounts,
  members: readonly AssignorMember[],
  claimOf: (member: AssignorMember) => Claim,
): Assignments {
  const consumers = inOrder(members).map(
    ({ memberId, subscription }): Consumer => ({
      memberId,
      topics: new Set(subscription.topics),
      slots: [],
    }),
  );
  const claims = new Map(members.map((member) => [member.memberId, claimOf(member)] as const));
  const free = keepClaims(counts, members, consumers, claims);
  const first = consumers[0];
  if (first !== undefined) {
    const same = consumers.every(
      ({ topics }) =>
        topics.size === first.topics.size && [...topics].every((topic) => first.topics.has(topic)),
    );
    if (same) divideEvenly(consumers, free);
    else divideAsFarAsPossible(consumers, free);
  }
  const builder = new AssignmentBuilder(members);
  for (const { memberId, slots } of consumers) {
    for (const { topic, partition } of slots) builder.add(memberId, topic, partition);
  }
  return builder.finish();
}

/** Gives each consumer the partitions that it validly claims. Returns the rest, in order. */
function keepClaims(
  counts: PartitionCounts,
  members: readonly AssignorMember[],
  consumers: readonly Consumer[],
  claims: ReadonlyMap<string, Claim>,
): Slot[] {
  const owners = new Map<string, Map<PartitionIndex, Owner>>();
  for (const consumer of consumers) {
    const { generationId, partitions } = claims.get(consumer.memberId) as Claim;
    for (const { topic, partitions: indexes } of partitions) {
      if (!consumer.topics.has(topic)) continue;
      let byPartition = owners.get(topic);
      if (byPartition === undefined) {
        byPartition = new Map();
        owners.set(topic, byPartition);
      }
      for (const partition of indexes) {
        const other = byPartition.get(partition);
        if (other === undefined || other.generationId < generationId) {
          byPartition.set(partition, { consumer, generationId, disputed: false });
        } else if (other.generationId === generationId)
          other.disputed ||= other.consumer !== consumer;
      }
    }
  }
  const free: Slot[] = [];
  for (const topic of subscribedTopicsOf(counts, members)) {
    const count = counts.get(topic) ?? 0;
    const byPartition = owners.get(topic);
    for (let partition = 0; partition < count; partition++) {
      const owner = byPartition?.get(partition);
      if (owner === undefined || owner.disputed) free.push({ topic, partition });
      else owner.consumer.slots.push({ topic, partition });
    }
  }
  return free;
}

/** For identical subscriptions: partition counts differ by at most one. */
function divideEvenly(consumers: readonly Consumer[], free: Slot[]): void {
  let total = free.length;
  for (const { slots } of consumers) total += slots.length;
  const least = Math.floor(total / consumers.length);
  /** The number of members that get one extra partition. */
  let extras = total % consumers.length;
  const capacity = new Map<Consumer, number>();
  for (const consumer of consumers) {
    const { slots } = consumer;
    const extra = slots.length > least && extras > 0 ? 1 : 0;
    extras -= extra;
    free.push(...slots.splice(least + extra));
    capacity.set(consumer, least + extra - slots.length);
  }
  for (const consumer of consumers) {
    if (extras === 0) break;
    // A member that is planned to get only the minimum may take one more.
    if (consumer.slots.length + (capacity.get(consumer) ?? 0) > least) continue;
    capacity.set(consumer, (capacity.get(consumer) ?? 0) + 1);
    extras--;
  }
  free.sort(compareSlots);
  // In turn, so that a topic's partitions come to as many members as possible.
  let open = consumers.filter((consumer) => (capacity.get(consumer) ?? 0) > 0);
  for (let at = 0; at < free.length;) {
    const next: Consumer[] = [];
    for (const consumer of open) {
      const slot = free[at];
      if (slot === undefined) break;
      at++;
      consumer.slots.push(slot);
      const left = (capacity.get(consumer) ?? 0) - 1;
      capacity.set(consumer, left);
      if (left > 0) next.push(consumer);
    }
    open = next;
  }
}

/**
 * For differing subscriptions. Each free partition goes to its least loaded subscriber, starting
 * with the topics that have the fewest subscribers. Single partitions then move while that improves
 * the balance. Each move lowers the sum of the squared loads, so the loop ends.
 */
function divideAsFarAsPossible(consumers: readonly Consumer[], free: Slot[]): void {
  const wanting = new Map<string, Consumer[]>();
  for (const consumer of consumers) {
    for (const topic of consumer.topics) {
      const list = wanting.get(topic);
      if (list === undefined) wanting.set(topic, [consumer]);
      else list.push(consumer);
    }
  }
  const leastLoaded = (topic: string): Consumer | undefined => {
    let best: Consumer | undefined;
    for (const consumer of wanting.get(topic) ?? []) {
      if (best === undefined || consumer.slots.length < best.slots.length) best = consumer;
    }
    return best;
  };
  const wantedBy = ({ topic }: Slot): number => wanting.get(topic)?.length ?? 0;
  free.sort((left, right) => wantedBy(left) - wantedBy(right) || compareSlots(left, right));
  for (const slot of free) leastLoaded(slot.topic)?.slots.push(slot);
  for (let moved = true; moved;) {
    moved = false;
    for (const consumer of consumers) {
      for (let at = consumer.slots.length - 1; at >= 0; at--) {
        const slot = consumer.slots[at] as Slot;
        const other = leastLoaded(slot.topic);
        if (other === undefined || consumer.slots.length - other.slots.length < 2) continue;
        consumer.slots.splice(at, 1);
        other.slots.push(slot);
        moved = true;
      }
    }
  }
}

function compareSlots(left: Slot, right: Slot): number {
  return compareText(left.topic, right.topic) || left.partition - right.partition;
}

/** Kafka's StickyAssignorUserData, version 1: the last assignment, and its generation. */
function encodeUserData({ generationId, partitions }: MemberState): Uint8Array | null {
  if (partitions.length === 0) return null;
  const writer = new WireWriter();
  writeTopicPartitions(writer, partitions);
  writer.int32(generationId);
  return writer.toBytes();
}

/** Version 0 has no generation. What cannot be read claims nothing. */
function claimOfUserData({ subscription }: AssignorMember): Claim {
  const nothing = { generationId: -1, partitions: [] };
  if (subscription.userData === null) return nothing;
  try {
    const reader = new WireReader(subscription.userData);
    const partitions = readTopicPartitions(reader);
    return { partitions, generationId: reader.remaining >= 4 ? reader.int32() : -1 };
  } catch (error) {
    if (error instanceof MalformedFrame) return nothing;
    throw error;
  }
}
