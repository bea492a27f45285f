/**
 * The leader epoch cache of one log (KIP-101): strictly increasing pairs of an epoch and the first
 * offset written in it. Followers use it to find where to truncate.
 */
import { assert } from "../base/assert.ts";
import type { LeaderEpoch, Offset } from "../model/ids.ts";

export interface EpochStart {
  readonly epoch: LeaderEpoch;
  readonly startOffset: Offset;
}

export interface EpochEnd {
  /** The log's largest epoch that is <= the requested one, or -1 if there is none. */
  readonly epoch: LeaderEpoch;
  /** Where that epoch ends: the start of the next one, or the log's end. */
  readonly endOffset: Offset;
}

export class LeaderEpochs {
  #starts: EpochStart[];

  constructor(starts: readonly EpochStart[] = []) {
    this.#starts = [];
    for (const { epoch, startOffset } of starts) this.assign(epoch, startOffset);
  }

  get starts(): readonly EpochStart[] {
    return this.#starts;
  }

  /** Epoch of the log's last batch; -1 for none. */
  get latest(): LeaderEpoch {
    return this.#starts.at(-1)?.epoch ?? -1;
  }

  /**
   * Records that the batch at `startOffset` has `epoch`. Does nothing if that is the latest epoch.
   */
  assign(epoch: LeaderEpoch, startOffset: Offset): void {
    const last = this.#starts.at(-1);
    if (last !== undefined) {
      if (last.epoch === epoch) return;
      assert(epoch > last.epoch, `leader epoch ${epoch} after ${last.epoch}`);
      assert(
        startOffset > last.startOffset,
        `epoch ${epoch} starts at ${startOffset}, not after ${last.startOffset}`,
      );
    }
    this.#starts.push({ epoch, startOffset });
  }

  /** OffsetForLeaderEpoch (KIP-279): where `epoch`, or the largest epoch below it, ends. */
  endOf(epoch: LeaderEpoch, logEndOffset: Offset): EpochEnd {
    for (let index = this.#starts.length - 1; index >= 0; index--) {
      const start = this.#starts[index] as EpochStart;
      if (start.epoch <= epoch) {
        const next = this.#starts[index + 1];
        return { epoch: start.epoch, endOffset: next?.startOffset ?? logEndOffset };
      }
    }
    return { epoch: -1, endOffset: this.#starts[0]?.startOffset ?? logEndOffset };
  }

  /**
   * Like `endOf`, for responses to clients. An epoch older than all known ones is reported as
   * ending where the oldest known one starts. Kafka's Java client treats "unknown" as a truncation,
   * and with `auto.offset.reset=latest` it would skip records.
   */
  endOfForClient(epoch: LeaderEpoch, logEndOffset: Offset): EpochEnd {
    const end = this.endOf(epoch, logEndOffset);
    return end.epoch < 0 ? { ...end, epoch } : end;
  }

  /** The epoch that wrote `offset`; -1 if unknown. */
  epochAt(offset: Offset): LeaderEpoch {
    for (let index = this.#starts.length - 1; index >= 0; index--) {
      const start = this.#starts[index] as EpochStart;
      if (start.startOffset <= offset) return start.epoch;
    }
    return -1;
  }

  /** Removes the epochs that start at or above `endOffset`, after the log was truncated there. */
  truncateTo(endOffset: Offset): void {
    this.#starts = this.#starts.filter(({ startOffset }) => startOffset < endOffset);
  }

  /** Applies a new log start offset. The epoch that covers it then starts at that offset. */
  raiseStart(startOffset: Offset): void {
    const covering = this.#starts.filter((start) => start.startOffset <= startOffset).at(-1);
    const later = this.#starts.filter((start) => start.startOffset > startOffset);
    this.#starts =
      covering === undefined ? later : [{ epoch: covering.epoch, startOffset }, ...later];
  }

  clear(): void {
    this.#starts = [];
  }
}
