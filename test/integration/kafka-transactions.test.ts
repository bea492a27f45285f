/** Transactions through the Kafka listener: kafkajs, and single requests in both flows. */
import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Admin } from "../../src/client/index.ts";
import type { RequestInputs } from "../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../src/core/kafka-wire/reader.ts";
import { ERRORS, type ErrorCode } from "../../src/core/model/errors.ts";
import { HIGHEST_METADATA_VERSION } from "../../src/core/model/metadata-version.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { RawKafkaClient } from "../../tools/support/raw-kafka-client.ts";
import {
  addPartitionsRequest,
  latestOffsetRequest,
  markerRequest,
  offsetCommitRequest,
  produceRequest,
  type RawProducer,
} from "../../tools/support/transaction-requests.ts";

const RETRIED: readonly string[] = [
  "COORDINATOR_NOT_AVAILABLE",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "NOT_COORDINATOR",
  "CONCURRENT_TRANSACTIONS",
  "NOT_ENOUGH_REPLICAS",
  "LEADER_NOT_AVAILABLE",
  "UNSTABLE_OFFSET_COMMIT",
];

let cluster: Cluster;
let kafka: Kafka;
let admin: Admin;
const clients = new Map<number, RawKafkaClient>();

beforeAll(async () => {
  cluster = await startCluster({
    brokers: 3,
    properties: {
      "group.initial.rebalance.delay.ms": "0",
      "offsets.topic.num.partitions": "3",
      "transaction.state.log.num.partitions": "3",
    },
  });
  kafka = new Kafka({ brokers: [...cluster.kafkaBootstrapServers], logLevel: logLevel.NOTHING });
  admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
});

afterAll(async () => {
  for (const client of clients.values()) client.close();
  await admin.close();
  await cluster.stop();
});

function at(brokerId: number): RawKafkaClient {
  const known = clients.get(brokerId);
  if (known?.isOpen) return known;
  const address = cluster.kafkaBootstrapServers[cluster.brokerIds.indexOf(brokerId)] ?? "";
  const client = new RawKafkaClient(Number(address.split(":")[1]));
  clients.set(brokerId, client);
  return client;
}

function nameOf(errorCode: number | undefined): ErrorCode | "ok" {
  if (errorCode === 0) return "ok";
  const names = Object.keys(ERRORS) as ErrorCode[];
  return names.find((name) => ERRORS[name].kafka === errorCode) ?? "UNKNOWN_SERVER_ERROR";
}

/** Repeats a request after the errors that every client retries. */
async function retried<Answer extends { readonly errorCode: number }>(
  ask: () => Promise<Answer | undefined>,
): Promise<Answer & { readonly error: ErrorCode | "ok" }> {
  let answer: Answer | undefined;
  await eventually("a final answer", async () => {
    answer = await ask();
    return !RETRIED.includes(nameOf(answer?.errorCode));
  });
  return { ...(answer as Answer), error: nameOf(answer?.errorCode) };
}

async function coordinatorOf(key: string, keyType = 1): Promise<RawKafkaClient> {
  const request = { key, keyType, coordinatorKeys: [] };
  return at((await retried(() => at(1).ask("FindCoordinator", 3, request))).nodeId);
}

/** A topic of three partitions, and a transactional id and a group of the same name. */
class Case {
  readonly name: string;
  #leaders: readonly number[] = [];

  private constructor(name: string) {
    this.name = name;
  }

