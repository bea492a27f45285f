/** Long, hung and blocking handlers of a queue consumer, and what it reports, on virtual time. */
import { Readable } from "node:stream";
import { queryObjects } from "node:v8";
import { expect, test } from "vitest";
import {
  Admin,
  OttlaError,
  Producer,
  QueueAdmin,
  QueueConsumer,
  type QueueMessage,
} from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";

const topic = "jobs";
const small = { brokers: 1, topics: [{ name: topic, partitions: 1 }] };
const MINUTE_MS = 60_000;

async function workerOf(sim: Simulation, length: number, options: object = {}) {
  const jobs = Array.from({ length }, () => ({ value: "job" }));
  await new Producer(sim.clientOptions).sendBatch(topic, jobs);
  const group = { groupId: topic, topics: [topic], autoOffsetReset: "earliest" } as const;
  const queue = new QueueConsumer({ ...sim.clientOptions, ...group, ...options });
  const stalls: string[] = [];
  queue.on("error", ({ error, operation }) => operation === "stall" && stalls.push(String(error)));
  return { queue, stalls };
}

test("a job of 20 minutes is reported, and outlasts a close with default options", async () => {
  await simulate(small, async (sim) => {
    const { queue, stalls } = await workerOf(sim, 1);
    const signals: AbortSignal[] = [];
    let finish = (): void => undefined;
    const run = queue.run({
      eachMessage: ({ signal }) => {
        signals.push(signal);
        return new Promise<void>((resolve) => {
          finish = resolve;
        });
      },
    });
    await sim.until(() => signals.length > 0);
    await sim.skip(10 * MINUTE_MS);
    await sim.runFor(5_000);
    const slow = [expect.stringMatching(/offset 0 has run for longer than slowProcessingMs/)];
    expect(queue.status()).toMatchObject({ healthy: true, runningJobs: 1, warnings: slow });
    expect(stalls).toEqual(slow);
    void queue.close();
    await sim.skip(10 * MINUTE_MS);
    await sim.runFor(5_000);
    finish();
    await run;
    expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
    const { partitions } = await new QueueAdmin(sim.clientOptions).describe(topic);
    expect(partitions).toMatchObject([{ waiting: 0, active: 0 }]);
  });
});

test("a timeout gets the backoff, and hung handlers are reported and replaced up to a limit", async () => {
  await simulate(small, async (sim) => {
    const { queue, stalls } = await workerOf(sim, 3, { maxProcessingMs: 1_000 });
    const offsets: number[] = [];
    const finishers: ((value?: unknown) => void)[] = [];
    const run = queue.run({
      retry: { backoff: () => 60 * MINUTE_MS },
      eachMessage: ({ offset }) =>
        offsets.push(offset) && new Promise((finish) => finishers.push(finish)),
    });
    await sim.until(() => stalls.length === 2);
    expect(offsets).toEqual([0, 1]);
    expect(queue.status().problems).toEqual(Array(2).fill(expect.stringContaining("hangs")));
    finishers[0]?.();
    await sim.until(() => offsets.includes(2));
    await Promise.all([queue.close(), run]);
  });
});

test("jobs go back without an attempt if the handler before them blocked the event loop", async () => {
  await simulate(small, async (sim) => {
    const { environment } = sim.clientOptions;
    let blockedMs = 0;
    const monotonicMs = () => environment.clock.monotonicMs() + blockedMs;
    const clock = { monotonicMs, wallMs: () => environment.clock.wallMs() };
    const { queue } = await workerOf(sim, 3, { environment: { ...environment, clock } });
    const runs = new Map<number, number>();
    void queue.run({
      concurrency: 3,
      eachMessage: ({ deliveryCount }) => {
        runs.set(environment.clock.monotonicMs(), deliveryCount);
        blockedMs += 20_000;
      },
    });
    await sim.until(() => blockedMs === 60_000);
    expect([...runs.values()]).toEqual([1, 1, 1]);
  });
});

test("a pause shows in the status while it lasts", async () => {
  await simulate(small, async (sim) => {
    const { queue, stalls } = await workerOf(sim, 1);
    const queues = new QueueAdmin(sim.clientOptions);
    await new Promise((eachMessage) => void queue.run({ eachMessage }));
    await queues.pause(topic);
    await sim.until(() => /paused/.test(stalls.join()) && queue.status().healthy);
    expect(queue.status()).toMatchObject({ paused: true, warnings: ["queue jobs is paused"] });
    await queues.resume(topic);
    await sim.until(() => !queue.status().paused);
  });
});

test("the broker's diagnosis reaches the status and the events, and ends with its cause", async () => {
  await simulate(small, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    await admin.createTopics([{ name: "dead", configs: { "cleanup.policy": "compact" } }]);
    const { queue, stalls } = await workerOf(sim, 1, { deadLetterTopic: "dead" });
    void queue.run({ eachMessage: () => undefined });
    await sim.until(() => stalls.length > 0);
    expect(queue.status().warnings.join()).toContain("cleanup.policy");
    await admin.deleteTopics(["dead"]);
    await admin.createTopics([{ name: "dead" }], { ifNotExists: true });
    await sim.until(() => queue.status().warnings.length === 0);
  });
});

