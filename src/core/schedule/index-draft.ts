/**
 * Turns records of `__scheduled` into one atomic write to its index. The index has these keys:
 *
 * | Key | Value |
 * |---|---|
 * | `p` | The `Position` in the log |
 * | `d<lane>\0<due time><offset>` | A pending record, in the order of delivery |
 * | `n<lane>` | How many of those the lane has |
 * | `r<topic> <id>` | The id's `Entry` |
 * | `s<producer id><offset>` | A record of an open transaction |
 * | `u<topic> <id>` | The `Holder` of a deduplication id |
 * | `c<lane>`, `b<lane>` | As in the log |
 */

import { EMPTY_BYTES, readInt64, utf8, writeInt64 } from "../base/bytes.ts";
import type { LeaderEpoch, Offset, ProducerId } from "../model/ids.ts";
import { compareDue, type DuePlace } from "../model/schedules.ts";
import {
  type Change,
  isFirstOfKey,
  isRecordKey,
  pack,
  type Reservation,
  type Timing,
  unpack,
} from "./records.ts";
import {
  changedHolders,
  type Holder,
  type HolderStep,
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

/** Whether the draft must be given the id's stored entry. */
export function needsEntry(change: Change): boolean {
  return isRecordKey(change[0]) && !isFirstOfKey(change);
}

export class IndexDraft {
  /** The new number of pending records of each lane that changed. */
  readonly counts = new Map<string, number>();
  /** The earliest place in each lane that became deliverable. */
  readonly added = new Map<string, DuePlace>();
  holds: number;
  readonly #storedCounts: Counts;
  readonly #steps: HolderStep[] = [];
  readonly #entries: Map<string, Entry>;
  readonly #changed = new Set<string>();
  readonly #writes: IndexWrite[] = [];

  constructor(entries: Map<string, Entry>, counts: Counts, holds: number) {
    this.#entries = entries;
    this.#storedCounts = counts;
    this.holds = holds;
  }

  add({ change, offset, producerId }: LoggedChange): void {
    const [key, value] = change;
    if (isPlaceholderKey(key)) return;
    if (!isRecordKey(key)) this.#writes.push([utf8(key), value ?? undefined]);
    else if (producerId < 0) this.#apply(change, offset);
    else {
      this.#writes.push([stagedKey(producerId, offset), packChange(change)]);
      if (needsEntry(change)) this.#hold(key, 1);
    }
  }

  /** Ends a record that `add` has staged. */
  endStaged({ change, offset, producerId }: LoggedChange, committed: boolean): void {
    this.#writes.push([stagedKey(producerId, offset), undefined]);
    if (committed) this.#apply(change, offset);
    if (needsEntry(change)) this.#hold(change[0], -1);
  }

  /** The keys whose stored holders `writes` needs. */
  get holderKeys(): string[] {
    return [...new Set(this.#steps.map(({ key }) => key))];
  }

  /** Ends the draft. */
  writes(
    position: Position,
    holders: ReadonlyMap<string, Holder> = new Map(),
  ): readonly IndexWrite[] {
    const writes = this.#writes;
    for (const [key, holder] of changedHolders(this.#steps, holders)) {
      writes.push([encode(key), holder && pack(holder)]);
    }
    for (const key of this.#changed) {
      const entry = this.#entries.get(key) as Entry;
      const isNeeded = entry.pending !== undefined || entry.holds > 0;
      writes.push([encode(key), isNeeded ? pack(entry) : undefined]);
    }
    for (const [lane, count] of this.counts) {
      writes.push([utf8(`n${lane}`), count > 0 ? pack([count]) : undefined]);
      // An iterator stops at this key, instead of skipping all deleted keys of the next lane.
      writes.push([dueKey(lane, LAST_PLACE), count > 0 ? EMPTY_BYTES : undefined]);
    }
    writes.push([POSITION_KEY, pack(position)]);
    return writes;
  }

  /** The higher offset wins, whichever commits last, because compaction decides the same way. */
  #apply(change: Change, offset: Offset): void {
    const [key, value] = change;
    const old = this.#entries.get(key) ?? NO_ENTRY;
    if (old.offset > offset) return;
    if (old.pending !== undefined) {
      const { dueMs, lane, release } = old.pending;
      if (release !== undefined) this.#steps.push(release);
      this.#writes.push([dueKey(lane, { dueMs, offset: old.offset }), undefined]);
      this.#count(lane, -1);
    }
    if (value === null) {
      this.#set(key, { offset, holds: old.holds });
      return;
    }
    const { dueMs, lane, reservation } = unpack<Timing>(value).head;
    const release = reservation && this.#reserve(lane, reservation);
    const place = { dueMs, offset };
    this.#writes.push([dueKey(lane, place), packChange(change)]);
    this.#count(lane, 1);
    this.#set(key, { offset, holds: old.holds, pending: { lane, dueMs, release } });
    const earliest = this.added.get(lane);
    if (earliest === undefined || compareDue(place, earliest) < 0) this.added.set(lane, place);
  }

  /** Returns the step that undoes it. */
  #reserve(lane: string, reservation: Reservation): HolderStep {
    const { id, serial } = reservation;
    const key = holderKey(lane, id);
    this.#steps.push({ key, serial, holder: holderOf(lane, reservation) });
    return { key, serial };
  }

  #hold(key: string, step: number): void {
    const { holds, offset, pending } = this.#entries.get(key) ?? NO_ENTRY;
    this.holds += step;
    this.#set(key, { offset, holds: holds + step, pending });
  }

  #set(key: string, entry: Entry): void {
    this.#entries.set(key, entry);
    this.#changed.add(key);
  }

  #count(lane: string, step: number): void {
    this.counts.set(lane, (this.counts.get(lane) ?? this.#storedCounts.get(lane) ?? 0) + step);
  }
}
