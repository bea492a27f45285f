/** `ottla/simulation`: its start against that of `startCluster`, and its speed against real time. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { type ClientOptions, Producer } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";
import { runOutside } from "../../src/simulation/sandbox/guest.ts";
import { startCluster } from "../../src/testing/index.ts";
import type { Figure } from "../report.ts";

const topic = "orders";
const HOUR_MS = 3_600_000;
const SEEDS_PER_RUN = 4;

export async function simulation(runs: number): Promise<Figure[]> {
  const realMs: number[] = [];
  for (let run = 0; run < runs; run++) {
    const startMs = performance.now();
    const cluster = await startCluster({ topics: [topic] });
    try {
      await sendOne(cluster.clientOptions);
      realMs.push(performance.now() - startMs);
    } finally {
      await cluster.stop();
    }
  }
  const starts = await runTimesMs(runs * SEEDS_PER_RUN, (sim) => sendOne(sim.clientOptions));
  const hours = await runTimesMs(runs, async (sim) => {
    await sendOne(sim.clientOptions, HOUR_MS);
    await sim.skip(HOUR_MS);
    await sim.until(async () => (await sim.records(topic)).length === 1);
  });
  return [
    { name: "startCluster, to the first acknowledgement", unit: "ms", values: realMs },
    { name: "the first simulated cluster", unit: "ms", values: starts.slice(0, 1) },
    { name: "a later simulated cluster", unit: "ms", values: starts.slice(1) },
    { name: "a run with a record that is due in an hour", unit: "ms", values: hours },
    {
      name: "the fixed example double-charge",
      unit: "virtual s per CPU s",
      values: await exampleSpeeds(runs * SEEDS_PER_RUN),
    },
  ];
}

async function sendOne(options: ClientOptions, delayMs?: number): Promise<void> {
  const producer = new Producer(options);
  await producer.send({ topic, value: "1", delayMs });
  await producer.close();
}

/** The real time of each run, with the start of its cluster. */
async function runTimesMs(
  seeds: number,
  test: (sim: Simulation) => Promise<void>,
): Promise<number[]> {
  const realNow = (): number => runOutside(() => performance.now());
  const times: number[] = [];
  let lastMs = realNow();
  await simulate({ topics: [topic], seeds }, async (sim) => {
    await test(sim);
    times.push(realNow() - lastMs);
    lastMs = realNow();
  });
  return times;
}

async function exampleSpeeds(seeds: number): Promise<number[]> {
  const load = (path: string) => import(pathToFileURL(join(PACKAGE_ROOT, path)).href);
  // The example imports the built package, so its simulation must come from there too.
  const built: { simulate: typeof simulate } = await load("dist/simulation/index.js");
  const example = await load("examples/simulation/double-charge.js");
  const speeds: number[] = [];
  let before = process.cpuUsage();
  await built.simulate({ ...example.options, seeds }, async (sim) => {
    const startMs = Date.now();
    await example.test(sim, true);
    const { system, user } = process.cpuUsage(before);
    speeds.push(((Date.now() - startMs) * 1_000) / (system + user));
    before = process.cpuUsage();
  });
  return speeds;
}
