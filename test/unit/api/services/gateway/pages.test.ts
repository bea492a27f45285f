/** Paged reads of logs in memory: every record once and in order, whatever is kept between the pages. */
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { createNodePorts } from "../../../../../src/adapters/node-ports.ts";
import { Gateway } from "../../../../../src/api/services/gateway/gateway.ts";
import { GATEWAY_LIMITS } from "../../../../../src/api/services/gateway/limits.ts";
import { type Page, readPage } from "../../../../../src/api/services/gateway/read/read.ts";
import { ReadMemory } from "../../../../../src/api/services/gateway/read/read-memory.ts";
import { Prng } from "../../../../../src/core/base/prng.ts";
import {
  type Batch,
  lastOffset,
  placeBatch,
  readBatchHeader,
} from "../../../../../src/core/record/batch.ts";
import { restOfBatch } from "../../../../../src/core/record/dense-batches.ts";
import { BatchBuilder } from "../../../../../src/core/record/records.ts";
import { anonymousCaller } from "../../../../../src/server/operations/caller.ts";
import { HeldTimers } from "../../listener-fixture.ts";

const PORTS = createNodePorts({ brokerId: 1, log: { level: "error" } });
const { crc32c } = PORTS.codecs;
const ORDERS = ["oldest", "newest"] as const;
const KIB = 1024;

/** A record's timestamp is its number in the topic. Some batches are empty, like aborted ones. */
function newTopic(seed: number, partitionsCount: number, mostBatchCount: number) {
  const random = new Prng(seed);
  const logs = Array.from({ length: partitionsCount }, (): Batch[] => []);
  const open = logs.map(() => new BatchBuilder(KIB));
  const numbers: number[] = [];
  const endOf = (partition: number) => {
    const last = logs[partition].at(-1);
    return last === undefined ? 0 : lastOffset(last.header) + 1;
  };
  const seal = (partition: number) => {
    const builder = open[partition];
    open[partition] = new BatchBuilder(KIB);
    const compressed =
      builder.recordsCount > 10 && random.chance(1, 3) ? gzipSync(builder.section()) : undefined;
    const producer = { producerId: -1, producerEpoch: -1, baseSequence: -1 };
    const bytes = builder.seal({ codec: "gzip", compressed, crc32c, ...producer });
    const place = () => ({ baseOffset: endOf(partition), leaderEpoch: 0 });
    const header = readBatchHeader(bytes);
    logs[partition].push(placeBatch({ header, bytes }, place()));
    if (!random.chance(1, 5)) return;
    logs[partition].push(restOfBatch({ ...header, ...place() }, endOf(partition), crc32c));
  };
  while (numbers.length < Math.min(3_000, 400 + 30 * mostBatchCount)) {
    const partition = random.below(partitionsCount);
    const value = Buffer.from(random.bytes(random.between(10, 200))).toString("hex");
    open[partition].appendFields(numbers.length, String(numbers.length % 7), value, []);
    numbers.push(numbers.length);
    if (random.chance(1, mostBatchCount)) seal(partition);
  }
  for (const [partition, builder] of open.entries()) if (builder.recordsCount > 0) seal(partition);
  const storedBytes = logs.flat().reduce((sum, { bytes }) => sum + bytes.length, 0);
  const starts = logs.map(() => 0);
  const topic = { id: "id", numbers, storedBytes, starts, fetchedBytes: 0, logs, endOf };
  return topic;
}

function newGateway(topic: ReturnType<typeof newTopic>, limits = {}) {
  const time = { nowMs: 0 };
  const timers = new HeldTimers(PORTS.timers);
  const clock = { ...PORTS.clock, monotonicMs: () => time.nowMs };
  const ports = { ...PORTS, clock, timers };
  const leaders = {
    offsets: async (queries) =>
      queries.map(({ offset, partition }) =>
        offset === "end" ? topic.endOf(partition) : topic.starts[partition],
      ),
    async batches({ from, moreBytes, partition, to }) {
      const fetched = { batches: [] as Batch[], bytes: 0, to: from };
      const rest = topic.logs[partition].filter(({ header }) => lastOffset(header) >= from);
      for (let more = moreBytes(fetched); more > 0 && fetched.to < to; more = moreBytes(fetched)) {
        for (const granted = fetched.bytes + more; fetched.bytes < granted && rest.length > 0;) {
          const batch = rest.shift() as Batch;
          fetched.batches.push(batch);
          fetched.bytes += batch.bytes.length;
          fetched.to = lastOffset(batch.header) + 1;
        }
      }
      topic.fetchedBytes += fetched.bytes;
      return fetched;
    },
  };
  const gateway = Object.assign(new Gateway({ ports } as never), {
    memory: new ReadMemory({ clock, timers }, { ...GATEWAY_LIMITS, ...limits }),
    mayRead: () => true,
    topic: async () => ({
      id: topic.id,
      name: "t",
      partitions: topic.logs.map(() => ({ leader: 1 })),
    }),
    withLeaders: (_caller, work) => work(leaders),
  });
  onTestFinished(() => gateway.close());
  const read = (order: "oldest" | "newest", cursor, request = {}) =>
    gateway.memory.use({ isStalled: false } as never, (share) =>
      readPage(gateway, {
        caller: anonymousCaller("HTTP", "127.0.0.1"),
        owner: { caller: "", connection: 0 },
        share,
        signal: new AbortController().signal,
        isolation: "read_committed",
        topic: "t",
        order,
        limit: 10,
        start: cursor
          ? { type: "cursor", cursor }
          : { type: order === "oldest" ? "beginning" : "end" },
        ...request,
      }),
    );
  return { read, time, timers, pool: gateway.memory.pool };
}

