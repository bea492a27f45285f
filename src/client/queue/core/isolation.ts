/** The suspects that a member holds. Only the member can limit them, since they come from many leaders. */
import type { HeldRecord } from "./held-record.ts";

/** The broker times a suspicion from the arrival of START, so it ends a little later there. */
const SLACK_MS = 100;
/** How long a record that must run alone waits for the jobs before it. They may kill more slowly than it died. */
const WAIT_MS = { least: 10_000, most: 30_000 } as const;

export class Isolation {
  readonly #records = new Set<HeldRecord>();
  /** The leader would send a refused record again at once, so none is wanted until one has left. */
  #hasRefused = false;

  get isFull(): boolean {
    for (const { suspectLimit } of this.#records) {
      if (this.#records.size >= suspectLimit) return true;
    }
    return this.#hasRefused;
  }

  /** Returns false if the record must go back. */
  admit(record: HeldRecord): boolean {
    if (this.isFull || this.#records.size >= record.suspectLimit) {
      this.#hasRefused = true;
      return false;
    }
    this.#records.add(record);
    return true;
  }

  remove(record: HeldRecord): void {
    if (this.#records.delete(record)) this.#hasRefused = false;
  }

  /** Removes the records that have run long enough, and returns when the next one has. */
  advance(nowMs: number): number {
    let nextMs = Infinity;
    for (const record of this.#records) {
      if (record.state !== "begun" || record.isolationMs === 0) continue;
      const endMs = record.sinceMs + record.isolationMs + SLACK_MS;
      if (endMs <= nowMs) this.remove(record);
      else nextMs = Math.min(nextMs, endMs);
    }
    return nextMs;
  }

  /**
   * If the process dies while it runs an isolated record, that record takes the blame.
   * Nothing is fetched before this time, so that a new record is not the real cause.
   */
  aloneUntilMs(): number {
    let untilMs = 0;
    for (const record of this.#records) {
      if (!isIsolated(record)) continue;
      if (record.state === "waiting") return Infinity;
      untilMs = Math.max(untilMs, record.sinceMs + aloneMsOf(record));
    }
    return untilMs;
  }
}

export function isIsolated({ suspectLimit }: HeldRecord): boolean {
  return suspectLimit === 1;
}

/** Whether `other` has begun so lately that it may yet kill the process, with `alone` taking the blame. */
export function endangers(other: HeldRecord, alone: HeldRecord, nowMs: number): boolean {
  const provenMs = Math.min(Math.max(aloneMsOf(alone), WAIT_MS.least), WAIT_MS.most);
  return other.state === "begun" && nowMs - other.sinceMs < provenMs;
}

function aloneMsOf({ isolationMs, terms }: HeldRecord): number {
  return (isolationMs || terms.lockDurationMs) + SLACK_MS;
}
