/**
 * Each client at its best: batches, acks=all, idempotence, no compression, and a consumer group.
 *
 * The SDK batches by itself, so it gets many calls at once. The other clients send one request per
 * call, and an idempotent producer of theirs can have one call in flight per partition. They get
 * that many, each with a large batch.
 */
import type { EventEmitter } from "node:events";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import kafkajs from "kafkajs";

export const PARTITIONS = 6;
const SDK_CALL = { records: 500, inFlight: 64 } as const;
const SINGLE_SENDS_IN_FLIGHT = 10_000;
/** The same for every client, because each batch costs every replica an fsync. */
export const BATCH_BYTES = 512 * 1024;
const KAFKA_CALL_RECORDS = 2_000;
const FETCH_WAIT_MS = 100;

export interface Task {
  readonly action: "produce" | "consume";
  readonly grpcServers: readonly string[];
  readonly kafkaServers: readonly string[];
  readonly topic: string;
  readonly valueBytes: number;
  /** A producer stops sending at the first of these limits. A consumer reads `records`. */
  readonly records: number;
  readonly durationMs: number;
  /** SDK only: `send` and `eachMessage` instead of the batch calls. */
  readonly single?: boolean;
}

export interface Sender {
  /** The number of loops that call `send` at once. */
  readonly lanes: number;
  /** Resolves with the number of acknowledged records. */
  send(lane: number): Promise<number>;
  close(): Promise<unknown>;
}

export interface Listener {
  onJoined(): void;
  onValue(value: Uint8Array | null): void;
  onError(error: unknown): void;
}

export interface Driver {
  producer(task: Task, value: Buffer): Promise<Sender>;
  /** Resolves with a function that closes the consumer. */
  consumer(task: Task, groupId: string, listener: Listener): Promise<() => Promise<unknown>>;
}

/** Each takes the directory that the client is built or installed in. */
export const DRIVERS = { sdk, kafkajs: kafkaJs, platformatic } as const;

async function sdk(directory: string): Promise<Driver> {
  const entry = pathToFileURL(join(directory, "dist", "client", "index.js")).href;
  const { Consumer, Producer }: typeof import("../../src/client/index.ts") = await import(entry);
  return {
    async producer({ grpcServers, topic, single }, value) {
      const producer = new Producer({ bootstrapServers: grpcServers, batchSize: BATCH_BYTES });
      const close = () => producer.close();
      if (single === true) {
        const send = () => producer.send({ topic, value }).then(() => 1);
        return { lanes: SINGLE_SENDS_IN_FLIGHT, send, close };
      }
      const records = Array.from({ length: SDK_CALL.records }, () => ({ value }));
      const send = () => producer.sendBatch(topic, records).then(() => records.length);
      return { lanes: SDK_CALL.inFlight, send, close };
    },

    async consumer({ grpcServers, topic, single }, groupId, { onJoined, onValue, onError }) {
      const consumer = new Consumer({
        bootstrapServers: grpcServers,
        groupId,
        autoOffsetReset: "earliest",
      });
      await consumer.subscribe({ topics: [topic], onAssigned: onJoined });
      const onFailure = ({ error }: { readonly error: unknown }) => {
        throw error;
      };
      const running =
        single === true
          ? consumer.run({ onError: onFailure, eachMessage: ({ value }) => onValue(value) })
          : consumer.run({
              onError: onFailure,
              eachBatch: ({ messages }) => {
                for (const { value } of messages) onValue(value);
              },
            });
      running.catch(onError);
      return () => consumer.close();
    },
  };
}

async function kafkaJs(_directory: string): Promise<Driver> {
  const { Kafka, logLevel, Partitioners } = kafkajs;
  const client = ({ kafkaServers }: Task) =>
    new Kafka({ brokers: [...kafkaServers], logLevel: logLevel.NOTHING });
  return {
    async producer(task, value) {
      const producer = client(task).producer({
        idempotent: true,
        createPartitioner: Partitioners.DefaultPartitioner,
      });
      await producer.connect();
      return senderByPartition(
        task,
        value,
        (messages) => producer.send({ topic: task.topic, acks: -1, messages }),
        () => producer.disconnect(),
      );
    },

    async consumer(task, groupId, { onJoined, onValue, onError }) {
      const consumer = client(task).consumer({ groupId, maxWaitTimeInMs: FETCH_WAIT_MS });
      consumer.on(consumer.events.GROUP_JOIN, onJoined);
      consumer.on(consumer.events.CRASH, ({ payload }) => onError(payload.error));
      await consumer.connect();
      await consumer.subscribe({ topics: [task.topic], fromBeginning: true });
      await consumer.run({
        partitionsConsumedConcurrently: PARTITIONS,
        eachBatch: async ({ batch }) => {
          for (const { value } of batch.messages) onValue(value);
        },
      });
      return () => consumer.disconnect();
    },
  };
}

/** The part of `@platformatic/kafka` that is used here. It is not installed with the project. */
interface Platformatic {
  readonly Producer: new (
    options: object,
  ) => { send(options: object): Promise<unknown>; close(): Promise<void> };
  readonly Consumer: new (
    options: object,
  ) => EventEmitter & {
    consume(options: object): Promise<EventEmitter>;
    close(force: boolean): Promise<void>;
  };
}

async function platformatic(directory: string): Promise<Driver> {
  const require = createRequire(join(directory, "package.json"));
  const { Consumer, Producer } = require("@platformatic/kafka") as Platformatic;
  const base = ({ kafkaServers }: Task) => ({ clientId: "bench", bootstrapBrokers: kafkaServers });
  return {
    async producer(task, value) {
      const producer = new Producer({ ...base(task), idempotent: true, acks: -1 });
      return senderByPartition(
        task,
        value,
        (messages) => producer.send({ messages }),
        () => producer.close(),
      );
    },

    async consumer(task, groupId, { onJoined, onValue, onError }) {
      const consumer = new Consumer({ ...base(task), groupId, maxWaitTime: FETCH_WAIT_MS });
      consumer.on("consumer:group:join", onJoined);
      // With `autocommit: true` it would commit after every fetch.
      const options = { topics: [task.topic], mode: "earliest", autocommit: 5_000 };
      const stream = await consumer.consume(options);
      stream.on("data", ({ value }) => onValue(value)).on("error", onError);
      return () => consumer.close(true);
    },
  };
}

function senderByPartition(
  { topic }: Task,
  value: Buffer,
  send: (messages: { topic: string; partition: number; value: Buffer }[]) => Promise<unknown>,
  close: Sender["close"],
): Sender {
  const length = Math.min(KAFKA_CALL_RECORDS, Math.floor(BATCH_BYTES / value.length));
  const batches = Array.from({ length: PARTITIONS }, (_, partition) =>
    Array.from({ length }, () => ({ topic, partition, value })),
  );
  return { lanes: PARTITIONS, send: (lane) => send(batches[lane] ?? []).then(() => length), close };
}
