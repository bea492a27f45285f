/**
 * Decides where a task's batches end. A commit waits for the batch, so its size follows the time and
 * memory that the last one took. With async steps it is a few rounds of calls. A round has at most
 * `concurrency` calls, and one for each key.
 *
 * The records of a batch that had to be abandoned are suspects. They are repeated one round at a
 * time, however fast the records before them are, and singly if that fails too.
 */
import { text } from "../../core/base/bytes.ts";
import { MAX_DUE_ROWS } from "./due-rows.ts";

const MAX_RECORDS = 1_000;
const MAX_BYTES = 4 << 20;
const MAX_ROUNDS = 16;
const TARGET_MS = 500;
/** The share of the transaction's timeout that a batch aims for, if that is less. */
const TARGET_SHARE = 0.1;
/** The share of the timeout that a transaction may spend on sending and committing. */
const WAITING_SHARE = 0.5;
const GROWTH = 4;
/** A paused process also misses a deadline, so only repeated misses stop the application. */
const ATTEMPTS = 3;

interface Sized {
  readonly topic: string;
  readonly offset: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
}

export interface BatchCost {
  readonly elapsedMs: number;
  /** The part of that time in steps whose calls overlap. */
  readonly asyncMs: number;
  /** About the memory of its events. */
  readonly bytes: number;
  readonly dueRows: number;
  readonly hasMoreDue: boolean;
}

/** For each topic, the first and the last offset. */
type Spans = Map<string, { first: number; last: number }>;

export class OversizedBatch extends Error {}

export class BatchSize {
  readonly #timeoutMs: number;
  readonly #targetMs: number;
  readonly #suspects: Spans = new Map();
  /** The last offsets that the open transaction has processed. */
  readonly #reached = new Map<string, number>();
  #batch: readonly Sized[] = [];
  #records: number;
  #rounds = 1;
  #dueRows = MAX_DUE_ROWS;
  /** Abandoned batches since the task last had no suspects. */
  #abandonedCount = 0;
  /** Abandoned batches since the task last committed any work. */
  #misses = 0;
  /** The records and due rows that one transaction may take, and those that the open one has. */
  #budget = Infinity;
  #spent = 0;
  #hasMoreDue = false;
  #hasExpired = false;

  /** With a timeout, the first batch is one record, because its cost is unknown. */
  constructor(transactionTimeoutMs = Infinity) {
    this.#timeoutMs = transactionTimeoutMs;
    this.#targetMs = Math.min(TARGET_MS, transactionTimeoutMs * TARGET_SHARE);
    this.#records = transactionTimeoutMs === Infinity ? MAX_RECORDS : 1;
  }

  /** Whether each batch needs a transaction to itself. */
  get needsWholeTransaction(): boolean {
    return this.#abandonedCount > 1;
  }

  get isSpent(): boolean {
    return this.#spent >= this.#budget;
  }

  /** Even the smallest batch does not fit a transaction. */
  get isStuck(): boolean {
    return this.#misses >= ATTEMPTS;
  }