test("a refused release fails the attempt, although the handler returns", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 1);
    let runsCount = 0;
    void queue.run({
      eachMessage: ({ release }) => release({ delayMs: -1 }).catch(() => runsCount++),
    });
    await sim.until(() => runsCount === 2);
  });
});

test("decoding gets the run's backoff, and spends no attempt on an outage or a close", async () => {
  await simulate(small, async (sim) => {
    const errors = [new Error("bad"), new OttlaError("SCHEMA_REGISTRY_UNAVAILABLE", "down")];
    let callsCount = 0;
    const valueDeserializer = (_: unknown, { signal }: { signal: AbortSignal }) =>
      new Promise((_resolve, reject) => {
        const error = errors[callsCount++];
        if (error === undefined) signal.addEventListener("abort", () => reject(signal.reason));
        else reject(error);
      });
    const { queue } = await workerOf(sim, 1, { valueDeserializer });
    void queue.run({ retry: { backoff: () => 5_000 }, eachMessage: () => undefined });
    await sim.runFor(4_000);
    expect(callsCount).toBe(1);
    await sim.until(() => callsCount === 3);
    expect(queue.status().problems).toEqual(["jobs cannot be decoded: down"]);
    await queue.close();
    const next = new QueueConsumer({ ...sim.clientOptions, groupId: topic, topics: [topic] });
    expect((await next.messages().next()).value.deliveryCount).toBe(2);
  });
});

test("a slow registry that refuses the worker spends no attempt, also with maxProcessingMs", async () => {
  await simulate(small, async (sim) => {
    let callsCount = 0;
    const valueDeserializer = async () => {
      await sim.runFor(3_000);
      if (callsCount++ === 0) throw new OttlaError("SCHEMA_REGISTRY_REFUSED", "401");
    };
    const { queue } = await workerOf(sim, 1, { valueDeserializer, maxProcessingMs: 1_000 });
    const { value: job } = await queue.messages().next();
    expect([job.deliveryCount, job.signal.aborted]).toEqual([1, false]);
    await sim.runFor(1_100);
    expect(job.signal.aborted).toBe(true);
  });
});

test("a lock and an outcome outlast a long outage, and close waits for the broker", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 2);
    const messages = queue.messages();
    const [first, second] = [(await messages.next()).value, (await messages.next()).value];
    await sim.runFor(1_000);
    await sim.killBroker(1);
    const early = first.ack();
    await sim.runFor(45_000);
    const all = Promise.all([early, second.ack(), queue.close()]);
    await sim.runFor(7_000);
    await sim.startBroker(1);
    await all;
  });
});

test("jobs behind one that kills the process spend no attempt", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 3);
    let hasDied = false;
    const fragile = sim.process("fragile", ({ clientOptions }) => {
      const group = { groupId: topic, topics: [topic], autoOffsetReset: "earliest" } as const;
      const eachMessage = () => {
        if (!hasDied) fragile.crash({ downMs: MINUTE_MS });
        hasDied = true;
        return new Promise(() => undefined);
      };
      return new QueueConsumer({ ...clientOptions, ...group }).run({ concurrency: 3, eachMessage });
    });
    await sim.until(() => hasDied);
    const counts = [0, 0, 0];
    void queue.run({
      eachMessage: ({ deliveryCount, offset }) => counts.splice(offset, 1, deliveryCount),
    });
    await sim.until(() => !counts.includes(0));
    expect(counts).toEqual([2, 1, 1]);
  });
});

test("jobs that wait in isolation after a crash are reported", async () => {
  await simulate(small, async (sim) => {
    await workerOf(sim, 4);
    let startsCount = 0;
    const worker = sim.process("worker", ({ clientOptions }) => {
      const group = { groupId: topic, topics: [topic], autoOffsetReset: "earliest" } as const;
      return new QueueConsumer({ ...clientOptions, ...group }).run({
        concurrency: 4,
        retry: { attempts: 2 },
        eachMessage: () => new Promise(() => startsCount++),
      });
    });
    for (const count of [4, 8, 12, 16]) {
      await sim.until(() => startsCount === count);
      worker.crash({ downMs: 100 });
    }
    await sim.until(() => startsCount === 17);
    const { problems } = await new QueueAdmin(sim.clientOptions).describe(topic);
    expect(problems).toMatchObject([
      { reason: "jobs-isolated", message: expect.stringMatching(/^3 waiting/) },
    ]);
  });
});

test("a job outlasts a long outage during close", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 1);
    const signals: AbortSignal[] = [];
    void queue.run({ eachMessage: ({ signal }) => signals.push(signal) && sim.runFor(55_000) });
    await sim.until(() => signals.length > 0);
    const closed = queue.close();
    await sim.runFor(1_000);
    await sim.killBroker(1);
    await sim.runFor(45_000);
    await sim.startBroker(1);
    await closed;
    expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
    const { partitions } = await new QueueAdmin(sim.clientOptions).describe(topic);
    expect(partitions).toMatchObject([{ waiting: 0, active: 0 }]);
  });
});

