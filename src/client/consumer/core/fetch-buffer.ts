/** Batches that have been fetched and not delivered yet, oldest first. */
import type { BrokerId } from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import type { PartitionState } from "./partition-state.ts";

/** A batch to deliver. It is stale once its partition's `version` has changed. */
export interface ReadyBatch {
  readonly state: PartitionState;
  readonly version: number;
  readonly batch: Batch;
  readonly brokerId: BrokerId;
  /** When the batch arrived. */
  readonly fetchedMs: number;
}

export class FetchBuffer {
  readonly #onFreed: (brokerId: BrokerId, sizeBytes: number) => void;
  #batches: ReadyBatch[] = [];

  /** `onFreed` is called for each batch that leaves the buffer. */
  constructor(onFreed: (brokerId: BrokerId, sizeBytes: number) => void) {
    this.#onFreed = onFreed;
  }

  add(state: PartitionState, batch: Batch, brokerId: BrokerId, fetchedMs: number): void {
    state.readyBytes += batch.bytes.length;
    this.#batches.push({ state, version: state.version, batch, brokerId, fetchedMs });
  }

  peek(): ReadyBatch | undefined {
    return this.#batches[0];
  }

  /** Removes and returns the oldest batch of a partition that is not busy. */
  take(isBusy?: (state: PartitionState) => boolean): ReadyBatch | undefined {
    const index = isBusy === undefined ? 0 : this.#batches.findIndex(({ state }) => !isBusy(state));
    if (index < 0) return undefined;
    const ready = index === 0 ? this.#batches.shift() : this.#batches.splice(index, 1)[0];
    if (ready !== undefined) this.#free(ready);
    return ready;
  }

  /** Removes and returns a partition's oldest batches, until they reach either limit. */
  takeOf(state: PartitionState, maxRecords: number, maxBytes: number): ReadyBatch[] {
    const batches = this.#batches;
    const taken: ReadyBatch[] = [];
    let records = 0;
    let bytes = 0;
    let at = 0;
    for (; state.readyBytes > 0 && records < maxRecords && bytes < maxBytes; at++) {
      const ready = batches[at] as ReadyBatch;
      if (ready.state !== state) {
        batches[at - taken.length] = ready;
        continue;
      }
      taken.push(ready);
      records += ready.batch.header.recordsCount;
      bytes += ready.batch.bytes.length;
      this.#free(ready);
    }
    batches.splice(at - taken.length, taken.length);
    return taken;
  }

  /** Drops all batches of a partition. */
  drop(state: PartitionState): void {
    const kept: ReadyBatch[] = [];
    for (const ready of this.#batches) {
      if (ready.state === state) this.#free(ready);
      else kept.push(ready);
    }
    this.#batches = kept;
  }

  bytesFrom(brokerId: BrokerId): number {
    const batches = this.#batches.filter((ready) => ready.brokerId === brokerId);
    return batches.reduce((sum, { batch }) => sum + batch.bytes.length, 0);
  }

  #free({ batch, brokerId, state }: ReadyBatch): void {
    state.readyBytes -= batch.bytes.length;
    this.#onFreed(brokerId, batch.bytes.length);
  }
}
