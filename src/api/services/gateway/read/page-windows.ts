/** The partitions of one page. They continue with what the caller's previous page has fetched, if that is kept. */
import type { RawRecord } from "../../../../client/index.ts";
import { type Gateway, keyOf } from "../gateway.ts";
import { GATEWAY_LIMITS } from "../limits.ts";
import { PartitionWindow } from "./partition-window.ts";
import type { ReadMemory } from "./read-memory.ts";
import type { PartitionStart, ReadRequest, ResolvedStart } from "./read-start.ts";

export class PageWindows {
  readonly all: readonly PartitionWindow[];
  readonly #byPartition: ReadonlyMap<number, PartitionWindow>;
  readonly #memory: ReadMemory;
  readonly #key: string;

  constructor(gateway: Gateway, request: ReadRequest, { available, cursor }: ResolvedStart) {
    const { caller, isolation, topic } = request;
    const partitions = available.map(({ partition }) => partition);
    this.#memory = gateway.memory;
    // A cursor's topic id changes with the topic, and with every loss of committed records.
    this.#key = keyOf(`${cursor.topicId} ${cursor.order} ${isolation} ${partitions}`, caller);
    // Without the right, the page fetches, so that the leader refuses and audits it.
    const kept = gateway.mayRead(caller, topic)
      ? this.#memory.kept.take(this.#key, (windows: readonly PartitionWindow[]) =>
          distanceOf(windows, available),
        )
      : undefined;
    const oldestMs = gateway.ports.clock.monotonicMs() - GATEWAY_LIMITS.keptAgeMs;
    this.all = available.map((start, index) => {
      const window = kept?.[index];
      if (window === undefined || window.fetchedMs < oldestMs) {
        return new PartitionWindow(topic, cursor.order, start);
      }
      window.startPage(start);
      return window;
    });
    this.#byPartition = new Map(this.all.map((window) => [window.partition, window]));
  }

  of({ partition }: RawRecord): PartitionWindow {
    return this.#byPartition.get(partition) as PartitionWindow;
  }

  /** Call it at the end of a page that has succeeded. */
  keep(): void {
    const { all } = this;
    if (!all.some((window) => window.remaining > 0 && window.reaches(window.position))) return;
    const bytes = all.reduce((sum, window) => sum + window.bytes, 0);
    this.#memory.kept.keep(this.#key, all, bytes);
  }
}

/** A page may begin behind the kept windows, because other brokers have served the pages in between. */
function distanceOf(
  windows: readonly PartitionWindow[],
  starts: readonly PartitionStart[],
): number {
  const positionAt = (index: number): number => (starts[index] as PartitionStart).position;
  if (!windows.some((window, index) => window.reaches(positionAt(index)))) return Infinity;
  return windows.reduce((sum, window, index) => sum + window.distanceTo(positionAt(index)), 0);
}
