/**
 * A streams application that one build stops with unread repartition records, and another finishes.
 * Fixtures hold its results so far, so its steps and their functions must not change.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import type * as Library from "../../../src/streams/index.ts";
import { batchResults } from "../../../tools/streams/batch.ts";
import { type Case, type Input, mix, scheduleOf } from "../../../tools/streams/case.ts";
import { differenceOf } from "../../../tools/streams/compare.ts";
import {
  applicationOf,
  GLOBAL_TOPIC,
  RESULTS_TOPIC,
  type Result,
  recordOf,
} from "../../../tools/streams/topology.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { type Build, type FixtureSet, fixturesOf, importFrom } from "../builds.ts";
import type { MixedCluster } from "../mixed-cluster.ts";
import { readPartition } from "../read-partition.ts";
import { archive, extract } from "./archive.ts";
import { newCluster, stateOf } from "./streams.ts";

const GRACE_MS = 200;
/** The first build processes the input before this time, and only repartitions the input up to the next. */
const STOP_MS = 1_600;
const UPGRADE_MS = 4_000;

const times = { spanMs: 100, graceMs: GRACE_MS };
const rates = (atMs: number): Input[] =>
  [0, 1, 2, 3, 4].map((key) => ({ topic: "rates", key: `k${key}`, value: atMs + key, atMs }));
export const CASE: Case = {
  seed: 0,
  partitions: 3,
  steps: [
    { name: "orders", kind: "stream", inputs: [] },
    { name: "payments", kind: "stream", inputs: [] },
    { name: "rates", kind: "table", inputs: [] },
    { name: "movedOrders", kind: "keyBy", inputs: ["orders"], keys: 6 },
    { name: "movedPayments", kind: "keyBy", inputs: ["payments"], keys: 6 },
    { name: "lefts", kind: "mapAsync", inputs: ["movedOrders"] },
    { name: "rights", kind: "mapAsync", inputs: ["movedPayments"] },
    { name: "counts", kind: "count", inputs: ["lefts"] },
    { name: "windows", kind: "window", inputs: ["lefts"], advanceMs: 50, isFinal: true, ...times },
    { name: "sessions", kind: "session", inputs: ["rights"], isFinal: true, ...times },
    { name: "paid", kind: "streamJoin", inputs: ["lefts", "rights"], isLeft: true, ...times },
    { name: "rated", kind: "tableJoin", inputs: ["lefts", "rates"], isLeft: true },
    { name: "ratedWindows", kind: "tableJoin", inputs: ["windows", "rates"], isLeft: true },
  ],
  records: [
    ...rates(900),
    ...Array.from({ length: 400 }, (_, index) => ({
      topic: index % 2 === 0 ? "orders" : "payments",
      key: `k${mix(index) % 8}`,
      value: index,
      atMs: 1_000 + 10 * index,
    })),
    ...rates(4_500),
  ],
};

/** Open windows need the rates from before this change, which 0.3.0 did not keep. */
const WITH_HISTORY: Case = {
  ...CASE,
  records: [...CASE.records, ...rates(1_550)].sort((one, other) => one.atMs - other.atMs),
};

export function hasWatermarks({ formatVersion }: FixtureSet): boolean {
  return formatVersion >= 11;
}

function filesOf(fixtures: FixtureSet): Record<"broker" | "state", string> {
  const stem = join(fixturesOf(fixtures), "streams-backlog");
  return { broker: `${stem}.tar.gz`, state: `${stem}.state.tar.gz` };
}

export async function writeBacklogFixture(build: Build, fixtures: FixtureSet): Promise<void> {
  await using cluster = await newCluster();
  await cluster.start(1, build);
  await stopWithBacklog({ build, cluster, given: WITH_HISTORY });
  await cluster.stop(1);
  archive(cluster, cluster.dataOf(1), filesOf(fixtures).broker, []);
  archive(cluster, stateOf(cluster), filesOf(fixtures).state, [/instance-id$/]);
}

export async function finishBacklogFixture(
  build: Build,
  fixtures: FixtureSet,
  { hasLocalState }: { readonly hasLocalState: boolean },
): Promise<void> {
  await using cluster = await newCluster();
  extract(filesOf(fixtures).broker, cluster.dataOf(1));
  if (hasLocalState) extract(filesOf(fixtures).state, stateOf(cluster));
  await cluster.start(1, build);
  await finishBacklog({ build, cluster, given: WITH_HISTORY });
}

interface Setup {
  readonly build: Build;
  readonly cluster: MixedCluster;
  readonly given: Case;
}

