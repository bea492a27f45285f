/** Messages that get no outcome, and jobs that await `close`, on virtual time. */
import { expect, test } from "vitest";
import type { QueueConsumer, QueueMessage } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";
import { addJobs, cluster, countsOf, skipUntil, workerOf } from "../support/queue-worker.ts";

type Job = (message: QueueMessage) => Promise<unknown>;

const readers = {
  handler: (queue, eachMessage) => queue.run({ eachMessage }),
  loop: async (queue, job) => {
    for await (const message of queue) await job(message).then(() => void message.ack());
  },
} satisfies Record<string, (queue: QueueConsumer, job: Job) => Promise<void>>;

const deadLetterTopic = "dead";

/** Starts a job, and closes its worker under it. Returns the job's delivery count. */
async function interrupt(sim: Simulation, name: keyof typeof readers, options: object) {
  const queue = workerOf(sim, { deadLetterTopic, ...options });
  const { deliveryCount } = await new Promise<QueueMessage>((begun) => {
    void readers[name](queue, (message) => new Promise(() => begun(message)));
  });
  await queue.close({ timeoutMs: 100 });
  return deliveryCount;
}

test("close returns a plain promise", async () => {
  await simulate(cluster, async (sim) => {
    const closing = workerOf(sim).close();
    expect(await Promise.prototype.then.call(closing, () => true)).toBe(true);
  });
});

test.each(["handler", "loop"] as const)(
  "a %s that awaits close is named soon, and its job goes back at the deadline",
  async (name) => {
    await simulate(cluster, async (sim) => {
      await addJobs(sim, 1);
      const warnings: string[] = [];
      const queue = workerOf(sim, {}, warnings);
      let hasEnded = false;
      void readers[name](queue, () => queue.close()).then(() => (hasEnded = true));
      await sim.runFor(15_000);
      expect(warnings).toEqual([expect.stringMatching(/offset 0; a job must call void close\(\)/)]);
      await skipUntil(sim, () => hasEnded);
      expect((await countsOf(sim)).unfinished).toBe(1);
    });
  },
);

test("a shutdown that a job starts resolves only when that job's outcome is confirmed", async () => {
  await simulate(cluster, async (sim) => {
    await addJobs(sim, 1);
    const queue = workerOf(sim);
    await new Promise((exit) => {
      const shutdown = async () => exit(await queue.close());
      void queue.run({
        eachMessage: () => {
          void shutdown();
          return sim.runFor(45_000);
        },
      });
    });
    expect((await countsOf(sim)).unfinished).toBe(0);
  });
});

test.each([
  ["handler", 1, Array(10).fill(1)],
  ["loop", 1, Array(10).fill(1)],
  ["handler", 3, [1, 1, 2, 3, 3, 3, 3, 3, 3, 3]],
] as const)(
  "the job of a %s with %i attempts is a dead letter only at the tenth interruption in a row",
  async (name, deliveryCountLimit, expected) => {
    await simulate(cluster, async (sim) => {
      await addJobs(sim, 1);
      const counts: number[] = [];
      for (const _ of expected) counts.push(await interrupt(sim, name, { deliveryCountLimit }));
      expect(counts).toEqual(expected);
      await sim.until(async () => (await countsOf(sim)).dead === 1);
    });
  },
);

test("loops that each take one message and break repeat it with a backoff and a warning", async () => {
  await simulate(cluster, async (sim) => {
    await addJobs(sim, 1);
    const warnings: string[] = [];
    const queue = workerOf(sim, {}, warnings);
    const taken: QueueMessage[] = [];
    const startMs = Date.now();
    while (taken.length < 5) for await (const message of queue) if (taken.push(message)) break;
    expect(taken.map(({ deliveryCount }) => deliveryCount)).toEqual([1, 1, 2, 3, 4]);
    expect(Date.now() - startMs).toBeGreaterThanOrEqual(7_000);
    expect(warnings).toEqual([expect.stringMatching(/no outcome after a break or a throw/)]);
    await expect(taken[0]?.ack()).rejects.toMatchObject({ code: "INVALID_RECORD_STATE" });
    expect(await Promise.race([queue.close().then(() => true), sim.runFor(3_000)])).toBe(true);
    expect((await countsOf(sim)).unfinished).toBe(1);
  });
});

test("messages can be settled long after their loop's break", async () => {
  await simulate(cluster, async (sim) => {
    await addJobs(sim, 4);
    await using queue = workerOf(sim);
    for (let round = 0; round < 2; round++) {
      const batch: QueueMessage[] = [];
      for await (const message of queue) if (batch.push(message) === 2) break;
      await sim.runFor(70_000);
      await Promise.all(batch.map(({ ack }) => ack()));
    }
    expect((await countsOf(sim)).unfinished).toBe(0);
  });
});

test("a job that kills a loop with batches of a fixed size does not return forever", async () => {
  await simulate(cluster, async (sim) => {
    await addJobs(sim, 3);
    let crashesCount = 0;
    const worker = sim.process("worker", async ({ clientOptions }) => {
      const queue = workerOf({ ...sim, clientOptions }, { deadLetterTopic, deliveryCountLimit: 2 });
      const batch: QueueMessage[] = [];
      for await (const message of queue) {
        if (batch.push(message) < 3) continue;
        await new Promise((resolve) => setTimeout(resolve, 200));
        if (batch.some(({ offset }) => offset === 0) && ++crashesCount)
          worker.crash({ downMs: 100 });
        for (const { ack } of batch.splice(0)) void ack();
      }
    });
    await sim.until(() => crashesCount > 0);
    while (!(await countsOf(sim)).dead && crashesCount < 20) await sim.runFor(5_000);
    expect(crashesCount).toBeLessThan(20);
  });
});
