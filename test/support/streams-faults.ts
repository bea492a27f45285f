/**
 * A streams application amid faults of brokers, the network and its own instances. Its committed
 * output and final state must equal the test driver's, and no query may see an aborted value.
 */
import assert from "node:assert/strict";
import { Producer } from "../../src/client/index.ts";
import { partitionOfKey } from "../../src/core/base/murmur2.ts";
import { Prng } from "../../src/core/base/prng.ts";
import {
  type SeedResult,
  type SimulatedProcess,
  type Simulation,
  simulate,
} from "../../src/simulation/index.ts";
import {
  codecs,
  type QueryFetch,
  Streams,
  TestDriver,
  Topology,
  topic,
} from "../../src/streams/index.ts";

const PARTITIONS = 2;
const INSTANCES = 3;
const KEYS = [..."abcdefg"];
const RECORDS = 120;
const NUMBERS = { key: codecs.string, value: codecs.json<number>() };
const SUM = {
  initial: () => 0,
  add: (sum: number, each: number) => sum + each,
  value: NUMBERS.value,
};
const input = (name: string) => topic(name, NUMBERS);
const output = (name: string) => topic(name, { key: codecs.string, value: codecs.json() });
/** Joined inputs are written first, because a join's results depend on what has arrived. */
const INPUTS = ["factors", "rates", "orders", "clicks"];
const COMPARED = ["sums", "windows", "sessions", "joined"];

interface Input {
  readonly key: string;
  readonly value: number;
  readonly timestamp: number;
}

function application(sleep: (ms: number) => Promise<void>, nextAttempt: () => number) {
  const topology = new Topology();
  const clicks = topology
    .stream(input("clicks"))
    .join(topology.globalTable(input("factors")), (value, factor) => value * factor);
  const sums = clicks.aggregate("sums", SUM);
  sums.toStream().to(output("sums"));
  clicks
    .window({ sizeMs: 1_000, advanceMs: 500, graceMs: 100 })
    .aggregate("windows", SUM)
    .final()
    .to(output("windows"));
  clicks.window({ gapMs: 400 }).count("sessions").toStream().to(output("sessions"));
  const total = clicks.keyBy("all", () => "all", NUMBERS).aggregate("total", SUM);
  // A repeated record gives another value here, so an aborted one can be recognized.
  const attempts = clicks.aggregate("attempts", { ...SUM, add: nextAttempt });
  attempts.toStream().to(output("attempts"));
  topology
    .stream(input("orders"))
    .mapAsync((value) => sleep(4 * value).then(() => value), { concurrency: 2, timeoutMs: 600_000 })
    .leftJoin(topology.table(input("rates")), (value, rate) => [value, rate])
    .to(output("joined"));
  return { topology, sums, total, attempts };
}

/** A test driver is one task, so each partition gets its own. */
async function expectedOf(inputs: ReadonlyMap<string, readonly Input[]>) {
  const outputs = new Map<string, unknown[]>(COMPARED.map((name) => [name, []]));
  const sums = new Map<string, number | undefined>();
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const tables = application(
      async () => undefined,
      () => 0,
    );
    const driver = new TestDriver(tables.topology);
    const isOwn = (key: string) => partitionOfKey(key, PARTITIONS) === partition;
    const own = (name: string) =>
      inputs
        .get(name)
        .filter(({ key }) => isOwn(key))
        .map((record) => ({ name, record }));
    const merged = [...own("rates"), ...own("orders")].sort(
      (one, other) => one.record.timestamp - other.record.timestamp,
    );
    for (const { name, record } of [...own("factors"), ...merged, ...own("clicks")]) {
      await driver.send(input(name), record);
    }
    for (const [name, records] of outputs) records.push(...(await driver.read(output(name))));
    for (const key of KEYS.filter(isOwn)) sums.set(key, await driver.query(tables.sums).get(key));
  }
  return { outputs, sums };
}

function inputsOf(prng: Prng): Map<string, Input[]> {
  const startMs = Date.now() - 60_000;
  const records = (disorderMs: number): Input[] =>
    Array.from({ length: RECORDS }, (_, index) => ({
      key: prng.pick(KEYS),
      value: 1 + prng.below(100),
      timestamp: startMs + 100 * index + prng.below(disorderMs),
    }));
  return new Map(INPUTS.map((name) => [name, records(name === "clicks" ? 900 : 2)]));
}

