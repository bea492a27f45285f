/**
 * Collects records of `__scheduled` in memory, and turns them into one atomic write to its index. A
 * record that ends before that write never reaches the database. The index has these keys:
 *
 * | Key | Value |
 * |---|---|
 * | `p` | The `Position` in the log |
 * | `d<lane>\0<due time><offset>` | A pending record, in the order of delivery |
 * | `n<lane>` | How many of those the lane has. An expiry lane counts their reservations |
 * | `r<topic> <id>` | The id's `Entry` |
 * | `s<producer id><offset>` | A record of an open transaction |
 * | `u<topic> <id>` | The `Holder` of a deduplication id |
 * | `c<lane>`, `b<lane>` | As in the log |
 */

import { EMPTY_BYTES, readInt64, utf8, writeInt64 } from "../base/bytes.ts";
import type { LeaderEpoch, Offset, ProducerId } from "../model/ids.ts";
import { compareDue, type DuePlace } from "../model/schedules.ts";
import { type DraftRecord, LaneDraft, type LaneScan, type Visit } from "./lane-draft.ts";
import {
  type Change,
  isFirstOfKey,
  isKeptKey,
  isRecordKey,
  pack,
  type Reservation,
  type Timing,
  unpack,
} from "./records.ts";
import {
  countOf,
  type Holder,
  type HolderStep,
  holderAfter,
  holderKey,
  holderOf,
  isPlaceholderKey,
} from "./reservations.ts";
import { encode } from "./slab.ts";

export interface Position {
  /** The first offset that is not in the index. */
  readonly offset: Offset;
  /** The leader epoch of the batch before it. */
  readonly epoch: LeaderEpoch;
  /** The sum of `holds` over all entries. */
  readonly holds: number;
}

export interface Entry {
  /** Of the id's last write that counts. */
  readonly offset: Offset;
  /** Writes of open transactions. The record is not delivered until they have ended. */
  readonly holds: number;
  /** Absent if nothing is pending. */
  readonly pending?: Pending | undefined;
}

interface Pending extends Pick<Timing, "lane" | "dueMs"> {
  /** Ends the record's reservation. */
  readonly release?: HolderStep | undefined;
  /** The same for a record with `reservations`. */
  readonly releases?: readonly HolderStep[] | undefined;
}

/** What the draft knows about one id. */
interface Slot {
  /** Undefined if the database's entry is to be deleted. */
  entry: Entry | undefined;
  /** The pending record, unless the database has it. */
  record: DraftRecord | undefined;
  readonly isStored: boolean;
}

export interface LaneChange {
  readonly count: number;
  /** The earliest place that became deliverable. */
  readonly added: DuePlace | undefined;
}

type Counts = Pick<ReadonlyMap<string, number>, "get">;

export interface LoggedChange {
  readonly change: Change;
  readonly offset: Offset;
  /** -1 outside a transaction. */
  readonly producerId: ProducerId;
}

export type IndexWrite = readonly [key: Uint8Array, value: Uint8Array | undefined];

export const POSITION_KEY: Uint8Array = utf8("p");
export const FIRST_PLACE: DuePlace = { dueMs: 0, offset: 0 };
export const LAST_PLACE: DuePlace = { dueMs: Number.MAX_SAFE_INTEGER, offset: 0 };
const NO_ENTRY: Entry = { offset: -1, holds: 0 };

function keyOf(prefix: string, first: number, second: number): Uint8Array {
  const key = encode(prefix, 0, 16);
  writeInt64(key, key.length - 16, first);
  writeInt64(key, key.length - 8, second);
  return key;
}

export function dueKey(lane: string, { dueMs, offset }: DuePlace): Uint8Array {
  return keyOf(`d${lane}\0`, dueMs, offset);
}

export function placeOfKey(key: Uint8Array): DuePlace {
  return { dueMs: readInt64(key, key.length - 16), offset: readInt64(key, key.length - 8) };
}

export function stagedKey(producerId: ProducerId, offset: Offset): Uint8Array {
  return keyOf("s", producerId, offset);
}

/** The values of `d` and `s` keys. */
export function packChange([key, value]: Change): Uint8Array {
  return pack([key], value ?? EMPTY_BYTES);
}

export function unpackChange(bytes: Uint8Array): Change {
  const { body, head } = unpack<[string]>(bytes);
  return [head[0], body.length === 0 ? null : body];
}

/** Whether the id may have an entry already. */
function needsEntry(change: Change): boolean {
  return isRecordKey(change[0]) && !isFirstOfKey(change);
}

