import { describe, expect, test } from "vitest";
import { Consumer, Producer, QueueConsumer } from "../../src/client/index.ts";
import { compareText } from "../../src/core/base/text.ts";
import type { KeyValueStores } from "../../src/ports/key-value-store.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";

const topic = "orders";
const HOUR_MS = 3_600_000;
const small = { brokers: 1, topics: [topic] };
const valuesOf = async (sim: Simulation) =>
  (await sim.records(topic)).map(({ value }) => String(value));

test("records survive each scripted fault of their leader", async () => {
  await simulate({ topics: [topic] }, async (sim) => {
    const producer = new Producer(sim.clientOptions);
    const faults: Record<string, (id: number) => unknown> = {
      kill: (id) => sim.killBroker(id, { powerLoss: true }),
      stop: (id) => sim.stopBroker(id).then(() => sim.wipeBroker(id)),
      freeze: sim.freezeBroker,
      isolate: sim.isolate,
    };
    for (const [value, fault] of Object.entries(faults)) {
      const leader = sim.leaderOf(topic);
      await fault(leader);
      await producer.send({ topic, value });
      expect(sim.leaderOf(topic)).not.toBe(leader);
      if (!sim.isRunning(leader)) await sim.startBroker(leader);
      await sim.heal();
    }
    expect(await valuesOf(sim)).toEqual(Object.keys(faults));
  });
});

test("a lost response duplicates only a send without idempotence, and aborted records stay hidden", async () => {
  await simulate(small, async (sim) => {
    expect(await valuesOf(sim)).toEqual([]);
    for (const enableIdempotence of [true, false]) {
      sim.loseNextResponse();
      await new Producer({ ...sim.clientOptions, enableIdempotence }).send({
        topic,
        value: `${enableIdempotence}`,
      });
    }
    const aborted = new Producer({ ...sim.clientOptions, transactionalId: "t" }).transaction(
      async (tx) => {
        await tx.send({ topic, value: "aborted" });
        throw new Error("no");
      },
    );
    await expect(aborted).rejects.toThrow("no");
    expect(await valuesOf(sim)).toEqual(["true", "false", "false"]);
  });
});

describe("a process", () => {
  test("loses its timers in a crash, keeps them in a freeze, and stays down after a stop", async () => {
    await simulate(small, async (sim) => {
      const seen: string[] = [];
      const seenIn = (ms: number) =>
        sim.runFor(ms).then(() => seen.splice(0).sort(compareText).join());
      const app = sim.process(
        "app",
        async ({ name, signal }) => {
          setTimeout(() => seen.push(name), 100);
          await new Promise((resolve) => signal.addEventListener("abort", resolve));
          seen.push("closed");
        },
        { instances: 2 },
      );
      await sim.runFor(50);
      app.crash({ instance: 0, downMs: 500 });
      app.freeze(200, { instance: 1 });
      expect([await seenIn(190), await seenIn(20), await seenIn(400)]).toEqual([
        "",
        "app-1",
        "app-0",
      ]);
      await app.stop();
      await sim.heal();
      expect(await seenIn(2_000)).toBe("closed,closed");
      app.start({ instance: 1 });
      expect(await seenIn(200)).toBe("app-1");
    });
  });

  test("keeps its disk until it is wiped", async () => {
    await simulate(small, async (sim) => {
      const key = Uint8Array.of(1);
      const found: boolean[] = [];
      const app = sim.process("app", async ({ clientOptions }) => {
        const { stores } = clientOptions.environment.disk as { stores: KeyValueStores };
        const store = await stores.open("/state");
        const value = await store.get(key);
        await store.write([{ type: "put", key, value: key }], { sync: true });
        found.push(value !== undefined);
      });
      for (const options of [{ powerLoss: true }, { wipe: true }, {}]) {
        await sim.runFor(500);
        app.crash({ downMs: 0, ...options });
      }
      expect(found).toEqual([false, true, false]);
    });
  });

  test("sends nothing while it is isolated, and can restart after an error", async () => {
    await simulate(small, async (sim) => {
      let starts = 0;
      const app = sim.process(
        "app",
        async ({ clientOptions }) => {
          await new Producer(clientOptions).send({ topic, value: `${++starts}` });
          if (starts === 1) throw new Error("once");
        },
        { restartOnError: true },
      );
      const reconnect = app.isolate();
      await sim.runFor(1_000);
      expect(await valuesOf(sim)).toEqual([]);
      reconnect();
      await sim.until(async () => (await valuesOf(sim)).join() === "1,2");
    });
  });

  test("does not take along the code that awaited its promise", async () => {
    await simulate(small, async (sim) => {
      let started = () => {};
      const app = sim.process("app", () => started());
      await new Promise<void>((resolve) => {
        started = resolve;
      });
      const timer = new Promise((resolve) => setTimeout(resolve, 10, "fired"));
      app.crash();
      expect(await timer).toBe("fired");
    });
  });
});

