/**
 * One store's uncommitted changes and a cache, in front of its committed rows. A stored value is the
 * row's timestamp as an int64, followed by its data.
 */

import { bufferOf } from "../../adapters/system/buffer-of.ts";
import { assert } from "../../core/base/assert.ts";
import { readInt64, writeInt64 } from "../../core/base/bytes.ts";
import { compareText } from "../../core/base/text.ts";
import type { Entry } from "../../ports/key-value-store.ts";
import type { LoadedRange, Rows, Steps } from "../core/operator.ts";
import { AFTER_TIMED_ROWS, type Binary, isTimedRow, type Row } from "../core/rows.ts";
import type { StateChange, StateReader } from "../plan.ts";
import { binaryOf, bytesOf } from "./formats.ts";

const TIMESTAMP_BYTES = 8;
/** The heap that a slot takes besides the bytes of its key and data. */
const SLOT_BYTES = 160;

interface Slot {
  readonly key: Binary;
  timestamp: number;
  /** Undefined if the key has no row. */
  data: Binary | undefined;
  isChanged: boolean;
}

/** Limits and counts what a batch does in all of its stores. */
export interface RowMeter {
  readonly dueLimit: number;
  onRange(rows: number, hasMore: boolean): void;
  onWrite(bytes: number): void;
}

export class BufferedRows implements Rows {
  readonly #store: string;
  readonly #state: StateReader;
  readonly #meter: RowMeter | undefined;
  #slots = new Map<Binary, Slot>();
  #changed: Slot[] = [];
  /** Changes that have been taken, but that `state` may not have yet. */
  #unstored: Slot[] = [];
  /** No timed row that was written among `#changed`, or among `#unstored`, is below this key. */
  #changedFrom = AFTER_TIMED_ROWS;
  #unstoredFrom = AFTER_TIMED_ROWS;
  #bytes = 0;
  #changedBytes = 0;
  #unstoredBytes = 0;

  constructor(store: string, state: StateReader, meter?: RowMeter) {
    this.#meter = meter;
    this.#store = store;
    this.#state = state;
  }

  get changedBytes(): number {
    return this.#changedBytes;
  }