export async function stopWithBacklog(setup: Setup): Promise<void> {
  const { build, cluster, given } = setup;
  await using admin = new build.sdk.Admin({ bootstrapServers: cluster.bootstrapServers });
  const configs = { "retention.ms": "-1" };
  await admin.createTopics([
    ...["orders", "payments", "rates"].map((name) => ({
      name,
      partitions: given.partitions,
      configs,
    })),
    ...[GLOBAL_TOPIC, RESULTS_TOPIC].map((name) => ({ name, partitions: 1, configs })),
  ]);
  const countOf = async (...steps: string[]): Promise<number> =>
    (await resultsOf(setup)).filter(({ step }) => steps.includes(step)).length;

  // 0.3.0 drops records after a keyBy unless it gets less than a grace period of input at a time.
  await using first = await application(setup);
  const running = first.run();
  let sent = 0;
  for (let fromMs = 0; fromMs < STOP_MS; fromMs += GRACE_MS) {
    sent += await send(setup, fromMs, fromMs + GRACE_MS);
    await eventually(
      `${sent} records are processed`,
      async () => (await countOf("rates", "lefts", "rights")) === sent,
    );
  }
  await Promise.all([first.close(), running]);

  await send(setup, STOP_MS, UPGRADE_MS);
  await using stopping = await application(setup, async () =>
    assert.fail("stopped after the keyBy"),
  );
  await assert.rejects(stopping.run(), /stopped after the keyBy/);
  await eventually(
    "repartition records are unread",
    async () => (await countOf("rates", "orders", "payments")) > sent,
  );
  assert.equal(await countOf("rates", "lefts", "rights"), sent);
}

/** Rejects unless the results of both builds together are those of the batch computation. */
export async function finishBacklog(setup: Setup): Promise<void> {
  const expected = batchResults(setup.given);
  assert([...expected.values()].every(({ defined }) => defined === "all"));
  const count = [...expected.values()].flatMap(({ events }) => events).length;
  await send(setup, UPGRADE_MS, Number.POSITIVE_INFINITY);
  await using app = await application(setup);
  const running = app.run();
  // Reading all results for each check would starve the application, which shares this event loop.
  await using reader = new setup.build.sdk.Consumer({
    bootstrapServers: setup.cluster.bootstrapServers,
    isolationLevel: "read_committed",
  });
  await reader.assign([{ topic: RESULTS_TOPIC, partition: 0, offset: "beginning" }]);
  let readCount = 0;
  const read = async (): Promise<void> => {
    for await (const _ of reader) readCount++;
  };
  const isOver = (): boolean => {
    const { records, state } = app.status();
    return state === "stopped" || records.droppedLate > 0 || readCount >= count;
  };
  try {
    await Promise.race([running, read(), eventually(`there are ${count} results`, isOver)]);
  } catch (cause) {
    const difference = differenceOf(setup.given, expected, await resultsOf(setup));
    throw new Error(`${difference}\nStatus: ${JSON.stringify(app.status())}`, { cause });
  }
  assert.equal(app.status().records.droppedLate, 0, "records were dropped as late");
  await Promise.all([app.close(), running]);
  assert.equal(differenceOf(setup.given, expected, await resultsOf(setup)), undefined);
}

/** Waits for each acknowledgement, which keeps the input in order across partitions. */
async function send(
  { build, cluster, given }: Setup,
  fromMs: number,
  toMs: number,
): Promise<number> {
  await using producer = new build.sdk.Producer({ bootstrapServers: cluster.bootstrapServers });
  const inputs = scheduleOf(given).filter(({ atMs }) => fromMs <= atMs && atMs < toMs);
  for (const input of inputs)
    await producer.send({ topic: input.topic, ...recordOf(given, input) });
  return inputs.length;
}

async function resultsOf({ build, cluster }: Setup): Promise<Result[]> {
  const partition = { topic: RESULTS_TOPIC, partition: 0 };
  const records = await readPartition(build, cluster.bootstrapServers, partition, {
    isolationLevel: "read_committed",
  });
  return records.map(({ value }) => JSON.parse(String(value)));
}

async function application(
  { build, cluster, given }: Setup,
  pause?: () => Promise<void>,
): Promise<Library.Streams> {
  const library = await importFrom<typeof Library>(build.root, "dist/streams/index.js");
  return new library.Streams(applicationOf(library, given, pause).topology, {
    bootstrapServers: cluster.bootstrapServers,
    applicationId: "app",
    stateDir: stateOf(cluster),
  });
}
