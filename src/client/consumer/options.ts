/** A consumer's options: Kafka's, in camel case. */
import { OttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { checkOptional, describeValue } from "../arguments.ts";
import { checkOptions, type KnownKeys } from "../check-options.ts";
import { RETRY_LIMITS } from "../cluster/cluster-client.ts";
import { CLIENT_OPTION_KEYS, type ClientOptions, choiceOption, integerOption } from "../options.ts";
import type { AsyncDeserializer, Deserializer } from "../serializers.ts";
import type { FetchCoreOptions } from "./core/fetch-core.ts";
import { type GroupOptions, groupOptions, type ResolvedGroupOptions } from "./group/options.ts";

/** Options with synchronous deserializers, which the application can also call itself. */
export type ConsumerOptions<Key = Buffer | null, Value = Buffer | null> = {
  readonly keyDeserializer?: Deserializer<Key> | undefined;
  readonly valueDeserializer?: Deserializer<Value> | undefined;
} & AsyncConsumerOptions<Key, Value>;

/** What `new Consumer` takes. Keys and values are Buffers. Any other type requires a deserializer. */
export type AsyncConsumerOptions<Key = Buffer | null, Value = Buffer | null> = ConsumerSettings<
  Key,
  Value
> &
  ([Buffer | null] extends [Key] ? unknown : { readonly keyDeserializer: AsyncDeserializer<Key> }) &
  ([Buffer | null] extends [Value]
    ? unknown
    : { readonly valueDeserializer: AsyncDeserializer<Value> });

export type IsolationLevel = "read_committed" | "read_uncommitted";

interface ConsumerSettings<Key, Value> extends ClientOptions, GroupOptions {
  /**
   * Decodes bytes, and may be async. Without one, the result is a Buffer that shares the receive
   * buffer's memory.
   */
  readonly keyDeserializer?: AsyncDeserializer<Key> | undefined;
  /**
   * Decodes bytes, and may be async. Without one, the result is a Buffer that shares the receive
   * buffer's memory.
   */
  readonly valueDeserializer?: AsyncDeserializer<Value> | undefined;
  /** Memory for prefetched batches across all brokers, in bytes. Concurrent handlers can each add a batch per broker. Default 33,554,432. */
  readonly prefetchBytes?: number | undefined;
  /** How many bytes one broker may send ahead of the consumer. Default 8,388,608. */
  readonly fetchMaxBytes?: number | undefined;
  /**
   * Maximum bytes per partition in one response. A larger batch is still delivered. Default
   * 1,048,576.
   */
  readonly maxPartitionFetchBytes?: number | undefined;
  /**
   * Where a new group starts. "latest" skips the records that exist when the group begins. "none"
   * reports an error instead, and also if the position is outside the log. Default "earliest".
   */
  readonly autoOffsetReset?: "earliest" | "latest" | "none" | undefined;
  /**
   * "read_committed" skips aborted transactions and waits at open ones. "read_uncommitted" delivers
   * everything. Default "read_committed", unlike in Kafka's Java client.
   */
  readonly isolationLevel?: IsolationLevel | undefined;
  /**
   * Enables follower fetching (KIP-392) from replicas with this `broker.rack`. The brokers must set
   * `replica.selector.class`. Records arrive slightly later than from the leader.
   */
  readonly clientRack?: string | undefined;
  /** Verifies the CRC-32C of each batch. Default true. */
  readonly checkCrcs?: boolean | undefined;
}

export interface ResolvedConsumerOptions {
  readonly core: FetchCoreOptions;
  readonly checkCrcs: boolean;
  /** Undefined if the consumer has no group. */
  readonly group: ResolvedGroupOptions | undefined;
}

const STALL_MS = 2_000;

const KNOWN: KnownKeys<ConsumerSettings<unknown, unknown>> = {
  ...CLIENT_OPTION_KEYS,
  keyDeserializer: true,
  valueDeserializer: true,
  prefetchBytes: true,
  fetchMaxBytes: true,
  maxPartitionFetchBytes: true,
  autoOffsetReset: true,
  isolationLevel: true,
  clientRack: true,
  checkCrcs: true,
  groupId: true,
  groupInstanceId: true,
  groupProtocol: true,
  groupRemoteAssignor: true,
  sessionTimeoutMs: true,
  heartbeatIntervalMs: true,
  maxPollIntervalMs: true,
  partitionAssignmentStrategy: true,
  enableAutoCommit: true,
  autoCommitIntervalMs: true,
  metadataMaxAgeMs: true,
};

/** Checks the keys, and the options that have no range. Throws INVALID_ARGUMENT. */
export function checkConsumerOptions<Key, Value>(options: AsyncConsumerOptions<Key, Value>): void {
  checkOptions(options, { call: "new Consumer()", scope: "consumer", known: KNOWN });
  checkOptional("keyDeserializer", options.keyDeserializer, "function");
  checkOptional("valueDeserializer", options.valueDeserializer, "function");
  checkOptional("checkCrcs", options.checkCrcs, "boolean");
  checkOptional("enableAutoCommit", options.enableAutoCommit, "boolean");
}

function isolationOption(value: IsolationLevel | undefined): IsolationLevel {
  // Other clients have an option of this name, with Kafka's numbers or in upper case.
  const given: unknown = value ?? undefined;
  if (given === 0 || given === 1) return given === 1 ? "read_committed" : "read_uncommitted";
  const name = (typeof given === "string" ? given.toLowerCase() : given) as typeof value;
  return choiceOption("isolationLevel", name, "read_committed", [
    "read_committed",
    "read_uncommitted",
  ]);
}

/** "" counts as none, as in Kafka. */
function rackOption(value: string | undefined): string | undefined {
  if (value === undefined || value === "") return undefined;
  if (typeof value === "string" && value.length <= LIMITS.rackCharacters) return value;
  const allowed = `at most ${LIMITS.rackCharacters} characters`;
  throw new OttlaError(
    "INVALID_ARGUMENT",
    `clientRack is ${describeValue(value)}; expected a string of ${allowed}`,
    {
      field: "clientRack",
    },
  );
}

/** Checks and completes the options. Throws INVALID_ARGUMENT. */
export function consumerOptions<Key, Value>(
  options: AsyncConsumerOptions<Key, Value>,
  requestTimeoutMs: number,
): ResolvedConsumerOptions {
  const largest = { min: 1_024, max: LIMITS.grpcMessageBytes };
  const { fetchMaxBytes, maxPartitionFetchBytes, prefetchBytes } = options;
  const perPartition = integerOption(
    "maxPartitionFetchBytes",
    maxPartitionFetchBytes,
    1_048_576,
    largest,
  );
  return {
    core: {
      prefetchBytes: integerOption("prefetchBytes", prefetchBytes, 33_554_432, { min: 1_024 }),
      fetchMaxBytes: integerOption("fetchMaxBytes", fetchMaxBytes, 8_388_608, {
        min: 1_024,
        max: 0x7fff_ffff,
      }),
      maxPartitionFetchBytes: perPartition,
      autoOffsetReset: choiceOption("autoOffsetReset", options.autoOffsetReset, "earliest", [
        "earliest",
        "latest",
        "none",
      ]),
      readCommitted: isolationOption(options.isolationLevel) === "read_committed",
      clientRack: rackOption(options.clientRack),
      stallMs: STALL_MS,
      retry: RETRY_LIMITS,
    },
    checkCrcs: options.checkCrcs ?? true,
    group: groupOptions(options, requestTimeoutMs),
  };
}
