/**
 * The listener remembers the batches that it refused, because each leaves a gap in a producer's sequence.
 *
 * - A producer that is new to a partition must start at sequence 0, so that its second batch cannot
 *   overtake its first. If the first is refused for good, aiokafka goes on with the next sequence, and
 *   Kafka accepts that. So the listener accepts the batch that follows.
 * - After a retriable refusal, the batches in flight behind it get a retriable error too. At
 *   OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka takes a new epoch for all partitions, and then writes
 *   their unanswered batches twice (librdkafka issue 4953).
 */

import { ERRORS, type ErrorCode } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { type BatchHeader, lastSequence, readBatchHeader } from "../../core/record/batch.ts";
import type { Ports } from "../../ports/ports.ts";
import type {
  PartitionProduce,
  ProduceResult,
} from "../../server/operations/produce/produce-api.ts";
import type { ClientWriter } from "../../server/operations/produce/writer.ts";

/** Beyond this, the oldest refusal is forgotten. */
const REMEMBERED_COUNT = 10_000;
/** Errors at which no client sends the same batch again. */
const FINAL: ReadonlySet<ErrorCode> = new Set([
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
  "POLICY_VIOLATION",
  "TOPIC_AUTHORIZATION_FAILED",
]);
/** At these, Java's producer splits a batch of several records and sends the parts. */
const TOO_LARGE: ReadonlySet<ErrorCode> = new Set(["MESSAGE_TOO_LARGE", "LIMIT_EXCEEDED"]);

interface Refusal {
  readonly lastSequence: number;
  /** The parts of the batch may still come. */
  mayBeSplit: boolean;
}

class RefusedBatches {
  readonly #refusals = new Map<string, Refusal>();
  /** The last sequence of each producer's latest batch that got a retriable error. */
  readonly #retried = new Map<string, number>();

  /** Takes the failure of a batch, and returns the result that its producer gets. */
  settle(
    request: PartitionProduce<ClientWriter>,
    failed: ProduceResult,
    produce: (request: PartitionProduce<ClientWriter>) => Promise<ProduceResult>,
  ): ProduceResult | Promise<ProduceResult> {
    const header = headerOf(request.batch);
    if (header === undefined || header.producerId < 0 || failed.error === undefined) return failed;
    // The key holds the name, which a client can make as long as it likes.
    if (request.topic.length > LIMITS.topicNameCharacters) return failed;
    const { code } = failed.error;
    const key = `${header.producerId} ${header.producerEpoch} ${request.partition} ${request.topic}`;
    if (FINAL.has(code) || TOO_LARGE.has(code)) {
      const mayBeSplit = TOO_LARGE.has(code) && header.recordsCount > 1;
      this.#remember(key, header, mayBeSplit);
      return failed;
    }
    const isBehindRetry =
      code === "OUT_OF_ORDER_SEQUENCE_NUMBER" && this.#retried.get(key) === header.baseSequence - 1;
    if (isBehindRetry || ERRORS[code].retriable) {
      keep(this.#retried, key, lastSequence(header));
      return isBehindRetry ? sendAgain(failed) : failed;
    }
    const refusal = code === "UNKNOWN_PRODUCER_ID" ? this.#refusals.get(key) : undefined;
    if (refusal === undefined || header.baseSequence <= refusal.lastSequence) return failed;
    if (header.baseSequence === refusal.lastSequence + 1) {
      if (!refusal.mayBeSplit) {
        const writer: ClientWriter = { ...request.writer, kind: "kafka-client-after-refusal" };
        return produce({ ...request, writer });
      }
      refusal.mayBeSplit = false;
    }
    // The parts of a split batch and the batches in between come first.
    return sendAgain(failed);
  }

  /** Only an unbroken run of refusals from sequence 0 counts. An earlier batch may still be retried. */
  #remember(key: string, header: BatchHeader, mayBeSplit: boolean): void {
    const before = header.baseSequence === 0 ? undefined : this.#refusals.get(key);
    if (header.baseSequence !== (before?.lastSequence ?? -1) + 1) return;
    keep(this.#refusals, key, {
      lastSequence: lastSequence(header),
      mayBeSplit: mayBeSplit || before?.mayBeSplit === true,
    });
  }
}

function keep<Value>(remembered: Map<string, Value>, key: string, value: Value): void {
  remembered.set(key, value);
  if (remembered.size <= REMEMBERED_COUNT) return;
  const [oldest = key] = remembered.keys();
  remembered.delete(oldest);
}

/** Every client retries after this error, in the order of its sequences. */
function sendAgain(failed: ProduceResult): ProduceResult {
  const message = "an earlier batch of the producer was refused; send this one again";
  return { ...failed, error: { code: "NOT_ENOUGH_REPLICAS", message } };
}

const BY_BROKER = new WeakMap<Ports, RefusedBatches>();

/** The refusals of one broker. They outlast the producer's connection. */
export function refusedBatchesOf(ports: Ports): RefusedBatches {
  const refused = BY_BROKER.get(ports) ?? new RefusedBatches();
  BY_BROKER.set(ports, refused);
  return refused;
}

function headerOf(batch: Uint8Array): BatchHeader | undefined {
  try {
    return readBatchHeader(batch);
  } catch {
    return undefined;
  }
}
