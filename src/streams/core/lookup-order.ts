/** Reports the lookups in a table that did not find the row of their record's time. */
import type { Batch, Event } from "./batch.ts";
import { RecentKeys } from "./recent-keys.ts";
import { type Binary, keyedRow, type Row } from "./rows.ts";

export class LookupOrder {
  readonly #lookedUpMs = new RecentKeys();
  /** When a key's row was last created or deleted. */
  readonly #changedMs = new RecentKeys();
  /** How many records have found no row. They count once the key gets one. */
  readonly #misses = new RecentKeys();

  /** `id` is the row's key as `Rows.load` returned it, which a Map finds fastest. */
  onLookup(batch: Batch, event: Event, id: Binary, row: Row | undefined): void {
    const { positionMs, timestamp } = event;
    const timeMs = Math.min(timestamp, positionMs);
    if (timeMs > this.#lookedUpMs.upperBound(id)) this.#lookedUpMs.set(id, timeMs);
    const writtenMs = row?.timestamp ?? this.#changedMs.get(id) ?? timestamp;
    if (writtenMs > timestamp) batch.reportOrder(event, "newer-row");
    else if (row === undefined) this.#misses.set(id, (this.#misses.get(id) ?? 0) + 1);
  }

  onUpdate(batch: Batch, update: Event): void {
    const { positionMs, replaced, timestamp, value } = update;
    if (update.id === null || (value === null && replaced === undefined)) return;
    const id = keyedRow(update.id);
    if (value === null || replaced === undefined) this.#changedMs.set(id, timestamp);
    const misses = this.#misses.get(id);
    if (misses) this.#misses.set(id, 0);
    // With `timestamp: () => 0`, the application has asked for the row of the moment.
    if (positionMs === 0) return;
    if (positionMs < this.#lookedUpMs.upperBound(id)) batch.reportOrder(update, "slow-row");
    else if (misses) batch.reportOrder(update, "newer-row", misses);
  }
}