test("a worker that is cut off aborts its job when the lock ends", async () => {
  await simulate(small, async (sim) => {
    await workerOf(sim, 1);
    const signals: AbortSignal[] = [];
    const worker = sim.process("worker", ({ clientOptions }) => {
      const group = { groupId: topic, topics: [topic], autoOffsetReset: "earliest" } as const;
      return new QueueConsumer({ ...clientOptions, ...group }).run({
        eachMessage: ({ signal }) => new Promise(() => signals.push(signal)),
      });
    });
    await sim.until(() => signals.length > 0);
    worker.isolate();
    await sim.runFor(30_000);
    expect(signals[0]?.aborted).toBe(false);
    await sim.runFor(10_100);
    expect(signals[0]?.aborted).toBe(true);
  });
});

test("a worker names a block that cost its locks, and keeps its concurrency", async () => {
  await simulate(small, async (sim) => {
    await workerOf(sim, 8);
    let queue: QueueConsumer | undefined;
    let startsCount = 0;
    const worker = sim.process("worker", ({ clientOptions }) => {
      const group = { groupId: topic, topics: [topic], autoOffsetReset: "earliest" } as const;
      queue = new QueueConsumer({ ...clientOptions, ...group });
      // A handler that returned at the thaw could finish its job before the next delivery starts.
      const eachMessage = ({ signal }) =>
        new Promise((done) => ++startsCount && signal.addEventListener("abort", done));
      return queue.run({ concurrency: 8, retry: { attempts: 1 }, eachMessage });
    });
    await sim.until(() => startsCount === 8);
    worker.freeze(48_000);
    await sim.runFor(56_000);
    expect(startsCount).toBe(16);
    expect(queue?.status().warnings.join()).toMatch(/blocked .* worker threads/);
  });
});

test("a close that handlers await ends when the other jobs have finished", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 3);
    let hasEnded = false;
    const eachMessage = async ({ offset }: { offset: number }) => {
      await sim.runFor(offset === 0 ? 40_000 : 1_000);
      if (offset > 0) await queue.close();
    };
    void queue.run({ concurrency: 3, eachMessage }).then(() => {
      hasEnded = true;
    });
    await sim.runFor(50_000);
    const { partitions } = await new QueueAdmin(sim.clientOptions).describe(topic);
    expect([hasEnded, partitions]).toMatchObject([true, [{ waiting: 2, active: 0 }]]);
  });
});

test.each([
  ["handler", 30 * MINUTE_MS],
  ["loop", 30_000],
])("close gives up a %s that hangs", async (reader, limitMs) => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 1);
    if (reader === "loop") await queue.messages().next();
    else await new Promise((begun) => void queue.run({ eachMessage: () => new Promise(begun) }));
    const closed = queue.close().then(() => true);
    await sim.skip(limitMs);
    expect(await Promise.race([closed, sim.runFor(10_000)])).toBe(true);
  });
});

async function* relayed<Item>(source: AsyncIterable<Item>): AsyncGenerator<Item> {
  for await (const item of source) yield item;
}

test("close gives up a job that awaits it in a loop over generators", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 2);
    const loop = async () => {
      for await (const { ack, offset } of relayed(relayed(queue)))
        await (offset === 0 ? ack() : queue.close());
      return true;
    };
    expect(await Promise.race([loop(), sim.runFor(45_000)])).toBe(true);
  });
});

test.each([
  ["the consumer", (queue: QueueConsumer) => queue],
  ["messages()", (queue: QueueConsumer) => queue.messages()],
  ["a generator", (queue: QueueConsumer) => relayed(queue)],
])("close waits for a long job of a loop over %s", async (_, source) => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 1);
    const signals: AbortSignal[] = [];
    void (async () => {
      for await (const { ack, signal } of source(queue)) {
        signals.push(signal);
        await sim.runFor(40_000);
        void ack();
      }
    })();
    await sim.until(() => signals.length > 0);
    await queue.close();
    expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
    const { partitions } = await new QueueAdmin(sim.clientOptions).describe(topic);
    expect(partitions).toMatchObject([{ waiting: 0, active: 0 }]);
  });
});

test.each([
  [undefined, [2, 2]],
  [MINUTE_MS, []],
  [1_000, [2, 2]],
])(
  "close with timeout %s repeats %j of the jobs beside an ended loop",
  async (timeoutMs, repeats) => {
    await simulate(small, async (sim) => {
      const { queue, stalls } = await workerOf(sim, 2);
      void (async () => {
        for await (const { ack } of queue) void sim.runFor(40_000).then(() => void ack());
      })();
      await sim.until(() => queue.status().runningJobs === 2);
      await queue.close({ timeoutMs });
      expect(/timeoutMs.* jobs beside a loop/.test(stalls.join())).toBe(timeoutMs !== 1_000);
      expect(await repeatsOfTwo(sim)).toEqual(repeats);
    });
  },
);

/** The delivery counts with which the next worker gets the first two jobs. */
async function repeatsOfTwo(sim: Simulation): Promise<number[]> {
  const { queue } = await workerOf(sim, 1);
  const counts: number[] = [];
  for await (const { deliveryCount, offset } of queue) {
    if (offset === 2) break;
    counts.push(deliveryCount);
  }
  return counts;
}

type Pool = (queue: QueueConsumer, job: (message: QueueMessage) => Promise<void>) => Promise<void>;

