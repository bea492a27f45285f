/** Costly input that no schema describes: the content of batches, patterns, and clients that stall. */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import type { ApiName } from "../../../src/core/kafka-wire/api-keys.ts";
import { encodeRequest, type RequestInputs } from "../../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../src/core/kafka-wire/reader.ts";
import { BATCH_HEADER_BYTES } from "../../../src/core/record/batch.ts";
import { ottla } from "../../../src/gen/ottla.js";
import { rawBatch } from "../../support/raw-client.ts";
import { batchOf, emptyRecords, withHeaders } from "./batches.ts";
import { askGrpc, askKafka, grpcCall, grpcFrame, grpcSession, kafkaSocket } from "./senders.ts";
import { GROUP, PARTITIONS_COUNT, type Target, TOPIC } from "./target.ts";

/** Returns the outcome of each request. */
export type Load = (target: Target) => Promise<readonly string[]>;

const { v1 } = ottla;
const MB = 1_000_000;
const [GZIP, SNAPPY] = [1, 2];
/** How long stalled clients stay. The costs are measured meanwhile. */
const STALL_MS = 4_000;

const ALONE: Readonly<Record<string, Load>> = {
  "batches of millions of records, and lookups by time in them": async ({ kafkaPort }) => {
    const count = 3 * MB;
    const batch = batchOf(gzipSync(emptyRecords(count), { level: 1 }), count, GZIP);
    const produced = await askKafka(kafkaPort, produce([[0, batch]]));
    const partitions = [{ partitionIndex: 0, timestamp: -3 }];
    const lookup = frame("ListOffsets", 7, {
      replicaId: -1,
      isolationLevel: 0,
      timeoutMs: 0,
      topics: [{ name: TOPIC, partitions }],
    });
    return [produced, ...(await times(8, () => askKafka(kafkaPort, lookup)))];
  },

  "batches that decompress to 60 MB, and lookups by time in them": async ({
    grpcPort,
    kafkaPort,
  }) => {
    const record = rawBatch([{ value: "x".repeat(60 * MB) }]).subarray(BATCH_HEADER_BYTES);
    const request = produce([[1, batchOf(gzipSync(record), 1, GZIP)]]);
    const produced = await times(4, () => askKafka(kafkaPort, request));
    const partitions = list(12, () => ({ topic: TOPIC, partition: 1, timestamp: 0 }));
    const lookups = grpcFrame(v1.ListOffsetsRequest.encode({ partitions }).finish());
    return [...produced, await askGrpc(grpcPort, "Admin/ListOffsets", lookups)];
  },

  "millions of headers": async ({ kafkaPort }) => {
    const many = batchOf(Buffer.concat(list(8, (index) => withHeaders(index, 60_000))), 8);
    const one = batchOf(gzipSync(withHeaders(0, 30 * MB)), 1, GZIP);
    const requests = [produce(list(100, () => [2, many])), produce([[2, one]])];
    return await Promise.all(requests.map((request) => askKafka(kafkaPort, request)));
  },

  "a batch of tiny compressed blocks": async ({ kafkaPort }) => {
    const head = Buffer.from("82534e41505059000000000100000001", "hex");
    const section = Buffer.concat([head, Buffer.alloc(MB, Buffer.of(0, 0, 0, 1, 0))]);
    const request = produce([[3, batchOf(section, 1, SNAPPY)]]);
    return await times(20, () => askKafka(kafkaPort, request));
  },

  "tiny batches, and consumers that ask for all of them": async ({ kafkaPort }) => {
    const batch = rawBatch([{ value: "" }]);
    const request = produce(list(10_000, (index) => [10 + (index % 4), batch]));
    const produced: string[] = [];
    for (let round = 0; round < 30; round++) produced.push(await askKafka(kafkaPort, request));
    return [...produced, ...(await times(20, () => askKafka(kafkaPort, fetch([10, 11, 12, 13]))))];
  },

  "costly patterns": ({ kafkaPort }) => {
    const units = ["(a*){1000}", "(?i)[A-\\x{1E942}]", "(.?){999}", "(?i)\\pL"];
    const patterns = [
      ...units.map((unit) => unit.repeat(1_000 / unit.length)),
      `(${"a?".repeat(490)}){1000}`,
    ];
    return times(40, (index) => {
      const transactionalIdPattern = patterns[index % patterns.length] as string;
      const body = { stateFilters: [], producerIdFilters: [], transactionalIdPattern };
      return askKafka(kafkaPort, frame("ListTransactions", 2, body));
    });
  },

  "Kafka consumers that never read": async ({ kafkaPort }) => {
    const produced = await fill(kafkaPort, 20);
    const requests = Buffer.concat(list(20, () => fetch([20])));
    const sockets = list(600, () => kafkaSocket(kafkaPort).pause());
    for (const socket of sockets) socket.write(requests);
    await sleep(STALL_MS);
    const read = await askKafka(kafkaPort, fetch([20]));
    for (const socket of sockets) socket.destroy();
    return [produced, read];
  },

  "gRPC consumers that never read": async (target) => {
    const produced = await fill(target.kafkaPort, 21);
    const start = [{ handle: 1, topic: TOPIC, partition: 21, currentLeaderEpoch: -1 }];
    const request = v1.FetchRequest.encode({ start, creditBytes: 2_000 * MB }).finish();
    return [produced, ...(await stall(target, "Log/Fetch", 1_500, grpcFrame(request)))];
  },

  "gRPC responses that are never read": (target) => {
    const request = v1.OffsetFetchRequest.encode({ groupId: GROUP }).finish();
    return stall(target, "Groups/OffsetFetch", 2_000, grpcFrame(request), true);
  },

  "idle gRPC streams": (target) => stall(target, "Log/Fetch", 12_000, Buffer.alloc(0)),

  "gRPC streams that read every partition many times": (target) => {
    const start = list(10_000, (handle) => ({
      handle,
      topic: TOPIC,
      partition: 100 + (handle % 100),
    }));
    return stall(target, "Log/Fetch", 100, grpcFrame(v1.FetchRequest.encode({ start }).finish()));
  },

  "gRPC streams of empty messages": (target) =>
    stall(target, "Log/Fetch", 100, Buffer.alloc(MB / 2)),

  "SendStreams that wait": (target) => {
    const records = list(8, () => ({ value: Buffer.alloc(900_000), partition: 22 }));
    const request = grpcFrame(v1.SendRequest.encode({ topic: TOPIC, records }).finish());
    return stall(target, "Records/SendStream", 120, Buffer.concat([request, request]));
  },

  "requests that are never completed": async (target) => {
    const request = Buffer.alloc(99 * MB);
    request.writeInt32BE(100 * MB);
    const sockets = list(20, () => kafkaSocket(target.kafkaPort));
    for (const socket of sockets) socket.write(request);
    const outcomes = await stall(
      target,
      "Log/Produce",
      60,
      grpcFrame(Buffer.alloc(16 * MB)).subarray(0, -1),
    );
    for (const socket of sockets) socket.destroy();
    return outcomes;
  },

  "the most partitions that a cluster may have, validated": ({ kafkaPort }) =>
    times(4, () => askKafka(kafkaPort, createTopics(19, 10_000, true))),

  "a topic of 10,000 partitions, created and deleted": (target) =>
    createAndDelete(target, 1, 10_000),

  "5,000 topics, created and deleted": (target) => createAndDelete(target, 5_000, 1),

  "small requests without a pause": async ({ kafkaPort }) => {
    const resources = [{ resourceType: 4, resourceName: "1", configurationKeys: null }];
    const kinds = [
      frame("DescribeConfigs", 4, { resources, includeSynonyms: true, includeDocumentation: true }),
      fetch(list(PARTITIONS_COUNT / 2, (index) => 100 + index)),
      produce([[PARTITIONS_COUNT, rawBatch([{ value: "" }])]]),
    ];
    const sockets = list(300, () => kafkaSocket(kafkaPort).resume());
    const floods = kinds.map((request) => Buffer.concat(list(2_000, () => request)));
    for (const [index, socket] of sockets.entries())
      socket.write(floods[index % floods.length] as Buffer);
    await sleep(STALL_MS);
    for (const socket of sockets) socket.destroy();
    return [];
  },
};

