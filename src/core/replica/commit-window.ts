/**
 * How many uncommitted bytes a leader allows for one set of in-sync replicas: as many as they commit
 * within the target time. The target is a multiple of what a commit takes without a queue, so a
 * distant follower or a slow fsync still gets enough data to work on.
 */
import { LIMITS } from "../model/limits.ts";

/** More than two credit windows would only wait for the followers' credit. */
export const WINDOW_BYTES = {
  least: 512 * 1024,
  first: LIMITS.replicationWindowBytes / 2,
  most: 2 * LIMITS.replicationWindowBytes,
} as const;
/** The longest target is well below the default of `replica.lag.time.max.ms`. */
const TARGET_MS = { least: 50, most: 3_000 } as const;
/** A small write takes one fsync. A large one takes two, after the two of the write before it. */
const TARGET_COMMITS_COUNT = 4;
/** Batches share writes and messages. A window large enough for that is worth a longer wait. */
const EFFICIENT = { bytes: 2 * 1024 * 1024, withinMs: 300 } as const;
/** A full window drains after this many target times, to measure a commit without a queue again. */
const MEASURE_AFTER_COUNT = 16;

/** A batch, and the state of the window when it was appended. */
export interface WindowEntry {
  readonly bytes: number;
  readonly appendedMs: number;
  readonly committedBytes: number;
  readonly hadQueue: boolean;
}

export class CommitWindow {
  #sizeBytes: number = WINDOW_BYTES.first;
  #targetMs: number = TARGET_MS.least;
  #usedBytes = 0;
  #committedBytes = 0;
  #measuredMs = 0;
  #isDraining = false;
  #progressMs = 0;

  get limitBytes(): number {
    return this.#isDraining ? WINDOW_BYTES.least : this.#sizeBytes;
  }

  /** A batch of any size may enter a window that is not full. */
  get isFull(): boolean {
    return this.#usedBytes >= this.limitBytes;
  }

  /** Whether the replicas have stopped committing, as opposed to being slow. */
  isStalled(nowMs: number): boolean {
    return this.#usedBytes > 0 && nowMs - this.#progressMs >= TARGET_MS.most;
  }

  add(bytes: number, nowMs: number): WindowEntry {
    if (this.#usedBytes === 0) {
      this.#progressMs = nowMs;
      this.#measuredMs = nowMs;
    }
    const hadQueue = this.#usedBytes >= WINDOW_BYTES.least;
    this.#usedBytes += bytes;
    // The shortest target needs no new measurement while it yields a large window.
    this.#isDraining ||=
      hadQueue &&
      this.isFull &&
      (this.#targetMs > TARGET_MS.least || this.#sizeBytes <= EFFICIENT.bytes) &&
      nowMs - this.#measuredMs > MEASURE_AFTER_COUNT * this.#targetMs;
    return { bytes, appendedMs: nowMs, committedBytes: this.#committedBytes, hadQueue };
  }

  commit(entry: WindowEntry, nowMs: number): void {
    this.remove(entry);
    this.#committedBytes += entry.bytes;
    this.#progressMs = nowMs;
    const tookMs = Math.max(1, nowMs - entry.appendedMs);
    const targetMs = within(TARGET_MS, TARGET_COMMITS_COUNT * tookMs);
    // A commit behind a queue gives only an upper bound.
    if (entry.hadQueue) this.#targetMs = Math.min(this.#targetMs, targetMs);
    else {
      this.#targetMs = targetMs;
      this.#measuredMs = nowMs;
      this.#isDraining = false;
    }
    const bytesPerMs = (this.#committedBytes - entry.committedBytes) / tookMs;
    const efficientBytes = Math.min(EFFICIENT.bytes, bytesPerMs * EFFICIENT.withinMs);
    const sizeBytes = within(WINDOW_BYTES, Math.max(efficientBytes, bytesPerMs * this.#targetMs));
    // A low rate with timely commits means only that the producers sent little.
    if (tookMs > this.#targetMs || sizeBytes > this.#sizeBytes) this.#sizeBytes = sizeBytes;
  }

  /** For a batch that no longer waits for these replicas. */
  remove({ bytes }: WindowEntry): void {
    this.#usedBytes -= bytes;
  }
}

function within(range: { readonly least: number; readonly most: number }, value: number): number {
  return Math.min(range.most, Math.max(range.least, value));
}
