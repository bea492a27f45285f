/**
 * Counts the attempts of messages whose handler took too long. Such a handler costs the consumer its
 * partitions, so the counts are kept by the partition's name and outlast a rejoin.
 */
import type { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";

/** The offsets of a message or a batch, up to but not including `end`. */
export interface Range {
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
  readonly end: Offset;
}

export interface Overrun extends Range {
  readonly attempts: number;
  readonly error: OttlaError;
}

/** The most handlers that a run has at once. The oldest count goes first. */
const KEPT_COUNT = 10_000;

export class Overruns {
  #overruns: Overrun[] = [];

  get all(): readonly Overrun[] {
    return this.#overruns;
  }

  /** Returns the overrun with the most attempts among those that count against the range. */
  find(range: Range): Overrun | undefined {
    let found: Overrun | undefined;
    for (const each of this.#overruns) {
      if (countsAgainst(each, range) && each.attempts > (found?.attempts ?? 0)) found = each;
    }
    return found;
  }

  add(overrun: Overrun): void {
    this.drop((each) => countsAgainst(each, overrun) && isSingle(each) === isSingle(overrun));
    if (this.#overruns.push(overrun) > KEPT_COUNT) this.#overruns.shift();
  }

  /** The range has been processed in time, or its attempts have ended. */
  settle(range: Range): void {
    if (this.#overruns.length > 0) this.drop((each) => countsAgainst(each, range));
  }

  drop(isObsolete: (overrun: Overrun) => boolean): void {
    this.#overruns = this.#overruns.filter((each) => !isObsolete(each));
  }
}

/**
 * A batch may come again with other bounds, so any overlap counts against it. A slow batch does not
 * count against a single message, which gets its own attempts before it becomes a dead letter.
 */
function countsAgainst(overrun: Range, range: Range): boolean {
  if (overrun.offset >= range.end || overrun.end <= range.offset) return false;
  if (overrun.partition !== range.partition || overrun.topic !== range.topic) return false;
  return isSingle(overrun) || !isSingle(range);
}

function isSingle({ end, offset }: Range): boolean {
  return end === offset + 1;
}
