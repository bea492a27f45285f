/** The pauses of partitions that are not assigned at the moment. A pause lasts until `resume`. */
import type { Offset } from "../../../core/model/ids.ts";
import { nameOf, type PartitionState } from "./partition-state.ts";

interface Partition {
  readonly topic: string;
  readonly partition: number;
}

interface Pause extends Partition {
  readonly isPauseRequested: boolean;
  /** The errors that have paused the partition, by offset. */
  readonly thrown: Map<Offset, unknown>;
}

export class Pauses {
  readonly #pauses = new Map<string, Pause>();

  partitions(): Partition[] {
    return [...this.#pauses.values()].map(({ partition, topic }) => ({ topic, partition }));
  }

  pause({ partition, topic }: Partition): void {
    const pause = { topic, partition, isPauseRequested: true, thrown: new Map() };
    this.#pauses.set(nameOf(pause), pause);
  }

  resume(partition: Partition): void {
    this.#pauses.delete(nameOf(partition));
  }

  /** Forgets the error at `offset`. The pause ends if nothing else causes it. */
  dropError(partition: Partition, offset: Offset): void {
    const pause = this.#pauses.get(nameOf(partition));
    if (pause?.thrown.delete(offset) !== true) return;
    if (pause.thrown.size === 0 && !pause.isPauseRequested) this.resume(partition);
  }

  clear(): void {
    this.#pauses.clear();
  }

  onRemoved({ isPauseRequested, partition, paused, thrown, topic }: PartitionState): void {
    if (!paused) return;
    const pause = { topic, partition, isPauseRequested, thrown: new Map(thrown) };
    this.#pauses.set(nameOf(pause), pause);
  }

  /** An error no longer pauses the partition once another member has got past its message. */
  onAdded(state: PartitionState): void {
    const pause = this.#pauses.get(nameOf(state));
    if (pause === undefined) return;
    this.resume(state);
    for (const [offset, error] of pause.thrown) {
      if (offset >= (state.position ?? 0)) state.thrown.set(offset, error);
    }
    state.isPauseRequested = pause.isPauseRequested;
    state.paused = pause.isPauseRequested || state.thrown.size > 0;
  }
}