  static async create(name: string): Promise<Case> {
    const created = new Case(name);
    await admin.createTopics([{ name, partitions: 3, replicationFactor: 3 }]);
    const request = {
      topics: [{ name, topicId: ZERO_UUID }],
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    };
    for (const id of cluster.brokerIds) {
      await eventually(`broker ${id} knows ${name}`, async () => {
        const [topic] = (await at(id).ask("Metadata", 9, request)).topics;
        const sorted = topic?.partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex);
        created.#leaders = sorted?.map(({ leaderId }) => leaderId) ?? [];
        return created.#leaders.filter((leader) => leader > 0).length === 3;
      });
    }
    return created;
  }

  leader(partition = 0): RawKafkaClient {
    return at(this.#leaders[partition] ?? -1);
  }

  async tryInit(change: Partial<RequestInputs["InitProducerId"]> = {}, version = 5) {
    const request = { transactionalId: this.name, transactionTimeoutMs: 60_000, ...change };
    return retried(async () =>
      (await coordinatorOf(this.name)).ask("InitProducerId", version, request),
    );
  }

  async init(transactionTimeoutMs = 60_000): Promise<RawProducer> {
    const { error, producerId, producerEpoch } = await this.tryInit({ transactionTimeoutMs });
    expect(error).toBe("ok");
    return { transactionalId: this.name, producerId, producerEpoch };
  }

  async add(producer: RawProducer, partitions: readonly number[], version = 3) {
    const request = addPartitionsRequest(producer, this.name, partitions);
    const coordinator = await coordinatorOf(this.name);
    const answer = await retried(async () => {
      const added = await coordinator.ask("AddPartitionsToTxn", version, request);
      const topics = added.resultsByTransaction[0]?.topicResults ?? added.resultsByTopicV3AndBelow;
      const codes = topics[0]?.resultsByPartition.map((one) => one.partitionErrorCode) ?? [];
      return { errorCode: codes[0] ?? -1, codes };
    });
    return answer.codes.map(nameOf);
  }

  async produce(producer: RawProducer, version: number, partition = 0, sequence = 0) {
    const request = produceRequest(producer, { topic: this.name, partition, sequence });
    const answer = await retried(async () => {
      const { responses } = await this.leader(partition).ask("Produce", version, request);
      return responses[0]?.partitionResponses[0];
    });
    return answer.error;
  }

  async end(producer: RawProducer, version: number, committed: boolean) {
    const coordinator = await coordinatorOf(this.name);
    return retried(() => coordinator.ask("EndTxn", version, { ...producer, committed }));
  }

  async commitOffset(producer: RawProducer, version: number, offset: number) {
    const request = offsetCommitRequest(producer, this.name, this.name, offset);
    const coordinator = await coordinatorOf(this.name, 0);
    const answer = await retried(async () => {
      const { topics } = await coordinator.ask("TxnOffsetCommit", version, request);
      return topics[0]?.partitions[0];
    });
    return answer.error;
  }

  async fetchOffset() {
    const coordinator = await coordinatorOf(this.name, 0);
    const { topics } = await coordinator.ask("OffsetFetch", 7, {
      groupId: this.name,
      topics: [{ name: this.name, partitionIndexes: [0] }],
      groups: [],
      requireStable: true,
    });
    return topics[0]?.partitions[0];
  }

  async latest(isolationLevel: 0 | 1, partition = 0): Promise<number | undefined> {
    const request = latestOffsetRequest(this.name, partition, isolationLevel);
    const answer = await retried(async () => {
      const { topics } = await this.leader(partition).ask("ListOffsets", 7, request);
      return topics[0]?.partitions[0];
    });
    return answer.offset;
  }

  /** Waits until each partition ends at the given offset, with no transaction open. */
  async settlesAt(ends: readonly number[]): Promise<void> {
    for (const [partition, end] of ends.entries()) {
      await expect.poll(() => this.latest(1, partition), { timeout: 30_000 }).toBe(end);
      expect(await this.latest(0, partition)).toBe(end);
    }
  }
}

async function readCommitted(topic: string, last: string): Promise<readonly string[]> {
  const consumer = kafka.consumer({ groupId: `reader of ${topic}`, maxWaitTimeInMs: 100 });
  const values: string[] = [];
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void values.push(`${message.value}`) });
  await eventually(`${last} is read`, () => values.includes(last));
  await consumer.disconnect();
  return values;
}

it("advertises its features, and no supported level 0 before version 4", async () => {
  const request = { clientSoftwareName: "test", clientSoftwareVersion: "1" };
  const name = "transaction.version";
  const levels = [
    { name: "metadata.version", minVersion: 33, maxVersion: 33 },
    { name: "ottla.metadata.version", minVersion: 13, maxVersion: HIGHEST_METADATA_VERSION },
  ];
  expect(await at(1).ask("ApiVersions", 4, request)).toMatchObject({
    supportedFeatures: [
      { name, minVersion: 0, maxVersion: 2 },
      { name: "group.version", minVersion: 0, maxVersion: 1 },
      { name: "share.version", minVersion: 0, maxVersion: 2 },
      { name: "eligible.leader.replicas.version", minVersion: 0, maxVersion: 1 },
      ...levels,
    ],
    finalizedFeaturesEpoch: HIGHEST_METADATA_VERSION,
    finalizedFeatures: [
      { name, maxVersionLevel: 2 },
      { name: "group.version", maxVersionLevel: 1 },
      { name: "share.version", maxVersionLevel: 2 },
      { name: "eligible.leader.replicas.version", maxVersionLevel: 1 },
      { name: "metadata.version", maxVersionLevel: 33 },
      { name: "ottla.metadata.version", maxVersionLevel: HIGHEST_METADATA_VERSION },
    ],
  });
  expect((await at(1).ask("ApiVersions", 3, request)).supportedFeatures).toEqual(levels);
});