/** A record that has already ended must not wake its lane. */
function earliestPending(records: readonly DraftRecord[]): DuePlace | undefined {
  let first: DraftRecord | undefined;
  for (const record of records) {
    if (!record.hasEnded && (first === undefined || compareDue(record, first) < 0)) first = record;
  }
  return first && { dueMs: first.dueMs, offset: first.offset };
}

/**
 * A run of records is added in four calls: `missingEntries`, `load`, `add` or `endStaged` for each,
 * and `settle` with the holders of `missingHolders`.
 */
export class IndexDraft {
  holds: number;
  readonly #storedCounts: Counts;
  readonly #slots = new Map<string, Slot>();
  readonly #lanes = new Map<string, LaneDraft>();
  readonly #holders = new Map<string, Holder | undefined>();
  readonly #copies = new Map<string, Uint8Array | undefined>();
  readonly #staged: IndexWrite[] = [];
  /** The steps that wait for their id's stored holder, until `settle`. */
  readonly #waiting = new Map<string, HolderStep[]>();
  /** The lanes that have changed since `settle`, with the new records of each. */
  readonly #touched = new Map<LaneDraft, DraftRecord[]>();

  /** `counts` must have the database's count of each lane that the draft has not changed. */
  constructor(counts: Counts, holds: number) {
    this.#storedCounts = counts;
    this.holds = holds;
  }

  /** About the number of keys that `writes` has. */
  get size(): number {
    return this.recordKeysCount + this.#holders.size + this.#copies.size + this.#staged.length;
  }

  /** The part of `size` that is for records and their entries. */
  get recordKeysCount(): number {
    return 2 * this.#slots.size;
  }

  /** The changed claims and bindings. Undefined deletes one. */
  get copies(): ReadonlyMap<string, Uint8Array | undefined> {
    return this.#copies;
  }

  /** Whether the draft replaces the database's entry, holder, claim or binding. */
  has(key: string): boolean {
    return this.#holders.has(key) || this.#slots.has(key) || this.#copies.has(key);
  }