/** The gateways serve the pages in turn. Returns the records' numbers, oldest first. */
async function readAll(gateways: ReturnType<typeof newGateway>[], order, request = {}) {
  const numbers: number[] = [];
  let mostHeldBytes = 0;
  let page: Page | undefined;
  for (let turn = 0; page?.done !== true; turn++) {
    const { pool, read } = gateways[turn % gateways.length];
    page = await read(order, page?.cursor, request);
    numbers.push(...page.records.map(({ timestamp }) => timestamp));
    mostHeldBytes = Math.max(mostHeldBytes, pool.held);
  }
  return { numbers: order === "oldest" ? numbers : numbers.reverse(), mostHeldBytes };
}

const SHAPES = ORDERS.flatMap((order) =>
  [
    [1, 1],
    [1, 1_000],
    [5, 20],
    [40, 1],
    [40, 1_000],
  ].map(([partitions, batchCount]) => ({ order, partitions, batchCount })),
);

test.each(SHAPES)(
  "pages fetch little more than they return: $order first, $partitions partitions, batches of $batchCount",
  async ({ batchCount, order, partitions }) => {
    const topic = newTopic(partitions + batchCount, partitions, batchCount);
    const requests = [
      { limit: 7 },
      { limit: 1_000 },
      { maxBytes: 3_000, limit: 999 },
      { key: "3" },
    ];
    for (const request of requests) {
      topic.fetchedBytes = 0;
      const { numbers } = await readAll([newGateway(topic)], order, request);
      expect(numbers).toEqual(topic.numbers.filter((each) => !request.key || each % 7 === 3));
      expect(topic.fetchedBytes / topic.storedBytes).toBeLessThan(order === "oldest" ? 1.001 : 1.3);
    }
  },
);

test.each(SHAPES)(
  "brokers that take turns each fetch the log once: $order first, $partitions partitions, batches of $batchCount",
  async ({ batchCount, order, partitions }) => {
    const topic = newTopic(partitions + batchCount, partitions, batchCount);
    const { numbers } = await readAll([newGateway(topic), newGateway(topic)], order, { limit: 30 });
    expect(numbers).toEqual(topic.numbers);
    expect(topic.fetchedBytes / topic.storedBytes).toBeLessThan(order === "oldest" ? 2.001 : 2.6);
  },
);

test.each(ORDERS)(
  "short of memory, a read drops batches and loses nothing: %s first",
  async (order) => {
    const topic = newTopic(1, 4, 1_000);
    const limits = { readersBytes: 600 * KIB, leastKeptBytes: 0 };
    const { mostHeldBytes, numbers } = await readAll([newGateway(topic, limits)], order);
    expect(numbers).toEqual(topic.numbers);
    expect(mostHeldBytes).toBeLessThanOrEqual(300 * KIB);
    expect(topic.fetchedBytes).toBeGreaterThan(topic.storedBytes);
  },
);

test("kept batches serve one page of the same caller, for a while", async () => {
  const topic = newTopic(1, 1, 10_000);
  const { pool, read, time, timers } = newGateway(topic);
  let { cursor } = await read("oldest", undefined);
  const fetches = async (request = {}) => {
    const before = topic.fetchedBytes;
    const page = await read("oldest", cursor, request);
    return { page, hasFetched: topic.fetchedBytes > before };
  };
  expect((await fetches({ caller: anonymousCaller("HTTP", "127.0.0.2") })).hasFetched).toBe(true);
  expect((await fetches({ isolation: "read_uncommitted" })).hasFetched).toBe(true);
  expect((await fetches()).hasFetched).toBe(false);
  const repeated = await fetches();
  expect(repeated.hasFetched).toBe(true);
  cursor = repeated.page.cursor;
  time.nowMs += GATEWAY_LIMITS.keptAgeMs + 1;
  expect((await fetches()).hasFetched).toBe(true);
  expect(pool.held).toBeGreaterThan(0);
  timers.fire();
  expect(pool.held).toBe(0);
});

test("kept batches show no record that was deleted since", async () => {
  const topic = newTopic(1, 1, 10_000);
  const { read } = newGateway(topic);
  const [forward, backward] = [await read("oldest", undefined), await read("newest", undefined)];
  const oldest = (backward.records.at(-1)?.offset ?? 0) - 2;
  topic.starts[0] = oldest;
  const offsets = async (page) => (await page).records.map(({ offset }) => offset);
  expect(await offsets(read("newest", backward.cursor))).toEqual([oldest + 1, oldest]);
  await expect(read("oldest", forward.cursor)).rejects.toThrow("were deleted");
  expect((await offsets(read("oldest", forward.cursor, { allowGaps: true })))[0]).toBe(oldest);
  topic.id = "another";
  await expect(read("oldest", forward.cursor)).rejects.toThrow("created again");
});