describe("skip", () => {
  const retry = { attempts: 2, backoff: () => HOUR_MS };
  const group = { groupId: "g", autoOffsetReset: "earliest" } as const;
  const failsOnce = (done: () => void) => {
    let calls = 0;
    return () => {
      if (++calls === 1) throw new Error("later");
      done();
    };
  };
  const waits: Record<string, (sim: Simulation, done: () => void) => Promise<unknown>> = {
    "a timer": async (_sim, done) => setTimeout(done, HOUR_MS),
    "a scheduled record": async ({ clientOptions }, done) => {
      await new Producer(clientOptions).send({ topic, value: "due", delayMs: HOUR_MS });
      const consumer = new Consumer({ ...clientOptions, ...group });
      await consumer.subscribe({ topics: [topic] });
      for await (const _ of consumer) done();
    },
    "a queue's retry": async ({ clientOptions }, done) => {
      await new Producer(clientOptions).send({ topic, value: "job" });
      await new QueueConsumer({ ...clientOptions, ...group, topics: [topic] }).run({
        retry,
        eachMessage: failsOnce(done),
      });
    },
    "a consumer's retry": async ({ clientOptions }, done) => {
      await new Producer(clientOptions).send({ topic, value: "job" });
      const consumer = new Consumer({ ...clientOptions, ...group, maxPollIntervalMs: 3 * HOUR_MS });
      await consumer.subscribe({ topics: [topic] });
      await consumer.run({ retry, eachMessage: failsOnce(done), onError: () => {} });
    },
  };

  test.each(Object.entries(waits))(
    "reaches %s after an hour, and not before",
    async (_name, wait) => {
      await simulate({ topics: [topic] }, async (sim) => {
        let count = 0;
        sim.process("app", () => wait(sim, () => count++));
        await sim.runFor(1_000);
        await sim.skip(HOUR_MS - 60_000);
        await sim.runFor(3_000);
        expect(count).toBe(0);
        await sim.skip(60_000);
        await sim.until(() => count === 1, { timeoutMs: 10_000 });
      });
    },
  );
});

describe("bad input", () => {
  test.each([
    [{ fault: ["brokers"] }, /option's name is "fault"; expected one of .*"faults"/],
    [{ faults: ["disk"] }, /faults\[0\] is "disk"; expected one of "brokers"/],
    [{ seeds: 0 }, /seeds is 0; expected an integer of at least 1/],
    [{ seeds: [] }, /at least one seed/],
    [{ brokers: 10 }, /brokers is 10; expected an integer up to 9/],
    [{ properties: { "num.partitions": "x" } }, /num.partitions/],
    [{ brokers: 1, topics: ["a b"] }, /a b/],
    [null, /options is null/],
  ])("refuses the options %j", async (options, message) => {
    await expect(simulate(options as never, () => {})).rejects.toThrow(message);
  });

  test("is refused by the methods", async () => {
    let ended: Simulation | undefined;
    await simulate(small, async (sim) => {
      ended = sim;
      const app = sim.process("app", () => {});
      expect(() => sim.process("app", () => {})).toThrow("not in use");
      expect(() => sim.process("broker", () => {})).toThrow("not in use");
      expect(() => app.crash({ instance: 1 })).toThrow("instance is 1");
      await expect(sim.runFor(Number.NaN)).rejects.toThrow("ms is NaN");
      await expect(sim.until(true as never)).rejects.toThrow("expected a function");
      await expect(sim.killBroker(2)).rejects.toThrow("broker is 2");
      await expect(sim.wipeBroker(1)).rejects.toThrow("broker 1 is not stopped");
      await expect(sim.records("other")).rejects.toThrow("topic other does not exist");
      await expect(simulate({}, () => {})).rejects.toThrow("inside a simulation");
    });
    await expect(ended?.runFor(1)).rejects.toThrow("outside its test function");
  });
});
