/** Decides where each partition ends for `--until` and `--exit-at-end`. */

import { keyOf } from "../../client/admin/log-offsets.ts";
import type { PartitionOffset, TopicPartition } from "../../client/index.ts";
import type { UntilPosition } from "./positions.ts";

const NEVER = Number.POSITIVE_INFINITY;

interface Batch extends TopicPartition {
  readonly messages: readonly { readonly offset: number; readonly timestamp: number }[];
}

/** A partition's stop offset is the first offset that is not printed. It can only decrease. */
export class StopOffsets {
  readonly isBounded: boolean;
  readonly #untilOffset: number;
  readonly #untilMs: number;
  /** When the partitions' end offsets are to be looked up, in ms since 1970. */
  readonly #endsDueMs: number;
  /** The offset of each partition's first record at or after `#untilMs`. */
  readonly #late = new Map<string, number>();
  #ends: ReadonlyMap<string, number> | undefined;

  constructor({
    exitAtEnd,
    isSearch,
    until,
  }: { readonly exitAtEnd: boolean; readonly isSearch?: boolean; readonly until?: UntilPosition }) {
    this.isBounded = exitAtEnd || until !== undefined;
    this.#untilOffset = until?.type === "offset" ? until.offset : NEVER;
    const untilMs = until?.type === "timestamp" ? until.timestampMs : NEVER;
    // An earlier timestamp can follow a later one, so a search goes on.
    this.#untilMs = isSearch ? NEVER : untilMs;
    // An idle partition never delivers a record after the time, so it ends where it is at that time.
    this.#endsDueMs = exitAtEnd || until?.type === "end" ? 0 : untilMs;
  }

  needsEnds(nowMs: number): boolean {
    return this.#ends === undefined && nowMs >= this.#endsDueMs;
  }

  setEnds(ends: readonly PartitionOffset[]): void {
    this.#ends = new Map(ends.map((end) => [keyOf(end), end.offset]));
  }

  /** Returns how many of the batch's messages come before the stop offset. */
  countBefore(batch: Batch): number {
    const { messages } = batch;
    if (!this.isBounded) return messages.length;
    const stop = this.#stopOf(batch);
    const at = messages.findIndex((each) => each.offset >= stop || each.timestamp >= this.#untilMs);
    const first = messages[at];
    if (first === undefined) return messages.length;
    if (first.offset < stop) this.#late.set(keyOf(batch), first.offset);
    return at;
  }

  /** Goes by position, because compaction may have removed the record before the stop offset. */
  isReached(partition: TopicPartition, position: number | undefined): boolean {
    return this.isBounded && position !== undefined && position >= this.#stopOf(partition);
  }

  #stopOf(partition: TopicPartition): number {
    const key = keyOf(partition);
    // A partition that was added after the lookup had no records then.
    const end = this.#ends === undefined ? NEVER : (this.#ends.get(key) ?? 0);
    return Math.min(end, this.#untilOffset, this.#late.get(key) ?? NEVER);
  }
}
