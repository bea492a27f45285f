/** Runs a case on simulated brokers, amid faults of the brokers, the network and the instances. */
import assert from "node:assert/strict";
import { Producer } from "../../src/client/index.ts";
import { Prng } from "../../src/core/base/prng.ts";
import {
  type SeedResult,
  type SimulatedProcess,
  type Simulation,
  simulate,
} from "../../src/simulation/index.ts";
import { keptTopicOf } from "../../src/streams/core/kept-records.ts";
import { batchResults, type Expected } from "./batch.ts";
import { type Case, GLOBAL_ROWS, type Input, scheduleOf, sortOf } from "./case.ts";
import { differenceOf, isUnexpected, rowsOf } from "./compare.ts";
import { ATTEMPTS_TOPIC, startInstances } from "./instances.ts";
import { GLOBAL_TOPIC, RESULTS_TOPIC, recordOf } from "./topology.ts";

/** After the faults, the results are incomplete if they have not grown for this long. */
const STALL_MS = 40_000;
const POLL_MS = 2_000;
const KEPT = keptTopicOf("app");

/** Rejects if the committed results or the tables differ from the batch computation's. */
export async function checkOnBrokers(given: Case, { hasFaults = true } = {}): Promise<SeedResult> {
  const { partitions, seed, steps } = given;
  const expected = batchResults(given);
  const sources = steps.filter(({ inputs }) => inputs.length === 0);
  const [result] = await simulate(
    {
      seeds: [seed],
      brokers: hasFaults ? 3 : 1,
      faults: hasFaults ? ["brokers", "network", "processes"] : [],
      topics: [
        ...sources.map(({ name }) => ({ name, partitions })),
        { name: GLOBAL_TOPIC, partitions: 1, configs: { "cleanup.policy": "compact" } },
        ...[RESULTS_TOPIC, ATTEMPTS_TOPIC, KEPT].map((name) => ({
          name,
          partitions: 1,
        })),
      ],
      properties: { "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 2 },
      shrink: false,
    },
    (sim) => run(sim, given, expected, hasFaults),
  );
  return result!;
}

async function run(
  sim: Simulation,
  given: Case,
  expected: ReadonlyMap<string, Expected>,
  hasFaults: boolean,
): Promise<void> {
  const prng = new Prng(given.seed).fork("brokers");
  const count = prng.pick([1, 2, 3, 3]);
  const producer = new Producer(sim.clientOptions);
  const send = (input: Input): Promise<unknown> =>
    producer.send({ topic: input.topic, ...recordOf(given, input) });
  await producer.sendBatch(
    GLOBAL_TOPIC,
    [...GLOBAL_ROWS].map(([key, value]) => ({ key, value: String(value) })),
  );
  const live = scheduleOf(given);
  // None, half or all of the input is a backlog.
  await Promise.all(live.splice(0, (live.length * (given.seed % 3)) / 2).map(send));

  const { workers, seenAttempts, query } = startInstances(sim, given, count, prng.fork("queries"));
  const disturbing = hasFaults && disturb(sim, workers, count, prng.fork("faults"));
  for (const record of live) {
    // Waiting for each acknowledgement keeps the input in order across partitions.
    await send(record);
    await sim.runFor(prng.chance(1, 20) ? 1_500 : prng.below(100));
  }
  await disturbing;
  await sim.heal();

  const read = async (name: string) =>
    (await sim.records(name)).map(({ value }) => JSON.parse(String(value)));
  let difference: string | undefined;
  for (let quietMs = 0, length = -1; quietMs < (difference === undefined ? POLL_MS : STALL_MS);) {
    await sim.runFor(POLL_MS);
    const results = await read(RESULTS_TOPIC);
    quietMs = results.length === length ? quietMs + POLL_MS : 0;
    length = results.length;
    difference = differenceOf(given, expected, results);
  }
  const reasons = (await sim.records(KEPT))
    .map(({ headers }) => String(headers.find(({ key }) => key === "ottla.dlq.error.name")?.value))
    .filter(isUnexpected);
  assert(
    reasons.length === 0,
    `${reasons.length} records were kept as ${reasons[0]}; ${difference}`,
  );
  assert(difference === undefined, difference);

  for (const step of given.steps) {
    const { defined, events } = expected.get(step.name)!;
    if (sortOf(step) !== "table" || defined === "nothing") continue;
    const rows = rowsOf(events);
    for (const key of new Set(events.map((event) => event.key))) {
      assert.equal(
        await query(step.name, key),
        rows.get(key),
        `a query of ${step.name} for ${key}`,
      );
    }
  }
  const committed = new Set([undefined, ...(await read(ATTEMPTS_TOPIC))]);
  assert(
    [...seenAttempts].every((value) => committed.has(value)),
    "a query read an aborted value",
  );
}

/** Adds what the random faults lack: lost disks, long outages, and instances that leave and join. */
async function disturb(
  sim: Simulation,
  workers: SimulatedProcess,
  count: number,
  prng: Prng,
): Promise<void> {
  const cut = (reconnect: () => void): Promise<void> =>
    sim.runFor(prng.between(1_000, 8_000)).then(reconnect);
  for (let round = 0; round < 5; round++) {
    // The first faults come early, because a backlog is soon processed.
    await sim.runFor(200 + prng.below(1_000 * (round + 1)));
    const instance = prng.below(count);
    await prng.pick<() => unknown>([
      () => workers.crash({ instance, downMs: 100 }),
      () => workers.crash({ instance, powerLoss: true }),
      () => workers.crash({ instance, wipe: true }),
      () => workers.freeze(8_000, { instance }),
      () => workers.stop({ instance }).then(() => workers.start({ instance })),
      () => cut(workers.isolate({ instance })),
      () => cut(sim.isolate(prng.pick(sim.brokerIds))),
      () => sim.loseNextResponse(),
    ])();
  }
}
