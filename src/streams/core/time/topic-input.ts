/** A partition of one of the application's input topics. Only its leader can say that it is idle. */
import {
  type Entry,
  type Input,
  type InputRecord,
  Lane,
  NO_TIME,
  NO_WATERMARK,
  type Watermark,
  watermarkAt,
} from "./input.ts";

/** What waits for an input. An idle input gives way to this much, and never to later records. */
export interface Demand extends Watermark {
  /** The end offsets of the task's other inputs. */
  readonly ends: ReadonlyMap<string, number>;
}

/** `isAtEnd` is false if the partition has grown since the end that it is read to was confirmed. */
export type MarkIdle = (isAtEnd?: boolean) => void;

export class TopicInput implements Input {
  readonly topic: string;
  seenMs = NO_TIME;
  reachedMs = NO_TIME;
  readonly #lane = new Lane();
  readonly #hasUnfetched: () => boolean;
  /** A table whose time no step follows, so that its rows cannot be late. */
  readonly #isLookup: boolean;
  #newestMs = NO_TIME;
  #lastMs = NO_TIME;
  #additions = 0;
  /** Counts the records that do not keep the input from being idle. */
  #oldRows = 0;
  #lastTimedOffset = -1;
  #read = NO_WATERMARK;
  #passed: Demand | undefined;

  constructor(topic: string, hasUnfetched: () => boolean, isLookup = false) {
    this.topic = topic;
    this.#hasUnfetched = hasUnfetched;
    this.#isLookup = isLookup;
  }

  get pendingOffset(): number | undefined {
    return this.#lane.head?.record.offset;
  }

  /** Whether a record that has a time is queued. */
  get hasTimedRecord(): boolean {
    return (this.pendingOffset ?? Infinity) <= this.#lastTimedOffset;
  }

  add(entries: readonly Entry[]): void {
    const beforeMs = this.#lastMs;
    for (const entry of entries) {
      this.#lane.push(entry);
      if (entry.timeMs === NO_TIME) {
        this.#oldRows++;
        continue;
      }
      this.#lastTimedOffset = entry.record.offset;
      this.#lastMs = entry.timeMs;
      // A table that keeps getting rows with old times must not hold its stream back for good.
      if ((this.#isLookup || entry.timeMs === 0) && entry.timeMs <= this.#newestMs) {
        this.#oldRows++;
        continue;
      }
      this.#newestMs = entry.timeMs;
      this.#additions++;
      this.#passed = undefined;
    }
    this.preview(entries);
    if (this.#lastMs !== beforeMs) this.#read = watermarkAt(this.#lastMs - 1);
  }

  preview(entries: readonly Entry[]): void {
    for (const { timeMs } of entries) if (timeMs > this.seenMs) this.seenMs = timeMs;
  }

  /** Returns the function to call if the leader later confirms that the partition is read to its end. */
  offer({ ends, othersMs, ownMs }: Demand): MarkIdle {
    const additions = this.#additions;
    const lastMs = this.#lastMs;
    const oldRows = this.#oldRows;
    return (isAtEnd = true) => {
      // Without committed rows, the open transaction may be repeating an aborted one.
      if (!isAtEnd && this.#oldRows === oldRows) return;
      if (this.#additions === additions) {
        this.#passed = {
          ends,
          ownMs: Math.max(ownMs, lastMs),
          othersMs: Math.max(othersMs, lastMs),
        };
        this.reachedMs = Math.max(this.reachedMs, ownMs);
      } else if (this.#lastMs === lastMs) {
        // An endless run of one timestamp would otherwise block the records that tie with it.
        this.#read = watermarkAt(lastMs);
      }
    };
  }

  next(): Lane | undefined {
    return this.#lane.head && this.#lane;
  }

  watermark(): Watermark {
    return this.#idleFor() ?? this.#read;
  }

  isIdleSince({ offset, topic }: InputRecord): boolean {
    return offset >= 0 && offset < (this.#idleFor()?.ends.get(topic) ?? 0);
  }

  wanted(): "next" | undefined {
    return this.#lane.head === undefined ? "next" : undefined;
  }

  compact(): void {
    this.#lane.compact();
  }

  #idleFor(): Demand | undefined {
    return this.#passed === undefined || this.#hasUnfetched() ? undefined : this.#passed;
  }
}