it("names its Kafka version among a broker's settings, but not among the cluster's", async () => {
  const name = "inter.broker.protocol.version";
  const { results } = await at(1).ask("DescribeConfigs", 4, {
    resources: ["1", ""].map((resourceName) => ({
      resourceType: 4,
      resourceName,
      configurationKeys: [name],
    })),
  });
  expect(results.map(({ configs }) => configs)).toMatchObject([
    [{ name, value: "4.4-IV2", readOnly: true }],
    [],
  ]);
});

it("kafkajs commits and aborts records and offsets together", async () => {
  const test = await Case.create("kafkajs");
  const topic = test.name;
  // kafkajs does not retry NOT_COORDINATOR, which a broker answers until it knows the offsets topic.
  await expect.poll(() => test.fetchOffset()).toMatchObject({ committedOffset: -1 });
  const producer = kafka.producer({ transactionalId: topic, maxInFlightRequests: 1 });
  await producer.connect();
  for (const [index, value] of ["first", "aborted", "last"].entries()) {
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ partition: 0, value }] });
    if (value !== "last") {
      const partitions = [{ partition: 0, offset: `${index + 10}` }];
      await transaction.sendOffsets({ consumerGroupId: topic, topics: [{ topic, partitions }] });
    }
    await (value === "aborted" ? transaction.abort() : transaction.commit());
  }
  await producer.disconnect();
  expect(await readCommitted(topic, "last")).toEqual(["first", "last"]);
  expect(await test.fetchOffset()).toMatchObject({ errorCode: 0, committedOffset: 10 });
});

describe("the classic flow", () => {
  it("keeps the epoch and the sequences across transactions", async () => {
    const test = await Case.create("classic");
    const producer = await test.init();
    for (const [sequence, version] of [0, 5].entries()) {
      expect(await test.add(producer, [0, 1, 2], version)).toEqual(["ok", "ok", "ok"]);
      for (const partition of [0, 1, 2]) {
        expect(await test.produce(producer, 11, partition, sequence)).toBe("ok");
      }
      expect(await test.latest(1)).toBe(2 * sequence);
      expect((await test.end(producer, 4, true)).error).toBe("ok");
    }
    await test.settlesAt([4, 4, 4]);
  });

  it("refuses records and offsets for a partition outside the transaction", async () => {
    const test = await Case.create("outside");
    const producer = await test.init();
    expect(await test.produce(producer, 9)).toBe("INVALID_TXN_STATE");
    expect(await test.add(producer, [1, 9])).toEqual([
      "OPERATION_NOT_ATTEMPTED",
      "UNKNOWN_TOPIC_OR_PARTITION",
    ]);
    await test.add(producer, [1]);
    expect(await test.produce(producer, 10)).toBe("INVALID_TXN_STATE");
    expect(await test.produce(producer, 11)).toBe("TRANSACTION_ABORTABLE");
    expect(await test.commitOffset(producer, 3, 1)).toBe("INVALID_TXN_STATE");
    expect(await test.commitOffset(producer, 4, 1)).toBe("TRANSACTION_ABORTABLE");
    await test.end(producer, 4, false);
    await test.settlesAt([0, 1, 0]);
  });

  it("answers a repeated EndTxn, and refuses the opposite one and a late batch", async () => {
    const test = await Case.create("repeated");
    const producer = await test.init();
    expect((await test.end(producer, 4, true)).error).toBe("INVALID_TXN_STATE");
    await test.add(producer, [0]);
    await test.produce(producer, 9);
    expect((await test.end(producer, 4, true)).error).toBe("ok");
    await test.settlesAt([2]);
    expect((await test.end(producer, 4, true)).error).toBe("ok");
    expect((await test.end(producer, 4, false)).error).toBe("INVALID_TXN_STATE");
    expect(await test.produce(producer, 9, 0, 1)).toBe("INVALID_TXN_STATE");
    await test.settlesAt([2]);
  });
});

describe("the flow of KIP-890", () => {
  it("adds partitions and groups by itself, and raises the epoch at each end", async () => {
    const test = await Case.create("implicit");
    let producer = await test.init();
    for (const commit of [true, false]) {
      for (const partition of [0, 1, 2]) {
        expect(await test.produce(producer, 12, partition)).toBe("ok");
      }
      expect(await test.commitOffset(producer, 5, commit ? 7 : 8)).toBe("ok");
      expect(nameOf((await test.fetchOffset())?.errorCode)).toBe("UNSTABLE_OFFSET_COMMIT");
      const { error, producerEpoch } = await test.end(producer, 5, commit);
      expect([error, producerEpoch]).toEqual(["ok", producer.producerEpoch + 1]);
      producer = { ...producer, producerEpoch };
    }
    await test.settlesAt([4, 4, 4]);
    expect(await retried(() => test.fetchOffset())).toMatchObject({ committedOffset: 7 });
  });

  it("keeps a late EndTxn and a late batch out of the next transaction", async () => {
    const test = await Case.create("late");
    const first = await test.init();
    await test.produce(first, 12);
    const { producerEpoch } = await test.end(first, 5, true);
    expect(await test.end(first, 5, true)).toMatchObject({ error: "ok", producerEpoch });
    const second = { ...first, producerEpoch };
    expect(await test.produce(second, 12)).toBe("ok");
    expect((await test.end(first, 5, true)).error).toBe("PRODUCER_FENCED");
    expect(await test.produce(first, 12, 1)).toBe("INVALID_PRODUCER_EPOCH");
    expect(await test.latest(1)).toBe(2);
    await test.end(second, 5, false);
    await test.settlesAt([4, 0]);
  });
});

