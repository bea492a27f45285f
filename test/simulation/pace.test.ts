/** Every loop lets the event loop turn between calls of a handler that blocks, and stops at `close`. */
import { describe, expect, test } from "vitest";
import { Consumer, Producer, QueueConsumer } from "../../src/client/index.ts";
import { simulate } from "../../src/simulation/index.ts";
import { codecs, Streams, Topology, topic } from "../../src/streams/index.ts";

const COUNT = 120;
const CALL_MS = 20;
const small = {
  brokers: 1,
  topics: [{ name: "in", partitions: 4 }, "out"],
  checkDeterminism: false,
};
const group = { groupId: "g", autoOffsetReset: "earliest" } as const;
const onError = ({ error }) => Promise.reject(error);

const consuming = (start) => (options, call) => {
  const consumer = new Consumer({ ...options, ...group });
  void consumer.subscribe({ topics: ["in"] }).then(() => start(consumer, call, options));
  return consumer;
};
const working = (start) => (options, call) => {
  const queue = new QueueConsumer({ ...options, ...group, topics: ["in"], prefetch: 30 });
  void start(queue, call);
  return queue;
};
const streaming = (step) => (options, call) => {
  const topology = new Topology();
  step(topology.stream(topic("in", { key: codecs.string, value: codecs.string })), call).to(
    topic("out", { key: codecs.string, value: codecs.string }),
  );
  const app = new Streams(topology, { ...options, applicationId: "g", stateDir: "/state" });
  void app.run();
  return app;
};

const LOOPS = {
  "a consumer's loop": consuming(async (consumer, call) => {
    for await (const _ of consumer) call();
  }),
  "a loop over batches": consuming(async (consumer, call) => {
    for await (const _ of consumer.batches({ maxMessages: 1 })) call();
  }),
  run: consuming((consumer, eachMessage) => consumer.run({ eachMessage, onError })),
  "a concurrent run": consuming((consumer, eachMessage) =>
    consumer.run({ eachMessage, onError, partitionsConsumedConcurrently: 4 }),
  ),
  "a run by key": consuming((consumer, eachMessage) =>
    consumer.run({ eachMessage, onError, orderBy: "key", concurrency: 16 }),
  ),
  transform: consuming((consumer, eachMessage, options) =>
    consumer.transform({
      producer: new Producer({ ...options, transactionalId: "t" }),
      eachMessage,
    }),
  ),
  "a worker": working((queue, eachMessage) => queue.run({ eachMessage, concurrency: 16 })),
  "a worker of batches": working((queue, eachBatch) =>
    queue.run({ eachBatch, maxMessages: 1, concurrency: 4 }),
  ),
  "a worker's loop": working(async (queue, call) => {
    for await (const { ack } of queue) {
      call();
      void ack();
    }
  }),
};

/** Returns the number of calls, and the most of them that ran without a turn of the event loop. */
async function measure(start, closesAt = COUNT) {
  const counts = { calls: 0, inOneTurn: 0 };
  await simulate(small, async (sim) => {
    const records = Array.from({ length: COUNT }, (_, at) => ({ key: `${at}`, value: "x" }));
    await new Producer(sim.clientOptions).sendBatch("in", records);
    const { environment } = sim.clientOptions;
    const monotonicMs = () => environment.clock.monotonicMs() + CALL_MS * counts.calls;
    const clock = { monotonicMs, wallMs: () => environment.clock.wallMs() };
    let inThisTurn = 0;
    let closed: Promise<void> | undefined;
    const timers = {
      after: (ms, callback) => environment.timers.after(ms, callback),
      every: (ms, callback) => environment.timers.every(ms, callback),
      sleep: (ms, signal) => environment.timers.sleep(ms, signal),
      yield: () =>
        environment.timers.yield().then(() => {
          inThisTurn = 0;
        }),
    };
    const counted = { ...environment, clock, timers };
    const client = start({ ...sim.clientOptions, environment: counted }, () => {
      if (inThisTurn === 0) void timers.yield();
      counts.inOneTurn = Math.max(counts.inOneTurn, ++inThisTurn);
      if (++counts.calls === closesAt) closed = client.close();
      return "x";
    });
    await sim.until(() => closed !== undefined);
    await closed;
  });
  return counts;
}

describe.each(Object.entries(LOOPS))("%s", (name, start) => {
  test("lets the event loop turn after a long call", async () => {
    // The budget of a worker's loop starts after a job for which it had to wait.
    const inOneTurn = name === "a worker's loop" ? 2 : 1;
    expect(await measure(start)).toEqual({ calls: COUNT, inOneTurn });
  });

  // A batch counts as started once it is being collected.
  const most = name === "a worker of batches" ? 8 : 5;
  test("starts nothing after close", async () => {
    expect((await measure(start, 5)).calls).toBeLessThanOrEqual(most);
  });
});

test.each([
  ["map", 8],
  ["mapAsync", 1],
])("a stream's %s makes at most %i long calls in a turn", async (method, most) => {
  const { calls, inOneTurn } = await measure(streaming((input, call) => input[method](call)));
  expect(calls).toBe(COUNT);
  expect(inOneTurn).toBeLessThanOrEqual(most);
});

test.each([
  ["a consumer's", consuming],
  ["a worker's", working],
])("%s loop that is pausing ends at close, before any timer", async (_name, starting) => {
  await simulate(small, async (sim) => {
    await new Producer(sim.clientOptions).sendBatch("in", Array(COUNT).fill({ value: "x" }));
    const { environment } = sim.clientOptions;
    const events: string[] = [];
    let blockedMs = 0;
    const monotonicMs = () => environment.clock.monotonicMs() + blockedMs;
    const clock = { monotonicMs, wallMs: () => environment.clock.wallMs() };
    starting(async (client) => {
      let count = 0;
      for await (const message of client) {
        void message.ack?.();
        if (++count !== 5) continue;
        blockedMs = 1_000;
        environment.timers.after(5, () => void client.close());
        environment.timers.after(10, () => events.push("timer"));
      }
      events.push("end");
    })({ ...sim.clientOptions, environment: { ...environment, clock } }, undefined);
    await sim.until(() => events.length === 2);
    expect(events).toEqual(["end", "timer"]);
  });
});
