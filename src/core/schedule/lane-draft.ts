/** The changes to one lane that the index has in memory, and how a scan combines them with the database. */
import { compareDue, type DuePlace } from "../model/schedules.ts";
import type { PendingRecord } from "./records.ts";

export interface DraftRecord extends PendingRecord {
  /** As in the log. */
  readonly value: Uint8Array;
  hasEnded: boolean;
}

/** Returns false to end the scan. */
export type Visit = (record: PendingRecord) => boolean;

export class LaneDraft {
  readonly name: string;
  /** The stored records that have ended. */
  readonly removed: DuePlace[] = [];
  #storedCount: number;
  #addedCount = 0;
  #added: DraftRecord[] = [];
  #endedCount = 0;

  constructor(name: string, storedCount: number) {
    this.name = name;
    this.#storedCount = storedCount;
  }

  /** Of pending records, or of the reservations in an expiry lane. */
  get count(): number {
    return this.#storedCount + this.#addedCount;
  }

  get added(): DraftRecord[] {
    return this.#added.filter(({ hasEnded }) => !hasEnded);
  }

  add(record: DraftRecord, count: number): void {
    this.#added.push(record);
    this.#addedCount += count;
  }

  endAdded(record: DraftRecord, count: number): void {
    record.hasEnded = true;
    this.#addedCount -= count;
    if (2 * ++this.#endedCount <= this.#added.length) return;
    this.#added = this.added;
    this.#endedCount = 0;
  }

  endStored(place: DuePlace, count: number): void {
    this.removed.push(place);
    this.#storedCount -= count;
  }

  /** Later changes do not affect the scan. */
  scan(from: DuePlace, visit: Visit): LaneScan {
    const isInRange = (place: DuePlace): boolean => compareDue(place, from) >= 0;
    // Sorting in place leaves little to do for the next scan.
    const added = this.#added.sort(compareDue).filter((each) => !each.hasEnded && isInRange(each));
    const removed = new Set(this.removed.filter(isInRange).map(({ offset }) => offset));
    return new LaneScan({ added, removed, needsStored: this.#storedCount > 0 }, visit);
  }
}

interface LaneChanges {
  readonly added: readonly PendingRecord[];
  readonly removed: ReadonlySet<number>;
  readonly needsStored: boolean;
}

/** Visits the added records and the stored ones together, in the order of delivery. */
export class LaneScan {
  readonly #changes: LaneChanges;
  readonly #visit: Visit;
  #next = 0;
  #goesOn = true;

  constructor(changes: LaneChanges, visit: Visit) {
    this.#changes = changes;
    this.#visit = visit;
  }

  /** False if the database has no record of the lane that is still pending. */
  get needsStored(): boolean {
    return this.#changes.needsStored;
  }

  /** Gets the stored records in order, until it returns false. */
  onStored(place: DuePlace, read: () => PendingRecord): boolean {
    const { added, removed } = this.#changes;
    this.#visitAdded(place);
    // While the draft is being written, the database may already have its records.
    const isSkipped = removed.has(place.offset) || added[this.#next]?.offset === place.offset;
    if (!isSkipped) this.#goesOn &&= this.#visit(read());
    return this.#goesOn;
  }

  end(): void {
    this.#visitAdded(undefined);
  }

  #visitAdded(before: DuePlace | undefined): void {
    const { added } = this.#changes;
    for (; this.#goesOn && this.#next < added.length; this.#next++) {
      const record = added[this.#next] as PendingRecord;
      if (before !== undefined && compareDue(record, before) >= 0) return;
      this.#goesOn = this.#visit(record);
    }
  }
}