  /** Undefined if the key is deleted, or is not in the draft. */
  head(key: string): unknown {
    const copy = this.#copies.get(key);
    return copy ? unpack(copy).head : (this.#holders.get(key) ?? this.#slots.get(key)?.entry);
  }

  /** The timing of the id's pending record, unless the database has that record. */
  timing(key: string): Timing | undefined {
    return this.#slots.get(key)?.record?.timing;
  }

  scan(lane: string, from: DuePlace, visit: Visit): LaneScan {
    return (this.#lanes.get(lane) ?? this.#newLane(lane)).scan(from, visit);
  }

  /** The keys whose stored entries the changes need. */
  missingEntries(changes: readonly LoggedChange[]): string[] {
    const keys = new Set<string>();
    // An id that the changes begin with is not in the database.
    const firsts = new Set<string>();
    for (const { change } of changes) {
      const [key] = change;
      if (isFirstOfKey(change)) firsts.add(key);
      else if (isRecordKey(key) && !this.#slots.has(key) && !firsts.has(key)) keys.add(key);
    }
    return [...keys];
  }

  load(entries: ReadonlyMap<string, Entry>): void {
    for (const [key, entry] of entries)
      this.#slots.set(key, { entry, record: undefined, isStored: true });
  }

  add({ change, offset, producerId }: LoggedChange): void {
    const [key, value] = change;
    if (isPlaceholderKey(key)) return;
    if (!isRecordKey(key)) this.#copies.set(key, value ?? undefined);
    else if (producerId < 0) this.#apply(change, offset);
    else {
      this.#staged.push([stagedKey(producerId, offset), packChange(change)]);
      if (needsEntry(change)) this.#hold(key, 1);
    }
  }

  /** Ends a record that an earlier draft has staged. */
  endStaged({ change, offset, producerId }: LoggedChange, committed: boolean): void {
    this.#staged.push([stagedKey(producerId, offset), undefined]);
    if (committed) this.#apply(change, offset);
    if (needsEntry(change)) this.#hold(change[0], -1);
  }

  /** The keys whose stored holders `settle` needs. */
  missingHolders(): string[] {
    return [...this.#waiting.keys()];
  }

  /** Ends a run of records. Returns what they changed in each lane. */
  settle(holders: ReadonlyMap<string, Holder>): Map<string, LaneChange> {
    for (const [key, steps] of this.#waiting)
      this.#holders.set(key, steps.reduce(holderAfter, holders.get(key)));
    const lanes = new Map<string, LaneChange>();
    for (const [{ count, name }, records] of this.#touched)
      lanes.set(name, { count, added: earliestPending(records) });
    this.#waiting.clear();
    this.#touched.clear();
    return lanes;
  }

  *writes(position: Position): Generator<IndexWrite> {
    yield* this.#staged;
    for (const [key, value] of this.#copies) yield [encode(key), value];
    for (const [key, holder] of this.#holders) yield [encode(key), holder && pack(holder)];
    for (const [key, { entry }] of this.#slots) yield [encode(key), entry && pack(entry)];
    for (const { added, count, name, removed } of this.#lanes.values()) {
      for (const place of removed) yield [dueKey(name, place), undefined];
      for (const record of added)
        yield [dueKey(name, record), packChange([record.key, record.value])];
      yield [encode(`n${name}`), count > 0 ? pack([count]) : undefined];
      // An iterator stops at this key, instead of skipping all deleted keys of the next lane.
      yield [dueKey(name, LAST_PLACE), count > 0 ? EMPTY_BYTES : undefined];
    }
    yield [POSITION_KEY, pack(position)];
  }

  /** The higher offset wins, whichever commits last, because compaction decides the same way. */
  #apply(change: Change, offset: Offset): void {
    const [key, value] = change;
    const slot = this.#slotOf(key);
    const old = slot.entry ?? NO_ENTRY;
    if (old.offset > offset) return;
    if (old.pending !== undefined) this.#end(old.pending, old.offset, slot.record);
    slot.record = undefined;
    let pending: Pending | undefined;
    if (value !== null) {
      const { body: content, head: timing } = unpack<Timing>(value);
      slot.record = { key, timing, content, value, dueMs: timing.dueMs, offset, hasEnded: false };
      pending = this.#begin(slot.record, isFirstOfKey(change) && !isKeptKey(key));
    }
    this.#set(key, slot, { offset, holds: old.holds, pending });
  }

  /** `isNewest`: a client has written the record, so no reservation of its id is newer. */
  #begin(record: DraftRecord, isNewest: boolean): Pending {
    const { dueMs, timing } = record;
    const lane = this.#touch(timing.lane);
    lane.add(record, countOf(timing));
    this.#touched.get(lane)?.push(record);
    const { reservation, reservations } = timing;
    const release = reservation && this.#reserve(lane.name, reservation, isNewest);
    const releases = reservations?.map((each) => this.#reserve(lane.name, each, false));
    return { lane: lane.name, dueMs, release, releases };
  }

  #end(pending: Pending, offset: Offset, record: DraftRecord | undefined): void {
    const { dueMs, release, releases } = pending;
    if (release !== undefined) this.#step(release);
    for (const each of releases ?? []) this.#step(each);
    const lane = this.#touch(pending.lane);
    const count = releases?.length ?? 1;
    if (record === undefined) lane.endStored({ dueMs, offset }, count);
    else lane.endAdded(record, count);
  }

  /** Returns the step that undoes it. */
  #reserve(lane: string, reservation: Reservation, isNewest: boolean): HolderStep {
    const { id, serial } = reservation;
    const key = holderKey(lane, id);
    const holder = holderOf(lane, reservation);
    if (isNewest) {
      this.#waiting.delete(key);
      this.#holders.set(key, holder);
    } else this.#step({ key, serial, holder });
    return { key, serial };
  }

  #step(step: HolderStep): void {
    const { key } = step;
    if (this.#holders.has(key)) this.#holders.set(key, holderAfter(this.#holders.get(key), step));
    else if (this.#waiting.has(key)) this.#waiting.get(key)?.push(step);
    else this.#waiting.set(key, [step]);
  }

  #hold(key: string, step: number): void {
    const slot = this.#slotOf(key);
    const { holds, offset, pending } = slot.entry ?? NO_ENTRY;
    this.holds += step;
    this.#set(key, slot, { offset, holds: holds + step, pending });
  }

  #slotOf(key: string): Slot {
    return this.#slots.get(key) ?? { entry: undefined, record: undefined, isStored: false };
  }

  #set(key: string, slot: Slot, entry: Entry): void {
    slot.entry = entry.pending !== undefined || entry.holds > 0 ? entry : undefined;
    if (slot.entry !== undefined || slot.isStored) this.#slots.set(key, slot);
    else this.#slots.delete(key);
  }

  #touch(name: string): LaneDraft {
    let lane = this.#lanes.get(name);
    if (lane === undefined) {
      lane = this.#newLane(name);
      this.#lanes.set(name, lane);
    }
    if (!this.#touched.has(lane)) this.#touched.set(lane, []);
    return lane;
  }

  #newLane(name: string): LaneDraft {
    return new LaneDraft(name, this.#storedCounts.get(name) ?? 0);
  }
}
