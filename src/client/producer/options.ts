/** Producer options. Names are Kafka's in camel case, and so are the defaults unless noted. */

import { COMPRESSIONS, type Compression } from "../../core/model/compression.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { checkOptional, invalidArgument } from "../arguments.ts";
import { checkOptions, type OptionRules } from "../check-options.ts";
import { RETRY_LIMITS } from "../cluster/cluster-client.ts";
import {
  CLIENT_OPTION_KEYS,
  type ClientOptions,
  checkClientOptions,
  choiceOption,
  integerOption,
} from "../options.ts";
import type { AsyncSerializer, Bytes, Serializer } from "../serializers.ts";
import type { Partitioner } from "./core/partitioner.ts";
import type { ProducerCoreOptions } from "./core/producer-core.ts";
import { checkJobOptions } from "./job-options.ts";

/** Options with synchronous serializers, which the application can also call itself. */
export type ProducerOptions<Key = Bytes, Value = Bytes> = {
  readonly keySerializer?: Serializer<Key> | undefined;
  readonly valueSerializer?: Serializer<Value> | undefined;
} & AsyncProducerOptions<Key, Value>;

/** What `new Producer` takes. Keys and values that are neither bytes nor strings need a serializer. */
export type AsyncProducerOptions<Key = Bytes, Value = Bytes> = ProducerSettings<Key, Value> &
  ([Key] extends [Bytes] ? unknown : { readonly keySerializer: AsyncSerializer<Key> }) &
  ([Value] extends [Bytes] ? unknown : { readonly valueSerializer: AsyncSerializer<Value> });

interface ProducerSettings<Key, Value> extends ClientOptions {
  /**
   * "all" (or -1) waits for all in-sync replicas. So does 1, unless the topic has `leader.acks.enable`.
   * With 0, a send resolves with offset -1 once the record is handed to the network. Default "all".
   */
  readonly acks?: "all" | -1 | 0 | 1 | undefined;
  /**
   * Keeps retries from duplicating or reordering records. Requires acks "all", and is then the
   * default.
   */
  readonly enableIdempotence?: boolean | undefined;
  /**
   * Makes the producer send only inside `transaction`. A new producer with the same id fences this
   * one, so each running instance needs its own, stable id.
   */
  readonly transactionalId?: string | undefined;
  /**
   * The broker aborts a transaction that is open for longer, in ms. At most the brokers'
   * `transaction.max.timeout.ms`. Default 60,000.
   */
  readonly transactionTimeoutMs?: number | undefined;
  /**
   * How long a batch waits for more records unless it fills up, in ms. If unset, a record is sent
   * at once when its partition has no batch in flight, and otherwise waits up to 5 ms. While over
   * 1,000 batches are unanswered, it also waits for the answers to its partition's earlier batches.
   */
  readonly lingerMs?: number | undefined;
  /**
   * Target batch size, in bytes before compression. A larger record gets its own batch. The default
   * is above Kafka's 16,384 because each batch costs every replica an fsync. Default 1,000,000.
   */
  readonly batchSize?: number | undefined;
  /** "none", "gzip", "snappy", "lz4" or "zstd". Default "none". */
  readonly compressionType?: Compression | undefined;
  /**
   * Memory for unacknowledged records, in bytes. When it is full, sends wait (backpressure).
   * Default 33,554,432.
   */
  readonly bufferMemory?: number | undefined;
  /**
   * How long a send waits for an async serializer, and again for metadata or buffer memory, in ms.
   * A full buffer then causes BUFFER_EXHAUSTED. Default 60,000.
   */
  readonly maxBlockMs?: number | undefined;
  /**
   * Time limit from `send` to acknowledgement, including retries, in ms. The send then fails with
   * DELIVERY_TIMED_OUT. Default 120,000.
   */
  readonly deliveryTimeoutMs?: number | undefined;
  /** Maximum size of a record and of a request, in bytes. Default 1,048,576. */
  readonly maxRequestSize?: number | undefined;
  /** Maximum in-flight batches per partition whose sends have not resolved, 1 to 5. Default 5. */
  readonly maxInFlightRequests?: number | undefined;
  /** Interval of the metadata refresh that discovers new partitions. Default 300,000. */
  readonly metadataMaxAgeMs?: number | undefined;
  /**
   * Lets a send create a missing topic, if the brokers set `auto.create.topics.enable`. Default
   * true.
   */
  readonly allowAutoTopicCreation?: boolean | undefined;
  /**
   * "default", "round-robin" or a function. The default hashes keys with murmur2, and is sticky
   * without a key.
   */
  readonly partitioner?: Partitioner | undefined;
  /** Encodes to bytes. Without one, bytes are sent unchanged and strings as UTF-8. */
  readonly keySerializer?: AsyncSerializer<Key> | undefined;
  /** Encodes to bytes. Without one, bytes are sent unchanged and strings as UTF-8. */
  readonly valueSerializer?: AsyncSerializer<Value> | undefined;
}

export interface TransactionOptions {
  readonly transactionalId: string;
  readonly transactionTimeoutMs: number;
}

export interface ResolvedProducerOptions {
  /** Undefined unless the producer is transactional. */
  readonly transaction: TransactionOptions | undefined;
  readonly acks: -1 | 0 | 1;
  readonly core: Omit<ProducerCoreOptions, "crc32c" | "seed">;
  readonly maxBlockMs: number;
  readonly metadataMaxAgeMs: number;
  readonly allowAutoTopicCreation: boolean;
  readonly partitioner: Partitioner;
}

const DEFAULT_LINGER_MS = 5;
const STALL_MS = 1_000;

