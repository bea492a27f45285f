/**
 * The Produce stream. Batches reach the broker in order, in the event loop turn in which they
 * arrived. Acknowledgements are sent as they complete, in any order.
 */

import { encodeMessage } from "../../../adapters/grpc/messages.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { NONE } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { CODECS, type In, type Out } from "../../../gen/ottla.codecs.js";
import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import { THROTTLE_CHECK_MS } from "../../../server/access/quota-meter.ts";
import type { ProduceResult } from "../../../server/operations/produce/produce-api.ts";
import type { ClientWriter, ProduceSender } from "../../../server/operations/produce/writer.ts";
import type { BidiStream } from "../calls/bidi-stream.ts";
import { checkCount, checkName, checkNumber } from "../calls/checks.ts";
import { errorMessage } from "../calls/status.ts";
import { hintMessage } from "../messages/image-messages.ts";

type Request = In.ProduceRequest;
type Partition = In.ProducePartition;
type Result = Out.ProducePartitionResult;

/** The limit of unacknowledged bytes per stream. Above it, the stream is not read. */
const WAITING_BYTES = LIMITS.produceInFlightBytes / 8;
/** The limit while the broker holds batches back. It is not zero, because a long pause risks a reset. */
const BACKPRESSURE_BYTES = 4 * 1024 * 1024;

export interface ProduceStreamOptions {
  readonly broker: CallerApi;
  readonly ports: Ports;
  readonly stream: BidiStream<Request>;
}

export function serveProduce(options: ProduceStreamOptions): void {
  options.stream.handle(() => new ProduceStream(options));
}

class ProduceStream implements ProduceSender {
  closed = false;
  readonly #broker: CallerApi;
  readonly #ports: Ports;
  readonly #stream: BidiStream<Request>;
  readonly #writer: ClientWriter;
  readonly #inFlight = new Set<Promise<void>>();
  #waitingBytes = 0;
  #hasBackpressure = false;
  #paused: boolean = false;
  /** Set while the caller is above its quota. */
  #throttle: Timer | undefined;

  constructor({ broker, ports, stream }: ProduceStreamOptions) {
    this.#broker = broker;
    this.#ports = ports;
    this.#stream = stream;
    this.#writer = { kind: "grpc-client", caller: broker.caller, sender: this };
  }

  onMessage(request: Request): void {
    const correlationId = checkNumber("correlation_id", request.correlationId, 0);
    const partitions = checkCount("partitions", request.partitions);
    let bytes = 0;
    for (const { batch } of partitions) bytes += batch.length;
    this.#waitingBytes += bytes;
    // All are appended before anything is awaited: the next request must not overtake this one.
    const results = partitions.map((partition) => this.#produce(request, partition));
    const answer = Promise.all(results)
      .then((settled) => this.#answer(request.acks === 0, correlationId, settled))
      .finally(() => {
        this.#inFlight.delete(answer);
        this.#waitingBytes -= bytes;
        this.#adjustReading();
      })
      .catch((thrown: unknown) => this.#stream.fail(thrown));
    this.#inFlight.add(answer);
    this.#checkQuota();
  }

  setBackpressure(isOn: boolean): void {
    this.#hasBackpressure = isOn;
    this.#adjustReading();
  }

  onReceiving(): void {
    this.#reportDelay();
  }

  /** Keeps the producer from timing out requests that the broker has yet to read. */
  #reportDelay(throttleMs = 0): void {
    if (!this.#stream.givesFeedback || this.#stream.full) return;
    this.#stream.write(encodeMessage(CODECS.ProduceResponse, { throttled: true, throttleMs }));
  }

  #checkQuota(): void {
    this.#throttle?.cancel();
    const throttleMs = this.#broker.throttleMs("producer_byte_rate");
    const waitMs = Math.min(throttleMs, THROTTLE_CHECK_MS);
    if (waitMs > 0) this.#reportDelay(throttleMs);
    this.#throttle =
      waitMs === 0 ? undefined : this.#ports.timers.after(waitMs, () => this.#checkQuota());
    this.#adjustReading();
  }

  answered(): Promise<unknown> {
    return Promise.all(this.#inFlight);
  }

  onEnd(): void {
    this.closed = true;
    this.#throttle?.cancel();
  }

  #produce(request: Request, { topic, partition, batch }: Partition): Promise<Result> {
    const about = { topic, partition };
    const { acks } = request;
    try {
      if (acks !== -1 && acks !== 0 && acks !== 1) {
        throw new OttlaError(
          "INVALID_REQUIRED_ACKS",
          `acks is ${acks}; it must be 0, 1 or -1 (all)`,
          {
            field: "acks",
          },
        );
      }
      checkName("partitions.topic", topic);
      if (batch.length === 0) {
        throw new OttlaError(
          "INVALID_RECORD",
          "partitions.batch is empty; it must be one RecordBatch",
          {
            field: "partitions.batch",
          },
        );
      }
      const { transactionalId } = request;
      const produced = this.#broker.produce({
        topic,
        partition,
        batch,
        acks,
        timeoutMs: request.timeoutMs,
        transaction: transactionalId ? { transactionalId, version: 2 } : undefined,
        writer: this.#writer,
      });
      return produced.then((result) => this.#result(about, result));
    } catch (thrown) {
      return Promise.resolve(refused(about, toOttlaError(thrown)));
    }
  }

  #result(
    about: { readonly topic: string; readonly partition: number },
    result: ProduceResult,
  ): Result {
    const { baseOffset, logAppendTimeMs, logStartOffset } = result;
    return {
      error: errorMessage(result.error),
      baseOffset,
      logAppendTimeMs,
      logStartOffset,
      duplicates: result.duplicates,
      conflicts: result.conflicts,
      leader: hintMessage(result.leader, this.#broker),
      ...about,
    };
  }

  #answer(quiet: boolean, correlationId: number, partitions: Result[]): void {
    if (quiet && partitions.every(({ error }) => !error)) return;
    this.#stream.write(encodeMessage(CODECS.ProduceResponse, { correlationId, partitions }));
    if (!this.#stream.full) return;
    // Backpressure: requests are not read while the client does not read responses.
    this.#adjustReading();
    this.#stream.drained()?.then(
      () => this.#adjustReading(),
      () => this.#ports.logger.debug("a Produce stream ended with unread responses"),
    );
  }

  #adjustReading(): void {
    const limitBytes = this.#hasBackpressure ? BACKPRESSURE_BYTES : WAITING_BYTES;
    const pause =
      this.#throttle !== undefined || this.#stream.full || this.#waitingBytes > limitBytes;
    if (pause === this.#paused) return;
    this.#paused = pause;
    if (pause) this.#stream.pause();
    else this.#stream.resume();
  }
}

function refused(
  about: { readonly topic: string; readonly partition: number },
  { code, message, field }: OttlaError,
): Result {
  const error = errorMessage({ code, message, ...(field === undefined ? {} : { field }) });
  return { error, baseOffset: NONE, logAppendTimeMs: NONE, logStartOffset: NONE, ...about };
}
