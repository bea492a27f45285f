/** The topics, groups, users and clients that come and go, under new names in every round. */
import { connect } from "node:net";
import kafkajs from "kafkajs";
import { ZERO_UUID } from "../../src/core/kafka-wire/reader.ts";
import { eventually } from "../support/eventually.ts";
import { rawBatch } from "../support/raw-client.ts";
import { RawKafkaClient } from "../support/raw-kafka-client.ts";
import { temporaryName } from "./counts.ts";
import {
  type Activities,
  EXPIRED_IDS_COUNT,
  KAFKA_LOGIN,
  type Site,
  times,
  VALUE,
} from "./site.ts";

const RECORDS = 10;
const FUNCTION_CALLS = 12;
const NOT_LEADER = 6;
const ON_PURPOSE = new Error("the transaction is aborted on purpose");

export function churn(site: Site): Activities {
  const registry = new site.schema.SchemaRegistry({ url: site.cluster.httpUrl, cacheCapacity: 4 });
  return {
    "a temporary topic with its clients": (round) => useTopic(site, round),
    "short-lived producers": () =>
      eventually("one broker leads functions", () => callFunctions(site)),
    "abandoned connections": (round) => abandonConnections(site, round),
    "a temporary subject": async (round) => {
      const subject = temporaryName("subject", round);
      const schema = JSON.stringify({ type: "record", name: `Round${round}`, fields: [] });
      await registry.getById(await registry.register(subject, { schemaType: "AVRO", schema }));
      await registry.deleteSubject(subject);
      await registry.deleteSubject(subject, { permanent: true });
    },
  };
}

/**
 * Leaves as many transactional ids to expire as the coordinator remembers. With one id a round, its list
 * would still be filling at the end of a short run, which looks like a leak.
 */
export async function fillExpiredIds(site: Site): Promise<void> {
  for (let index = 0; index < EXPIRED_IDS_COUNT; index++) {
    const transactionalId = `${temporaryName("transaction", 0)}-${index}`;
    await using producer = new site.sdk.Producer({ transactionalId, ...newClient(site, 0) });
    await producer.initTransactions();
  }
}

async function useTopic(site: Site, round: number): Promise<void> {
  const { admin, producer } = site;
  const topic = temporaryName("topic", round);
  await admin.createTopics([{ name: topic }]);
  await Promise.all(times(RECORDS, () => producer.send({ topic, value: VALUE })));
  await Promise.all([
    transact(site, round, topic),
    readInGroup(site, round, topic, "classic"),
    readInGroup(site, round, topic, "consumer"),
    readInQueue(site, round, topic),
    round % 3 === 1 && asNewUser(site, round, topic),
    useHttp(site, round, topic),
    producer.send({ topic, value: VALUE, deduplication: { id: "once", ttlMs: 1_000 } }),
  ]);
  await admin.deleteTopics([topic]);
}

function newClient({ cluster }: Site, round: number) {
  return { clientId: temporaryName("client", round), ...cluster.clientOptions };
}

/** Commits one transaction and aborts another. The id is left to expire. */
async function transact(site: Site, round: number, topic: string): Promise<void> {
  const transactionalId = temporaryName("transaction", round);
  await using producer = new site.sdk.Producer({ transactionalId, ...newClient(site, round) });
  for (const aborts of [false, true]) {
    try {
      await producer.transaction(async (transaction) => {
        const send = (to: string) => transaction.send({ topic: to, key: "last", value: VALUE });
        await Promise.all([topic, "output", "compacted"].map(send));
        if (aborts) throw ON_PURPOSE;
      });
    } catch (thrown) {
      if (thrown !== ON_PURPOSE) throw thrown;
    }
  }
}

/** The group's offsets are deleted with the topic, and the empty group is left to expire. */
async function readInGroup(
  site: Site,
  round: number,
  topic: string,
  groupProtocol: "classic" | "consumer",
): Promise<void> {
  await using consumer = new site.sdk.Consumer({
    groupId: temporaryName(groupProtocol, round),
    groupProtocol,
    autoOffsetReset: "earliest",
    ...newClient(site, round),
  });
  await consumer.subscribe({ topics: [topic] });
  let count = 0;
  for await (const _ of consumer) if (++count === RECORDS) break;
}

/** The queue also reads a topic that outlives it. */
async function readInQueue(site: Site, round: number, topic: string): Promise<void> {
  const { admin, sdk } = site;
  const groupId = temporaryName("queue", round);
  {
    await using queue = new sdk.QueueConsumer({
      groupId,
      topics: [topic, "jobs"],
      autoOffsetReset: "earliest",
      ...newClient(site, round),
    });
    const seen = new Set<string>();
    for await (const message of queue) {
      void message.ack();
      if (seen.add(message.topic).size === 2) break;
    }
  }
  await admin.deleteGroups([groupId]);
  // As in Kafka, the settings of a group outlive it.
  await admin.alterGroupConfigs(groupId, { "share.auto.offset.reset": null });
}

