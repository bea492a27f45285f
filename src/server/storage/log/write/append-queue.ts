/**
 * A partition's queue of disk work: batches and, between them, the steps that require all earlier
 * batches to be written (sealing a segment, storing a checkpoint).
 */
import { OttlaError } from "../../../../core/model/errors.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import type { Batch } from "../../../../core/record/batch.ts";
import type { Segment } from "../../segments/segment.ts";
import type { Checkpoint } from "../checkpoint.ts";
import type { LogContext } from "../log-context.ts";

export type QueuedWork =
  | {
      readonly type: "batch";
      readonly batch: Batch;
      readonly segment: Segment;
      /** The largest timestamp up to this batch, if the batch gets a time index entry. */
      readonly timeIndex: number | undefined;
    }
  | { readonly type: "append-times" }
  | { readonly type: "checkpoint"; readonly checkpoint: Checkpoint }
  | { readonly type: "seal"; readonly segment: Segment; readonly checkpoint: Checkpoint };

export type QueuedBatch = Extract<QueuedWork, { type: "batch" }>;

export class AppendQueue {
  #items: QueuedWork[] = [];
  #first = 0;
  #bytes = 0;

  /** The size of the queued batches. */
  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#first === this.#items.length;
  }

  push(item: QueuedWork): void {
    this.#items.push(item);
    if (item.type === "batch") this.#bytes += item.batch.bytes.length;
  }

  peek(): QueuedWork | undefined {
    return this.#items[this.#first];
  }

  /** Takes the first item, which is not a batch. */
  shift(): void {
    this.#first++;
    this.#compact();
  }

  /**
   * Takes about `maxBytes` of leading batches that belong to one segment. They still count in
   * `bytes` until `settled` is called.
   */
  takeRun(maxBytes: number): QueuedBatch[] {
    const run: QueuedBatch[] = [];
    let bytes = 0;
    while (this.#first < this.#items.length) {
      const item = this.#items[this.#first] as QueuedWork;
      if (item.type !== "batch" || (run[0] !== undefined && item.segment !== run[0].segment)) break;
      if (run.length > 0 && bytes + item.batch.bytes.length > maxBytes) break;
      run.push(item);
      bytes += item.batch.bytes.length;
      this.#first++;
    }
    this.#compact();
    return run;
  }

  settled(bytes: number): void {
    this.#bytes -= bytes;
  }

  clear(): void {
    this.#items = [];
    this.#first = 0;
    this.#bytes = 0;
  }

  #compact(): void {
    if (this.#first < this.#items.length && this.#first < 1_024) return;
    this.#items.splice(0, this.#first);
    this.#first = 0;
  }
}

/** The error for an append while the log's directory is full. */
export function diskFullError({ directory }: LogContext): OttlaError | undefined {
  if (!directory.full) return undefined;
  const advice = directory.lacksInodes ? "it is out of inodes, so free inodes" : "free space";
  return new OttlaError(
    "DISK_FULL",
    `the disk of ${directory.path} is full; ${advice} there, or delete topics or records`,
  );
}

/** Throws DISK_FULL, or THROTTLING_QUOTA_EXCEEDED if the batches would overfill the queue. */
export function assertCapacity(
  context: LogContext,
  queue: AppendQueue,
  batches: readonly Batch[],
): void {
  const full = diskFullError(context);
  if (full !== undefined) throw full;
  let size = queue.bytes;
  for (const { bytes } of batches) size += bytes.length;
  if (size > LIMITS.appendQueueBytes && queue.bytes > 0) {
    throw new OttlaError(
      "THROTTLING_QUOTA_EXCEEDED",
      `${context.key}: ${queue.bytes} bytes are queued for the disk, the limit is ${LIMITS.appendQueueBytes}`,
    );
  }
}
