/**
 * Slow and silent clients in numbers on the Kafka listener, with honest ones beside them: these are served,
 * memory stays within its bound, and each of the others comes to its deadline.
 *
 * `SLOW_CLIENTS` says how many (default 600), if the limit of open files allows for them. Times are
 * printed and decide nothing: they are the machine's.
 */
import { existsSync, readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { openFilesBudget } from "../../src/adapters/system/open-files.ts";
import { Admin, Producer } from "../../src/client/index.ts";
import { concatBytes, writeInt32 } from "../../src/core/base/bytes.ts";
import { encodeRequest } from "../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../src/core/kafka-wire/reader.ts";
import { LIMITS } from "../../src/core/model/limits.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { rawBatch } from "../../tools/support/raw-client.ts";
import { RawKafkaClient } from "../../tools/support/raw-kafka-client.ts";

const TOPIC = "busy";
const HONEST_COUNT = 8;
/** As many as the broker takes beside the honest ones: it inherits the limit of this process. */
const SLOW_COUNT = Math.min(
  Number(process.env["SLOW_CLIENTS"] ?? 600),
  openFilesBudget().connectionsCount - 2 * HONEST_COUNT,
);
/** Longer than the others' deadline, so that each comes to its own. */
const IDLE_MS = LIMITS.slowReaderMs + 5_000;
const GONE_WITHIN_MS = IDLE_MS + 120_000;
const ROUNDS_COUNT = 150;
/** Connections that are being made at a time: fewer than the kernel's backlog holds. */
const AT_ONCE_COUNT = 200;
const STORM_ROUNDS_COUNT = 3;
const MEGABYTE = 1024 * 1024;
/** Of memory, for each connection: two streams' worth of buffers and what Node keeps of a socket. */
const CONNECTION_BYTES = 64 * 1024;
/** What honest work and garbage that is not collected yet may add. */
const WORK_BYTES = 200 * MEGABYTE;

const RECORD_BYTES = 200_000;
const CLAIMED_BYTES = 1_000_000;

let cluster: Cluster;
let port: number;

beforeAll(async () => {
  cluster = await startCluster({
    brokers: 1,
    properties: { "min.insync.replicas": "1", "connections.max.idle.ms": String(IDLE_MS) },
  });
  port = cluster.portsOf(1).kafkaPort;
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  await admin.createTopics([{ name: TOPIC, partitions: 1, replicationFactor: 1 }]);
  await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
  const value = "x".repeat(RECORD_BYTES);
  for (let count = 0; count < 10; count++) await producer.send({ topic: TOPIC, value });
});

afterAll(() => cluster?.stop());

/** Where the record stands. */
async function produce(client: RawKafkaClient, value: string): Promise<number> {
  const records = rawBatch([{ value }]);
  const { responses } = await client.ask("Produce", 7, {
    transactionalId: null,
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{ name: TOPIC, topicId: ZERO_UUID, partitionData: [{ index: 0, records }] }],
  });
  const { errorCode, baseOffset } = responses[0]?.partitionResponses[0] ?? {};
  expect(errorCode).toBe(0);
  return baseOffset as number;
}

function fetchBody(maxWaitMs: number, fetchOffset: number) {
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: MEGABYTE }];
  const topics = [{ topic: TOPIC, topicId: ZERO_UUID, partitions }];
  return { maxWaitMs, minBytes: 1, topics, forgottenTopicsData: [] };
}

/** Writes and reads, one after the other; how long each pair took, in ms. */
async function work(client: RawKafkaClient): Promise<readonly number[]> {
  const tookMs: number[] = [];
  for (let round = 0; round < ROUNDS_COUNT; round++) {
    const began = performance.now();
    const offset = await produce(client, "honest");
    const { responses } = await client.ask("Fetch", 11, fetchBody(1_000, offset));
    expect(responses[0]?.partitions[0]?.errorCode).toBe(0);
    expect(responses[0]?.partitions[0]?.records?.length).toBeGreaterThan(0);
    tookMs.push(performance.now() - began);
  }
  return tookMs;
}

/** All honest clients at once; none is refused or left waiting. */
async function honestWork(what: string): Promise<void> {
  const clients = Array.from({ length: HONEST_COUNT }, () => new RawKafkaClient(port));
  const tookMs = (await Promise.all(clients.map(work))).flat().sort((one, other) => one - other);
  for (const client of clients) client.close();
  const at = (part: number) => (tookMs[Math.floor(tookMs.length * part)] as number).toFixed(1);
  console.info(`${what}: write and read, p50 ${at(0.5)} ms, p99 ${at(0.99)} ms`);
}

/** Resident memory that no file backs. */
function brokerBytes(): number {
  const status = readFileSync(`/proc/${cluster.pidOf(1)}/status`, "utf8");
  return Number(/^RssAnon:\s+(\d+) kB/m.exec(status)?.[1]) * 1024;
}

