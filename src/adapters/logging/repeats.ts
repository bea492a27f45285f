/**
 * Keeps a lasting fault from flooding the log, which may share the disk that is full. A line that repeats
 * word for word is written the first, second, fourth and eighth time, and so on, and at least once an hour.
 * No distinct line is ever left out.
 */
import { createHash } from "node:crypto";

/** A line that has not come for this long is new again. */
const QUIET_MS = 60_000;
const REMINDER_MS = 3_600_000;
/** Above the number of replicas on a broker, each of which may have a line of its own. */
const KEPT_COUNT = 50_000;

interface Seen {
  readonly count: number;
  readonly seenMs: number;
  readonly writtenMs: number;
}

export class Repeats {
  /** By the hash of the line. The one that came last is at the end. */
  readonly #seen = new Map<string, Seen>();

  /** Returns how often the line has come in a row, or undefined if it is to be left out. */
  count(line: string, nowMs: number): number | undefined {
    for (const [key, { seenMs }] of this.#seen) {
      if (nowMs - seenMs < QUIET_MS && this.#seen.size < KEPT_COUNT) break;
      this.#seen.delete(key);
    }
    const key = createHash("sha256").update(line).digest("base64");
    const { count: before = 0, writtenMs = nowMs } = this.#seen.get(key) ?? {};
    const count = before + 1;
    const isDue = Number.isInteger(Math.log2(count)) || nowMs - writtenMs >= REMINDER_MS;
    this.#seen.delete(key);
    this.#seen.set(key, { count, seenMs: nowMs, writtenMs: isDue ? nowMs : writtenMs });
    return isDue ? count : undefined;
  }
}
