/**
 * Sends records for a caller that only counts them, such as `ottla produce`. It waits once for each
 * batch, because a promise for each record would cost more than the rest of the send.
 */
import { type OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { type Producer, sendWith } from "./producer.ts";
import type { ProducerRecord } from "./records.ts";
import { type Batch, metadataOf, type RecordMetadata, settlementOf } from "./send-jobs.ts";

/** The result of every send that has joined a batch. It is never read. */
const APPENDED = Promise.resolve() as Promise<unknown> as Promise<RecordMetadata>;

interface Members {
  /** By the record's index in the batch. */
  readonly tags: number[];
  bytes: number;
}

export class CountedSends {
  acknowledgedCount = 0;
  duplicatesCount = 0;
  /** Records without an outcome. */
  pendingCount = 0;
  /** The size of their keys and values. */
  pendingBytes = 0;
  /** The pending records that are in no batch yet, because they wait for metadata or memory. */
  waitingCount = 0;
  readonly #producer: Producer;
  readonly #onFailed: (error: OttlaError, tag: number) => void;
  readonly #batches = new Map<Batch, Members>();

  /** The producer must have no other sends. `onFailed` is never called from within `send`. */
  constructor(producer: Producer, onFailed: (error: OttlaError, tag: number) => void) {
    this.#producer = producer;
    this.#onFailed = onFailed;
  }

  /** `tag` names the record if it fails. */
  send(record: ProducerRecord, tag: number): void {
    const bytes = (record.key?.length ?? 0) + (record.value?.length ?? 0);
    this.pendingCount++;
    this.pendingBytes += bytes;
    this.waitingCount++;
    const sent = sendWith(this.#producer, record, (batch) => {
      this.waitingCount--;
      const members = this.#batches.get(batch) ?? this.#watch(batch);
      members.tags.push(tag);
      members.bytes += bytes;
      return APPENDED;
    });
    if (sent === APPENDED) return;
    sent.catch((thrown: unknown) => {
      this.waitingCount--;
      this.pendingCount--;
      this.pendingBytes -= bytes;
      this.#onFailed(toOttlaError(thrown), tag);
    });
  }

  #watch(batch: Batch): Members {
    const members: Members = { tags: [], bytes: 0 };
    this.#batches.set(batch, members);
    void settlementOf(batch).promise.then(() => this.#count(batch, members));
    return members;
  }

  #count(batch: Batch, { bytes, tags }: Members): void {
    this.#batches.delete(batch);
    this.pendingCount -= tags.length;
    this.pendingBytes -= bytes;
    if ((batch.error ?? batch.parts ?? batch.duplicates) === undefined) {
      this.acknowledgedCount += tags.length;
      return;
    }
    for (let index = 0; index < tags.length; index++) {
      try {
        if (metadataOf(batch, index, 0).duplicate === true) this.duplicatesCount++;
        this.acknowledgedCount++;
      } catch (thrown) {
        this.#onFailed(toOttlaError(thrown), tags[index] as number);
      }
    }
  }
}
