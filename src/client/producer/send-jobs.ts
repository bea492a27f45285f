/** Promises for batch outcomes, and sends that wait for memory or metadata. */

import { onAbort } from "../../adapters/system/on-abort.ts";
import { type OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Offset, PartitionIndex } from "../../core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../../core/model/internal-topics.ts";
import { abortable } from "../abort.ts";
import { abortedError } from "../errors.ts";
import type { ProducerBatch } from "./core/producer-batch.ts";
import type { SendJob } from "./core/send-queue.ts";

/** Where a record was written. */
export interface RecordMetadata {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /**
   * -1 with acks 0, or if the broker recognised the record as a duplicate of a much earlier write.
   */
  readonly offset: Offset;
  /** In ms since the Unix epoch. This is the broker's time if the topic uses LogAppendTime. */
  readonly timestamp: number;
  /** True if the record was not stored, because it repeats a `deduplication` id, or a delivered `scheduleId` and `deliverAt`. */
  readonly duplicate?: boolean;
  /** Set for a duplicate if it and the stored record have different `deduplication.fingerprint` values. */
  readonly conflict?: true;
}

/** What waits for a batch. The batch holds the outcome. */
export class Settlement {
  /** For sends. Resolves when the batch has succeeded or failed, or with acks 0 is handed over. */
  readonly promise: Promise<void>;
  release: () => void = () => undefined;
  #final: Settlement | undefined;

  constructor() {
    this.promise = new Promise((resolve) => {
      this.release = resolve;
    });
  }

  /** Resolves when the batch has succeeded or failed. The batch must not be settled yet. */
  final(): Promise<void> {
    this.#final ??= new Settlement();
    return this.#final.promise;
  }

  settle(): void {
    this.release();
    this.#final?.release();
  }
}

export type Batch = ProducerBatch<Settlement>;

export function settlementOf(batch: Batch): Settlement {
  batch.attachment ??= new Settlement();
  return batch.attachment;
}

/** Throws the error of the record's batch. */
export function metadataOf(batch: Batch, index: number, timestamp: number): RecordMetadata {
  const { partition, topic } = batch.queue;
  const offset = batch.offsetOf(index);
  const place = { topic, partition, offset, timestamp: batch.timestampOf(index, timestamp) };
  if (topic !== SCHEDULED_TOPIC) return place;
  if (batch.lists("conflicts", index)) return { duplicate: true, conflict: true, ...place };
  return { duplicate: batch.lists("duplicates", index), ...place };
}

/** Resolves with the metadata of the record that was last appended to the batch. */
export function acknowledgement(batch: Batch, timestamp: number): Promise<RecordMetadata> {
  const index = batch.recordsCount - 1;
  return settlementOf(batch).promise.then(() => metadataOf(batch, index, timestamp));
}

/** Tracks which batches the records of a `sendBatch` went to. It allocates no object for a record. */
export class Placements {
  readonly #batches: Batch[] = [];
  readonly #indexes: number[] = [];
  readonly #timestamps: number[] = [];

  /** Adds the record that was last appended to the batch. */
  add(batch: Batch, timestamp: number): void {
    settlementOf(batch);
    this.#batches.push(batch);
    this.#indexes.push(batch.recordsCount - 1);
    this.#timestamps.push(timestamp);
  }

  /**
   * Resolves with all records' metadata, in order, once every batch is settled. Rejects with the
   * first failure.
   */
  async settled(): Promise<RecordMetadata[]> {
    for (const batch of new Set(this.#batches)) await settlementOf(batch).promise;
    return this.#batches.map((batch, at) =>
      metadataOf(batch, this.#indexes[at]!, this.#timestamps[at]!),
    );
  }
}

/** The driver's view of a waiting send. */
export interface WaitingSend extends SendJob {
  readonly done: Promise<unknown>;
}

/** A send that may have to wait. Each `step` appends as many records as fit in memory. */
export class Job<Result> implements WaitingSend {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly deadlineMs: number;
  readonly done: Promise<Result>;
  readonly #step: () => Promise<Result> | undefined;
  #resolve: (result: Result | Promise<Result>) => void = () => undefined;
  #reject: (error: OttlaError) => void = () => undefined;
  #abandoned = false;

  /**
   * `step` returns undefined while memory is full, and the promise of the outcome once all records
   * are appended.
   */
  constructor(
    { partition, topic }: { readonly topic: string; readonly partition: PartitionIndex },
    deadlineMs: number,
    step: () => Promise<Result> | undefined,
  ) {
    this.topic = topic;
    this.partition = partition;
    this.deadlineMs = deadlineMs;
    this.#step = step;
    this.done = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  get abandoned(): boolean {
    return this.#abandoned;
  }

  run(): boolean {
    try {
      const result = this.#step();
      if (result === undefined) return false;
      this.#resolve(result);
    } catch (thrown) {
      this.#reject(toOttlaError(thrown));
    }
    return true;
  }

  fail(error: OttlaError): void {
    this.#reject(error);
  }

  /**
   * Like `done`, but rejects with ABORTED once the signal aborts. Records not appended by then are
   * dropped.
   */
  abortable(signal: AbortSignal): Promise<Result> {
    const forget = onAbort(signal, () => {
      this.#abandoned = true;
      this.#reject(abortedError(signal));
    });
    this.done.then(forget, forget);
    // Once all records are appended, `done` follows the batches and `#reject` has no effect on it.
    return abortable(this.done, signal);
  }
}
