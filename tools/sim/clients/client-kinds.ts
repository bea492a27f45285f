/**
 * The clients that a run's programs are written for, and who makes them: the SDK, or a client of
 * Kafka's protocol. A program cannot tell which, so both listeners have the same histories.
 */
import { Admin, Consumer, Producer } from "../../../src/client/index.ts";
import { brokerRack } from "../cluster/cluster-config.ts";
import type { ClientInstance } from "./client-process.ts";
import type { ClientShared } from "./client-shared.ts";
import type { AdminClient, ClientProtocol, HistoryReaderOptions } from "./client-types.ts";
import { KafkaAdmin } from "./kafka/kafka-admin.ts";
import { KafkaConsumer } from "./kafka/kafka-consumer.ts";
import type { KafkaClientOptions } from "./kafka/kafka-link.ts";
import { KafkaMember } from "./kafka/kafka-member.ts";
import { KafkaProducer } from "./kafka/kafka-producer.ts";
import type { GroupPlan, ProducerPlan } from "./workload-plan.ts";

export type ProducerClient = Pick<Producer, "send" | "close">;

export type ReaderClient = Pick<
  Consumer,
  | "assignment"
  | "batches"
  | "beginningOffsets"
  | "endOffsets"
  | "offsetsForTimes"
  | "pause"
  | "position"
  | "resume"
  | "seek"
> & {
  acknowledge?: Consumer["acknowledge"];
  assign(places: Parameters<Consumer["assign"]>[0]): Promise<void>;
  close(): Promise<void>;
};

export type MemberClient = Pick<Consumer, "batches" | "close" | "commit" | "groupMetadata"> & {
  acknowledge?: Consumer["acknowledge"];
  subscribe(what: Parameters<Consumer["subscribe"]>[0]): Promise<void>;
  committed(): Promise<readonly unknown[]>;
};

/** Short, because it adds to what a send may take. */
export const MAX_BLOCK_MS = 2_000;
const LOOKUP_MS = 10_000;
/**
 * Versions that clients of several ages send; names of topics in some, ids in others. None of before
 * zstd (KIP-110), which is refused to older ones.
 */
const PRODUCE_VERSIONS = [7, 8, 9, 12, 13] as const;
const FETCH_VERSIONS = [10, 11, 12, 13, 16, 18] as const;

export function kafkaOptions(
  shared: ClientShared,
  instance: ClientInstance,
  requestTimeoutMs: number,
): KafkaClientOptions {
  const { kafkaServers: bootstrapServers } = shared;
  const { connect, environment, process: clientId } = instance;
  const readsCommitted = shared.hasTransactions === true;
  return { bootstrapServers, environment, connect, clientId, requestTimeoutMs, readsCommitted };
}

export function makeProducer(
  shared: ClientShared,
  instance: ClientInstance,
  plan: ProducerPlan,
): ProducerClient {
  if (plan.protocol === "kafka") {
    return new KafkaProducer({
      ...kafkaOptions(shared, instance, plan.requestTimeoutMs),
      acks: plan.acks,
      idempotent: plan.idempotent,
      compression: plan.compression,
      lingerMs: plan.lingerMs ?? 5,
      maxInFlight: plan.maxInFlight,
      deliveryTimeoutMs: plan.deliveryTimeoutMs,
      version: instance.prng.pick(PRODUCE_VERSIONS),
    });
  }
  return new Producer({
    bootstrapServers: shared.bootstrapServers,
    environment: instance.environment,
    acks: plan.acks,
    enableIdempotence: plan.idempotent,
    compressionType: plan.compression,
    maxInFlightRequests: plan.maxInFlight,
    deliveryTimeoutMs: plan.deliveryTimeoutMs,
    requestTimeoutMs: plan.requestTimeoutMs,
    maxBlockMs: MAX_BLOCK_MS,
    metadataMaxAgeMs: 5_000,
    ...(plan.lingerMs === null ? {} : { lingerMs: plan.lingerMs }),
  });
}

export function makeReader(
  shared: ClientShared,
  instance: ClientInstance,
  {
    autoOffsetReset,
    besideBroker = 0,
    protocol,
    prefetchBytes,
    readsUncommitted,
  }: HistoryReaderOptions,
): ReaderClient {
  const { bootstrapServers } = shared;
  const { environment } = instance;
  if (protocol === "kafka") {
    return new KafkaConsumer({
      ...kafkaOptions(shared, instance, LOOKUP_MS),
      ...(readsUncommitted === true ? { readsCommitted: false } : {}),
      autoOffsetReset,
      version: instance.prng.pick(FETCH_VERSIONS),
      maxBytes: prefetchBytes,
    });
  }
  const place = besideBroker === 0 ? {} : { clientRack: brokerRack(besideBroker) };
  const options = { prefetchBytes, autoOffsetReset, ...place };
  const isolationLevel = readsUncommitted === true ? "read_uncommitted" : "read_committed";
  return new Consumer({ bootstrapServers, environment, isolationLevel, ...options });
}

/** The last members of a group speak Kafka's protocol, because static members come first. */
export function isKafkaMember(plan: GroupPlan, index: number): boolean {
  return index >= plan.membersCount - plan.kafkaCount;
}

export function makeMember(
  shared: ClientShared,
  instance: ClientInstance,
  plan: GroupPlan,
  index: number,
  usesConsumerProtocol: boolean,
): MemberClient {
  const isStatic = index < plan.staticCount;
  const groupInstanceId = isStatic ? `${plan.groupId}-${index}` : undefined;
  const session = {
    sessionTimeoutMs: plan.sessionTimeoutMs,
    heartbeatIntervalMs: Math.floor(plan.sessionTimeoutMs / 4),
  };
  const options = {
    groupId: plan.groupId,
    maxPollIntervalMs: plan.maxPollIntervalMs,
    autoOffsetReset: "earliest",
  } as const;
  if (isKafkaMember(plan, index)) {
    return new KafkaMember({
      ...kafkaOptions(shared, instance, 3_000),
      ...options,
      ...session,
      groupInstanceId: groupInstanceId ?? null,
      strategy: plan.strategy,
      autoCommitMs: plan.autoCommitMs,
      version: instance.prng.pick(FETCH_VERSIONS),
      maxBytes: 1024 * 1024,
    });
  }
  return new Consumer({
    ...options,
    bootstrapServers: shared.bootstrapServers,
    environment: instance.environment,
    ...(groupInstanceId === undefined ? {} : { groupInstanceId }),
    clientId: instance.process,
    ...(usesConsumerProtocol
      ? { groupProtocol: "consumer", groupRemoteAssignor: plan.consumerProtocol?.assignor }
      : { ...session, partitionAssignmentStrategy: [plan.strategy] }),
    enableAutoCommit: plan.autoCommitMs > 0,
    autoCommitIntervalMs: Math.max(1, plan.autoCommitMs),
    metadataMaxAgeMs: 2_000,
    requestTimeoutMs: 3_000,
  });
}

export function makeAdmin(
  shared: ClientShared,
  instance: ClientInstance,
  {
    protocol,
    requestTimeoutMs,
  }: { readonly protocol: ClientProtocol; readonly requestTimeoutMs: number },
): AdminClient {
  if (protocol === "kafka") return new KafkaAdmin(kafkaOptions(shared, instance, requestTimeoutMs));
  const { bootstrapServers } = shared;
  return new Admin({ bootstrapServers, environment: instance.environment, requestTimeoutMs });
}
