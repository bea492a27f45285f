// test/package also runs this file in Jest and node:test, so it uses only `test` of Vitest.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { randomBytes, randomInt, randomUUID } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { readFileSync, write } from "node:fs";
import { stat } from "node:fs/promises";
import { type AddressInfo, connect, createServer } from "node:net";
import { setInterval as every, setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { gunzipSync, gzip, gzipSync } from "node:zlib";
import { Producer } from "ottla";
import { simulate } from "ottla/simulation";
import { test } from "vitest";

const savedSetInterval = setInterval;
const savedRandom = Math.random;
const savedNow = Date.now;
const SavedDate = Date;
const OWN_LINE = /\nLine: .*sandbox\.test\.\w+:\d+/;

function inProcess(main: () => unknown): Promise<unknown> {
  return simulate({ brokers: 1 }, async (sim) => {
    sim.process("app", main);
    await sim.runFor(60_000);
  });
}

async function assertFails(run: Promise<unknown>, ...patterns: RegExp[]): Promise<void> {
  const message = await run.then(
    () => "passed",
    (error) => error.message,
  );
  for (const pattern of patterns) assert.match(message, pattern);
}

test("clocks and timers are virtual, and real again afterwards", async () => {
  const globals = () => [
    Date,
    Date.now,
    setTimeout,
    Math.random,
    performance.now,
    console.log,
    sleep,
    Promise.prototype.then,
    process.exit,
  ];
  const before = globals();
  await simulate({ brokers: 1 }, async () => {
    const clocks = () => [
      Date.now(),
      Date.parse(new Date().toISOString()),
      performance.now(),
      performance.mark("now").startTime,
      Number(process.hrtime.bigint()) / 1e6,
    ];
    const start = clocks();
    assert.match(new Date().toISOString(), /^2026-01-01T00:00/);
    assert.equal(new Date(5).getTime(), 5);
    assert.equal(Math.round(performance.timeOrigin + performance.now()), Date.now());
    assert.equal(new Intl.DateTimeFormat("en-US", { timeZone: "UTC" }).format(), "1/1/2026");
    let ticks = 0;
    const interval = setInterval(() => ++ticks === 3 && clearInterval(interval), 10);
    clearTimeout(Number(setTimeout(assert.fail, 10).unref()));
    await sleep(100);
    await promisify(setTimeout)(100);
    for await (const _ of every(100)) break;
    await assert.rejects(sleep(500, 0, { signal: AbortSignal.timeout(100) }), {
      name: "AbortError",
    });
    assert.deepEqual(
      clocks().map((ms, index) => Math.round(ms - start[index]!)),
      [400, 400, 400, 400, 400],
    );
    assert.equal(ticks, 3);
    assert.equal(performance.measure("since", { start: "now" }).duration, 0);
    const storage = new AsyncLocalStorage();
    assert.equal(
      await storage.run(
        7,
        () => new Promise((done) => setImmediate(() => done(storage.getStore()))),
      ),
      7,
    );
  });
  assert.deepEqual(globals(), before);
});

test("random values depend only on the seed", async () => {
  const runs: unknown[][] = [];
  await simulate({ brokers: 1, seeds: 2 }, () => {
    runs.push([
      Math.random(),
      savedRandom(),
      randomUUID(),
      crypto.randomUUID(),
      randomInt(1e9),
      randomBytes(8).join(),
      crypto.getRandomValues(new Uint32Array(2)).join(),
    ]);
  });
  const [first, again, other] = runs;
  assert.deepEqual(first, again);
  assert(first!.every((value, index) => value !== other![index]));
});

test("printing and synchronous computing are no escapes", async () => {
  await simulate({ brokers: 1 }, async () => {
    await new Promise((written) => write(2, "", written));
    console.error("");
    process.stderr.write("");
    assert.equal(String(gunzipSync(gzipSync("text"))), "text");
  });
});

const ESCAPES: Record<string, [() => unknown, RegExp]> = {
  "a saved timer": [() => savedSetInterval(() => {}, 5), /real timer/],
  "a saved Date": [() => new SavedDate(), /real clock/],
  "a file": [() => stat("."), /real file system/],
  "a synchronous read, although its error is caught": [
    () => assert.throws(() => readFileSync("package.json")),
    /real file system/,
  ],
  "crypto.subtle": [
    () => crypto.subtle.digest("SHA-256", Buffer.alloc(1)),
    /real asynchronous work/,
  ],
  "the thread pool": [() => gzip("text", () => {}), /real asynchronous work/],
};
for (const [name, [main, reason]] of Object.entries(ESCAPES)) {
  test(`${name} fails at once, with its line`, () =>
    assertFails(
      inProcess(main),
      /^Seed 1: app-0 escaped the simulation after 0.000 s/,
      reason,
      OWN_LINE,
    ));
}

test("the real network fails with its line, also on a connection that was open before", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const socket = connect(port, "127.0.0.1");
  await once(socket, "connect");
  try {
    const address = `127.0.0.1:${port}`;
    for (const main of [
      () => socket.write("query"),
      () => connect(port, "127.0.0.1"),
      () => fetch(`http://${address}`),
    ]) {
      await assertFails(inProcess(main), /real network/, OWN_LINE);
    }
    await assertFails(
      inProcess(() => new Producer({ bootstrapServers: address })),
      /Pass all of clientOptions/,
      OWN_LINE,
    );
  } finally {
    socket.destroy();
    server.close();
  }
});