const PATIENT = { timeoutMs: 30 * MINUTE_MS };

const pools = {
  "calls next concurrently": async (queue, job) => {
    const iterator = queue[Symbol.asyncIterator]();
    for (const { value } of await Promise.all([iterator.next(), iterator.next()])) void job(value);
    void iterator.next();
    void queue.close(PATIENT);
  },
  "shares an iterator": (queue, job) =>
    new Promise((begun) => {
      const iterator = queue.messages();
      const loop = async () => {
        for await (const message of iterator) {
          if (message.offset === 1) begun();
          await job(message);
        }
      };
      void Promise.all([loop(), loop(), loop()]);
    }),
  "shares an iterator that a signal ends": async (queue, job) => {
    const stop = new AbortController();
    const iterator = queue.messages({ signal: stop.signal });
    const loop = async () => {
      for await (const message of iterator) {
        if (message.offset === 1) stop.abort();
        await job(message);
      }
    };
    await expect(Promise.all([loop(), loop(), loop()])).rejects.toThrow();
  },
  "drops its iterator": async (queue, job) => {
    const iterator = queue[Symbol.asyncIterator]();
    void job((await iterator.next()).value);
    void job((await iterator.next()).value);
  },
  "returns its iterator": async (queue, job) => {
    const iterator = queue[Symbol.asyncIterator]();
    void job((await iterator.next()).value);
    void job((await iterator.next()).value);
    await iterator.return?.();
  },
  "calls next by hand": async (queue, job) => {
    const iterator = queue.messages();
    void job((await iterator.next()).value);
    void job((await iterator.next()).value);
    void iterator.next();
  },
  "is ended by its signal": async (queue, job) => {
    const stop = new AbortController();
    const loop = async () => {
      for await (const message of queue.messages({ signal: stop.signal })) {
        void job(message);
        if (message.offset === 1) stop.abort();
      }
    };
    await expect(loop()).rejects.toMatchObject({ code: "ABORTED" });
  },
  "breaks during close": async (queue, job) => {
    for await (const message of queue) {
      void job(message);
      if (message.offset === 0) continue;
      void queue.close(PATIENT);
      break;
    }
  },
  "awaits close in its body": async (queue, job) => {
    for await (const message of queue) {
      if (message.offset === 0) void job(message);
      else {
        void queue.close(PATIENT);
        await queue.close();
      }
    }
  },
  "starts a job and awaits close": async (queue, job) => {
    for await (const message of queue) {
      void job(message);
      if (message.offset === 1) await queue.close(PATIENT);
    }
  },
  "was left before close": async (queue) => {
    for await (const { offset } of queue) if (offset === 1) break;
  },
} satisfies Record<string, Pool>;

test.each([
  ["calls next concurrently", [40_000, 35_000], []],
  ["shares an iterator", [40_000, 35_000], []],
  ["shares an iterator that a signal ends", [40_000, 35_000], []],
  ["drops its iterator", [5_000, 70_000], [2]],
  ["drops its iterator", [70_000, 70_000], [1, 1]],
  ["returns its iterator", [5_000, 8_000], []],
  ["calls next by hand", [5_000, 40_000], [2]],
  ["is ended by its signal", [5_000, 40_000], [2]],
  ["breaks during close", [35_000, 40_000], []],
  ["awaits close in its body", [40_000], [1]],
  ["starts a job and awaits close", [45_000, 35_000], []],
  ["was left before close", [], [2, 2]],
] as const)(
  "close of a pool that %s, with jobs of %j ms, repeats %j",
  async (name, jobsMs, repeats) => {
    await simulate(small, async (sim) => {
      const { queue, stalls } = await workerOf(sim, 2);
      await pools[name](queue, ({ ack, offset }) =>
        sim.runFor(jobsMs[offset]!).then(() => void ack()),
      );
      await queue.close();
      expect(await repeatsOfTwo(sim)).toEqual(repeats);
      expect(stalls.join()).toMatch(/must settle every message/);
    });
  },
);

test.each([
  ["ends", [2, 2]],
  ["breaks", [2, 2]],
  ["breaks at its first message", [2, 1]],
  ["awaits close", [1, 1]],
])(
  "an unsettled batch whose loop %s holds close for 30 s, and repeats %j",
  async (how, repeats) => {
    await simulate(small, async (sim) => {
      const { queue } = await workerOf(sim, 2);
      let isFull = false;
      void (async () => {
        for await (const { offset } of queue) {
          isFull = offset === 1 || how.includes("first");
          if (!isFull) continue;
          await (how === "awaits close" ? queue.close() : sim.runFor(2_000));
          if (how !== "ends") break;
        }
      })();
      await sim.until(() => isFull);
      expect(await Promise.race([queue.close().then(() => true), sim.runFor(32_000)])).toBe(true);
      expect(await repeatsOfTwo(sim)).toEqual(repeats);
    });
  },
);

