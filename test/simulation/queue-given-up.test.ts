/** Jobs that fail in a queue without a dead-letter topic, on virtual time. */
import { expect, test } from "vitest";
import { Admin, Producer, QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";

const topic = "jobs";
const cluster = { brokers: 3, topics: [{ name: topic, partitions: 1 }], checkDeterminism: false };

async function workerOf(sim: Simulation, length: number, options: object = {}) {
  const jobs = Array.from({ length }, () => ({ value: "job" }));
  await new Producer(sim.clientOptions).sendBatch(topic, jobs);
  const warnings: string[] = [];
  const { environment } = sim.clientOptions;
  const diagnostics = { ...environment.diagnostics, warn: (text: string) => warnings.push(text) };
  const queue = new QueueConsumer({
    ...sim.clientOptions,
    environment: { ...environment, diagnostics },
    groupId: topic,
    topics: [topic],
    autoOffsetReset: "earliest",
    ...options,
  });
  return { queue, warnings };
}

const failing = () => Promise.reject(new Error("connection refused"));

test("they are counted and located, also after a failover, until a reset", async () => {
  await simulate(cluster, async (sim) => {
    const { queue, warnings } = await workerOf(sim, 10);
    void queue.run({
      concurrency: 10,
      eachMessage: ({ offset, reject }) =>
        offset === 8 ? reject("invalid") : offset < 5 && failing(),
    });
    await sim.until(() => queue.status().givenUpJobs === 6);
    await sim.until(() => /given up 6 jobs/.test(queue.status().warnings.join()));
    expect(warnings).toEqual([
      expect.stringMatching(/offset 8 .* rejected: invalid.* run them again/),
    ]);
    await queue.close();
    for (const id of sim.brokerIds) {
      await sim.killBroker(id);
      await sim.startBroker(id);
    }
    await sim.runFor(10_000);
    const admin = new QueueAdmin(sim.clientOptions);
    expect(await admin.describe(topic)).toMatchObject({
      givenUp: 6,
      givenUpRanges: [
        { topic, partition: 0, firstOffset: 0, lastOffset: 4, count: 5 },
        { topic, partition: 0, firstOffset: 8, lastOffset: 8, count: 1 },
      ],
      problems: [{ reason: "jobs-given-up", stuck: false }],
    });
    const start = [{ topic, partition: 0, startOffset: 0 }];
    await new Admin(sim.clientOptions).alterShareGroupOffsets(topic, start);
    expect(await admin.describe(topic)).toMatchObject({ givenUp: 0, givenUpRanges: [] });
  });
});

test("a dead letter is not counted", async () => {
  await simulate(cluster, async (sim) => {
    const { queue, warnings } = await workerOf(sim, 1, { deadLetterTopic: "dead" });
    void queue.run({ retry: { attempts: 1 }, eachMessage: failing });
    await sim.runFor(20_000);
    const { dead, givenUp } = await new QueueAdmin(sim.clientOptions).describe(topic);
    expect([dead, givenUp, queue.status().givenUpJobs, warnings]).toEqual([1, 0, 0, []]);
  });
});

test("a worker's logger hears of a job that another worker gave up", async () => {
  await simulate(cluster, async (sim) => {
    const { queue: first } = await workerOf(sim, 1);
    void first.run({ retry: { attempts: 1 }, eachMessage: failing });
    await sim.until(() => first.status().givenUpJobs === 1);
    const lines: string[] = [];
    const log = (_: unknown, line: string) => lines.push(line);
    const logger = { debug: log, info: log, warn: log, error: log };
    const { queue, warnings } = await workerOf(sim, 0, { logger });
    void queue.run({ eachMessage: () => undefined });
    await sim.until(() => lines.some((line) => line.includes("has given up 1 job")));
    expect(warnings).toEqual([]);
  });
});

test("a range starts at the first job that the topic still has", async () => {
  await simulate(cluster, async (sim) => {
    const { queue } = await workerOf(sim, 10);
    void queue.run({ eachMessage: ({ offset, reject }) => offset !== 2 && reject("invalid") });
    await sim.until(() => queue.status().givenUpJobs === 9);
    await new Admin(sim.clientOptions).deleteRecords([{ topic, partition: 0, beforeOffset: 6 }]);
    expect(await new QueueAdmin(sim.clientOptions).describe(topic)).toMatchObject({
      givenUp: 9,
      givenUpRanges: [{ firstOffset: 6, lastOffset: 9, count: 4 }],
    });
  });
});

test("the manual's retries outlast an hour's outage", async () => {
  await simulate({ ...cluster, brokers: 1, maxVirtualMs: 7_200_000 }, async (sim) => {
    const { queue } = await workerOf(sim, 3);
    const endMs = Date.now() + 3_600_000;
    let doneCount = 0;
    void queue.run({
      retry: { attempts: 15, backoffMs: 1_000, maxBackoffMs: 900_000 },
      eachMessage: () => (Date.now() < endMs ? failing() : doneCount++),
    });
    await sim.runFor(2_000);
    while (doneCount + queue.status().givenUpJobs < 3) await sim.skip(60_000);
    expect(doneCount).toBe(3);
  });
});
