/** Long, hung and blocking handlers of a queue consumer, and what it reports, on virtual time. */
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
      { reason: "jobs-failing", message: expect.stringContaining("disconnected") },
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
  [undefined, [1, 1]],
  [MINUTE_MS, []],
  [1_000, [1, 1]],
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
      expect(/timeoutMs.* sets the wait/.test(stalls.join())).toBe(timeoutMs !== 1_000);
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
  ["returns its iterator", [5_000, 8_000], []],
  ["calls next by hand", [5_000, 40_000], [1]],
  ["is ended by its signal", [5_000, 40_000], [1]],
  ["breaks during close", [35_000, 40_000], []],
  ["starts a job and awaits close", [45_000, 35_000], []],
  ["was left before close", [], [1, 1]],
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
        retry: { attempts: 5, backoffMs: 10 },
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

test("close does not wait past maxProcessingMs for a handler that hangs after its ack", async () => {
  await simulate(small, async (sim) => {
    const { queue } = await workerOf(sim, 1, { maxProcessingMs: 10_000 });
    await new Promise((begun) => {
      void queue.run({ eachMessage: ({ ack }) => ack().then(() => new Promise(begun)) });
    });
    expect(await Promise.race([queue.close().then(() => true), sim.runFor(40_000)])).toBe(true);
  });
});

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
        retry: { attempts: 5 },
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