const PRODUCER_RULES: OptionRules<ProducerSettings<unknown, unknown>> = {
  call: "new Producer()",
  scope: "producer",
  known: {
    ...CLIENT_OPTION_KEYS,
    acks: true,
    enableIdempotence: true,
    transactionalId: true,
    transactionTimeoutMs: true,
    lingerMs: true,
    batchSize: true,
    compressionType: true,
    bufferMemory: true,
    maxBlockMs: true,
    deliveryTimeoutMs: true,
    maxRequestSize: true,
    maxInFlightRequests: true,
    metadataMaxAgeMs: true,
    allowAutoTopicCreation: true,
    partitioner: true,
    keySerializer: true,
    valueSerializer: true,
  },
};

/** Checks the keys and the types, before anything reads the options. Throws INVALID_ARGUMENT. */
export function checkProducerOptions<Key, Value>(options: AsyncProducerOptions<Key, Value>): void {
  // A producer's other unknown options, such as `retryDelay`, are about its requests.
  const { deduplication, defaultJobOptions, delay, delayMs } = Object(options) as Record<
    string,
    unknown
  >;
  checkJobOptions({ deduplication, defaultJobOptions, delay, delayMs }, PRODUCER_RULES);
  checkOptions(options, PRODUCER_RULES);
  checkClientOptions(options);
  checkOptional("enableIdempotence", options.enableIdempotence, "boolean");
  checkOptional("allowAutoTopicCreation", options.allowAutoTopicCreation, "boolean");
  checkOptional("keySerializer", options.keySerializer, "function");
  checkOptional("valueSerializer", options.valueSerializer, "function");
}

/** Checks and completes the options. Throws INVALID_ARGUMENT. */
export function producerOptions<Key, Value>(
  options: AsyncProducerOptions<Key, Value>,
  requestTimeoutMs: number,
): ResolvedProducerOptions {
  const wanted = choiceOption("acks", options.acks, "all", ["all", -1, 0, 1]);
  const acks = wanted === "all" ? -1 : wanted;
  const idempotent = options.enableIdempotence ?? acks === -1;
  if (idempotent && acks !== -1) {
    throw new OttlaError(
      "INVALID_ARGUMENT",
      `enableIdempotence is true with acks ${acks}; expected acks "all"`,
      { field: "enableIdempotence" },
    );
  }
  const maxRequestBytes = integerOption("maxRequestSize", options.maxRequestSize, 1_048_576, {
    min: 1_024,
    max: LIMITS.grpcMessageBytes,
  });
  const bufferBytes = integerOption("bufferMemory", options.bufferMemory, 33_554_432, {
    min: maxRequestBytes,
  });
  const lingerMs = integerOption("lingerMs", options.lingerMs, DEFAULT_LINGER_MS, {
    min: 0,
    max: 3_600_000,
  });
  const deliveryTimeoutMs = integerOption("deliveryTimeoutMs", options.deliveryTimeoutMs, 120_000, {
    min: lingerMs + 1,
  });
  const batchSize = integerOption("batchSize", options.batchSize, 1_000_000, {
    min: 1_024,
    max: LIMITS.grpcMessageBytes,
  });
  const transaction = transactionOptions(options, idempotent);
  return {
    acks,
    transaction,
    core: {
      idempotent,
      atMostOnce: acks === 0,
      transactional: transaction !== undefined,
      lingerMs,
      sendWhenIdle: options.lingerMs === undefined,
      batchSizeBytes: Math.min(batchSize, maxRequestBytes),
      maxRequestBytes,
      maxInFlightBatches: integerOption("maxInFlightRequests", options.maxInFlightRequests, 5, {
        min: 1,
        max: LIMITS.producerBatchesCount,
      }),
      bufferBytes,
      deliveryTimeoutMs,
      requestTimeoutMs,
      stallMs: STALL_MS,
      retry: RETRY_LIMITS,
      compression: choiceOption("compressionType", options.compressionType, "none", COMPRESSIONS),
    },
    maxBlockMs: integerOption("maxBlockMs", options.maxBlockMs, 60_000, { min: 0 }),
    metadataMaxAgeMs: integerOption("metadataMaxAgeMs", options.metadataMaxAgeMs, 300_000, {
      min: 100,
    }),
    allowAutoTopicCreation: options.allowAutoTopicCreation ?? true,
    partitioner: partitionerOption(options.partitioner),
  };
}

function transactionOptions(
  options: Pick<ProducerSettings<never, never>, keyof TransactionOptions>,
  idempotent: boolean,
): TransactionOptions | undefined {
  const { transactionalId } = options;
  // Other clients take these values for "no transactions", as from an unset environment variable.
  if (!transactionalId && typeof transactionalId !== "number") return undefined;
  const most = LIMITS.transactionalIdCharacters;
  if (typeof transactionalId !== "string" || transactionalId.length > most) {
    const allowed = `a string of at most ${most} characters`;
    throw invalidArgument("transactionalId", transactionalId, allowed);
  }
  if (!idempotent) {
    const message =
      'transactionalId is set without idempotence; expected acks "all" and enableIdempotence';
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "transactionalId" });
  }
  const transactionTimeoutMs = integerOption(
    "transactionTimeoutMs",
    options.transactionTimeoutMs,
    60_000,
    { min: 1, max: 0x7fff_ffff },
  );
  return { transactionalId, transactionTimeoutMs };
}

function partitionerOption(partitioner: Partitioner | undefined): Partitioner {
  if (typeof partitioner === "function") return partitioner;
  const named = choiceOption<"default" | "round-robin">("partitioner", partitioner, "default", [
    "default",
    "round-robin",
  ]);
  return named;
}
