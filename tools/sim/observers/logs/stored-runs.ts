/** Lets observers and faults deal in batches, although a segment's entry may hold a run of them. */
import { readInt64 } from "../../../../src/core/base/bytes.ts";
import type { Offset } from "../../../../src/core/model/ids.ts";
import { lastOffset, splitBatches } from "../../../../src/core/record/batch.ts";
import type { Entry } from "../../../../src/ports/key-value-store.ts";
import {
  entryBelow,
  isDamagedRun,
  storedBytes,
} from "../../../../src/server/storage/segments/entries.ts";
import { batchKey, isBatchKey, keyOffset } from "../../../../src/server/storage/segments/keys.ts";
import { copyOf } from "../../../../src/simulation/world/disk/sim-stores.ts";
import type { StoreState } from "../../../../src/simulation/world/disk/store-state.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";

export interface BatchChange {
  readonly end: Offset;
  /** Undefined if the batch is gone. */
  readonly bytes: Uint8Array | undefined;
}

/** Follows one segment. A batch that only moves to another entry, when its run is cut, has not changed. */
export class StoredRuns {
  /** The ends of each entry's batches, by its last offset. A damaged value no longer tells them. */
  readonly #entries = new Map<Offset, readonly Offset[]>();
  readonly #holdersCounts = new Map<Offset, number>();

  changed(key: Uint8Array, value: Uint8Array | undefined): readonly BatchChange[] {
    const last = keyOffset(key);
    const ends = this.#entries.get(last) ?? [];
    const gone = ends.filter((end) => this.#count(end, -1) === 0);
    if (value === undefined) {
      const isKnown = this.#entries.delete(last);
      return (isKnown ? gone : [last + 1]).map((end) => ({ end, bytes: undefined }));
    }
    const batches = isRunValue(value)
      ? splitBatches(storedBytes(value)).map(({ header, bytes }) => ({
          end: lastOffset(header) + 1,
          bytes,
        }))
      : [{ end: last + 1, bytes: value }];
    this.#entries.set(
      last,
      batches.map(({ end }) => end),
    );
    return batches.filter(({ end }) => this.#count(end, 1) === 1);
  }

  #count(end: Offset, change: number): number {
    const count = (this.#holdersCounts.get(end) ?? 0) + change;
    this.#holdersCounts.set(end, count);
    return count;
  }
}

export function isRunValue(value: Uint8Array): boolean {
  return storedBytes(value) !== value;
}

/** The offset from which the entry stands for batches: a run's first, or a batch's last. */
export function firstKeyed({ key, value }: Entry): Offset {
  return isRunValue(value) ? readInt64(storedBytes(value), 0) : keyOffset(key);
}

/** Whether the presence or absence of the batch that ends at `end` survives a power loss. */
export function isBatchSynced(store: StoreState, end: Offset): boolean {
  const holds = (key: Uint8Array, value: Uint8Array | undefined): boolean =>
    value !== undefined &&
    isBatchKey(key) &&
    keyOffset(key) >= end - 1 &&
    firstKeyed({ key, value }) < end;
  return store.unsyncedWrites.every(
    ({ operations, before }) =>
      operations.some((each) => each.type === "put" && holds(each.key, each.value)) ===
      operations.some(({ key }, index) => holds(key, before[index])),
  );
}

/** Removes the batches that reach `offset` or lie above it. */
export function loseBatchesFrom(store: StoreState, offset: Offset): void {
  const lost = store.snapshot({ gte: batchKey(offset) }).filter(({ key }) => isBatchKey(key));
  const [first] = lost;
  const isCut = first !== undefined && isRunValue(first.value) && !isDamagedRun(first, crc32c);
  const kept = isCut ? entryBelow(first, offset, crc32c) : undefined;
  const deletions = lost.map(({ key }) => ({ type: "delete", key }) as const);
  store.perform(kept === undefined ? deletions : [copyOf(kept), ...deletions], true);
}