/** Each fills another pool of memory. */
const TOGETHER = /consumers that never read|never completed|SendStreams/;

export const LOADS: Readonly<Record<string, Load>> = {
  ...ALONE,
  "stalled clients on every listener": async (target) => {
    const loads = Object.entries(ALONE).filter(([name]) => TOGETHER.test(name));
    return (await Promise.all(loads.map(([, load]) => load(target)))).flat();
  },
};

/** Opens calls that send `bytes` and read nothing. Returns how a request of another client fared. */
async function stall(
  { grpcPort }: Target,
  method: string,
  callsCount: number,
  bytes: Buffer,
  halfCloses = false,
): Promise<string[]> {
  const sessions = list(Math.ceil(callsCount / 250), () => grpcSession(grpcPort));
  await Promise.all(sessions.map((session) => once(session, "remoteSettings")));
  const calls = list(callsCount, (index) =>
    grpcCall(sessions[index % sessions.length] as (typeof sessions)[0], method),
  );
  for (const call of calls) {
    if (halfCloses) call.end(bytes);
    else call.write(bytes);
  }
  await sleep(STALL_MS);
  const outcome = await askGrpc(grpcPort, "Admin/Metadata", grpcFrame(Buffer.alloc(0)));
  for (const session of sessions) session.destroy();
  return [outcome];
}