test.each([
  ["alone", 1, [1, 2, 3, 4, 5]],
  ["after it calls close", 1, [1, 2, 3, 4, 5]],
])("a message whose loop throws %s reaches its limit", async (how, size, expected) => {
  await simulate(small, async (sim) => {
    const counts: number[] = [];
    const work = async () => {
      await using queue = (await workerOf(sim, size)).queue;
      const batch: QueueMessage[] = [];
      for await (const message of queue)
        if (batch.push(message) === size) {
          const poison = batch.find(({ offset }) => offset === 0);
          if (poison === undefined) return;
          counts.push(poison.deliveryCount);
          if (how.includes("close")) void queue.close({ timeoutMs: 1_000 });
          throw new Error("poison");
        }
    };
    for (const _ of expected) await expect(work()).rejects.toThrow("poison");
    await work();
    expect(counts).toEqual(expected);
  });
});

/** Sets the group's limit of attempts, which a loop cannot do. */
async function limitAttempts(sim: Simulation, attempts: number): Promise<void> {
  const { queue } = await workerOf(sim, 0);
  void queue.run({ retry: { attempts }, eachMessage: () => undefined });
  await sim.runFor(3_000);
  await queue.close();
}

test("a break does not give up a message that has only one attempt", async () => {
  await simulate(small, async (sim) => {
    await limitAttempts(sim, 1);
    const { queue } = await workerOf(sim, 2);
    for await (const _message of queue) break;
    await queue.close();
    expect(await repeatsOfTwo(sim)).toEqual([1, 1]);
  });
});

test.each([undefined, 5_000])(
  "a job that throws in a stream is given up, with timeout %s",
  async (timeoutMs) => {
    await simulate(small, async (sim) => {
      await limitAttempts(sim, 1);
      await workerOf(sim, 2);
      const offsets: number[] = [];
      const job = async ({ ack, offset }: QueueMessage) => {
        offsets.push(offset);
        await sim.runFor(1_000 * (offset + 1));
        if (offset === 0) throw new Error("poison");
        void ack();
      };
      for (let boot = 0; boot < 2; boot++) {
        const { queue } = await workerOf(sim, 0);
        await expect(Readable.from(queue).forEach(job, { concurrency: 4 })).rejects.toThrow(
          "poison",
        );
        await queue.close({ timeoutMs });
      }
      expect([offsets, await repeatsOfTwo(sim)]).toEqual([[0, 1, 0], []]);
    });
  },
);

/** It does not call the iterator's `return` after an error. */
async function* batchesOf(queue: QueueConsumer) {
  const iterator = queue[Symbol.asyncIterator]();
  const batch: QueueMessage[] = [];
  for (let next = await iterator.next(); !next.done; next = await iterator.next())
    if (batch.push(next.value) === 3) yield batch.splice(0);
  yield batch;
}

test.each([
  ["throws", 1, [0]],
  ["throws", 5, [0]],
  ["throws", 5, [1, 3, 5, 8]],
  ["drops its iterator", 5, [1, 4]],
  ["dies", 5, [1]],
])("a batch that %s, with %i attempts, gives up only %j", async (how, attempts, bad) => {
  await simulate({ ...small, maxVirtualMs: 60 * MINUTE_MS }, async (sim) => {
    await limitAttempts(sim, attempts);
    await workerOf(sim, 12);
    const saved = new Set<number>();
    const save = (batch: QueueMessage[]) => {
      if (batch.some(({ offset }) => bad.includes(offset))) throw new Error("poison");
      for (const { ack, offset } of batch) if (saved.add(offset)) void ack().catch(String);
    };
    const work = async (queue: QueueConsumer) => {
      const batch: QueueMessage[] = [];
      if (how.includes("drops")) for await (const each of batchesOf(queue)) save(each);
      else for await (const message of queue) if (batch.push(message) === 3) save(batch.splice(0));
    };
    const worker = sim.process("worker", async ({ clientOptions }) => {
      for (;;) {
        const queue = new QueueConsumer({ ...clientOptions, groupId: topic, topics: [topic] });
        await work(queue).catch(String);
        if (how === "dies") return worker.crash({ downMs: 100 });
        await queue.close({ timeoutMs: 100 });
      }
    });
    const admin = new Admin(sim.clientOptions);
    const producer = new Producer(sim.clientOptions);
    const startOffset = async () => (await admin.listShareGroupOffsets(topic))[0]?.startOffset ?? 0;
    while ((await startOffset()) < 12) {
      await producer.sendBatch(topic, [{ value: "" }, { value: "" }]);
      await sim.runFor(5_000);
    }
    const finished = Array.from({ length: await startOffset() }, (_, offset) => offset);
    expect(finished.filter((offset) => !saved.has(offset))).toEqual(bad);
  });
});

test("the slow jobs of a full pool outlast more deploys than they have attempts", async () => {
  await simulate(small, async (sim) => {
    await limitAttempts(sim, 1);
    await workerOf(sim, 2);
    for (let deploy = 0; deploy < 3; deploy++) {
      const { queue } = await workerOf(sim, 0);
      await pools["drops its iterator"](queue, async () => undefined);
      await queue.close({ timeoutMs: 100 });
    }
    const { queue } = await workerOf(sim, 0);
    const counts: number[] = [];
    void queue.run({ eachMessage: ({ deliveryCount }) => counts.push(deliveryCount) });
    await sim.until(() => counts.length === 2);
    expect(counts).toEqual([1, 1]);
  });
});

