/** Fills the request and response memory of one running broker on this machine. See docs/capacity.md. */
import { randomBytes, randomInt } from "node:crypto";
import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { Command } from "commander";
import { integer } from "../src/cli/arguments.ts";
import { Admin, Producer } from "../src/client/index.ts";
import { encodeRequest } from "../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../src/core/kafka-wire/reader.ts";
import { toOttlaError } from "../src/core/model/errors.ts";
import { ottla } from "../src/gen/ottla.js";
import {
  askKafka,
  grpcCall,
  grpcFrame,
  grpcSession,
  kafkaSocket,
} from "../tools/fuzz/cost/senders.ts";
import { rawBatch } from "../tools/support/raw-client.ts";
import { fetchFrame } from "./workloads/overload/clients.ts";

const TOPIC = "overload";
const BROKER_ID = 1;
const BACKLOG_RECORDS = 30;
const READ_BYTES_PER_MS = 250;
const RETRY_MS = 1_000;
const HEADER = { correlationId: 1, clientId: "" };

interface Options {
  readonly grpcOnly?: true;
  readonly grpcPort: number;
  readonly json?: true;
  readonly kafkaPort: number;
  readonly maxRequestSize: number;
  readonly seconds: number;
}

const { grpcOnly, grpcPort, json, kafkaPort, maxRequestSize, seconds } = new Command("overload")
  .description("Overload broker 1 of a new Compose cluster, and count the outcomes of writes.")
  .option("--seconds <n>", "how long the load lasts", integer(1, 600), 120)
  .option("--max-request-size <bytes>", "the SDK's maxRequestSize", integer(1e6, 16e6), 1_048_576)
  .option("--kafka-port <port>", "broker 1's Kafka port", integer(1, 65_535), 9092)
  .option("--grpc-port <port>", "broker 1's gRPC port", integer(1, 65_535), 9192)
  .option("--grpc-only", "leave out the Kafka clients")
  .option("--json", "print JSON instead of a table")
  .parse()
  .opts<Options>();

const bootstrapServers = `127.0.0.1:${grpcPort}`;
const value = randomBytes(675_000).toString("base64");
const outcomes: Record<string, number> = {};

/** Returns the partitions that the broker leads. */
async function createTopic(): Promise<number[]> {
  await using admin = new Admin({ bootstrapServers });
  await using producer = new Producer({ bootstrapServers });
  await admin.createTopics([{ name: TOPIC, partitions: 24 }]);
  const led = (await admin.describeTopics([TOPIC]))
    .flatMap(({ partitions }) => partitions)
    .flatMap(({ leader }, partition) => (leader === BROKER_ID ? [partition] : []));
  for (let count = 0; count < BACKLOG_RECORDS; count++) {
    await Promise.all(led.map((partition) => producer.send({ topic: TOPIC, partition, value })));
  }
  return led;
}

function repeat(name: string, loopsCount: number, work: () => Promise<string>): void {
  const loop = async (): Promise<never> => {
    for (;;) {
      const outcome = await work().catch((thrown: unknown) => toOttlaError(thrown).code);
      const key = `${name}: ${outcome}`;
      outcomes[key] = (outcomes[key] ?? 0) + 1;
      if (outcome !== "answered") await sleep(RETRY_MS);
    }
  };
  for (let count = 0; count < loopsCount; count++) void loop();
}

function readSlowly(stream: Readable): Promise<string> {
  stream.on("data", ({ length }: Buffer) => {
    stream.pause();
    setTimeout(() => stream.resume(), length / READ_BYTES_PER_MS);
  });
  return new Promise((resolve) => stream.on("close", () => resolve("disconnected")));
}

function consumeWithKafka(led: readonly number[]): Promise<string> {
  const socket = kafkaSocket(kafkaPort);
  const fetch = (): void => {
    socket.write(fetchFrame(TOPIC, led, () => randomInt(BACKLOG_RECORDS)));
  };
  let missingBytes = 0;
  socket.on("data", (chunk: Buffer) => {
    missingBytes = (missingBytes || 4 + chunk.readInt32BE(0)) - chunk.length;
    if (missingBytes === 0) fetch();
  });
  fetch();
  return readSlowly(socket);
}

function consumeWithGrpc(led: readonly number[]): Promise<string> {
  const session = grpcSession(grpcPort);
  const call = grpcCall(session, "Log/Fetch");
  const start = led.map((partition, handle) => ({
    handle,
    topic: TOPIC,
    partition,
    offset: randomInt(BACKLOG_RECORDS),
    currentLeaderEpoch: -1,
  }));
  call.write(grpcFrame(ottla.v1.FetchRequest.encode({ creditBytes: 32e6, start }).finish()));
  return readSlowly(call).finally(() => session.destroy());
}

function produce(led: readonly number[]): void {
  const records = rawBatch([{ value }]);
  const partitionData = led.map((index) => ({ index, records }));
  const topicData = [{ name: TOPIC, topicId: ZERO_UUID, partitionData }];
  const body = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData };
  const request = Buffer.concat(encodeRequest({ api: "Produce", version: 9, body, ...HEADER }));
  repeat("Kafka request", grpcOnly ? 0 : 64, () => askKafka(kafkaPort, request));
  const record = { topic: TOPIC, value: Buffer.from(value) };
  for (let count = 0; count < 32; count++) {
    const producer = new Producer({ bootstrapServers, maxRequestSize });
    for (const partition of led) {
      repeat("SDK record", 2, () => producer.send({ partition, ...record }).then(() => "answered"));
    }
  }
}

const led = await createTopic();
repeat("Kafka consumer", grpcOnly ? 0 : 100, () => consumeWithKafka(led));
repeat("gRPC consumer", 100, () => consumeWithGrpc(led));
produce(led);
await sleep(seconds * 1_000);
if (json) console.log(JSON.stringify(outcomes));
else console.table(outcomes);
process.exit();
