/**
 * Sends the records of one request, and collects each one's place or error. It waits once for each batch,
 * because a promise for each record would cost more than the rest of the send.
 */
import type { Producer, ProducerRecord, RecordMetadata } from "../../../client/index.ts";
import { sendWith } from "../../../client/producer/producer.ts";
import { type Batch, metadataOf, settlementOf } from "../../../client/producer/send-jobs.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";

export type Result = RecordMetadata | OttlaError;

/** The result of every send that has joined a batch. It is never read. */
const APPENDED = Promise.resolve() as Promise<unknown> as Promise<RecordMetadata>;

export class SendResults {
  readonly #producer: Producer;
  readonly #results: (Result | undefined)[] = [];
  /** Three numbers for each record: its index in the request, its index in the batch, and its timestamp. */
  readonly #members = new Map<Batch, number[]>();
  /** For batches, and for records that are in no batch yet. None rejects. */
  readonly #waits: Promise<unknown>[] = [];

  constructor(producer: Producer) {
    this.#producer = producer;
  }

  send(record: ProducerRecord): void {
    const at = this.#results.push(undefined) - 1;
    const sent = sendWith(this.#producer, record, (batch, timestamp) => {
      (this.#members.get(batch) ?? this.#watch(batch)).push(at, batch.recordsCount - 1, timestamp);
      return APPENDED;
    });
    if (sent === APPENDED) return;
    this.#waits.push(sent.catch((thrown: unknown) => (this.#results[at] = toOttlaError(thrown))));
  }

  /** For a record that is not sent. */
  add(result: Result): void {
    this.#results.push(result);
  }

  /** Resolves with the results of all records so far, in their order. Never rejects. */
  async settled(): Promise<readonly Result[]> {
    // A waiting record adds its batch later.
    while (this.#waits.length > 0) await Promise.all(this.#waits.splice(0));
    return this.#results as Result[];
  }

  #watch(batch: Batch): number[] {
    const members: number[] = [];
    this.#members.set(batch, members);
    this.#waits.push(settlementOf(batch).promise.then(() => this.#collect(batch, members)));
    return members;
  }

  #collect(batch: Batch, members: readonly number[]): void {
    this.#members.delete(batch);
    for (let at = 0; at < members.length; at += 3) {
      const result = resultOf(batch, members[at + 1] as number, members[at + 2] as number);
      this.#results[members[at] as number] = result;
    }
  }
}

function resultOf(batch: Batch, index: number, timestamp: number): Result {
  try {
    const place = metadataOf(batch, index, timestamp);
    if (place.conflict !== true) return place;
    const message = "an earlier request with other records had this Idempotency-Key";
    return new OttlaError("DEDUPLICATION_CONFLICT", message);
  } catch (thrown) {
    return toOttlaError(thrown);
  }
}