/** Two loops feed one batch, which ends after `waitMs`. Returns the offsets that it had. */
async function leaveUnsettled(sim: Simulation, waitMs: number): Promise<number[]> {
  const { queue } = await workerOf(sim, 0);
  const offsets: number[] = [];
  const ended = sim.runFor(waitMs);
  const loop = async () => {
    for await (const { offset } of queue) {
      offsets.push(offset);
      return await ended;
    }
  };
  void Promise.all([loop(), loop()]);
  await ended;
  await queue.close({ timeoutMs: 100 });
  return offsets.sort((left, right) => left - right);
}

test("loops that feed one batch keep its messages apart, across leader changes and restarts", async () => {
  await simulate({ ...small, brokers: 3 }, async (sim) => {
    await workerOf(sim, 2);
    const admin = new QueueAdmin(sim.clientOptions);
    const isReady = () =>
      admin.describe(topic).then(
        ({ partitions }) => partitions[0]?.waiting === 2,
        () => false,
      );
    for (let round = 0; round < 3; round++) {
      expect(await leaveUnsettled(sim, 3_000)).toEqual([0, 1]);
      const ids = round === 1 ? [1, 2, 3] : [sim.leaderOf(topic)];
      for (const id of ids) await sim.killBroker(id);
      if (ids.length === 1) await sim.until(isReady);
      await Promise.all(ids.map((id) => sim.startBroker(id)));
      await sim.until(isReady);
    }
    expect(await leaveUnsettled(sim, 3_000)).toHaveLength(1);
  });
});

test("a batch that cannot fill is explained, and keeps no memory for the messages that stay out", async () => {
  await simulate({ ...small, checkDeterminism: false }, async (sim) => {
    const length = 50;
    await workerOf(sim, length);
    const fill = async (): Promise<void> => {
      const { queue } = await workerOf(sim, 0);
      const batch: QueueMessage[] = [];
      for await (const message of queue) if (batch.push(message) === length) break;
      await queue.close();
    };
    for (let round = 0; round < 5; round++) await fill();
    void fill();
    await sim.runFor(10_000);
    const promisesCount = queryObjects(Promise, { format: "count" });
    await sim.runFor(2 * MINUTE_MS);
    expect(queryObjects(Promise, { format: "count" }) - promisesCount).toBeLessThan(2 * length);
    const { problems } = await new QueueAdmin(sim.clientOptions).describe(topic);
    expect(problems).toMatchObject([
      {
        reason: "job-held-long",
        message: expect.stringContaining("left 50 jobs unsettled"),
        remedy: expect.stringContaining("save partial batches"),
      },
    ]);
  });
});

test("a hung job lets failed ones run on a quiet queue, and takes no blame for them", async () => {
  await simulate(small, async (sim) => {
    await workerOf(sim, 1);
    const take = async (count: number): Promise<number[]> => {
      const { queue } = await workerOf(sim, 0);
      const iterator = queue.messages();
      const offsets: number[] = [];
      while (offsets.length < count) offsets.push((await iterator.next()).value.offset);
      await queue.close({ timeoutMs: 100 });
      return offsets;
    };
    for (let round = 0; round < 7; round++) await take(1);
    const admin = new QueueAdmin(sim.clientOptions);
    await workerOf(sim, 1);
    for (let round = 0; round < 4; round++) {
      // Once neither job is delayed, the hung one comes first.
      await sim.until(async () => (await admin.describe(topic)).partitions[0]?.waiting === 2);
      expect(await take(2)).toEqual([0, 1]);
    }
  });
});

test("a postponement resets the count of unsettled deliveries", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 2);
    for (let round = 0; round < 3; round++) await leaveUnsettled(sim, 1_000);
    let count = 0;
    for await (const { postpone } of queue) {
      await postpone({ delayMs: 1_000 });
      if (++count === 2) break;
    }
    expect(await leaveUnsettled(sim, 3_000)).toEqual([0, 1]);
  });
});

test("a pool fills again after deploys, and spends no attempt while it is kept from that", async () => {
  await simulate(small, async (sim) => {
    await limitAttempts(sim, 1);
    await workerOf(sim, 4);
    const deploy = async (finishes: boolean): Promise<number[]> => {
      const { queue, stalls } = await workerOf(sim, 0);
      const iterator = queue[Symbol.asyncIterator]();
      const held: QueueMessage[] = [];
      for (let slot = 0; slot < 4; slot++)
        void iterator.next().then(({ done, value }) => done || held.push(value));
      const sizes: number[] = [];
      for (let round = 0; round < (finishes ? 3 : 1); round++) {
        await sim.until(() => held.length > 0);
        await sim.runFor(7_000);
        sizes.push(held.length);
        if (finishes) for (const { ack } of held.splice(0)) void ack();
      }
      if (finishes) expect(stalls).toContainEqual(expect.stringMatching(/kept apart/));
      await queue.close({ timeoutMs: 100 });
      return sizes;
    };
    for (const size of [4, 4, 4, 4, 4, 1]) expect(await deploy(false)).toEqual([size]);
    expect(await deploy(true)).toEqual([1, 2, 1]);
  });
});

