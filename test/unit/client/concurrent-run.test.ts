/** `run` with `partitionsConsumedConcurrently`, against brokers in memory. */
import { expect, it } from "vitest";
import {
  Consumer,
  type ConsumerOptions,
  deserializers,
  type HandlerFailure,
  type Message,
  Producer,
} from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { MemoryCluster } from "./memory-cluster.ts";

type TextMessage = Message<string | null, string | null>;

const PARTITIONS = 6;

/** `count` records to each partition, a batch each: their values are their numbers. */
async function written(
  count: number,
  value: (index: number) => string = String,
): Promise<MemoryCluster> {
  const cluster = new MemoryCluster();
  cluster.createTopic("t", PARTITIONS);
  await using producer = new Producer({
    bootstrapServers: cluster.bootstrapServers,
    environment: { transport: cluster },
    lingerMs: 0,
  });
  for (let index = 0; index < count; index++) {
    const sends = Array.from({ length: PARTITIONS }, (_, partition) =>
      producer.send({ topic: "t", partition, value: value(index) }),
    );
    await Promise.all(sends);
  }
  return cluster;
}

function consumerOf(
  cluster: MemoryCluster,
  options: Partial<ConsumerOptions<string | null, string | null>> = {},
): Consumer<string | null, string | null> {
  return new Consumer<string | null, string | null>({
    bootstrapServers: cluster.bootstrapServers,
    environment: { transport: cluster },
    keyDeserializer: deserializers.string,
    valueDeserializer: deserializers.string,
    ...options,
  });
}

async function assignAll(consumer: Consumer<string | null, string | null>): Promise<void> {
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => partition);
  await consumer.assign(partitions.map((partition) => ({ topic: "t", partition })));
}

/** Handlers that stand still where they are told to, and what they were given. */
class Work {
  readonly seen: TextMessage[] = [];
  /** Partitions that a handler works on. */
  readonly busy = new Set<number>();
  mostBusy = 0;
  /** A second message of a partition came while its first was being handled. */
  overtaken = false;
  readonly #held = new Map<number, () => void>();
  readonly #holds: (message: TextMessage) => boolean;

  constructor(holds: (message: TextMessage) => boolean = () => false) {
    this.#holds = holds;
  }

  get heldCount(): number {
    return this.#held.size;
  }

  release(): void {
    for (const run of this.#held.values()) run();
    this.#held.clear();
  }

  readonly handle = async (message: TextMessage): Promise<void> => {
    const { partition } = message;
    if (this.busy.has(partition)) this.overtaken = true;
    this.busy.add(partition);
    this.mostBusy = Math.max(this.mostBusy, this.busy.size);
    if (this.#holds(message)) {
      await new Promise<void>((resolve) => this.#held.set(partition, resolve));
    } else await new Promise<void>((resolve) => setImmediate(resolve));
    this.seen.push(message);
    this.busy.delete(partition);
  };

  offsetsOf(partition: number): readonly number[] {
    return this.seen.filter((each) => each.partition === partition).map(({ offset }) => offset);
  }
}

function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index);
}

function noFailure({ error }: HandlerFailure): void {
  throw error;
}

it("handles several partitions at once, and the messages of each one after the other", async () => {
  const cluster = await written(20);
  await using consumer = consumerOf(cluster);
  await assignAll(consumer);
  const work = new Work(({ offset }) => offset === 0);
  const running = consumer.run({
    partitionsConsumedConcurrently: 3,
    eachMessage: work.handle,
    onError: noFailure,
  });
  await eventually("three are at work", () => work.heldCount === 3);
  work.release();
  await eventually("the others are at work", () => work.heldCount === 3);
  work.release();
  await eventually("all is handled", () => work.seen.length === 20 * PARTITIONS);
  for (const partition of upTo(PARTITIONS)) {
    expect(work.offsetsOf(partition)).toEqual(upTo(20));
  }
  expect(work.mostBusy).toBe(3);
  expect(work.overtaken).toBe(false);
  await consumer.close();
  await running;
});

