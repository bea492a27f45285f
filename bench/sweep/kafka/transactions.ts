/**
 * The cost of one producer's transactions. The baseline is the acknowledged writes that the protocol needs,
 * one after the other: the list of partitions, the records with the offsets, the decision, and the markers.
 */
import kafkajs from "kafkajs";
import { Admin, Producer } from "../../../src/client/index.ts";
import type { Cluster } from "../../../src/testing/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import type { Figure } from "../../report.ts";
import { compare } from "../compare.ts";
import { clusterSeconds } from "../costs.ts";
import type { Sweep } from "../sweep.ts";
import { type KeyedRecord, microsPerCall, orders, TARGET, withClient } from "./load.ts";

interface Shape {
  readonly partitions: number;
  readonly recordsCount: number;
  readonly hasOffsets?: boolean;
}

type Records = (KeyedRecord & { readonly partition: number })[];

interface Client {
  readonly write: (topic: string, records: Records) => Promise<unknown>;
  /** With `offset`, it also commits it for partition 0, in the group that is named like the topic. */
  readonly transact: (topic: string, records: Records, offset?: number) => Promise<unknown>;
}

const SHAPES: Readonly<Record<string, Shape>> = {
  "1 record": { partitions: 1, recordsCount: 1 },
  "2 partitions and offsets": { partitions: 2, recordsCount: 10, hasOffsets: true },
  "24 partitions and offsets": { partitions: 24, recordsCount: 24, hasOffsets: true },
  "5,000 records in 6 partitions": { partitions: 6, recordsCount: 5_000 },
};
const SAMPLE_MS = 450;
/** Until V8 has compiled the paths of three fresh brokers, on both sides of the comparison. */
const WARM_UP_MS = 10_000;
/** Stands for the coordinators' topics: partition 0 for the transaction's state, and 1 for the offsets. */
const STATE_TOPIC = "state";
const SMALL = { key: "k".repeat(4), value: "v".repeat(6) };

export async function transactionCosts(cluster: Cluster, sweep: Sweep): Promise<Figure[]> {
  await using stack = new AsyncDisposableStack();
  const admin = stack.use(new Admin(cluster.clientOptions));
  await admin.createTopics([{ name: STATE_TOPIC, partitions: 2 }]);
  const sdk = sdkClient(cluster, stack);
  const interfaces = [
    ["SDK and broker CPU per transaction", sdk, withClient(cluster)],
    ["time per SDK transaction", sdk, () => performance.now() / 1_000],
    [
      "broker CPU per kafkajs transaction",
      await kafkaClient(cluster, stack),
      () => clusterSeconds(cluster),
    ],
  ] as const;
  await warmUp(cluster, admin, sweep);
  const figures: Figure[] = [];
  for (const [name, shape] of Object.entries(SHAPES)) {
    const { hasOffsets, partitions, recordsCount } = shape;
    const [topic, plainTopic] = [crypto.randomUUID(), crypto.randomUUID()];
    await admin.createTopics([topic, plainTopic].map((each) => ({ name: each, partitions })));
    const records = spread(recordsCount, partitions);
    let count = 0;
    for (const [title, client, seconds] of interfaces) {
      const cost = (operation: () => Promise<unknown>) => () =>
        microsPerCall(seconds, SAMPLE_MS * sweep.scale, [operation]);
      const transact = () => {
        count++;
        return client.transact(topic, records, hasOffsets ? count : undefined);
      };
      const compared = await compare({
        title: `${title}, ${name}`,
        unit: "µs",
        target: TARGET,
        runs: sweep.runs,
        ours: ["transaction", cost(transact)],
        theirs: ["writes", cost(() => neededWrites(client, plainTopic, records, shape))],
      });
      figures.push(...compared);
    }
    await checkCommitted(admin, topic, shape, count);
  }
  return figures;
}

async function warmUp(cluster: Cluster, admin: Admin, { scale }: Sweep): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const topic = "warm-up";
  await admin.createTopics([{ name: topic, partitions: 6 }]);
  const records = spread(12, 6);
  const lanes = Array.from({ length: 8 }, () => {
    const { transact, write } = sdkClient(cluster, stack);
    return () => Promise.all([transact(topic, records, 0), write(topic, records)]);
  });
  await microsPerCall(() => 0, WARM_UP_MS * scale, lanes);
}

function spread(recordsCount: number, partitions: number): Records {
  return orders(recordsCount).map((each, at) => ({ ...each, partition: at % partitions }));
}

async function neededWrites(
  { write }: Client,
  topic: string,
  records: Records,
  { hasOffsets, partitions }: Shape,
): Promise<void> {
  const markers = Array.from({ length: partitions }, (_, partition) => ({ ...SMALL, partition }));
  for (const batch of [records, markers]) {
    await write(STATE_TOPIC, [{ ...SMALL, partition: 0 }]);
    await Promise.all([
      write(topic, batch),
      hasOffsets && write(STATE_TOPIC, [{ ...SMALL, partition: 1 }]),
    ]);
  }
}

/** The last transaction's markers may still be in flight. */
async function checkCommitted(
  admin: Admin,
  topic: string,
  { hasOffsets, partitions, recordsCount }: Shape,
  count: number,
): Promise<void> {
  const queries = Array.from({ length: partitions }, (_, partition) => ({
    topic,
    partition,
    offset: "end" as const,
  }));
  await eventually("every transaction is committed", async () => {
    const ends = await admin.listOffsets(queries, { isolationLevel: "read_committed" });
    const offsets = await admin.listGroupOffsets(topic).catch(() => []);
    const writtenCount = ends.reduce((sum, { offset }) => sum + offset, 0);
    return (
      writtenCount === count * (recordsCount + partitions) &&
      offsets[0]?.offset === (hasOffsets ? count : undefined)
    );
  });
}

function sdkClient({ clientOptions }: Cluster, stack: AsyncDisposableStack): Client {
  const plain = stack.use(new Producer({ ...clientOptions, lingerMs: 0 }));
  const producer = stack.use(
    new Producer({ ...clientOptions, transactionalId: crypto.randomUUID() }),
  );
  return {
    write: (topic, records) => plain.sendBatch(topic, records),
    transact: (topic, records, offset) =>
      producer.transaction(async (transaction) => {
        await transaction.sendBatch(topic, records);
        if (offset === undefined) return;
        transaction.sendOffsets([{ topic, partition: 0, offset }], { groupId: topic });
      }),
  };
}

/** Like librdkafka, kafkajs uses transaction version 1. The SDK and Java 4 use version 2. */
async function kafkaClient(cluster: Cluster, stack: AsyncDisposableStack): Promise<Client> {
  const brokers = [...cluster.kafkaBootstrapServers];
  const kafka = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING });
  const connected = async (options: kafkajs.ProducerConfig): Promise<kafkajs.Producer> => {
    const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
    const producer = kafka.producer({ createPartitioner, ...options });
    await stack.adopt(producer, (each) => each.disconnect()).connect();
    return producer;
  };
  const plain = await connected({});
  const producer = await connected({ transactionalId: "kafkajs" });
  return {
    write: (topic, messages) => plain.send({ topic, messages }),
    transact: async (topic, messages, offset) => {
      const transaction = await producer.transaction();
      await transaction.send({ topic, messages });
      if (offset !== undefined) {
        const topics = [{ topic, partitions: [{ partition: 0, offset: String(offset) }] }];
        await transaction.sendOffsets({ consumerGroupId: topic, topics });
      }
      await transaction.commit();
    },
  };
}