test("a batch that a signal ends spends an attempt if it is not settled", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 2);
    const window = new AbortController();
    const collect = async () => {
      for await (const { offset } of queue.messages({ signal: window.signal }))
        if (offset === 1) window.abort();
    };
    await expect(collect()).rejects.toThrow();
    await queue.close();
    expect(await repeatsOfTwo(sim)).toEqual([2, 2]);
  });
});

test("a loop can save its partial batch after a body that outlasts 30 s of close", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 2);
    const batch: QueueMessage[] = [];
    void sim.until(() => batch.length === 2).then(() => queue.close());
    for await (const message of queue) if (batch.push(message) === 2) await sim.runFor(40_000);
    await sim.runFor(2_000);
    for (const { ack } of batch) void ack();
    await queue.close();
    expect(await repeatsOfTwo(sim)).toEqual([]);
  });
});

test("a batch loop saves its partial batch at a deploy", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 103);
    const sizes: number[] = [];
    void sim.runFor(10_000).then(() => void queue.close());
    const saveAndAck = async (batch: QueueMessage[]) => {
      sizes.push(batch.length);
      await sim.runFor(1_000);
      for (const { ack } of batch) void ack();
    };
    const batch: QueueMessage[] = [];
    for await (const message of queue)
      if (batch.push(message) === 100) await saveAndAck(batch.splice(0));
    await saveAndAck(batch);
    await queue.close();
    const { partitions } = await new QueueAdmin(sim.clientOptions).describe(topic);
    expect([sizes, partitions]).toMatchObject([[100, 3], [{ waiting: 0, active: 0 }]]);
  });
});

test("a handler that gives up awaiting close aborts no other job", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 2);
    const eachMessage = async ({ offset }: QueueMessage) => {
      await (offset === 0 ? sim.runFor(40_000) : Promise.race([queue.close(), sim.runFor(1_000)]));
    };
    await queue.run({ concurrency: 2, eachMessage });
    expect(await repeatsOfTwo(sim)).toEqual([]);
  });
});

/** Three handlers await one call of `shutdown`. */
function runSharing(queue: QueueConsumer, sim: Simulation, shutdown: () => Promise<void>) {
  let closing: Promise<void> | undefined;
  const eachMessage = async ({ offset }: { offset: number }) => {
    await sim.until(() =>
      offset === 0 ? queue.status().runningJobs === 3 : closing !== undefined,
    );
    closing ??= shutdown();
    await closing;
  };
  return queue.run({ concurrency: 3, eachMessage });
}

test.each(
  Object.entries({
    "a loop awaits it": async (queue: QueueConsumer) => {
      for await (const _ of queue) await queue.close();
    },
    "a loop has left its message behind": async (queue: QueueConsumer) => {
      for await (const _ of queue) {
        void queue.close();
        break;
      }
      await queue.close().finally(() => undefined);
    },
    "handlers share its promise": (queue: QueueConsumer, sim: Simulation) =>
      runSharing(queue, sim, () => queue.close()),
    "handlers share a promise around it": (queue: QueueConsumer, sim: Simulation) =>
      runSharing(queue, sim, async () => void (await queue.close())),
  }),
)("close ends after 30 s if %s", async (_, work) => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 3);
    expect(await Promise.race([work(queue, sim).then(() => true), sim.runFor(40_000)])).toBe(true);
  });
});

test("a job that stops because its only broker hangs spends no attempt", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 1);
    const counts: number[] = [];
    void queue.run({
      retry: { attempts: 1 },
      eachMessage: ({ deliveryCount, signal }) =>
        counts.push(deliveryCount) &&
        new Promise((_, reject) => signal.addEventListener("abort", reject)),
    });
    await sim.until(() => counts.length > 0);
    sim.freezeBroker(1);
    await sim.runFor(45_000);
    sim.thawBroker(1);
    await sim.until(() => counts.length > 1);
    expect(counts).toEqual([1, 1]);
  });
});

test("a close that another queue's handler awaits lets a long job finish", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 1);
    const signals: AbortSignal[] = [];
    const run = queue.run({
      eachMessage: ({ signal }) => signals.push(signal) && sim.runFor(35_000),
    });
    await sim.until(() => signals.length > 0);
    const { queue: other } = await workerOf(sim, 0, { groupId: "other" });
    void other.run({ eachMessage: () => queue.close() });
    await run;
    expect(signals[0]?.aborted).toBe(false);
  });
});

test("close does not spend its timeout on the outcome of a deleted topic", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 1);
    const { value: job } = await queue.messages().next();
    const closed = queue.close({ timeoutMs: 10 * MINUTE_MS }).then(() => true);
    await new Admin(sim.clientOptions).deleteTopics([topic]);
    await sim.runFor(2_000);
    void job.ack();
    expect(await Promise.race([closed, sim.runFor(40_000)])).toBe(true);
  });
});

test("one kill of a busy worker isolates none of its short jobs", async () => {
  await simulate(small, async (sim) => {
    await workerOf(sim, 8);
    let startsCount = 0;
    const worker = sim.process("worker", ({ clientOptions }) => {
      const group = { groupId: topic, topics: [topic], autoOffsetReset: "earliest" } as const;
      return new QueueConsumer({ ...clientOptions, ...group }).run({
        concurrency: 8,
        retry: { attempts: 1 },
        eachMessage: () => new Promise(() => startsCount++),
      });
    });
    await sim.until(() => startsCount === 8);
    await sim.runFor(500);
    worker.crash({ downMs: 100 });
    await sim.runFor(3_000);
    expect(startsCount).toBe(16);
  });
});

