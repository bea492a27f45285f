/** `eachBatch` of a queue consumer, on virtual time. */
import { expect, test } from "vitest";
import { Producer, QueueAdmin, type QueueBatch, QueueConsumer } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";

const topic = "jobs";
const small = { brokers: 1, topics: [{ name: topic, partitions: 1 }], checkDeterminism: false };
const group = {
  groupId: topic,
  topics: [topic],
  autoOffsetReset: "earliest",
  deadLetterTopic: "dead",
} as const;

async function workerOf(sim: Simulation, length: number, options: object = {}) {
  const jobs = Array.from({ length }, (_, index) => ({ key: `${index}`, value: `${index}` }));
  await new Producer(sim.clientOptions).sendBatch(topic, jobs);
  return new QueueConsumer({ ...sim.clientOptions, ...group, ...options });
}

const offsetsOf = ({ messages }: QueueBatch): number[] => messages.map(({ offset }) => offset);

test.each(["its wait", "close", "a signal"])("a partial batch runs after %s", async (cause) => {
  await simulate(small, async (sim) => {
    const queue = await workerOf(sim, 25, { maxProcessingMs: 1_000 });
    const sizes: number[] = [];
    const stop = new AbortController();
    const run = queue.run({
      maxMessages: 10,
      maxWaitMs: 50_000,
      concurrency: 2,
      signal: stop.signal,
      eachBatch: ({ messages }) => sizes.push(messages.length),
    });
    await sim.runFor(45_000);
    expect([sizes, queue.status()]).toMatchObject([[10, 10], { healthy: true, runningJobs: 5 }]);
    if (cause === "its wait") await sim.until(() => sizes.length === 3);
    if (cause === "a signal") {
      stop.abort();
      await expect(run).rejects.toMatchObject({ code: "ABORTED" });
    }
    await queue.close();
    const { partitions } = await new QueueAdmin(sim.clientOptions).describe(topic);
    expect([sizes, partitions]).toMatchObject([[10, 10, 5], [{ waiting: 0, active: 0 }]]);
  });
});

test("a throw halves the unsettled messages, and each call counts for the rate limit", async () => {
  await simulate(small, async (sim) => {
    const queue = await workerOf(sim, 5, { maxProcessingMs: 1_000 });
    const calls: number[][] = [];
    const blamed: unknown[] = [];
    queue.on("error", ({ offset, operation }) => operation === "process" && blamed.push(offset));
    void queue.run({
      maxMessages: 5,
      maxWaitMs: 1_000,
      concurrency: 2,
      rateLimit: { max: 1, durationMs: 5_000 },
      retry: { retryIf: () => false },
      eachBatch: (batch) => {
        if (calls.push(offsetsOf(batch)) === 1) void batch.messages[0]?.ack();
        if (offsetsOf(batch).includes(2)) throw new Error("bad job");
      },
    });
    await sim.runFor(9_000);
    expect(calls).toHaveLength(2);
    await sim.runFor(20_000);
    expect(calls).toEqual([[0, 1, 2, 3, 4], [1, 2], [1], [2], [3, 4]]);
    expect(blamed).toEqual([undefined, undefined, 2]);
  });
});

test.each(
  ["throws", "times out", "kills its worker"].flatMap((how) => [
    [how, 1] as const,
    [how, 3] as const,
  ]),
)("only a job that %s becomes a dead letter, with %i attempts", async (how, attempts) => {
  const topics = [{ name: topic, partitions: attempts }];
  await simulate({ ...small, brokers: attempts, topics }, async (sim) => {
    await workerOf(sim, 40);
    const done = new Set<string>();
    const worker = sim.process("worker", ({ clientOptions }) =>
      new QueueConsumer({ ...clientOptions, ...group, maxProcessingMs: 1_000 }).run({
        maxMessages: 16,
        concurrency: 2,
        retry: { attempts },
        eachBatch: async ({ messages }) => {
          const values = messages.map(({ value }) => String(value));
          await new Promise((resolve) => setTimeout(resolve, 100));
          if (values.includes("7") || values.includes("30")) {
            if (how === "kills its worker") worker.crash({ downMs: 100 });
            if (how !== "throws") await new Promise((resolve) => setTimeout(resolve, 1_500));
            throw new Error("bad job");
          }
          for (const value of values) done.add(value);
        },
      }),
    );
    const admin = new QueueAdmin(sim.clientOptions);
    await sim.until(() => done.size === 38);
    while ((await admin.describe(topic)).dead !== 2) await sim.runFor(1_000);
    const { partitions } = await admin.describe(topic);
    expect(partitions).toMatchObject(Array(attempts).fill({ waiting: 0, active: 0 }));
  });
});

test.each([
  [{}, /eachMessage is undefined; expected a function, or eachBatch/],
  [{ eachBatch: 1 }, /eachBatch is 1; expected a function/],
  [{ eachBatch: String, maxMessages: 0 }, /maxMessages is 0; expected an integer of 1 to 10000/],
  [{ eachBatch: String, maxWaitMs: -1 }, /maxWaitMs is -1/],
])("run refuses %j", async (options, message) => {
  await using queue = new QueueConsumer({ bootstrapServers: "127.0.0.1:1", ...group });
  await expect(queue.run(options as never)).rejects.toThrow(message);
});

test("one job that hangs does not stop the other jobs of its batch", async () => {
  await simulate(small, async (sim) => {
    const queue = await workerOf(sim, 6, { maxProcessingMs: 1_000 });
    const done: number[] = [];
    void queue.run({
      retry: { attempts: 1 },
      eachBatch: (batch) =>
        offsetsOf(batch).includes(1)
          ? new Promise(() => undefined)
          : done.push(...offsetsOf(batch)),
    });
    await sim.until(() => done.length === 5);
    expect(new Set(done)).toEqual(new Set([0, 2, 3, 4, 5]));
  });
});

test("an outage costs a batch 20 calls, and no job its last attempt unless it failed alone", async () => {
  await simulate(small, async (sim) => {
    const queue = await workerOf(sim, 500);
    const calls: number[][] = [];
    const done = new Set<number>();
    let isDown = true;
    void queue.run({
      maxMessages: 500,
      maxWaitMs: 2_000,
      retry: { attempts: 1, backoffMs: 10_000 },
      eachBatch: (batch) => {
        if (isDown && calls.push(offsetsOf(batch))) throw new Error("connection refused");
        for (const offset of offsetsOf(batch)) done.add(offset);
      },
    });
    await sim.until(() => calls.length > 0);
    await sim.runFor(5_000);
    isDown = false;
    const aloneCount = calls.filter(({ length }) => length === 1).length;
    expect([calls.length, calls[0].length]).toEqual([20, 500]);
    await sim.until(() => done.size === 500 - aloneCount);
    expect((await new QueueAdmin(sim.clientOptions).describe(topic)).dead).toBe(aloneCount);
  });
});

test("a batch that throws during close is not split", async () => {
  await simulate(small, async (sim) => {
    const queue = await workerOf(sim, 8);
    let callsCount = 0;
    await queue.run({
      eachBatch: () => {
        callsCount++;
        void queue.close();
        throw new Error("the pool has ended");
      },
    });
    const { partitions } = await new QueueAdmin(sim.clientOptions).describe(topic);
    expect([callsCount, partitions]).toMatchObject([1, [{ waiting: 8, delayed: 0 }]]);
  });
});
