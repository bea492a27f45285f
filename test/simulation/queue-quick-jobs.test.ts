/** What a worker with one quick handler costs the broker, and what it holds, on virtual time. */
import { expect, test } from "vitest";
import { Producer, QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";

const topic = "jobs";
const group = { groupId: topic, topics: [topic] };
const JOBS_COUNT = 300;
const clusterOf = (brokers: number) => ({
  brokers,
  topics: [{ name: topic, partitions: 1 }],
  checkDeterminism: false,
});

async function addJobs(sim: Simulation): Promise<void> {
  const jobs = Array.from({ length: JOBS_COUNT }, () => ({ value: "job" }));
  await new Producer(sim.clientOptions).sendBatch(topic, jobs);
}

test("quick jobs share the writes of their outcomes", async () => {
  await simulate(clusterOf(1), async (sim) => {
    await addJobs(sim);
    const queue = new QueueConsumer({ ...sim.clientOptions, ...group });
    let leftCount = JOBS_COUNT;
    await queue.run({ eachMessage: () => void (--leftCount === 0 && queue.close()) });
    const writesCount = (await sim.records("__consumer_offsets")).length;
    expect(writesCount).toBeLessThan(JOBS_COUNT / 5);
    const { partitions } = await new QueueAdmin(sim.clientOptions).describe(topic);
    expect(partitions).toMatchObject([{ waiting: 0, active: 0 }]);
  });
});

test("a crash after quick jobs repeats only the job that was running", async () => {
  await simulate(clusterOf(1), async (sim) => {
    await addJobs(sim);
    const runs: number[] = [];
    const worker = sim.process("worker", ({ clientOptions }) =>
      new QueueConsumer({ ...clientOptions, ...group }).run({
        eachMessage: async ({ offset }) => {
          if (runs.push(offset) !== 101) return;
          worker.crash({ downMs: 1_000 });
          await new Promise(() => undefined);
        },
      }),
    );
    await sim.until(() => new Set(runs).size === JOBS_COUNT);
    expect(runs.filter((offset, at) => runs.indexOf(offset) !== at)).toEqual([100]);
  });
});

test("a leader that crashes among quick jobs loses none", async () => {
  await simulate(clusterOf(3), async (sim) => {
    await addJobs(sim);
    const done = new Set<number>();
    const queue = new QueueConsumer({ ...sim.clientOptions, ...group });
    const run = queue.run({
      eachMessage: ({ offset }) => {
        if (!done.has(offset) && done.add(offset).size === 100)
          void sim.killBroker(sim.leaderOf(topic));
      },
    });
    await sim.until(() => done.size === JOBS_COUNT);
    await Promise.all([queue.close(), run]);
    const { partitions } = await new QueueAdmin(sim.clientOptions).describe(topic);
    expect(partitions).toMatchObject([{ waiting: 0, active: 0 }]);
  });
});
