/** Decides which of a lane's records one step may take. */
import type { Offset } from "../model/ids.ts";
import { compareDue, type DuePlace } from "../model/schedules.ts";
import { type Entry, LAST_PLACE } from "./index-draft.ts";
import type { RecentWrites } from "./recent-writes.ts";
import { deliveredBytes, idOfKey, type PendingRecord } from "./records.ts";

/** What is known about clients' writes of the records' ids. */
export interface Rivals {
  readonly writes: RecentWrites;
  /** Where the index was before the records were read. */
  readonly indexOffset: Offset;
  /** Undefined if no open transaction changes any id. */
  readonly entries: ReadonlyMap<string, Entry> | undefined;
}

export interface Taken {
  readonly free: readonly PendingRecord[];
  /** The first record that was not taken. */
  readonly next: DuePlace;
  /** The same, apart from those that clients are changing. */
  readonly nextFree?: DuePlace;
  /** `stalled`: clients are changing most of the records. */
  readonly outcome: "stalled" | "full" | "complete";
  /** Where more due records begin, which may pass those that clients are changing. */
  readonly more?: DuePlace | undefined;
}

const BATCH_COUNT = 1_000;
const BATCH_BYTES = 512 * 1024;
/** Computing a next occurrence is slow, and blocks the event loop. */
const CRON_COUNT = 20;

export class DueRecords {
  readonly #untilMs: number;
  readonly #records: PendingRecord[] = [];
  #leftBytes: number;
  /** Parking writes the records again in one batch, each with its owner's groups. */
  #leftGroupsBytes = BATCH_BYTES;
  #leftCrons = CRON_COUNT;
  #next = LAST_PLACE;

  constructor(untilMs: number, maxMessageBytes = BATCH_BYTES) {
    this.#untilMs = untilMs;
    // The margin is for the batch's header, and for a codec that enlarges its input.
    this.#leftBytes = Math.min(BATCH_BYTES, maxMessageBytes * 0.8 - 128);
  }

  /** The first record that `offer` declined. */
  get end(): DuePlace {
    return this.#next;
  }

  get keys(): string[] {
    return this.#records.map(({ key }) => key);
  }

  /** Gets records in the order of delivery. Returns false for the first that is not due or does not fit. */
  offer(record: PendingRecord): boolean {
    const { length } = this.#records;
    this.#leftBytes -= deliveredBytes(record.content, idOfKey(record.key));
    if (record.timing.cron !== undefined) this.#leftCrons--;
    const groups = record.timing.owner?.groups;
    if (groups !== undefined) this.#leftGroupsBytes -= JSON.stringify(groups).length;
    const left = Math.min(this.#leftBytes, this.#leftGroupsBytes, this.#leftCrons);
    const fits = length === 0 || (length < BATCH_COUNT && left >= 0);
    if (record.dueMs <= this.#untilMs && fits) return this.#records.push(record) > 0;
    this.#next = earlier(this.#next, record);
    return false;
  }

  /** Leaves out the records that a client is changing. The result holds only until the next `await`. */
  take({ entries, indexOffset, writes }: Rivals): Taken {
    const free: PendingRecord[] = [];
    let next = this.#next;
    for (const record of this.#records) {
      const entry = entries?.get(record.key);
      const isHeld = entries !== undefined && (entry?.offset !== record.offset || entry.holds > 0);
      if (!isHeld && writes.isSeen(record.key, indexOffset)) free.push(record);
      else next = earlier(next, record);
    }
    const isFull = this.#next.dueMs <= this.#untilMs;
    // Below the floor every record is left out, also one without an id, whose order must hold.
    const end = indexOffset >= writes.floor ? this.#next : undefined;
    const taken = { free, next, nextFree: end ?? next, more: isFull ? end : undefined };
    if (2 * free.length < this.#records.length) return { ...taken, outcome: "stalled" };
    return { ...taken, outcome: isFull ? "full" : "complete" };
  }
}

/** Returns a bare place, which keeps no record's bytes alive. */
export function earlier(left: DuePlace, right: DuePlace): DuePlace {
  return compareDue(left, right) <= 0 ? left : { dueMs: right.dueMs, offset: right.offset };
}
