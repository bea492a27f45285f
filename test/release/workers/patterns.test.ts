/**
 * The worker patterns of 0.6.0's manual, on virtual time. Each must keep its result: the same jobs
 * done, the same dead letters, and no hang. Delays and counts of retries may change.
 */
import { expect, test } from "vitest";
import { Admin, Producer, QueueConsumer, type QueueMessage } from "../../../src/client/index.ts";
import { type Simulation, simulate } from "../../../src/simulation/index.ts";

const topic = "jobs";
const cluster = {
  brokers: 1,
  topics: [{ name: topic, partitions: 1 }],
  checkDeterminism: false,
  maxVirtualMs: 3_600_000,
};
const group = {
  groupId: topic,
  topics: [topic],
  autoOffsetReset: "earliest",
  deadLetterTopic: "dead",
} as const;

type Work = (messages: QueueMessage[]) => Promise<unknown>;

async function workAndAck(work: Work, messages: QueueMessage[]): Promise<void> {
  if (messages.length > 0) await work(messages);
  for (const { ack } of messages) void ack();
}

const workers = {
  run: (queue, work) => queue.run({ concurrency: 3, eachMessage: (message) => work([message]) }),
  eachBatch: (queue, work) =>
    queue.run({ maxMessages: 3, eachBatch: ({ messages }) => work([...messages]) }),
  loop: async (queue, work) => {
    for await (const message of queue) await workAndAck(work, [message]);
  },
  batch: async (queue, work) => {
    const batch: QueueMessage[] = [];
    for await (const message of queue)
      if (batch.push(message) === 3) await workAndAck(work, batch.splice(0));
    await workAndAck(work, batch);
  },
  /** Like `p-map`, it drops the iterator at the first error. */
  pool: async (queue, work) => {
    const iterator = queue[Symbol.asyncIterator]();
    const slot = async () => {
      for (let next = await iterator.next(); !next.done; next = await iterator.next())
        await workAndAck(work, [next.value]);
    };
    await Promise.all([slot(), slot(), slot()]);
  },
} satisfies Record<string, (queue: QueueConsumer, work: Work) => Promise<void>>;

async function addJobs(sim: Simulation, length: number): Promise<void> {
  await using producer = new Producer(sim.clientOptions);
  await producer.sendBatch(topic, Array(length).fill({ value: "job" }));
}

/** Every job below this offset is done or a dead letter. */
async function startOffset(sim: Simulation): Promise<number> {
  await using admin = new Admin(sim.clientOptions);
  return (await admin.listShareGroupOffsets(topic))[0]?.startOffset ?? 0;
}

test.each([
  ["run", "calls", 70_000, 3],
  ["run", "awaits", 70_000, 3],
  ["loop", "calls", 70_000, 1],
  ["loop", "awaits", 70_000, 1],
  ["batch", "calls", 70_000, 3],
  ["batch", "awaits", 50_000, 3],
  ["pool", "awaits", 20_000, 3],
  ["pool", "limits", 70_000, 3],
] as const)("%s: a signal %s close, and jobs of %i ms finish", async (name, how, jobMs, count) => {
  await simulate(cluster, async (sim) => {
    await addJobs(sim, 6);
    const queue = new QueueConsumer({ ...sim.clientOptions, ...group });
    const ended = workers[name](queue, () => sim.runFor(jobMs));
    await sim.runFor(5_000);
    if (how === "calls") void queue.close();
    else await queue.close(how === "limits" ? { timeoutMs: 100_000 } : {});
    await ended;
    await queue.close();
    expect(await startOffset(sim)).toBe(count);
  });
});

test.each(["run", "loop"] as const)("%s: a long job that calls close finishes", async (name) => {
  await simulate(cluster, async (sim) => {
    await addJobs(sim, 1);
    const queue = new QueueConsumer({ ...sim.clientOptions, ...group });
    await workers[name](queue, async () => {
      void queue.close().catch(String);
      await sim.runFor(70_000);
    });
    await queue.close();
    expect(await startOffset(sim)).toBe(1);
  });
});

test.each([
  ["run", "throws", 5],
  ["run", "kills its worker", 1],
  ["run", "kills its worker", 5],
  ["loop", "throws", 5],
  ["loop", "kills its worker", 1],
  ["eachBatch", "throws", 1],
  ["eachBatch", "kills its worker", 5],
  ["pool", "kills its worker", 2],
] as const)(
  "%s: only the job that %s becomes a dead letter, with %i attempts",
  async (name, how, limit) => {
    await simulate(cluster, async (sim) => {
      await addJobs(sim, 6);
      const done = new Set<number>();
      const worker = sim.process("worker", async ({ clientOptions }) => {
        const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
        const work: Work = async (messages) => {
          await sleep(200);
          if (messages.some(({ offset }) => offset === 2)) {
            if (how === "throws") throw new Error("bad job");
            worker.crash({ downMs: 100 });
          }
          await sleep(200);
          for (const { offset } of messages) done.add(offset);
        };
        for (;;) {
          const queue = new QueueConsumer({
            ...clientOptions,
            ...group,
            deliveryCountLimit: limit,
          });
          await workers[name](queue, work).catch(String);
          await queue.close();
        }
      });
      let length = 0;
      while (length < 6) {
        await sim.runFor(5_000);
        length = await startOffset(sim);
      }
      expect([...Array(length).keys()].filter((offset) => !done.has(offset))).toEqual([2]);
    });
  },
);

test("jobs that together block the event loop for longer than their locks all finish", async () => {
  await simulate(cluster, async (sim) => {
    await addJobs(sim, 6);
    const confirmed = new Set<number>();
    const worker = sim.process("worker", ({ clientOptions }) => {
      const queue = new QueueConsumer({ ...clientOptions, ...group, deliveryCountLimit: 1 });
      const eachMessage = async ({ ack, offset, signal }: QueueMessage) => {
        await new Promise((resolve) => setTimeout(resolve, 1_000));
        if (offset === 0 && queue.status().runningJobs > 3) worker.freeze(45_000);
        await new Promise((resolve) => setTimeout(resolve, 1_000));
        if (!signal.aborted) await ack().then(() => confirmed.add(offset));
      };
      return queue.run({ concurrency: 6, eachMessage });
    });
    do await sim.runFor(10_000);
    while ((await startOffset(sim)) < 6);
    expect(confirmed.size).toBe(6);
  });
});
