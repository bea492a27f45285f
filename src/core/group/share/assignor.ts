/**
 * Assigns partitions to the members of a share group. Topics with the same subscribers form a pool. In
 * a pool, all partitions have the same number of members, and the members' numbers of partitions differ
 * by at most one. Members keep their partitions where that balance allows it.
 */
import type { PartitionIndex, TopicId } from "../../model/ids.ts";
import type { KnownTopic, TopicCatalog } from "../kind.ts";

/** The name of Kafka's only share assignor, which tools expect. */
export const SHARE_ASSIGNOR_NAME = "simple";

/** The partitions of each topic, in ascending order. No list is empty. */
export type ShareAssignment = ReadonlyMap<TopicId, readonly PartitionIndex[]>;

export interface Subscriber {
  readonly topics: readonly string[];
  readonly target: ShareAssignment;
}

interface Worker {
  readonly previous: ShareAssignment;
  readonly next: Map<TopicId, PartitionIndex[]>;
  /** Its partitions in the pools that are done. */
  load: number;
}

interface Pool {
  readonly topics: KnownTopic[];
  readonly workers: readonly Worker[];
}

interface Slot {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** How many more members the partition needs. */
  open: number;
}

interface Share {
  readonly worker: Worker;
  slots: Slot[];
  quota: number;
}

/** Returns the assignments in the order of `members`. */
export function assignShares(
  members: readonly Subscriber[],
  catalog: Pick<TopicCatalog, "byName">,
): readonly ShareAssignment[] {
  const workers = members.map(
    ({ target }): Worker => ({ previous: target, next: new Map(), load: 0 }),
  );
  for (const pool of poolsOf(members, workers, catalog)) assignPool(pool);
  for (const { next } of workers) {
    for (const partitions of next.values()) partitions.sort((left, right) => left - right);
  }
  return workers.map(({ next }) => next);
}

export function sameAssignment(left: ShareAssignment, right: ShareAssignment): boolean {
  if (left === right) return true;
  if (left.size !== right.size) return false;
  for (const [topicId, partitions] of left) {
    const others = right.get(topicId);
    if (others?.length !== partitions.length) return false;
    if (partitions.some((partition, index) => partition !== others[index])) return false;
  }
  return true;
}

function poolsOf(
  members: readonly Subscriber[],
  workers: readonly Worker[],
  catalog: Pick<TopicCatalog, "byName">,
): Iterable<Pool> {
  // Equal subscriptions are one array (`ShareGroup.subscription`), so each is looked up once.
  const bySubscription = new Map<readonly string[], Worker[]>();
  for (const [index, { topics }] of members.entries()) {
    append(bySubscription, topics, workers[index] as Worker);
  }
  const subscriptionsByTopic = new Map<string, number[]>();
  for (const [index, topics] of [...bySubscription.keys()].entries()) {
    for (const name of topics) append(subscriptionsByTopic, name, index);
  }
  const subscribers = [...bySubscription.values()];
  const pools = new Map<string, Pool>();
  for (const [name, subscriptions] of subscriptionsByTopic) {
    const topic = catalog.byName(name);
    if (topic === undefined) continue;
    const key = subscriptions.join();
    const pool = pools.get(key) ?? {
      topics: [],
      workers: subscriptions.flatMap((index) => subscribers[index] ?? []),
    };
    pool.topics.push(topic);
    pools.set(key, pool);
  }
  return pools.values();
}

function assignPool({ topics, workers }: Pool): void {
  const partitionsCount = topics.reduce((sum, topic) => sum + topic.partitionsCount, 0);
  const sharing = Math.ceil(workers.length / partitionsCount);
  const slots = new Map<TopicId, Slot[]>();
  for (const { id, partitionsCount: length } of topics) {
    const slotOf = (_: unknown, partition: number) => ({ topicId: id, partition, open: sharing });
    slots.set(id, Array.from({ length }, slotOf));
  }
  const shares = workers.map((worker) => ({ worker, slots: heldSlots(worker, slots), quota: 0 }));
  // The larger quotas go to the members that can keep the most.
  shares.sort((a, b) => b.slots.length - a.slots.length || a.worker.load - b.worker.load);
  const total = partitionsCount * sharing;
  for (const [index, share] of shares.entries()) {
    share.quota = Math.floor(total / shares.length) + (index < total % shares.length ? 1 : 0);
    share.slots = share.slots.filter(({ open }) => open > 0).slice(0, share.quota);
    for (const slot of share.slots) slot.open--;
  }
  fill([...slots.values()].flat(), shares, sharing);
  for (const { slots: taken, worker } of shares) {
    for (const { partition, topicId } of taken) append(worker.next, topicId, partition);
    worker.load += taken.length;
  }
}

function heldSlots({ previous }: Worker, slots: ReadonlyMap<TopicId, readonly Slot[]>): Slot[] {
  const held: Slot[] = [];
  for (const topicId of previous.size < slots.size ? previous.keys() : slots.keys()) {
    for (const partition of previous.get(topicId) ?? []) {
      const slot = slots.get(topicId)?.[partition];
      if (slot !== undefined) held.push(slot);
    }
  }
  return held;
}

/** Deals the open slots in turn, so that each member gets partitions of several topics. */
function fill(slots: readonly Slot[], shares: readonly Share[], sharing: number): void {
  const queue = shares.filter((share) => share.slots.length < share.quota);
  // Members without a partition go first, so that each has one to trade later.
  queue.sort((left, right) => left.slots.length - right.slots.length);
  let at = 0;
  for (const slot of slots) {
    for (; slot.open > 0; slot.open--) {
      const share = queue[at++] as Share;
      if (sharing > 1 && share.slots.includes(slot)) {
        // A member of a shared partition has at most two, so `slot` is this member's only one. It can
        // therefore trade with any member that lacks `slot`.
        const other = shares.find((one) => !one.slots.includes(slot)) as Share;
        share.slots.push(other.slots.pop() as Slot);
        other.slots.push(slot);
      } else share.slots.push(slot);
      if (share.slots.length < share.quota) queue.push(share);
    }
  }
}

function append<Key, Value>(lists: Map<Key, Value[]>, key: Key, value: Value): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}
