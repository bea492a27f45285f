/** The Kafka requests that set up and inspect a cluster. Every cluster gets the same ones. */
import { randomBytes } from "node:crypto";
import { nativeCodecs } from "../../src/adapters/codecs/native-codecs.ts";
import type { ApiName } from "../../src/core/kafka-wire/api-keys.ts";
import type { RequestInputs, Responses } from "../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../src/core/kafka-wire/reader.ts";
import { BatchBuilder } from "../../src/core/record/records.ts";
import { RawKafkaClient } from "../../tools/support/raw-kafka-client.ts";

const ANSWER_MS = 10_000;
const FIRST_ANSWER_MS = 3_000;
const WITHIN_MS = 120_000;
const PERIOD_MS = 20;
const TOPIC_ALREADY_EXISTS = 36;
const KEY_TYPES = { group: 0, transaction: 1 } as const;

export interface TopicOptions {
  /** Default 6. */
  readonly partitions?: number;
  /** Default 3. */
  readonly replicationFactor?: number;
  readonly configs?: Readonly<Record<string, string>>;
}

/** Creates a topic. Resolves once every broker knows all leaders and every replica is in sync. */
export async function createTopic(
  addresses: readonly string[],
  name: string,
  options: TopicOptions = {},
): Promise<void> {
  const { partitions = 6, replicationFactor = 3 } = options;
  const late = performance.now() + WITHIN_MS;
  let made = false;
  let last: unknown = "";
  while (performance.now() < late) {
    // A Kafka broker can be a leader before it listens, so a connection may still be refused.
    try {
      last = made ? "" : await create(addresses[0] as string, name, options);
      made = last === "";
      const metadata = await Promise.all(addresses.map((address) => describe(address, name)));
      const isWhole = metadata.every(
        ({ topics: [topic] }) =>
          topic?.partitions.length === partitions &&
          topic.partitions.every(
            ({ leaderId, isrNodes }) => leaderId >= 0 && isrNodes.length === replicationFactor,
          ),
      );
      if (made && isWhole) return;
      if (made) last = "its replicas are not all in sync";
    } catch (thrown) {
      last = thrown;
    }
    await pause(PERIOD_MS + partitions / 10);
  }
  throw new Error(`topic ${name} is not ready after ${WITHIN_MS} ms`, { cause: last });
}

export async function deleteTopic(addresses: readonly string[], name: string): Promise<void> {
  const request = { topicNames: [name], topics: [], timeoutMs: ANSWER_MS };
  const { responses } = await ask(addresses[0] as string, ["DeleteTopics", 4], request, WITHIN_MS);
  const errorCode = responses[0]?.errorCode;
  if (errorCode !== 0) throw new Error(`cannot delete topic ${name}: error code ${errorCode}`);
}

/** Id of the broker that coordinates a group or a transactional id. */
export async function coordinatorOf(
  addresses: readonly string[],
  type: keyof typeof KEY_TYPES,
  key: string,
): Promise<number> {
  const request = { key, keyType: KEY_TYPES[type], coordinatorKeys: [] };
  const { errorCode, nodeId } = await ask(
    addresses[0] as string,
    ["FindCoordinator", 3],
    request,
    ANSWER_MS,
  );
  if (errorCode !== 0) throw new Error(`${key} has no coordinator: error code ${errorCode}`);
  return nodeId;
}

/** Id of the active controller. Kafka's metadata names a random broker instead. */
export async function controllerOf(addresses: readonly string[]): Promise<number> {
  const request = {
    topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
  };
  const { topics } = await ask(addresses[0] as string, ["DescribeQuorum", 1], request, ANSWER_MS);
  const leader = topics[0]?.partitions[0]?.leaderId ?? -1;
  if (leader < 0) throw new Error("the cluster has no active controller");
  return leader;
}

/** A broker, and partitions that it leads. */
export interface Leader {
  readonly address: string;
  readonly partitions: readonly number[];
}

/** Resolves once all leaders serve their partitions. Kafka lists a leader before it opens the log. */
export async function leadersOf(
  addresses: readonly string[],
  name: string,
): Promise<readonly Leader[]> {
  const late = performance.now() + WITHIN_MS;
  while (performance.now() < late) {
    const { brokers, topics } = await describe(addresses[0] as string, name);
    const all = topics[0]?.partitions ?? [];
    const leaders = brokers
      .map(({ nodeId, host, port }) => ({
        address: `${host}:${port}`,
        partitions: all
          .filter(({ leaderId }) => leaderId === nodeId)
          .map((each) => each.partitionIndex),
      }))
      .filter(({ partitions }) => partitions.length > 0);
    let served = 0;
    for (const leader of leaders) served += (await endOffsetsOf(leader, name)).size;
    if (served > 0 && served === all.length) return leaders;
    await pause(PERIOD_MS + all.length);
  }
  throw new Error(`the leaders of topic ${name} are not ready after ${WITHIN_MS} ms`);
}

/** By partition, for those that the leader serves. */
export async function endOffsetsOf(
  leader: Leader,
  name: string,
): Promise<ReadonlyMap<number, number>> {
  const partitions = leader.partitions.map((partitionIndex) => ({
    partitionIndex,
    currentLeaderEpoch: -1,
    timestamp: -1,
  }));
  const request = {
    replicaId: -1,
    isolationLevel: 0,
    topics: [{ name, partitions }],
    timeoutMs: ANSWER_MS,
  };
  const { topics } = await ask(leader.address, ["ListOffsets", 6], request, WITHIN_MS);
  const served = topics[0]?.partitions.filter(({ errorCode }) => errorCode === 0) ?? [];
  return new Map(served.map(({ partitionIndex, offset }) => [partitionIndex, offset]));
}

