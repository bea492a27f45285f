/** Workers that crash and are restarted, with the default settings, on virtual time. */
import { expect, test } from "vitest";
import { Producer, QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";

const topic = "jobs";
const small = { brokers: 1, topics: [{ name: topic, partitions: 1 }], checkDeterminism: false };
const MINUTE_MS = 60_000;

/** Returns the delivery count with which each job was done. */
function startWorker(sim: Simulation, crashes: (value: string) => boolean): Map<string, number> {
  const done = new Map<string, number>();
  const worker = sim.process("worker", ({ clientOptions }) =>
    new QueueConsumer({ ...clientOptions, groupId: topic, topics: [topic] }).run({
      concurrency: 4,
      eachMessage: async ({ deliveryCount, value }) => {
        await new Promise((resolve) => setTimeout(resolve, 200));
        if (!crashes(String(value))) return void done.set(String(value), deliveryCount);
        worker.crash({ downMs: 1_000 });
        await new Promise(() => undefined);
      },
    }),
  );
  return done;
}

const jobs = (length: number) => Array.from({ length }, (_, at) => ({ value: `${at}` }));

test("a worker that exits while its database is down makes no dead letter", async () => {
  await simulate(small, async (sim) => {
    await new Producer(sim.clientOptions).sendBatch(topic, jobs(6));
    let isDown = true;
    const done = startWorker(sim, () => isDown);
    await sim.runFor(3 * MINUTE_MS);
    expect(await new QueueAdmin(sim.clientOptions).describe(topic)).toMatchObject({ dead: 0 });
    isDown = false;
    await sim.runFor(3 * MINUTE_MS);
    expect(done.size).toBe(6);
  });
});

test("other jobs run, and lose at most one attempt, while a job keeps killing the worker", async () => {
  await simulate(small, async (sim) => {
    const producer = new Producer(sim.clientOptions);
    await producer.send({ topic, value: "poison" });
    let crashesCount = 0;
    const done = startWorker(sim, (value) => value === "poison" && ++crashesCount > 0);
    for (const job of jobs(600)) {
      await producer.send({ topic, ...job });
      await sim.runFor(250);
    }
    await sim.runFor(5_000);
    expect(done.size).toBe(600);
    expect(Math.max(...done.values())).toBeLessThanOrEqual(2);
    expect(crashesCount).toBeGreaterThanOrEqual(8);
    expect(crashesCount).toBeLessThanOrEqual(10);
  });
});