it("gives batches of several partitions at once", async () => {
  const cluster = await written(5);
  await using consumer = consumerOf(cluster);
  await assignAll(consumer);
  const offsets = new Map<number, number[]>();
  const arrived = new Set<number>();
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  const running = consumer.run({
    partitionsConsumedConcurrently: PARTITIONS,
    eachBatch: async ({ messages, partition }) => {
      arrived.add(partition);
      await opened;
      const known = offsets.get(partition) ?? [];
      offsets.set(partition, [...known, ...messages.map(({ offset }) => offset)]);
    },
    onError: noFailure,
  });
  await eventually("all partitions are at work", () => arrived.size === PARTITIONS);
  open();
  const complete = upTo(5).join();
  await eventually("all is handled", () =>
    upTo(PARTITIONS).every((partition) => offsets.get(partition)?.join() === complete),
  );
  await consumer.close();
  await running;
});

it("goes on where iterations were left, in the midst of a batch or waiting for one", async () => {
  const cluster = new MemoryCluster();
  cluster.createTopic("t", 1);
  const options = {
    bootstrapServers: cluster.bootstrapServers,
    environment: { transport: cluster },
  };
  await using producer = new Producer(options);
  const send = (values: readonly string[]) =>
    Promise.all(values.map((value) => producer.send({ topic: "t", partition: 0, value })));
  await send(["0", "1", "2", "3"]);
  await using consumer = consumerOf(cluster);
  await consumer.assign([{ topic: "t", partition: 0 }]);
  const seen: (string | null)[] = [];
  const run = async (count: number): Promise<void> => {
    const stop = new AbortController();
    await consumer.run({
      partitionsConsumedConcurrently: 2,
      signal: stop.signal,
      eachMessage: ({ value }) => {
        seen.push(value);
        if (seen.length === count) stop.abort();
      },
      onError: () => undefined,
    });
  };
  for await (const message of consumer) {
    seen.push(message.value);
    consumer.acknowledge(message);
    if (message.value === "1") break;
  }
  await run(4);
  const given = new AbortController();
  const waiting = consumer.messages({ signal: given.signal }).next();
  given.abort();
  await expect(waiting).rejects.toThrow();
  const rest = run(6);
  await send(["4", "5"]);
  await rest;
  expect(seen).toEqual(["0", "1", "2", "3", "4", "5"]);
});

it("a handler that throws stops its partition before the message, and no other", async () => {
  const cluster = await written(10);
  await using consumer = consumerOf(cluster);
  await assignAll(consumer);
  const work = new Work();
  const failures: string[] = [];
  let broken = true;
  const running = consumer.run({
    partitionsConsumedConcurrently: 4,
    eachMessage: async (message) => {
      if (broken && message.partition === 2 && message.offset === 4) throw new Error("no");
      await work.handle(message);
    },
    onError: ({ error, offset, partition }) => {
      failures.push(`${partition}@${offset}: ${(error as Error).message}`);
    },
  });
  await eventually("the others are done", () => work.seen.length === 10 * PARTITIONS - 6);
  expect(failures).toEqual(["2@4: no"]);
  expect(work.offsetsOf(2)).toEqual(upTo(4));
  expect(consumer.paused()).toEqual([{ topic: "t", partition: 2 }]);
  broken = false;
  consumer.resume(consumer.paused());
  await eventually("all is handled", () => work.seen.length === 10 * PARTITIONS);
  expect(work.offsetsOf(2)).toEqual(upTo(10));
  await consumer.close();
  await running;
});

it("a partition that stands still does not fill the memory that the others need", async () => {
  const cluster = await written(60, () => "x".repeat(200));
  await using consumer = consumerOf(cluster, {
    prefetchBytes: 12_288,
    fetchMaxBytes: 4_096,
    maxPartitionFetchBytes: 1_024,
  });
  await assignAll(consumer);
  // Three leaders, and two partitions each: of each leader's one stands still.
  const work = new Work(({ partition }) => partition < 3);
  const running = consumer.run({
    partitionsConsumedConcurrently: 4,
    eachMessage: work.handle,
    onError: noFailure,
  });
  await eventually("the others are done", () => work.seen.length === 60 * 3);
  expect(work.heldCount).toBe(3);
  const going = setInterval(() => work.release(), 1);
  await eventually("all is handled", () => work.seen.length === 60 * PARTITIONS);
  clearInterval(going);
  for (const partition of upTo(PARTITIONS)) {
    expect(work.offsetsOf(partition)).toEqual(upTo(60));
  }
  expect(work.overtaken).toBe(false);
  await consumer.close();
  await running;
});

