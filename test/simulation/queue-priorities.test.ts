/** A worker with `byPriority`, on virtual time. */
import { describe, expect, test } from "vitest";
import { Admin, Producer, QueueConsumer } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";

const topics = ["high", "middle", "low"];
const JOB_MS = 50;

const LAYOUTS = {
  "one broker": [[1], [1], [1]],
  "a broker for each topic": [[1], [2], [3]],
  "each topic on every broker": [
    [1, 2, 3],
    [1, 2, 3],
    [1, 2, 3],
  ],
};

async function setUp(sim: Simulation, leaders: number[][]) {
  await new Admin(sim.clientOptions).createTopics(
    topics.map((name, at) => ({ name, assignment: leaders[at].map((id) => [id]) })),
  );
  const producer = new Producer(sim.clientOptions);
  const started: string[] = [];
  return {
    started,
    add: (topic: string, length: number) =>
      producer.sendBatch(
        topic,
        Array.from({ length }, (_, at) => ({ key: `${at}`, value: "job" })),
      ),
    work(concurrency: number, options: object = {}, jobMs = JOB_MS) {
      const group = { groupId: "g", autoOffsetReset: "earliest", byPriority: true } as const;
      void new QueueConsumer({ ...sim.clientOptions, ...group, topics, ...options }).run({
        concurrency,
        eachMessage: ({ topic }) => started.push(topic) && sim.runFor(jobMs),
      });
    },
  };
}

describe.each(Object.entries(LAYOUTS))("with %s", (_, leaders) => {
  const options = { brokers: 3, seeds: 3, checkDeterminism: false };

  test("a backlog is taken in order of priority", async () => {
    await simulate(options, async (sim) => {
      const { add, started, work } = await setUp(sim, leaders);
      for (const topic of topics.toReversed()) await add(topic, 20);
      work(1);
      await sim.until(() => started.length === 60);
      expect(started).toEqual(topics.flatMap((topic) => Array(20).fill(topic)));
    });
  });

  test.each([
    [1, 0],
    [8, 0],
    [2, 4],
  ])("%i handlers with a prefetch of %i take an urgent job next", async (concurrency, prefetch) => {
    await simulate(options, async (sim) => {
      const { add, started, work } = await setUp(sim, leaders);
      await add("low", 3_000);
      // An idle partition writes its state before it delivers, and a simulated fsync takes up to 72 ms.
      work(concurrency, { prefetch }, 100);
      await sim.until(() => started.length > 10);
      for (const topic of ["high", "middle", "high"]) {
        await sim.runFor(1_517);
        await add(topic, 1);
        const from = started.length;
        await sim.until(() => started.includes(topic, from));
        // Handlers that became free while the news was on its way have started another job.
        expect(started.indexOf(topic, from) - from).toBeLessThanOrEqual(
          concurrency * (prefetch ? 2 : 1),
        );
      }
    });
  });

  test("an idle worker takes a job of any topic", async () => {
    await simulate(options, async (sim) => {
      const { add, started, work } = await setUp(sim, leaders);
      work(2);
      await sim.runFor(5_000);
      for (const topic of ["low", "high", "middle"]) {
        await add(topic, 1);
        await sim.runFor(300);
      }
      expect(started).toEqual(["low", "high", "middle"]);
    });
  });
});

test("the other topics go on while the urgent one has no leader", async () => {
  await simulate({ brokers: 3, checkDeterminism: false }, async (sim) => {
    const { add, started, work } = await setUp(sim, LAYOUTS["a broker for each topic"]);
    await add("high", 1_000);
    await add("low", 20);
    work(1);
    await sim.until(() => started.length > 0);
    sim.freezeBroker(1);
    await sim.until(() => started.filter((topic) => topic === "low").length === 20);
    expect(started.length).toBeLessThan(100);
  });
});
