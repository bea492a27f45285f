/** Workers with no options while their database is down, on virtual time. */
import { expect, test } from "vitest";
import { Admin, type QueueConsumer } from "../../src/client/index.ts";
import { simulate } from "../../src/simulation/index.ts";
import {
  addJobs,
  cluster,
  countsOf,
  MINUTE_MS,
  skipUntil,
  topic,
  workerOf,
} from "../support/queue-worker.ts";

type Save = (messages: readonly { readonly offset: number }[]) => Promise<void>;
type NewWorker = (options?: object) => QueueConsumer;

const failing = () => Promise.reject(new Error("connection refused"));

const programs = {
  "a handler": (open, save) => open().run({ eachMessage: (message) => save([message]) }),
  "a handler with retryIf": (open, save) =>
    open().run({ retry: { retryIf: () => true }, eachMessage: (message) => save([message]) }),
  "a batch handler": (open, save) => open().run({ eachBatch: ({ messages }) => save(messages) }),
  "a handler that times out": (open, save) =>
    open({ maxProcessingMs: 20 }).run({
      concurrency: 30,
      eachMessage: (message) =>
        save([message]).catch(
          () => new Promise((end) => message.signal.addEventListener("abort", end)),
        ),
    }),
  "a deserializer": (open, save) =>
    open({ valueDeserializer: () => save([]) }).run({ eachMessage: (message) => save([message]) }),
  "a loop that releases": async (open, save) => {
    for await (const message of open())
      await save([message]).then(
        () => void message.ack(),
        (error) => void message.release(error),
      );
  },
  "a loop that starts again": async (open, save) => {
    const queue = open();
    const loop = async () => {
      for await (const message of queue) await save([message]).then(() => void message.ack());
    };
    while (
      await loop().then(
        () => false,
        (error) => /refused/.test(error.message),
      )
    );
  },
  "a loop that starts again with a new consumer": async (open, save) => {
    const loop = async () => {
      await using queue = open();
      for await (const message of queue) await save([message]).then(() => void message.ack());
    };
    while (
      await loop().then(
        () => false,
        (error) => /refused/.test(error.message),
      )
    );
  },
} satisfies Record<string, (open: NewWorker, save: Save) => Promise<void>>;

test.each(Object.entries(programs))("%s outlasts an outage of 55 minutes", async (_, program) => {
  await simulate(cluster, async (sim) => {
    await addJobs(sim, 30);
    const endMs = Date.now() + 55 * MINUTE_MS;
    const saved: number[] = [];
    void program(
      (options) => workerOf(sim, options),
      async (messages) => {
        if (Date.now() < endMs) await failing();
        saved.push(...messages.map(({ offset }) => offset));
      },
    );
    await skipUntil(sim, () => Date.now() > endMs + 6 * MINUTE_MS);
    expect(saved.sort((left, right) => left - right)).toEqual([...Array(30).keys()]);
    expect((await countsOf(sim)).unfinished).toBe(0);
  });
});

test("a job that always fails becomes a dead letter after about an hour, with few warnings", async () => {
  await simulate(cluster, async (sim) => {
    await addJobs(sim, 10);
    const warnings: string[] = [];
    const timesMs: number[] = [];
    void workerOf(sim, {}, warnings).run({
      eachMessage: ({ offset }) => (offset > 0 || timesMs.push(Date.now())) && failing(),
    });
    await skipUntil(sim, () => timesMs.length === 20);
    await sim.until(async () => (await countsOf(sim)).dead === 10);
    expect((timesMs[19]! - timesMs[0]!) / MINUTE_MS).toBeGreaterThan(58);
    expect(warnings.slice(0, 2)).toEqual([
      "queue jobs: attempt 1 of jobs-0 at offset 0 failed: connection refused",
      expect.stringMatching(/connection refused \(and \d+ more like it\)$/),
    ]);
    expect(warnings.filter((text) => /becomes a dead letter/.test(text))).toHaveLength(1);
    expect(warnings.filter((text) => /attempt \d+ of/.test(text)).length).toBeLessThan(20);
  });
});

test("a listener takes the place of the warnings about errors, but not about dead letters", async () => {
  await simulate(cluster, async (sim) => {
    await addJobs(sim, 1);
    const warnings: string[] = [];
    const queue = workerOf(sim, { deliveryCountLimit: 2, deadLetterTopic: "dead" }, warnings);
    queue.on("error", () => undefined);
    void queue.run({ eachMessage: failing });
    await sim.until(() => warnings.length > 0);
    expect(warnings).toEqual([expect.stringMatching(/last attempt.*connection refused/)]);
  });
});

test.each([
  ["no option", {}, 50_000],
  ["only attempts", { retry: { attempts: 3 } }, 50_000],
  ["a delay of 0", { retryDelayMs: 0 }, 0],
])("a worker with %s waits as its group or option says", async (_, options, delayMs) => {
  await simulate(cluster, async (sim) => {
    await addJobs(sim, 1);
    await using admin = new Admin(sim.clientOptions);
    await admin.alterGroupConfigs(topic, { "share.retry.backoff.ms": 50_000 });
    const timesMs: number[] = [];
    void workerOf(sim).run({
      ...options,
      eachMessage: () => timesMs.push(Date.now()) && failing(),
    });
    await sim.until(() => timesMs.length > 1);
    expect(Math.floor((timesMs[1]! - timesMs[0]!) / 500) * 500).toBe(delayMs);
  });
});
