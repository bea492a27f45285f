/** One round of the soak, with a new topic, new group and producer ids, and new connections. */
import { connect } from "node:net";
import kafkajs from "kafkajs";
import { Admin, Consumer, Producer, QueueConsumer } from "../../src/client/index.ts";
import type { Cluster } from "../../src/testing/index.ts";

/** Outlives the rounds, and so collects the state of all their producers and groups. */
export const LASTING_TOPIC = "lasting";
/** One id for all rounds, because the settings of a group stay in the metadata when it is deleted. */
const SHARE_GROUP = "workers";
const PARTITIONS = 2;
const RECORDS = 20;
const VALUE = "x".repeat(200);
const ON_PURPOSE = new Error("the soak aborts its transaction");

/**
 * With the defaults, brokers rightly keep this state for hours or days, and grow for as long.
 */
export const SHORT_EXPIRY = {
  "producer.id.expiration.ms": 60_000,
  "transactional.id.expiration.ms": 60_000,
  "transaction.remove.expired.transaction.cleanup.interval.ms": 10_000,
  "offsets.retention.minutes": 1,
  "offsets.retention.check.interval.ms": 10_000,
  "log.retention.ms": 60_000,
  "log.roll.ms": 30_000,
  "log.retention.check.interval.ms": 10_000,
  // The metadata log is in memory up to its last snapshot, and a round adds about 4 KiB of heap.
  "metadata.log.max.record.bytes.between.snapshots": 128 * 1024,
} as const;

interface Round {
  readonly cluster: Cluster;
  readonly index: number;
  /** The name of the round's topic, and the prefix of its ids. */
  readonly name: string;
}

/** The rounds take turns with these, because all of them together would not be a light load. */
const READERS: readonly ((round: Round) => Promise<void>)[] = [
  (round) => readInGroup(round, "classic"),
  (round) => readInGroup(round, "consumer"),
  useKafkaClient,
  readInShareGroup,
  readOverHttp,
];

export async function churn(cluster: Cluster, index: number): Promise<void> {
  const round = { cluster, index, name: `round-${index}` };
  const admin = new Admin({ clientId: round.name, ...cluster.clientOptions });
  try {
    await admin.createTopics([{ name: round.name, partitions: PARTITIONS, replicationFactor: 3 }]);
    await Promise.all([produce(round), transact(round), abandonConnections(round)]);
    await READERS[index % READERS.length]?.(round);
    await admin.deleteTopics([round.name]);
    // A share group never expires. The other groups are left to do so.
    if (READERS[index % READERS.length] === readInShareGroup)
      await admin.deleteGroups([SHARE_GROUP]);
  } finally {
    await admin.close();
  }
}

async function produce({ cluster, name }: Round): Promise<void> {
  const producer = new Producer({ clientId: name, ...cluster.clientOptions });
  try {
    const sends = [name, LASTING_TOPIC].flatMap((topic) =>
      Array.from({ length: RECORDS }, (_, key) =>
        producer.send({ topic, key: `${key}`, value: VALUE }),
      ),
    );
    await Promise.all(sends);
  } finally {
    await producer.close();
  }
}

/** Commits in even rounds and aborts in odd ones. */
async function transact({ cluster, index, name }: Round): Promise<void> {
  const options = { clientId: name, transactionalId: name, ...cluster.clientOptions };
  const producer = new Producer(options);
  try {
    await producer.transaction(async (transaction) => {
      await Promise.all(
        [name, LASTING_TOPIC].map((topic) => transaction.send({ topic, key: name, value: VALUE })),
      );
      if (index % 2 === 1) throw ON_PURPOSE;
    });
  } catch (thrown) {
    if (thrown !== ON_PURPOSE) throw thrown;
  } finally {
    await producer.close();
  }
}

/** Resets a connection to each client listener of one broker, in the middle of a request. */
async function abandonConnections({ cluster, index }: Round): Promise<void> {
  const { brokerIds } = cluster;
  const ports = cluster.portsOf(brokerIds[index % brokerIds.length] as number);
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

async function readInGroup(
  { cluster, name }: Round,
  groupProtocol: "classic" | "consumer",
): Promise<void> {
  const consumer = new Consumer({
    clientId: name,
    groupId: name,
    groupProtocol,
    autoOffsetReset: "earliest",
    ...cluster.clientOptions,
  });
  try {
    await consumer.subscribe({ topics: [name, LASTING_TOPIC] });
    let count = 0;
    for await (const _ of consumer.messages()) if (++count === RECORDS) break;
    // The offsets of the round's topic are deleted with it. This one has to expire.
    await consumer.commit([{ topic: LASTING_TOPIC, partition: 0, offset: 0 }]);
  } finally {
    await consumer.close();
  }
}

async function readInShareGroup({ cluster, name }: Round): Promise<void> {
  const queue = new QueueConsumer({
    clientId: name,
    groupId: SHARE_GROUP,
    topics: [name],
    autoOffsetReset: "earliest",
    ...cluster.clientOptions,
  });
  try {
    let count = 0;
    for await (const _ of queue.messages()) if (++count === RECORDS) break;
  } finally {
    await queue.close();
  }
}

async function useKafkaClient({ cluster, name }: Round): Promise<void> {
  const brokers = [...cluster.kafkaBootstrapServers];
  const kafka = new kafkajs.Kafka({ clientId: name, brokers, logLevel: kafkajs.logLevel.NOTHING });
  const producer = kafka.producer({ idempotent: true });
  const consumer = kafka.consumer({ groupId: name, maxWaitTimeInMs: 100 });
  try {
    await Promise.all([producer.connect(), consumer.connect()]);
    await producer.send({ topic: name, messages: [{ value: VALUE }] });
    await consumer.subscribe({ topic: name, fromBeginning: true });
    await new Promise((resolve, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error));
      consumer.run({ eachBatch: async () => resolve(undefined) }).catch(reject);
    });
  } finally {
    await Promise.all([producer.disconnect(), consumer.disconnect()]);
  }
}

async function readOverHttp({ cluster, index, name }: Round): Promise<void> {
  const { brokerIds } = cluster;
  const origin = cluster.httpUrlOf(brokerIds[index % brokerIds.length] as number);
  for (const path of [`/api/v1/topics/${name}/records?from=beginning`, "/metrics"]) {
    const response = await fetch(origin + path, { headers: { connection: "close" } });
    const body = await response.text();
    if (!response.ok) throw new Error(`GET ${path} returned ${response.status}: ${body}`);
  }
}