async function asNewUser(site: Site, round: number, topic: string): Promise<void> {
  const { admin } = site;
  const user = temporaryName("user", round);
  const groupId = temporaryName("kafkajs", round);
  const principal = `User:${user}`;
  const setQuota = (rate: number | null) =>
    admin.alterClientQuotas([{ entity: { user }, values: { producer_byte_rate: rate } }]);
  await setQuota(1_000_000);
  await admin.createAcls([
    { principal, operation: "all", resourceType: "topic", resourceName: topic },
    { principal, operation: "all", resourceType: "group", resourceName: groupId },
  ]);
  await admin.createUser(user, KAFKA_LOGIN.password);
  // A broker that accepts the login has also applied the ACLs.
  for (const id of site.cluster.brokerIds) (await logIn(site, id, user)).close();
  const kafka = new kafkajs.Kafka({
    clientId: temporaryName("client", round),
    brokers: [...site.cluster.kafkaBootstrapServers],
    sasl: { mechanism: "plain", ...KAFKA_LOGIN, username: user },
    connectionTimeout: 30_000,
    authenticationTimeout: 30_000,
    logLevel: kafkajs.logLevel.NOTHING,
  });
  await useKafkaJs(kafka, topic, groupId);
  await Promise.all([admin.deleteUsers([user]), admin.deleteAcls([{ principal }]), setQuota(null)]);
}

async function useKafkaJs(kafka: kafkajs.Kafka, topic: string, groupId: string): Promise<void> {
  const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
  const producer = kafka.producer({ idempotent: true, createPartitioner });
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100 });
  try {
    await Promise.all([producer.connect(), consumer.connect()]);
    await producer.send({ topic, messages: [{ value: VALUE }] });
    await consumer.subscribe({ topic, fromBeginning: true });
    await new Promise((resolve, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error));
      consumer.run({ eachBatch: async () => resolve(undefined) }).catch(reject);
    });
  } finally {
    await Promise.all([producer.disconnect(), consumer.disconnect()]);
  }
}

async function useHttp({ cluster }: Site, round: number, topic: string): Promise<void> {
  const url = `${cluster.httpUrlOf(1 + (round % 3))}/api/v1/topics/${topic}/records`;
  const headers = { connection: "close", "content-type": "application/json" };
  for (const request of [{ method: "POST", body: JSON.stringify({ value: VALUE }) }, {}]) {
    await eventually(`${url} exists`, async () => {
      const response = await fetch(url, { headers, ...request });
      const body = await response.text();
      if (response.ok || response.status === 404) return response.ok;
      throw new Error(`${url} returned ${response.status}: ${body}`);
    });
  }
}

/** Each call takes a new producer id and writes one record to every partition. False after a failover. */
async function callFunctions(site: Site): Promise<boolean> {
  const [topic] = await site.admin.describeTopics(["functions"]);
  const partitions = topic?.partitions ?? [];
  const client = await logIn(site, partitions[0]?.leader ?? 1, KAFKA_LOGIN.username);
  try {
    for (let call = 0; call < FUNCTION_CALLS; call++) {
      let producerId = -1;
      await eventually("a broker has a producer id", async () => {
        const request = { transactionalId: null, transactionTimeoutMs: 0 };
        ({ producerId } = await client.ask("InitProducerId", 1, request));
        return producerId >= 0;
      });
      const records = rawBatch([{ value: "" }], { producerId, producerEpoch: 0, baseSequence: 0 });
      const partitionData = partitions.map((_, index) => ({ index, records }));
      const topicData = [{ name: "functions", topicId: ZERO_UUID, partitionData }];
      const request = { transactionalId: null, acks: -1, timeoutMs: 60_000, topicData };
      const { responses } = await client.ask("Produce", 7, request);
      const refused = responses[0]?.partitionResponses.find(({ errorCode }) => errorCode !== 0);
      if (refused?.errorCode === NOT_LEADER) return false;
      if (refused) throw new Error(`Produce returned the error ${refused.errorCode}`);
    }
    return true;
  } finally {
    client.close();
  }
}

/** Waits until the broker knows the user. */
async function logIn({ cluster }: Site, brokerId: number, user: string): Promise<RawKafkaClient> {
  const authBytes = Buffer.from(`\0${user}\0${KAFKA_LOGIN.password}`);
  let client: RawKafkaClient | undefined;
  await eventually(`${user} logs in to broker ${brokerId}`, async () => {
    client?.close();
    client = new RawKafkaClient(cluster.portsOf(brokerId).kafkaPort);
    await client.ask("SaslHandshake", 1, { mechanism: "PLAIN" });
    return (await client.ask("SaslAuthenticate", 1, { authBytes })).errorCode === 0;
  });
  return client as RawKafkaClient;
}

/** Resets a connection to each client listener of one broker, in the middle of a request. */
async function abandonConnections({ cluster }: Site, round: number): Promise<void> {
  const ports = cluster.portsOf(1 + (round % 3));
  const beginnings = [
    { port: ports.kafkaPort, bytes: "\0\0\0\x40\0\x12" },
    { port: ports.grpcPort, bytes: "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" },
    { port: ports.httpPort, bytes: "GET /metrics HTTP/1.1\r\n" },
  ];
  for (const { bytes, port } of beginnings) {
    await new Promise((resolve, reject) => {
      const socket = connect(port, "127.0.0.1").on("error", reject).on("close", resolve);
      socket.write(bytes, () => socket.resetAndDestroy());
    });
  }
}
