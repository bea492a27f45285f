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
  onEnd(error: OttlaError): void;
  readonly onExpiring: (() => void) | undefined;
}

export interface BatchStreamOptions {
  readonly acks: -1 | 0 | 1;
  readonly timeoutMs: number;
  readonly transactionalId?: string | undefined;
}

const HANDED_OVER: ProduceOutcome = { error: undefined, baseOffset: -1, logAppendTimeMs: -1 };

export class BatchStream<Attachment> {
  /** Whether a send with acks 0 has resolved, and the stream can still lose its records. */
  hasHandedOver = false;
  readonly #events: BatchStreamEvents<Attachment>;
  readonly #stream: ProduceStream;
  readonly #acks: -1 | 0 | 1;
  readonly #timeoutMs: number;
  readonly #transaction: Pick<ProduceRequest, "transactionalId">;
  readonly #sent = new Map<number, readonly Sent<Attachment>[]>();
  #nextCorrelationId = 1;
  #taken: Promise<void> | undefined;
  /** Set while the driver waits for the broker to read all requests. */
  #onTaken: (() => void) | undefined;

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
      onExpiring: events.onExpiring,
      onEnd: (error, isClean) => {
        if (this.#onTaken === undefined || isClean !== true) events.onEnd(error);
        this.hasHandedOver = false;
        this.#onTaken?.();
      },
    });
  }

  send(batches: readonly ProducerBatch<Attachment>[]): void {
    const correlationId = this.#nextCorrelationId++;
    const sent = batches.map((batch) => ({ batch, attempt: batch.attempt }));
    const request: ProduceRequest = {
      correlationId,
      acks: this.#acks,
      timeoutMs: this.#timeoutMs,
      partitions: batches.map(({ bytes, queue }) => ({
        topic: queue.topic,
        partition: queue.partition,
        batch: bytes as Uint8Array,
      })),
      ...this.#transaction,
    };
    if (this.#acks === 0) {
      this.#stream.send(request, () => this.#onHandedOver(sent));
      return;
    }
    this.#sent.set(correlationId, sent);
    this.#stream.send(request);
  }

  /** Ends the stream, and resolves once the broker has read and answered all requests. */
  taken(): Promise<void> {
    this.#taken ??= new Promise((resolve) => {
      this.#onTaken = resolve;
      this.#stream.finish();
    });
    return this.#taken;
  }

  close(): void {
    this.#stream.close();
  }

  #onHandedOver(sent: readonly Sent<Attachment>[]): void {
    this.hasHandedOver = true;
    for (const { attempt, batch } of sent) this.#events.onResult(batch, attempt, HANDED_OVER);
    this.#events.onResponse();
  }

  #onResponse(response: ProduceResponse): void {
    // With acks 0, a response is always an error. Report it too, so that the next batch avoids it.
    for (const result of response.partitions) this.#events.onAnswer(result);
    const sent = this.#sent.get(response.correlationId);
    if (sent === undefined) return;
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
  const { duplicates, error } = result;
  if (error === null) return { error: undefined, baseOffset, logAppendTimeMs, duplicates };
  const code = isErrorCode(error.code) ? error.code : "UNKNOWN_SERVER_ERROR";
  return { error: { code, message: error.message }, baseOffset: -1, logAppendTimeMs: -1 };
}