async function createAndDelete(
  { kafkaPort }: Target,
  topicsCount: number,
  partitionsCount: number,
): Promise<string[]> {
  const created = await askKafka(kafkaPort, createTopics(topicsCount, partitionsCount, false));
  // The broker opens the replicas meanwhile.
  await sleep(STALL_MS);
  const topicNames = list(topicsCount, (index) => `new-${index}`);
  const deletion = frame("DeleteTopics", 5, { topicNames, topics: [], timeoutMs: 60_000 });
  const deleted = await askKafka(kafkaPort, deletion);
  await sleep(STALL_MS);
  return [created, deleted];
}

function createTopics(count: number, numPartitions: number, validateOnly: boolean): Buffer {
  const topics = list(count, (index) => ({
    name: `new-${index}`,
    numPartitions,
    replicationFactor: 1,
    assignments: [],
    configs: [],
  }));
  return frame("CreateTopics", 4, { topics, validateOnly, timeoutMs: 60_000 });
}

function fill(port: number, partition: number): Promise<string> {
  const batch = rawBatch([{ value: "x".repeat(MB) }]);
  return askKafka(port, produce(list(60, () => [partition, batch])));
}

function list<Item>(length: number, make: (index: number) => Item): Item[] {
  return Array.from({ length }, (_, index) => make(index));
}

function times(count: number, ask: (index: number) => Promise<string>): Promise<string[]> {
  return Promise.all(list(count, ask));
}

function frame<Name extends ApiName>(
  api: Name,
  version: number,
  body: RequestInputs[Name],
): Buffer {
  return Buffer.concat(encodeRequest({ api, version, correlationId: 1, clientId: "", body }));
}

function produce(batches: readonly (readonly [number, Uint8Array])[]): Buffer {
  const partitionData = batches.map(([index, records]) => ({ index, records }));
  const topicData = [{ name: TOPIC, topicId: ZERO_UUID, partitionData }];
  return frame("Produce", 9, { transactionalId: null, acks: -1, timeoutMs: 60_000, topicData });
}

function fetch(indexes: readonly number[]): Buffer {
  const partitions = indexes.map((partition) => ({
    partition,
    fetchOffset: 0,
    partitionMaxBytes: 50 * MB,
  }));
  const topics = [{ topic: TOPIC, topicId: ZERO_UUID, partitions }];
  return frame("Fetch", 11, { maxWaitMs: 0, minBytes: 1, topics, forgottenTopicsData: [] });
}