/** Adds what the random faults lack: lost disks, long freezes, and instances that leave and join. */
async function disturb(sim: Simulation, workers: SimulatedProcess, prng: Prng): Promise<void> {
  for (let round = 0; round < 5; round++) {
    await sim.runFor(1_000 + prng.below(4_000));
    const instance = prng.below(INSTANCES);
    await prng.pick([
      () => workers.crash({ instance, downMs: 100 }),
      () => workers.crash({ instance, powerLoss: true }),
      () => workers.crash({ instance, wipe: true }),
      () => workers.freeze(8_000, { instance }),
      () => workers.stop({ instance }).then(() => workers.start({ instance })),
      () => sim.loseNextResponse(),
    ])();
  }
}

async function run(sim: Simulation): Promise<void> {
  const prng = new Prng(sim.seed);
  const inputs = inputsOf(prng);
  const expected = await expectedOf(inputs);
  const producer = new Producer({
    ...sim.clientOptions,
    valueSerializer: (value: number) => String(value),
  });
  for (const name of INPUTS.slice(0, -1)) await producer.sendBatch(name, inputs.get(name));

  const apps = new Map<string, ReturnType<typeof application> & { app: Streams }>();
  const fetch: QueryFetch = async (url) => {
    const answer = { status: 503, body: "" };
    await apps.get(new URL(url).hostname)?.app.handler(
      { method: "GET", url },
      {
        writeHead: (status) => Object.assign(answer, { status }),
        end: (body) => Object.assign(answer, { body }),
      },
    );
    return { status: answer.status, text: async () => answer.body };
  };
  const seen = new Set<number | undefined>();
  let attempt = 0;
  const workers = sim.process(
    "worker",
    async ({ clientOptions, instance, name, signal, sleep }) => {
      const tables = application(sleep, () => ++attempt);
      const app = new Streams(tables.topology, {
        ...clientOptions,
        applicationId: "app",
        stateDir: "state",
        advertisedUrl: `http://${name}`,
        fetch,
        sessionTimeoutMs: 6_000,
      });
      apps.set(name, { app, ...tables });
      signal.addEventListener("abort", () => app.close());
      setInterval(() => {
        app
          .query(tables.attempts)
          .get(prng.pick(KEYS))
          .then(
            (value) => seen.add(value),
            ({ code }) => assert.match(code, /^(REQUEST_TIMED_OUT|CLOSED)$/),
          );
      }, 250);
      // An instance that starts while no broker answers gives up, and a supervisor restarts it.
      await app.run().catch((error) => {
        if (error.code !== "NO_BROKER_REACHABLE") throw error;
        workers.crash({ instance });
      });
    },
    { instances: INSTANCES },
  );

  const pending: Promise<unknown>[] = [];
  const disturbing = disturb(sim, workers, prng);
  for (const record of inputs.get("clicks")) {
    pending.push(producer.send({ topic: "clicks", ...record }));
    await sim.runFor(150);
  }
  await disturbing;
  await sim.heal();
  await Promise.all(pending);

  const read = async (name: string) =>
    (await sim.records(name)).map(({ key, timestamp, value }) => ({
      key: String(key),
      value: JSON.parse(String(value)),
      timestamp,
    }));
  const total = [...expected.sums.values()].reduce((sum, each = 0) => sum + each, 0);
  const worker = () => apps.get("worker-0");
  for (const [name, records] of expected.outputs) {
    assert(records.length > 0, name);
    while ((await read(name)).length < records.length) await sim.runFor(1_000);
  }
  await sim.until(() => {
    const tasks = [...apps.values()].flatMap(({ app }) => app.status().tasks);
    return (
      tasks.length === 3 * PARTITIONS &&
      tasks.every((task) => task.inputs.every(({ lag }) => lag === 0))
    );
  });
  await sim.until(async () => (await worker().app.query(worker().total).get("all")) >= total);
  for (const [name, records] of expected.outputs) assert.deepEqual(await read(name), records, name);
  assert.equal(await worker().app.query(worker().total).get("all"), total);
  for (const [key, sum] of expected.sums)
    assert.equal(await worker().app.query(worker().sums).get(key), sum);
  await sim.until(() => seen.size > 1);
  const committed = new Set([undefined, ...(await read("attempts")).map(({ value }) => value)]);
  assert.deepEqual(
    [...seen].filter((value) => !committed.has(value)),
    [],
  );
}

export function simulateStreams(seeds: readonly number[]): Promise<readonly SeedResult[]> {
  return simulate(
    {
      seeds,
      faults: ["brokers", "network", "processes"],
      topics: [...INPUTS, ...COMPARED, "attempts"].map((name) => ({
        name,
        partitions: PARTITIONS,
      })),
      properties: { "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 2 },
      maxVirtualMs: 240_000,
      shrink: false,
    },
    run,
  );
}
