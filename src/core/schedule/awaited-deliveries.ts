/** What must be in its topic before a client's batch is acknowledged. */
import type { PartitionIndex } from "../model/ids.ts";
import { type Due, laneName, laneTarget } from "./records.ts";

export class AwaitedDeliveries {
  readonly #times = new Map<string, Map<PartitionIndex, number>>();

  get isEmpty(): boolean {
    return this.#times.size === 0;
  }

  /** `lane` is any lane of the record's topic. A record without `due` is not awaited. */
  add(lane: string, due: Due | undefined): void {
    if (due === undefined) return;
    const [partition, dueMs] = due;
    const times = this.#times.get(lane) ?? new Map<PartitionIndex, number>();
    this.#times.set(lane, times.set(partition, Math.max(dueMs, times.get(partition) ?? 0)));
  }

  *[Symbol.iterator](): Generator<[lane: string, dueMs: number]> {
    for (const [lane, times] of this.#times) {
      for (const [partition, dueMs] of times)
        yield [laneName({ ...laneTarget(lane), partition }), dueMs];
    }
  }
}