/** Id of the broker that leads partition 0. */
export async function leaderOf(addresses: readonly string[], topic: string): Promise<number> {
  const metadata = await describe(addresses[0] as string, topic);
  const leader = metadata.topics[0]?.partitions.find(({ partitionIndex }) => partitionIndex === 0);
  if (leader === undefined || leader.leaderId < 0) throw new Error(`${topic}-0 has no leader`);
  return leader.leaderId;
}

/**
 * Creates a topic with three replicas and writes a record with acks=all, trying the brokers in turn
 * every 20 ms. Resolves with the first acknowledgement.
 */
export async function firstAcknowledgement(addresses: readonly string[]): Promise<void> {
  const late = performance.now() + WITHIN_MS;
  const topic = "first";
  let made = false;
  let last: unknown;
  for (let turn = 0; performance.now() < late; turn++) {
    const address = addresses[turn % addresses.length] as string;
    try {
      last = made ? "" : await create(address, topic, {}, FIRST_ANSWER_MS);
      made = last === "";
      if (made && (await acknowledged(address, topic))) return;
    } catch (thrown) {
      last = thrown;
    }
    await pause();
  }
  throw new Error(`no record was acknowledged within ${WITHIN_MS} ms`, { cause: last });
}

/** Looks up the leader of partition 0 at `address`. Returns whether it acknowledged a record. */
export async function acknowledged(address: string, topic: string): Promise<boolean> {
  const { brokers, topics } = await describe(address, topic, FIRST_ANSWER_MS);
  const partition = topics[0]?.partitions.find(({ partitionIndex }) => partitionIndex === 0);
  const leader = brokers.find(({ nodeId }) => nodeId === partition?.leaderId);
  if (leader === undefined) return false;
  const { responses } = await ask(
    `${leader.host}:${leader.port}`,
    ["Produce", 9],
    {
      transactionalId: null,
      acks: -1,
      timeoutMs: FIRST_ANSWER_MS,
      topicData: [
        {
          name: topic,
          topicId: ZERO_UUID,
          partitionData: [{ index: 0, records: batchOf(1, 100) }],
        },
      ],
    },
    FIRST_ANSWER_MS,
  );
  return responses[0]?.partitionResponses[0]?.errorCode === 0;
}

/** A batch of random values without keys. */
export function batchOf(records: number, valueBytes: number): Uint8Array {
  const builder = new BatchBuilder(records * (valueBytes + 32) + 128);
  const timestamp = Date.now();
  for (let index = 0; index < records; index++) {
    builder.append({ timestamp, key: null, value: randomBytes(valueBytes), headers: [] });
  }
  return builder.seal({
    codec: "none",
    producerId: -1,
    producerEpoch: -1,
    baseSequence: -1,
    crc32c: nativeCodecs.crc32c,
  });
}

/** Returns "" once the topic exists, otherwise the error. */
async function create(
  address: string,
  name: string,
  { partitions = 6, replicationFactor = 3, configs = {} }: TopicOptions,
  timeoutMs = ANSWER_MS,
): Promise<string> {
  const { topics } = await ask(
    address,
    ["CreateTopics", 7],
    {
      topics: [
        {
          name,
          numPartitions: partitions,
          replicationFactor,
          assignments: [],
          configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
        },
      ],
      timeoutMs,
    },
    timeoutMs,
  );
  const [created] = topics;
  if (created === undefined) return "the response does not include the topic";
  if (created.errorCode === 0 || created.errorCode === TOPIC_ALREADY_EXISTS) return "";
  return `${created.errorCode} ${created.errorMessage ?? ""}`;
}

export function describe(
  address: string,
  topic: string,
  timeoutMs = ANSWER_MS,
): Promise<Responses["Metadata"]> {
  return ask(
    address,
    ["Metadata", 9],
    {
      topics: [{ name: topic, topicId: ZERO_UUID }],
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    },
    timeoutMs,
  );
}

/** The addresses of all brokers in the cluster of `address`. */
export async function brokersOf(address: string): Promise<readonly string[]> {
  const { brokers } = await ask(
    address,
    ["Metadata", 9],
    {
      topics: [],
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    },
    ANSWER_MS,
  );
  return brokers.map(({ host, port }) => `${host}:${port}`);
}

/** Uses a new connection for each request, so that none stays open during a load. */
async function ask<Name extends ApiName>(
  address: string,
  [api, version]: readonly [Name, number],
  body: RequestInputs[Name],
  timeoutMs: number,
): Promise<Responses[Name]> {
  const client = connectionTo(address);
  const timer = setTimeout(() => client.close(), timeoutMs);
  try {
    return await client.ask(api, version, body);
  } finally {
    clearTimeout(timer);
    client.close();
  }
}

/** A connection that sends no requests by itself. */
export function connectionTo(address: string): RawKafkaClient {
  const colon = address.lastIndexOf(":");
  return new RawKafkaClient(Number(address.slice(colon + 1)), address.slice(0, colon));
}

function pause(ms = PERIOD_MS): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