  /**
   * Returns a function that says whether the next record still fits. The first always does.
   * `concurrency` is Infinity for a task without async steps.
   */
  open(concurrency: number): (record: Sized) => boolean {
    const isAsync = concurrency !== Infinity;
    const calls = new Map<string, number>();
    let rounds = this.#rounds;
    let limit = Math.min(this.#records, rounds * concurrency, this.#left());
    let records = 0;
    let bytes = 0;
    let last: Sized | undefined;
    return (record) => {
      // The held events of one record stay together. Timed ones have no offset.
      if (record.offset === last?.offset && record.topic === last.topic && record.offset >= 0)
        return true;
      last = record;
      if (this.#isSuspect(record)) {
        rounds = 1;
        limit = Math.min(limit, isAsync && this.#abandonedCount === 1 ? concurrency : 1);
      }
      if (records++ >= limit || bytes >= MAX_BYTES) return false;
      bytes += record.value?.length ?? 0;
      if (record.key === null || !isAsync) return true;
      const id = text(record.key);
      const count = (calls.get(id) ?? 0) + 1;
      calls.set(id, count);
      return count <= rounds;
    };
  }

  /** Returns how many due rows each step may take. */
  started(records: readonly Sized[]): number {
    this.#batch = records;
    if (records.length === 0) return Math.min(this.#dueRows, this.#left());
    const isWary = this.#misses > 1 || this.#budget === 1 || this.#isSuspect(records[0]!);
    return records.length === 1 && isWary ? 1 : this.#dueRows;
  }

  finished(
    { asyncMs, bytes, dueRows, elapsedMs, hasMoreDue }: BatchCost,
    concurrency: number,
  ): void {
    const { length } = this.#batch;
    const timeRoom = this.#targetMs / Math.max(elapsedMs, 1);
    const serialRoom = Math.min(
      this.#targetMs / Math.max(elapsedMs - asyncMs, 1),
      MAX_BYTES / Math.max(bytes, 1),
    );
    // Calls that overlap take no longer than one, so a slow round is no reason to split it.
    const round = concurrency === Infinity ? 1 : concurrency;
    const resized = (limit: number, done: number, most: number): number => {
      const inTime = Math.max(done * timeRoom, this.#abandonedCount > 1 ? 1 : round);
      return within(
        Math.min(inTime, done * serialRoom, Math.max(limit, done * GROWTH, round)),
        most,
      );
    };
    if (length > 0) {
      this.#records = resized(this.#records, length, MAX_RECORDS);
      this.#rounds = within(this.#rounds * Math.min(timeRoom, 2), MAX_ROUNDS);
    }
    if (hasMoreDue || (length === 0 && dueRows > 0)) {
      this.#dueRows = resized(hasMoreDue ? 1 : this.#dueRows, dueRows, MAX_DUE_ROWS);
    }
    if (this.#suspects.size > 0) {
      for (const { offset, topic } of this.#batch) this.#reached.set(topic, offset);
    }
    this.#spent += length + dueRows;
    this.#hasMoreDue = hasMoreDue;
  }

  /** The latest batch took too long, or too much memory. */
  abandoned(): void {
    for (const { offset, topic } of this.#batch) {
      const { first = offset, last = offset } = this.#suspects.get(topic) ?? {};
      this.#suspects.set(topic, { first: Math.min(first, offset), last: Math.max(last, offset) });
    }
    this.#abandonedCount++;
    this.#misses++;
    this.#records = this.#rounds = this.#dueRows = 1;
  }

  /** The batches were in time, but sending and committing their results was not. */
  expired(): void {
    this.#budget = this.#hasExpired ? 1 : within(this.#spent / GROWTH, this.#budget);
    this.#hasExpired = true;
  }

  aborted(): void {
    this.#reached.clear();
    this.#spent = 0;
  }

  /** `waitedMs` is the time of the transaction in which no step ran. On a slow link, most is sending. */
  committed(waitedMs: number): void {
    this.#batch = [];
    if (this.#spent === 0) return;
    if (waitedMs >= this.#timeoutMs / GROWTH) {
      this.#budget = Math.ceil((this.#spent * this.#timeoutMs * WAITING_SHARE) / waitedMs);
    } else if (this.isSpent) this.#budget *= 2;
    for (const [topic, { last }] of this.#suspects) {
      if ((this.#reached.get(topic) ?? -1) >= last) this.#suspects.delete(topic);
    }
    if (this.#suspects.size === 0 && !this.#hasMoreDue) this.#abandonedCount = 0;
    this.#misses = 0;
    this.#spent = 0;
    this.#hasExpired = false;
  }

  #left(): number {
    return Math.max(1, this.#budget - this.#spent);
  }

  #isSuspect({ offset, topic }: Sized): boolean {
    if (this.#suspects.size === 0) return false;
    const span = this.#suspects.get(topic);
    return span !== undefined && offset >= span.first && offset <= span.last;
  }
}

function within(size: number, most: number): number {
  return Math.max(1, Math.min(Math.floor(size), most));
}