it("a signal ends it after the handlers that are under way, and what is left comes later", async () => {
  const cluster = await written(10);
  await using consumer = consumerOf(cluster);
  await assignAll(consumer);
  const stop = new AbortController();
  const work = new Work(({ offset }) => offset === 3);
  const running = consumer.run({
    partitionsConsumedConcurrently: 2,
    signal: stop.signal,
    eachMessage: work.handle,
    onError: noFailure,
  });
  await eventually("two are at work", () => work.heldCount === 2);
  let isOver = false;
  const over = running.then(() => {
    isOver = true;
  });
  stop.abort();
  for (let turn = 0; turn < 10; turn++) await new Promise((resolve) => setImmediate(resolve));
  expect(isOver).toBe(false);
  work.release();
  await over;
  expect(work.seen.length).toBe(8);
  const again = new Work();
  const rest = consumer.run({
    partitionsConsumedConcurrently: 3,
    eachMessage: again.handle,
    onError: noFailure,
  });
  await eventually("the rest is handled", () => again.seen.length === 10 * PARTITIONS - 8);
  for (const partition of upTo(PARTITIONS)) {
    expect([...work.offsetsOf(partition), ...again.offsetsOf(partition)]).toEqual(upTo(10));
  }
  await consumer.close();
  await rest;
});

it.each([1, 3])("close waits for the handlers of a run with %i at once", async (atOnce) => {
  const cluster = await written(3);
  const consumer = consumerOf(cluster);
  await assignAll(consumer);
  const work = new Work(() => true);
  const running = consumer.run({
    partitionsConsumedConcurrently: atOnce,
    eachMessage: work.handle,
    onError: noFailure,
  });
  await eventually("they are at work", () => work.heldCount === atOnce);
  const order: string[] = [];
  const closed = consumer.close().then(() => order.push("closed"));
  const ran = running.then(() => order.push("ran"));
  setImmediate(() => {
    order.push("released");
    work.release();
  });
  await Promise.all([closed, ran]);
  expect(order).toEqual(["released", "closed", "ran"]);
  expect(work.seen).toHaveLength(atOnce);
});

it("close may wait for ever", async () => {
  const cluster = await written(3);
  const consumer = consumerOf(cluster);
  await assignAll(consumer);
  const work = new Work(() => true);
  const running = consumer.run({ eachMessage: work.handle, onError: noFailure });
  await eventually("it is at work", () => work.heldCount === 1);
  const closed = consumer.close({ timeoutMs: Number.POSITIVE_INFINITY });
  work.release();
  await Promise.all([closed, running]);
  expect(work.seen).toHaveLength(1);
});

it("close does not wait longer than it may", async () => {
  const cluster = await written(3);
  const consumer = consumerOf(cluster);
  await assignAll(consumer);
  const work = new Work(() => true);
  const running = consumer.run({
    partitionsConsumedConcurrently: 2,
    eachMessage: work.handle,
    onError: noFailure,
  });
  await eventually("they are at work", () => work.heldCount === 2);
  await consumer.close({ timeoutMs: 100 });
  expect(work.heldCount).toBe(2);
  work.release();
  await running;
});

it("what onError throws ends the run, after the other handlers", async () => {
  const cluster = await written(3);
  await using consumer = consumerOf(cluster);
  await assignAll(consumer);
  const work = new Work(() => true);
  const running = consumer.run({
    partitionsConsumedConcurrently: 3,
    eachMessage: async (message) => {
      if (message.partition === 0) {
        await eventually("two others are at work", () => work.heldCount === 2);
        setImmediate(() => work.release());
        throw new Error("the handler's");
      }
      await work.handle(message);
    },
    onError: () => {
      throw new Error("the program's");
    },
  });
  await expect(running).rejects.toThrow(/^the program's$/);
  expect(work.seen).toHaveLength(2);
  expect(work.busy.size).toBe(0);
});

it.each([0, 1.5, 1_001])(
  "refuses %d partitions at once",
  async (partitionsConsumedConcurrently) => {
    await using consumer = consumerOf(new MemoryCluster());
    const running = consumer.run({
      partitionsConsumedConcurrently,
      eachMessage: () => undefined,
      onError: noFailure,
    });
    await expect(running).rejects.toThrow(
      /^partitionsConsumedConcurrently is [\d.]+; expected an integer of 1 to 1000$/,
    );
  },
);
