/** What both assignors share: topics grouped by their subscribers, and work in slices. */
import type { PartitionIndex, TopicId } from "../../../model/ids.ts";
import type { AssignorMember } from "../assignor.ts";

const STEPS_PER_SLICE = 2_000;

/** Counts steps of work, each about one map or heap operation. */
export class Slices {
  #stepsCount = 0;

  /** Whether the assignor must yield after these steps. */
  isFull(stepsCount = 1): boolean {
    this.#stepsCount += stepsCount;
    if (this.#stepsCount < STEPS_PER_SLICE) return false;
    this.#stepsCount = 0;
    return true;
  }
}

/** Topics that have the same subscribers. A group with one subscription has one pool. */
export interface Pool {
  readonly topics: readonly TopicId[];
  /** Ascending indexes into the members. */
  readonly subscribers: readonly number[];
}

/** A path to the root lists the subscriptions that contain a topic. */
interface Branch {
  readonly parent: Branch | undefined;
  readonly subscribers: readonly number[];
}

export function* poolsOf(
  members: readonly AssignorMember[],
  slices: Slices,
): Generator<void, Pool[], void> {
  const subscriptions = new Map<ReadonlySet<TopicId>, number[]>();
  for (const [index, { topics }] of members.entries()) {
    append(subscriptions, topics, index);
    if (slices.isFull()) yield;
  }
  const branches = new Map<TopicId, Branch>();
  for (const [topics, subscribers] of subscriptions) {
    const children = new Map<Branch | undefined, Branch>();
    for (const topic of topics) {
      const parent = branches.get(topic);
      const child = children.get(parent) ?? { parent, subscribers };
      children.set(parent, child);
      branches.set(topic, child);
      if (slices.isFull()) yield;
    }
  }
  const topicsByBranch = new Map<Branch, TopicId[]>();
  for (const [topic, branch] of branches) {
    append(topicsByBranch, branch, topic);
    if (slices.isFull()) yield;
  }
  const pools: Pool[] = [];
  for (const [leaf, topics] of topicsByBranch) {
    const subscribers: number[] = [];
    for (let branch: Branch | undefined = leaf; branch !== undefined; branch = branch.parent) {
      for (const index of branch.subscribers) subscribers.push(index);
    }
    pools.push({ topics, subscribers: subscribers.sort((left, right) => left - right) });
    if (slices.isFull(subscribers.length)) yield;
  }
  return pools;
}

export function append<Key, Value>(lists: Map<Key, Value[]>, key: Key, value: Value): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}

export class AssignmentsBuilder {
  readonly byMember = new Map<string, Map<TopicId, Set<PartitionIndex>>>();

  add(memberId: string, topic: TopicId, partition: PartitionIndex): void {
    let assignment = this.byMember.get(memberId);
    if (assignment === undefined) {
      assignment = new Map();
      this.byMember.set(memberId, assignment);
    }
    const partitions = assignment.get(topic);
    if (partitions === undefined) assignment.set(topic, new Set([partition]));
    else partitions.add(partition);
  }
}