  /** About the memory that `dropCache` would free. */
  get cachedBytes(): number {
    return Math.max(0, this.#bytes - this.#changedBytes - this.#unstoredBytes);
  }

  *load(keys: readonly Binary[]): Steps<readonly Binary[]> {
    const missing: Slot[] = [];
    const own = keys.map((key) => {
      const slot = this.#slots.get(key);
      if (slot !== undefined) return slot.key;
      missing.push(this.#addSlot(key));
      return key;
    });
    if (missing.length === 0) return own;
    const read = this.#state.getMany(
      this.#store,
      missing.map(({ key }) => bytesOf(key)),
    );
    const values = (yield read) as Awaited<typeof read>;
    values.forEach((value, index) => {
      if (value !== undefined) this.#fill(missing[index]!, value);
    });
    return own;
  }

  *loadRange(gte: Binary, lt: Binary, most: number): Steps<LoadedRange> {
    const limit = Math.min(most, this.#meter?.dueLimit ?? most);
    // Collected before the scan, whose snapshot may lack changes that are stored meanwhile.
    const buffered = this.#bufferedIn(gte, lt);
    const range = { gte: bytesOf(gte), lt: bytesOf(lt), limit };
    const entries = (yield this.#state.scan(this.#store, range)) as readonly Entry[];
    const end = entries.length < limit ? lt : `${binaryOf(entries.at(-1)!.key)}\0`;
    const keys = new Set<Binary>();
    for (const entry of entries) {
      const key = binaryOf(entry.key);
      if (!this.#slots.has(key)) this.#fill(this.#addSlot(key), entry.value);
      keys.add(key);
    }
    for (const { key, data } of buffered) {
      if (data !== undefined && key < end && key >= gte) keys.add(key);
    }
    const found = [...keys];
    const cut = found.length > limit ? found.sort(compareText).splice(limit)[0]! : end;
    this.#meter?.onRange(found.length, cut < lt);
    return { keys: found, end: cut };
  }

  *firstKey(gte: Binary, lt: Binary): Steps<Binary> {
    let first = lt;
    for (const { key, data } of this.#bufferedIn(gte, lt))
      if (data !== undefined && key >= gte && key < first) first = key;
    if (first <= gte) return first;
    const range = { gte: bytesOf(gte), lt: bytesOf(first), limit: 1 };
    const [entry] = (yield this.#state.scan(this.#store, range)) as readonly Entry[];
    return entry === undefined ? first : binaryOf(entry.key);
  }

  get(key: Binary): Row | undefined {
    const slot = this.#slots.get(key);
    assert(slot !== undefined, "a row is loaded before it is read");
    const { timestamp, data } = slot;
    return data === undefined ? undefined : { timestamp, data };
  }

  set(key: Binary, row: Row | undefined): void {
    const slot = this.#slots.get(key) ?? this.#addSlot(key);
    if (!slot.isChanged) {
      slot.isChanged = true;
      this.#changed.push(slot);
      this.#changedBytes += sizeOf(slot);
    }
    if (row !== undefined && isTimedRow(key) && slot.key < this.#changedFrom)
      this.#changedFrom = slot.key;
    this.#meter?.onWrite(row?.data.length ?? 0);
    const growth = (row?.data.length ?? 0) - (slot.data?.length ?? 0);
    this.#bytes += growth;
    this.#changedBytes += growth;
    slot.timestamp = row?.timestamp ?? 0;
    slot.data = row?.data;
  }

  takeChanges(): StateChange[] {
    assert(this.#unstored.length === 0, "a commit's rows are stored before the next commit");
    const changed = this.#changed;
    this.#unstored = changed;
    this.#unstoredBytes = this.#changedBytes;
    this.#unstoredFrom = this.#changedFrom;
    this.#changed = [];
    this.#changedFrom = AFTER_TIMED_ROWS;
    this.#changedBytes = 0;
    return changed.map((slot) => {
      slot.isChanged = false;
      return { store: this.#store, key: bytesOf(slot.key), value: storedValue(slot) };
    });
  }

  changesStored(): void {
    this.#unstored = [];
    this.#unstoredFrom = AFTER_TIMED_ROWS;
    this.#unstoredBytes = 0;
  }

  /** Call it between batches. Dropping everything spares each read the upkeep of an LRU order. */
  dropCache(): void {
    this.#slots = new Map();
    for (const slot of this.#unstored.concat(this.#changed)) this.#slots.set(slot.key, slot);
    this.#bytes = 0;
    for (const slot of this.#slots.values()) this.#bytes += sizeOf(slot);
  }

  /** The changes that may be in a range. New timed rows are seldom due, so it is mostly none. */
  #bufferedIn(gte: Binary, lt: Binary): Slot[] {
    const hasNone = isTimedRow(gte) && lt <= this.#changedFrom && lt <= this.#unstoredFrom;
    return hasNone ? [] : this.#unstored.concat(this.#changed);
  }

  #addSlot(key: Binary): Slot {
    const slot: Slot = { key, timestamp: 0, data: undefined, isChanged: false };
    this.#slots.set(key, slot);
    this.#bytes += sizeOf(slot);
    return slot;
  }

  #fill(slot: Slot, value: Uint8Array): void {
    slot.timestamp = readInt64(value, 0);
    slot.data = dataOf(value);
    this.#bytes += slot.data.length;
  }
}

/** The data of a stored value. */
export function dataOf(value: Uint8Array): Binary {
  return bufferOf(value).toString("latin1", TIMESTAMP_BYTES);
}

function sizeOf({ key, data }: Slot): number {
  return SLOT_BYTES + key.length + (data?.length ?? 0);
}

function storedValue({ timestamp, data }: Slot): Uint8Array | null {
  if (data === undefined) return null;
  const value = Buffer.allocUnsafe(TIMESTAMP_BYTES + data.length);
  writeInt64(value, 0, timestamp);
  value.write(data, TIMESTAMP_BYTES, "latin1");
  return value;
}
