/** The partitions that a consumer reads, by topic and in assignment order. */
import { assert } from "../../../core/base/assert.ts";
import { PartitionState } from "./partition-state.ts";

export class AssignedPartitions {
  readonly #topics = new Map<string, Map<number, PartitionState>>();

  all(): PartitionState[] {
    return [...this.#topics.values()].flatMap((partitions) => [...partitions.values()]);
  }

  topics(): string[] {
    return [...this.#topics.keys()];
  }

  hasTopic(topic: string): boolean {
    return this.#topics.has(topic);
  }

  ofTopic(topic: string): Iterable<PartitionState> {
    return this.#topics.get(topic)?.values() ?? [];
  }

  get(topic: string, partition: number): PartitionState | undefined {
    return this.#topics.get(topic)?.get(partition);
  }

  add(topic: string, partition: number): PartitionState {
    let partitions = this.#topics.get(topic);
    if (partitions === undefined) {
      partitions = new Map();
      this.#topics.set(topic, partitions);
    }
    assert(!partitions.has(partition), "a partition is assigned once");
    const state = new PartitionState(topic, partition);
    partitions.set(partition, state);
    return state;
  }

  /** Does nothing if the partition has been assigned again with a new state. */
  remove(state: PartitionState): void {
    const partitions = this.#topics.get(state.topic);
    if (partitions?.get(state.partition) !== state) return;
    partitions.delete(state.partition);
    if (partitions.size === 0) this.#topics.delete(state.topic);
  }

  clear(): void {
    this.#topics.clear();
  }
}
