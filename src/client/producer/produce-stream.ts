/** One broker's Produce stream. Responses arrive in any order and are matched by correlation id. */
import { isErrorCode, type OttlaError } from "../../core/model/errors.ts";
import type {
  ProducePartitionResultMessage,
  ProduceRequest,
  ProduceResponse,
} from "../cluster/messages.ts";
import type { Connection, ProduceStream } from "../cluster/transport.ts";
import type { ProducerBatch } from "./core/producer-batch.ts";
import type { ProduceOutcome } from "./core/producer-core.ts";

interface Sent<Attachment> {
  readonly batch: ProducerBatch<Attachment>;
  readonly attempt: number;
}

export interface BatchStreamEvents<Attachment> {
  /** Called for each partition's result, which may name a new leader. */
  onAnswer(result: ProducePartitionResultMessage): void;
  onResult(batch: ProducerBatch<Attachment>, attempt: number, outcome: ProduceOutcome): void;
  /** Called after all results of one response. */
  onResponse(): void;
  /** Only with acks 0. It comes before the batch's result, and may be repeated. */
  onHandedOver(batch: ProducerBatch<Attachment>, attempt: number): void;
  onThrottled(): void;
  onEnd(error: OttlaError, isClean?: boolean): void;
}

export interface BatchStreamOptions {
  readonly acks: -1 | 0 | 1;
  readonly timeoutMs: number;
  readonly transactionalId?: string | undefined;
}

export class BatchStream<Attachment> {
  readonly #events: BatchStreamEvents<Attachment>;
  readonly #stream: ProduceStream;
  readonly #acks: -1 | 0 | 1;
  readonly #timeoutMs: number;
  readonly #transaction: Pick<ProduceRequest, "transactionalId">;
  readonly #sent = new Map<number, readonly Sent<Attachment>[]>();
  #nextCorrelationId = 1;

  constructor(
    connection: Connection,
    options: BatchStreamOptions,
    events: BatchStreamEvents<Attachment>,
  ) {
    this.#events = events;
    this.#acks = options.acks;
    this.#timeoutMs = options.timeoutMs;
    const { transactionalId } = options;
    this.#transaction = transactionalId === undefined ? {} : { transactionalId };
    this.#stream = connection.openProduce({
      onMessage: (response) => this.#onResponse(response),
      onEnd: (error, isClean) => events.onEnd(error, isClean),
    });
  }

  send(batches: readonly ProducerBatch<Attachment>[]): void {
    const correlationId = this.#nextCorrelationId++;
    const sent = batches.map((batch) => ({ batch, attempt: batch.attempt }));
    const request: ProduceRequest = {
      correlationId,
      // With acks 0 on the wire, the producer could not tell which batches the broker has taken.
      acks: this.#acks === 0 ? 1 : this.#acks,
      timeoutMs: this.#timeoutMs,
      partitions: batches.map(({ bytes, queue }) => ({
        topic: queue.topic,
        partition: queue.partition,
        batch: bytes as Uint8Array,
      })),
      ...this.#transaction,
    };
    this.#sent.set(correlationId, sent);
    if (this.#acks === 0) {
      this.#stream.send(request, () => this.#onHandedOver(sent));
    } else this.#stream.send(request);
  }

  close(): void {
    this.#stream.close();
  }

  #onHandedOver(sent: readonly Sent<Attachment>[]): void {
    for (const { attempt, batch } of sent) this.#events.onHandedOver(batch, attempt);
    this.#events.onResponse();
  }

  #onResponse(response: ProduceResponse): void {
    if (response.throttled === true) this.#events.onThrottled();
    for (const result of response.partitions) this.#events.onAnswer(result);
    const sent = this.#sent.get(response.correlationId);
    if (sent === undefined) return;
    if (this.#acks === 0) this.#onHandedOver(sent);
    let rest = sent;
    for (const result of response.partitions) {
      const found = rest.find(
        ({ batch }) =>
          batch.queue.partition === result.partition && batch.queue.topic === result.topic,
      );
      if (found === undefined) continue;
      rest = rest.filter((each) => each !== found);
      this.#events.onResult(found.batch, found.attempt, outcomeOf(result));
    }
    // A broker may answer partition by partition.
    if (rest.length === 0) this.#sent.delete(response.correlationId);
    else this.#sent.set(response.correlationId, rest);
    this.#events.onResponse();
  }
}

function outcomeOf(result: ProducePartitionResultMessage): ProduceOutcome {
  const { baseOffset, logAppendTimeMs } = result;
  const { conflicts, duplicates, error } = result;
  if (error === null)
    return { error: undefined, baseOffset, logAppendTimeMs, duplicates, conflicts };
  const code = isErrorCode(error.code) ? error.code : "UNKNOWN_SERVER_ERROR";
  const hadNoLog = result.logStartOffset === -1;
  const { field, message } = error;
  return { error: { code, message, field }, baseOffset: -1, logAppendTimeMs: -1, hadNoLog };
}