describe("bad input", () => {
  it("fences a producer, with the error that each version knows", async () => {
    const test = await Case.create("fenced");
    const old = await test.init();
    await test.produce(old, 12);
    await test.init();
    expect(await test.produce(old, 12, 0, 1)).toBe("INVALID_PRODUCER_EPOCH");
    expect(await test.commitOffset(old, 5, 1)).toBe("INVALID_PRODUCER_EPOCH");
    expect(await test.add(old, [1], 1)).toEqual(["INVALID_PRODUCER_EPOCH"]);
    expect(await test.add(old, [1], 2)).toEqual(["PRODUCER_FENCED"]);
    expect((await test.end(old, 1, true)).error).toBe("INVALID_PRODUCER_EPOCH");
    expect((await test.end(old, 2, true)).error).toBe("PRODUCER_FENCED");
    expect((await test.tryInit(old, 3)).error).toBe("INVALID_PRODUCER_EPOCH");
    expect((await test.tryInit(old, 4)).error).toBe("PRODUCER_FENCED");
    await test.settlesAt([2, 0]);
  });

  it("refuses a timeout above the maximum, and aborts a transaction at its timeout", async () => {
    const test = await Case.create("timeout");
    const refused = await test.tryInit({ transactionTimeoutMs: 900_001 });
    expect(refused.error).toBe("INVALID_TRANSACTION_TIMEOUT");
    const producer = await test.init(100);
    await test.add(producer, [0]);
    await test.settlesAt([1]);
    expect((await test.end(producer, 4, true)).error).toBe("PRODUCER_FENCED");
  });

  it("refuses a transactional batch without a transaction", async () => {
    const test = await Case.create("without");
    const unknown = { transactionalId: test.name, producerId: 123_456, producerEpoch: 0 };
    await coordinatorOf(test.name);
    expect(await test.produce(unknown, 12)).toBe("INVALID_PRODUCER_ID_MAPPING");
    const request = produceRequest(unknown, { topic: test.name, partition: 0, sequence: 0 });
    const { responses } = await test
      .leader()
      .ask("Produce", 9, { ...request, transactionalId: null });
    expect(nameOf(responses[0]?.partitionResponses[0]?.errorCode)).toBe(
      "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
    );
    await test.settlesAt([0]);
  });
});

it("lets an operator list, describe and abort a transaction, but not commit it", async () => {
  const test = await Case.create("operated");
  const producer = await test.init();
  await test.produce(producer, 12);
  const coordinator = await coordinatorOf(test.name);
  const list = (transactionalIdPattern: string) =>
    coordinator.ask("ListTransactions", 2, {
      stateFilters: ["Ongoing", "Other"],
      producerIdFilters: [],
      transactionalIdPattern,
    });
  expect(await list("oper.*")).toMatchObject({
    unknownStateFilters: ["Other"],
    transactionStates: [{ transactionalId: test.name, transactionState: "Ongoing" }],
  });
  expect((await list("oper")).transactionStates).toEqual([]);
  expect(nameOf((await list("(")).errorCode)).toBe("INVALID_REGULAR_EXPRESSION");
  const transactionalIds = [test.name];
  expect(await coordinator.ask("DescribeTransactions", 0, { transactionalIds })).toMatchObject({
    transactionStates: [{ ...producer, topics: [{ topic: test.name, partitions: [0] }] }],
  });
  const mark = async (commit: boolean) => {
    const marker = { topic: test.name, partition: 0, coordinatorEpoch: 0, commit };
    const { markers } = await test
      .leader()
      .ask("WriteTxnMarkers", 1, markerRequest(producer, marker));
    return nameOf(markers[0]?.topics[0]?.partitions[0]?.errorCode);
  };
  expect(await mark(true)).toBe("INVALID_REQUEST");
  expect(await test.latest(1)).toBe(0);
  expect(await mark(false)).toBe("ok");
  await test.settlesAt([2]);
});