test("a promise that is settled from outside fails the run", async () => {
  let settle: ((value?: unknown) => void) | undefined;
  const outside = setInterval(() => settle?.(), 1);
  const run = inProcess(async () => {
    await new Promise((resolve) => {
      settle = resolve;
    });
    await sleep(1);
  });
  await assertFails(
    run.finally(() => clearInterval(outside)),
    /settled from outside/,
    OWN_LINE,
  );
});

test("a counter in a module, or a real random pool, makes the runs differ", async () => {
  let counter = 0;
  const pool = [Math.random(), Math.random()];
  for (const next of [() => `${counter++}`, () => pool.pop()!.toFixed(12)]) {
    const run = simulate({ brokers: 1, topics: ["t"] }, (sim) =>
      new Producer(sim.clientOptions).send({ topic: "t", value: next() }),
    );
    await assertFails(run, /two runs differed/, /bytes of a record/);
  }
});

test("every uncaught error of a process fails its seed", async () => {
  const fail = () => {
    throw new Error("boom");
  };
  for (const main of [
    fail,
    () => setTimeout(fail),
    () => process.nextTick(fail),
    () => queueMicrotask(fail),
    () => void Promise.resolve().then(fail),
  ]) {
    await assertFails(inProcess(main), /^Seed 1: app-0 failed .* boom/, OWN_LINE);
  }
});

test("a Date.now that was saved after the import is virtual", async () => {
  await simulate({ brokers: 1 }, () => assert.equal(savedNow(), Date.now()));
});

test("process.exit ends only the simulated process, and a code other than 0 is an error", async () => {
  await simulate({ brokers: 1 }, async (sim) => {
    const seen: string[] = [];
    const main = (code: number) => () => {
      setTimeout(() => seen.push("timer"), 10);
      process.nextTick(() => seen.push("tick"));
      seen.push(`start ${code}`);
      process.exit(code);
    };
    sim.process("done", main(0));
    sim.process("failing", main(1), { restartOnError: true });
    await sim.runFor(1_500);
    assert.equal(seen.join(), "start 0,start 1,start 1");
  });
  await assertFails(
    inProcess(() => process.exit(3)),
    /app-0 failed .*process.exit\(3\)/,
    OWN_LINE,
  );
  await assertFails(
    inProcess(() => process.abort()),
    /app-0 failed .*process.abort/,
  );
  await assertFails(
    inProcess(() => process.kill(process.pid)),
    /app-0 failed .*SIGTERM/,
  );
  await assertFails(
    simulate({ brokers: 1 }, () => process.exit(0)),
    /test failed .*process.exit\(0\)/,
  );
});

test("a process that catches its exit and runs on fails the seed", async () => {
  const catching = (onCaught: (thrown: unknown) => unknown) => async () => {
    await sleep(1);
    try {
      process.exit(0);
    } catch (thrown) {
      onCaught(thrown);
    }
  };
  await assertFails(
    inProcess(catching(() => undefined)),
    /ran on after process.exit\(0\)/,
    OWN_LINE,
  );
  await simulate({ brokers: 1, topics: ["t"] }, async (sim) => {
    const exit = () => process.exit(0);
    sim.process(
      "exits-again",
      catching(() => process.exit(1)),
    );
    sim.process("rethrows", catching(assert.ifError));
    sim.process("unawaited", () => void catching(assert.ifError)());
    sim.process("chain", () => sleep(1).then(exit).catch(assert.fail));
    sim.process("timer", () => setTimeout(exit, 1));
    sim.process("listener", () => AbortSignal.timeout(1).addEventListener("abort", exit));
    sim.process("callback", ({ clientOptions }) =>
      new Producer({ ...clientOptions, valueSerializer: exit }).send({ topic: "t", value: "" }),
    );
    await sim.runFor(100);
  });
});

