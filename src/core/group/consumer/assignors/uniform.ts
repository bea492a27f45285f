/**
 * Kafka's `uniform` assignor. Members keep what they have, free partitions go to the subscribers with
 * the fewest, and a partition then moves only to a subscriber that has at least two fewer than its
 * owner. With equal subscriptions the counts differ by at most one, after the fewest possible moves.
 */
import { Heap } from "../../../base/heap.ts";
import type { PartitionIndex, TopicId } from "../../../model/ids.ts";
import type { AssignorInput, AssignorMember, ServerAssignor } from "../assignor.ts";
import { AssignmentsBuilder, append, poolsOf, Slices } from "./pools.ts";

export const UNIFORM_ASSIGNOR: ServerAssignor = {
  name: "uniform",
  assign: (input) => new UniformAssignment(input).run(),
};

interface Partition {
  readonly topic: TopicId;
  readonly partition: PartitionIndex;
}

interface OwnedPool {
  readonly topics: readonly TopicId[];
  readonly subscribers: readonly number[];
  /** By member index. Newly assigned partitions are last, and so move first. */
  readonly owned: Map<number, Partition[]>;
}

/** A member's count of partitions when it entered a heap. */
interface Load {
  readonly member: number;
  readonly count: number;
}

function isLighter(left: Load, right: Load): boolean {
  return left.count === right.count ? left.member < right.member : left.count < right.count;
}

class UniformAssignment {
  readonly #members: readonly AssignorMember[];
  readonly #partitionCounts: ReadonlyMap<TopicId, number>;
  readonly #slices = new Slices();
  /** Partitions per member, over all pools. */
  readonly #counts: number[];

  constructor({ members, partitionCounts }: AssignorInput) {
    this.#members = members;
    this.#partitionCounts = partitionCounts;
    this.#counts = members.map(() => 0);
  }

  *run(): ReturnType<ServerAssignor["assign"]> {
    // Pools with few subscribers have the least choice, so they choose first.
    const pools: OwnedPool[] = (yield* poolsOf(this.#members, this.#slices))
      .sort((left, right) => left.subscribers.length - right.subscribers.length)
      .map((pool) => ({ ...pool, owned: new Map() }));
    const kept = yield* this.#keepCurrent(pools);
    for (const pool of pools) yield* this.#assignFree(pool, kept);
    // Each move lowers the sum of the squared counts, so this ends.
    for (let hasMoved = true; hasMoved;) {
      hasMoved = false;
      for (const pool of pools) if (yield* this.#balance(pool)) hasMoved = true;
    }
    const assignments = new AssignmentsBuilder();
    for (const { owned } of pools) {
      for (const [member, partitions] of owned) {
        const { memberId } = this.#members[member] as AssignorMember;
        for (const { topic, partition } of partitions) {
          assignments.add(memberId, topic, partition);
          if (this.#slices.isFull()) yield;
        }
      }
    }
    return assignments.byMember;
  }

  /** Returns, by topic, a flag for each partition that stays with its owner. */
  *#keepCurrent(pools: readonly OwnedPool[]): Generator<void, Map<TopicId, Uint8Array>, void> {
    const poolOf = new Map<TopicId, OwnedPool>();
    const kept = new Map<TopicId, Uint8Array>();
    for (const pool of pools) {
      for (const topic of pool.topics) {
        poolOf.set(topic, pool);
        kept.set(topic, new Uint8Array(this.#partitionCounts.get(topic) ?? 0));
        if (this.#slices.isFull(2)) yield;
      }
    }
    for (const [member, { current, topics }] of this.#members.entries()) {
      for (const [topic, partitions] of current) {
        if (this.#slices.isFull()) yield;
        if (!topics.has(topic)) continue;
        const flags = kept.get(topic) as Uint8Array;
        for (const partition of partitions) {
          if (flags[partition] !== 0) continue;
          flags[partition] = 1;
          this.#give(poolOf.get(topic) as OwnedPool, member, { topic, partition });
          if (this.#slices.isFull()) yield;
        }
      }
    }
    return kept;
  }

  *#assignFree(pool: OwnedPool, kept: ReadonlyMap<TopicId, Uint8Array>): Generator<void> {
    const lightest = yield* this.#heapOf(pool.subscribers, isLighter);
    for (const topic of pool.topics) {
      const flags = kept.get(topic) as Uint8Array;
      for (let partition = 0; partition < flags.length; partition++) {
        if (this.#slices.isFull()) yield;
        if (flags[partition] === 1) continue;
        const { member } = lightest.pop() as Load;
        this.#give(pool, member, { topic, partition });
        lightest.push(this.#loadOf(member));
      }
    }
  }

  /**
   * Returns whether a partition moved. A member that gives never receives in the same call, nor the
   * reverse, so its stale entry in the other heap never causes a move.
   */
  *#balance(pool: OwnedPool): Generator<void, boolean, void> {
    const lightest = yield* this.#heapOf(pool.subscribers, isLighter);
    const heaviest = yield* this.#heapOf(pool.owned.keys(), (a, b) => isLighter(b, a));
    for (let hasMoved = false; ; hasMoved = true) {
      const [from, to] = [heaviest.pop(), lightest.pop() as Load];
      if (from === undefined || from.count - to.count < 2) return hasMoved;
      const partitions = pool.owned.get(from.member) as Partition[];
      this.#give(pool, to.member, partitions.pop() as Partition);
      this.#counts[from.member] = from.count - 1;
      lightest.push(this.#loadOf(to.member));
      if (partitions.length > 0) heaviest.push(this.#loadOf(from.member));
      else pool.owned.delete(from.member);
      if (this.#slices.isFull(2)) yield;
    }
  }

  *#heapOf(
    members: Iterable<number>,
    before: (left: Load, right: Load) => boolean,
  ): Generator<void, Heap<Load>, void> {
    const heap = new Heap(before);
    for (const member of members) {
      heap.push(this.#loadOf(member));
      if (this.#slices.isFull()) yield;
    }
    return heap;
  }

  #loadOf(member: number): Load {
    return { member, count: this.#counts[member] as number };
  }

  #give(pool: OwnedPool, member: number, partition: Partition): void {
    append(pool.owned, member, partition);
    this.#counts[member] = (this.#counts[member] as number) + 1;
  }
}