test("an isolated job takes no blame for a job that began before it", async () => {
  await simulate(small, async (sim) => {
    await workerOf(sim, 1);
    const started: number[] = [];
    const start = (name: string, concurrency: number) =>
      sim.process(name, ({ clientOptions }) => {
        const group = { groupId: topic, topics: [topic], autoOffsetReset: "earliest" } as const;
        return new QueueConsumer({ ...clientOptions, ...group }).run({
          concurrency,
          retry: { attempts: 1 },
          eachMessage: ({ offset }) => new Promise(() => started.push(offset)),
        });
      });
    const first = start("first", 1);
    for (let death = 0; death < 3; death++) {
      await sim.until(() => started.length === 1);
      first.crash({ downMs: 100 });
      started.length = 0;
    }
    await sim.until(() => started.length === 1);
    await workerOf(sim, 1);
    const second = start("second", 2);
    await sim.until(() => started.length === 2);
    first.crash({ downMs: MINUTE_MS });
    await sim.runFor(500);
    second.crash({ downMs: 100 });
    started.length = 0;
    await sim.until(() => started.length === 2);
    expect(started).toEqual([0, 1]);
  });
});

test("jobs that ran beside a crashing one keep their other attempts", async () => {
  await simulate(small, async (sim) => {
    await (await workerOf(sim, 4)).queue.close();
    const failures = new Map<number, number>();
    const done: number[] = [];
    let crashesCount = 0;
    const worker = sim.process("worker", ({ clientOptions }) => {
      const group = { groupId: topic, topics: [topic], autoOffsetReset: "earliest" } as const;
      return new QueueConsumer({ ...clientOptions, ...group }).run({
        concurrency: 4,
        retry: { backoffMs: 10 },
        eachMessage: async ({ offset }) => {
          await new Promise((resolve) => setTimeout(resolve, offset === 0 ? 200 : 400));
          if (offset === 0) {
            crashesCount++;
            return worker.crash({ downMs: 100 });
          }
          failures.set(offset, (failures.get(offset) ?? 0) + 1);
          if (failures.get(offset) <= 3) throw new Error("the service is unavailable");
          done.push(offset);
        },
      });
    });
    await sim.until(() => done.length === 3);
    expect(crashesCount).toBe(5);
  });
});

test("a job that only starts a shutdown gets twice the time after each cut, and an error", async () => {
  await simulate(small, async (sim) => {
    const outcomes: string[] = [];
    const errors: string[] = [];
    for (const jobsCount of [1, 0]) {
      const { queue } = await workerOf(sim, jobsCount);
      queue.on("error", ({ error }) => errors.push(error.message));
      const shutdown = async () => await queue.close();
      await queue.run({
        eachMessage: async ({ signal }) => {
          void shutdown();
          await new Promise((resolve) => setTimeout(resolve, 45_000));
          outcomes.push(signal.aborted ? "cut" : "done");
        },
      });
    }
    expect(outcomes).toEqual(["cut", "done"]);
    expect(errors.filter((text) => text.includes("has cut a running job"))).toHaveLength(1);
  });
});

test.each(["awaits a stored close()", "hangs after its ack"])(
  "close does not wait until its usual deadline for a handler that %s",
  async (what) => {
    await simulate(small, async (sim) => {
      const hangs = what === "hangs after its ack";
      const { queue } = await workerOf(sim, 1, hangs ? { maxProcessingMs: 10_000 } : {});
      let closing: Promise<void> | undefined;
      let hasStarted = false;
      let isClosed = false;
      void queue.run({
        eachMessage: async ({ ack }) => {
          hasStarted = true;
          if (hangs) await ack().then(() => new Promise(() => undefined));
          await new Promise((resolve) => setTimeout(resolve, 1_000));
          await closing;
        },
      });
      await sim.until(() => hasStarted);
      closing = queue.close();
      expect(closing).toBeInstanceOf(Promise);
      void closing.then(() => (isClosed = true));
      await sim.runFor(40_000);
      expect(isClosed).toBe(true);
    });
  },
);

test("a worker that crashes eight times for no job's fault gives up only one job", async () => {
  await simulate(small, async (sim) => {
    await (await workerOf(sim, 6)).queue.close();
    const done = new Set<number>();
    let crashesCount = 0;
    const worker = sim.process("worker", ({ clientOptions }) => {
      const group = { groupId: topic, topics: [topic], autoOffsetReset: "earliest" } as const;
      if (crashesCount++ < 8) setTimeout(() => worker.crash({ downMs: 100 }), 3_000);
      return new QueueConsumer({ ...clientOptions, ...group }).run({
        concurrency: 8,
        eachMessage: async ({ offset }) => {
          await new Promise((resolve) => setTimeout(resolve, 5_000));
          done.add(offset);
        },
      });
    });
    await sim.runFor(MINUTE_MS);
    expect(done.size).toBe(5);
  });
});