test("a shared fake wakes neither a frozen nor a crashed process", async () => {
  await simulate({ brokers: 1 }, async (sim) => {
    const bus = new EventEmitter();
    const target = new EventTarget();
    const waiting: (() => void)[] = [];
    const answer = () => new Promise<void>((resolve) => waiting.push(resolve));
    let shared = answer();
    setInterval(() => {
      for (const resolve of waiting.splice(0)) resolve();
      shared = answer();
      bus.emit("tick");
      target.dispatchEvent(new Event("tick"));
    }, 10);
    const ran = new Set<string>();
    const ranIn = async (ms: number) => {
      ran.clear();
      await sim.runFor(ms);
      return [...ran].sort((a, b) => String(a).localeCompare(String(b))).join();
    };
    const app = sim.process("app", ({ bind, onCrash }) => {
      const loop = async (name: string, next: () => Promise<unknown>) => {
        for (;;) {
          await next();
          ran.add(name);
        }
      };
      const chain = () => void answer().finally(() => ran.add("chain") && chain());
      chain();
      void loop("own", answer);
      void loop("shared", () => shared);
      void loop("once", () => once(bus, "tick"));
      bus.once("tick", () => loop("emitter", () => sleep(5)));
      target.addEventListener("tick", () => ran.add("target"));
      waiting.push(bind(() => loop("bound", () => sleep(5))));
      bus.once("tick", assert.fail).off("tick", assert.fail);
      bus.on("other", () => ran.add("listener"));
      onCrash(() => sleep(5).then(() => ran.add("hook")));
      onCrash(() => ran.add("removed hook"))();
    });
    await sim.runFor(25);
    app.freeze(100);
    assert.equal(await ranIn(90), "");
    assert.equal(await ranIn(30), "bound,chain,emitter,once,own,shared,target");
    app.crash();
    assert.equal(await ranIn(100), "hook");
    assert.equal(bus.emit("other"), false);
  });
});

test("a thenable that resumes a crashed process fails the run, unless a promise wraps it", async () => {
  const run = (wrap: (thenable: unknown) => unknown) =>
    simulate({ brokers: 1 }, async (sim) => {
      const waiting: (() => void)[] = [];
      const app = sim.process("app", async () => {
        // biome-ignore lint/suspicious/noThenProperty: the thenable is what is tested
        await wrap({ then: (resume: () => void) => waiting.push(resume) });
      });
      await sim.runFor(5);
      app.crash();
      for (const resume of waiting) resume();
      await sim.runFor(5);
    });
  await assertFails(
    run((thenable) => thenable),
    /crashed or frozen/,
    OWN_LINE,
  );
  await run((thenable) => Promise.resolve(thenable));
});

test("a process has its own signals, exit listeners and exit code", async () => {
  await simulate({ brokers: 1 }, async (sim) => {
    const seen: string[] = [];
    const app = sim.process(
      "app",
      ({ instance, name }) => {
        process.once("SIGTERM", () => sleep(10).then(() => process.exit()));
        process.on("exit", (code) => seen.push(`${name} ${code}`));
        if (instance === 1) process.kill(process.pid);
      },
      { instances: 2 },
    );
    await sim.runFor(50);
    await app.stop({ signal: "SIGTERM" });
    assert.equal(seen.join(), "app-1 0,app-0 0");
  });
  await assertFails(
    inProcess(() => Object.assign(process, { exitCode: 7 })),
    /app-0 failed .*exitCode to 7/,
  );
  assert.notEqual(process.exitCode, 7);
});

test("a signal can be emitted, or sent by its number", async () => {
  await simulate({ brokers: 1 }, async (sim) => {
    const seen: number[] = [];
    sim.process(
      "app",
      ({ instance }) => {
        process.on("SIGHUP", () => seen.push(instance));
        assert.equal(process.listenerCount("SIGHUP"), 1);
        if (instance === 0) process.emit("SIGHUP");
        if (instance === 1) process.kill(process.pid, 1);
        process.on("SIGWINCH", () => seen.push(instance));
      },
      { instances: 3 },
    );
    await sim.runFor(50);
    assert.equal(
      seen
        .splice(0)
        .sort((a, b) => String(a).localeCompare(String(b)))
        .join(),
      "0,1",
    );
    process.emit("SIGWINCH");
    assert.equal(
      seen
        .splice(0)
        .sort((a, b) => String(a).localeCompare(String(b)))
        .join(),
      "0,1,2",
    );
  });
});

test("a process removes only its own copy of a shared listener", async () => {
  await simulate({ brokers: 1 }, async (sim) => {
    const bus = new EventEmitter();
    const listener = () => {};
    const first = sim.process("first", async () => {
      bus.on("tick", listener);
      await sleep(20);
      bus.off("tick", listener);
    });
    sim.process("second", () => sleep(10).then(() => bus.on("tick", listener)));
    await sim.runFor(50);
    first.crash();
    assert.equal(bus.listenerCount("tick"), 1);
  });
});
