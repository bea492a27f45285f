/**
 * A producer and a group consumer of kafkajs. After a timeout, kafkajs keeps using the connection on
 * which the request timed out. Each client is therefore replaced when it gives up.
 */
import { setTimeout as sleep } from "node:timers/promises";
import kafkajs, { type Kafka } from "kafkajs";
import { recordedSend } from "./recorded-send.ts";
import { type Access, keyOf, PARTITIONS, type Shared, TOPICS } from "./workload.ts";

const topic = TOPICS.kafkajs;
const PAUSE_MS = 300;
const SESSION_MS = 6_000;
/** A join can take as long as the session of the member that it replaces. */
const REQUEST_MS = SESSION_MS + 2_000;
const retry = { retries: 1, restartOnFailure: () => Promise.resolve(false) };

function connect({ ca, kafka }: Access, life: number): Kafka {
  const first = life % kafka.length;
  return new kafkajs.Kafka({
    brokers: [...kafka.slice(first), ...kafka.slice(0, first)],
    ssl: ca === undefined ? false : { ca },
    connectionTimeout: REQUEST_MS / 2,
    requestTimeout: REQUEST_MS,
    retry,
    logLevel: kafkajs.logLevel.NOTHING,
  });
}

export async function writeWithKafkajs(shared: Shared): Promise<void> {
  const { access, history, pace, progress, troubles } = shared;
  const writes = PARTITIONS.map((each) => progress.track(`kafkajs writes ${topic}-${each}`));
  const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
  let count = 0;
  for (let life = 0; await pace.next(PAUSE_MS); life++) {
    const producer = connect(access, life).producer({ idempotent: true, retry, createPartitioner });
    try {
      await producer.connect();
      while (await pace.next(PAUSE_MS)) {
        // kafkajs is idempotent only if a send goes to one partition.
        const partition = count++ % PARTITIONS.length;
        const write = async (value: string): Promise<number> => {
          const [sent] = await producer.send({ topic, messages: [{ partition, value }] });
          return Number(sent?.baseOffset ?? -1);
        };
        const beganMs = performance.now();
        await recordedSend(history, { topic, partition, process: `kafkajs.${life}` }, write);
        writes[partition]?.(beganMs);
      }
    } catch (thrown) {
      troubles.add("kafkajs error", "producer", thrown);
    }
    producer.disconnect().catch(() => {});
  }
}

/** Never ends. */
export async function readWithKafkajs(shared: Shared): Promise<void> {
  const { access, history, progress, troubles } = shared;
  const group = "kafkajs";
  const reads = PARTITIONS.map((each) => progress.track(`kafkajs reads ${topic}-${each}`));
  for (let life = 0; ; life++) {
    const p = `kafkajs-reader.${life}`;
    const consumer = connect(access, life).consumer({
      groupId: group,
      sessionTimeout: SESSION_MS,
      rebalanceTimeout: SESSION_MS,
      heartbeatInterval: 1_000,
      maxWaitTimeInMs: 500,
      retry,
    });
    const crashed = new Promise((resolve) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => resolve(payload.error));
    });
    try {
      await consumer.connect();
      await consumer.subscribe({ topic, fromBeginning: true });
      await consumer.run({
        eachBatch: async ({ batch: { messages, partition } }) => {
          const records = messages.map((each) => [Number(each.offset), `${each.value}`] as const);
          const recs = { [keyOf({ topic, partition })]: records };
          history.write({ p, type: "info", f: "deliver", group, recs });
          reads[partition]?.();
        },
      });
      throw await crashed;
    } catch (thrown) {
      troubles.add("kafkajs error", "consumer", thrown);
    }
    consumer.disconnect().catch(() => {});
    await sleep(PAUSE_MS);
  }
}