/** Connections of Kafka's protocol, as the broker counts them. */
async function openConnections(): Promise<number> {
  const { httpPort } = cluster.portsOf(1);
  const text = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
  const series = 'kafka_server_socket_server_metrics_connection_count{listener="PLAINTEXT"}';
  const line = text.split("\n").find((one) => one.startsWith(series));
  return Number(line?.slice(series.length));
}

/** Why the broker disconnected clients, and how many for each reason. */
function disconnections(): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const line of cluster.logOf(1).split("\n")) {
    if (!line.includes("a client was disconnected")) continue;
    const { reason } = JSON.parse(line) as { readonly reason: string };
    counts.set(reason, (counts.get(reason) ?? 0) + 1);
  }
  return counts;
}

function framed(size: number, bytes: number): Uint8Array {
  const out = new Uint8Array(4 + bytes);
  writeInt32(out, 0, size);
  return out;
}

interface Kind {
  /** What it is disconnected for. */
  readonly reason: string;
  /** What it does once it is connected. */
  readonly behave: (socket: Socket) => void;
}

const SILENT: Kind = { reason: "idle", behave: () => undefined };

const UNFINISHED: Kind = {
  reason: "the client does not finish its request",
  behave: (socket) => socket.write(framed(CLAIMED_BYTES, 10_000)),
};

const DRIPPING: Kind = {
  reason: "the client does not finish its request",
  behave: (socket) => {
    socket.write(framed(CLAIMED_BYTES, 10));
    const drip = setInterval(() => socket.write(new Uint8Array(1)), 2_000);
    socket.once("close", () => clearInterval(drip));
  },
};

/** Asks for the log again and again, and reads nothing. */
const DEAF: Kind = {
  reason: "the client does not read its responses",
  behave: (socket) => {
    socket.pause();
    const body = fetchBody(0, 0);
    const frame = { api: "Fetch" as const, version: 11, correlationId: 1, clientId: "deaf", body };
    const one = concatBytes(encodeRequest(frame));
    socket.write(concatBytes(Array.from({ length: 100 }, () => one)));
  },
};

/** The kernel keeps up to 4 MB for each of them, of memory that is the whole machine's. */
const DEAF_MOST_COUNT = 100;

function kindOf(index: number): Kind {
  if (index % 4 === 3 && index < 4 * DEAF_MOST_COUNT) return DEAF;
  return [SILENT, UNFINISHED, DRIPPING][index % 3] as Kind;
}

class SlowClients {
  readonly #open = new Set<Socket>();

  get count(): number {
    return this.#open.size;
  }

  async connect(count: number): Promise<void> {
    for (let at = 0; at < count; at += AT_ONCE_COUNT) {
      const wave = Array.from({ length: Math.min(AT_ONCE_COUNT, count - at) }, (_, index) =>
        this.#one(kindOf(at + index).behave),
      );
      await Promise.all(wave);
    }
  }

  close(): void {
    for (const socket of this.#open) socket.destroy();
  }

  #one(behave: (socket: Socket) => void): Promise<void> {
    const socket = connect(port, "127.0.0.1");
    this.#open.add(socket);
    return new Promise((resolve) => {
      socket.on("connect", () => {
        behave(socket);
        resolve();
      });
      socket.on("error", () => undefined);
      socket.on("close", () => {
        this.#open.delete(socket);
        resolve();
      });
    });
  }
}

describe.runIf(existsSync("/proc/self/status"))(`${SLOW_COUNT} slow clients`, () => {
  it("hold up nobody, take their share of memory, and are cut off", async () => {
    await honestWork("warming up");
    await honestWork("alone");
    const before = brokerBytes();
    const slow = new SlowClients();
    await slow.connect(SLOW_COUNT);
    await honestWork(`beside ${slow.count} slow clients`);
    const grown = brokerBytes() - before;
    console.info(`the broker has grown by ${Math.round(grown / MEGABYTE)} MB`);
    expect(grown).toBeLessThan(SLOW_COUNT * CONNECTION_BYTES + LIMITS.answersBytes + WORK_BYTES);
    await eventually(
      "all are cut off",
      async () => (await openConnections()) === 0,
      GONE_WITHIN_MS,
    );
    slow.close();
    const expected = new Map<string, number>();
    for (let index = 0; index < SLOW_COUNT; index++) {
      const { reason } = kindOf(index);
      expected.set(reason, (expected.get(reason) ?? 0) + 1);
    }
    expect(disconnections()).toEqual(expected);
    await honestWork("after them");
  });

  it("may come and go in storms", async () => {
    let storming = true;
    const storm = (async () => {
      for (let round = 0; round < STORM_ROUNDS_COUNT || storming; round++) {
        const slow = new SlowClients();
        await slow.connect(SLOW_COUNT);
        slow.close();
      }
    })();
    await honestWork("in a storm of connections");
    storming = false;
    await storm;
    expect(cluster.isRunning(1), cluster.logOf(1, 20)).toBe(true);
    await honestWork("after the storm");
  });
});
