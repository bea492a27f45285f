/** A streams application with every kind of store, and the fixture of its state. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type * as StreamsModule from "../../../src/streams/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { type Build, fixturesOf, importFrom, type Release } from "../builds.ts";
import { MixedCluster } from "../mixed-cluster.ts";
import { readPartition } from "../read-partition.ts";
import { archive, extract } from "./archive.ts";
import { BROKER_SETTINGS } from "./manifest.ts";

const PARTITIONS = [0, 1];
const KEYS = ["a", "b", "c", "d", "å"];
/** The application stops at this value, which therefore waits in the repartition topic. */
const PENDING = "pending";
/** Event times. The later events fall into the windows of the earlier ones, and then close them. */
const EARLIER_MS = [1_000, 1_010, 1_500, 1_510];
const LATER_MS = [1_020, 1_530, 1_540, 9_000];
/** Each event passes two subtopologies. */
const PASSES_COUNT = 2;

export interface Continuation {
  /** Everything in the output topic, sorted. */
  readonly results: readonly string[];
  /** The records that were read from changelogs and from the global table's topic. */
  readonly restoredCount: number;
}

function filesOf(release: Release): Record<"broker" | "state" | "results", string> {
  const stem = join(fixturesOf(release), "streams");
  return { broker: `${stem}.tar.gz`, state: `${stem}.state.tar.gz`, results: `${stem}.txt` };
}

/** The results of the release itself, when it continued from its fixture. */
export function recordedResults(release: Release): string[] {
  return readFileSync(filesOf(release).results, "utf8").trimEnd().split("\n");
}

export async function writeStreamsFixture(build: Build, release: Release): Promise<void> {
  await using cluster = await newCluster();
  await cluster.start(1, build);
  const { bootstrapServers } = cluster;
  await using admin = new build.sdk.Admin({ bootstrapServers });
  const topics = ["events", "prices", "labels", "results"];
  const configsOf = (name: string) => (name === "labels" ? { "cleanup.policy": "compact" } : {});
  await admin.createTopics(
    topics.map((name) => ({ name, partitions: PARTITIONS.length, configs: configsOf(name) })),
  );
  await using producer = new build.sdk.Producer({ bootstrapServers });
  for (const topic of ["prices", "labels"]) {
    const rows = KEYS.map((key) => ({ key, value: `${topic} of ${key}`, timestamp: 1 }));
    await producer.sendBatch(topic, [...rows, { key: "d", value: null, timestamp: 2 }]);
  }
  const eventsCount = await sendEvents(build, cluster, EARLIER_MS);
  await processRecords(build, cluster, PASSES_COUNT * eventsCount + KEYS.length + 1);
  // The second start leaves the earlier rows in LevelDB's tables, and the new ones in its logs.
  await producer.send({ topic: "events", key: "a", value: PENDING, timestamp: 1_520 });
  await using stopping = await application(build, cluster, PENDING);
  await assert.rejects(stopping.run(), new RegExp(PENDING));
  await cluster.stop(1);

  const files = filesOf(release);
  archive(cluster, cluster.dataOf(1), files.broker, []);
  archive(cluster, stateOf(cluster), files.state, [/instance-id$/, /\.ldb$/]);
  const { results } = await continueStreams(build, release, { hasLocalState: true });
  writeFileSync(files.results, `${results.join("\n")}\n`);
}

/** Runs the broker and the application of `build` on a release's fixture, with the later events. */
export async function continueStreams(
  build: Build,
  release: Release,
  { hasLocalState }: { readonly hasLocalState: boolean },
): Promise<Continuation> {
  await using cluster = await newCluster();
  extract(filesOf(release).broker, cluster.dataOf(1));
  if (hasLocalState) extract(filesOf(release).state, stateOf(cluster));
  await cluster.start(1, build);
  const { bootstrapServers } = cluster;
  await using admin = new build.sdk.Admin({ bootstrapServers });
  // The upgrade step for a global table over a topic with retention.
  const changes = [{ key: "cleanup.policy", operation: "set", value: "compact" }] as const;
  await admin.alterConfigs([{ type: "topic", name: "labels", changes }], { confirm: true });
  const eventsCount = await sendEvents(build, cluster, LATER_MS);
  const restoredCount = await processRecords(build, cluster, PASSES_COUNT * eventsCount + 1);
  await eventually("the last transaction has its markers", async () =>
    (await admin.listTransactions()).every(({ state }) => !state.startsWith("Prepare")),
  );
  const reads = PARTITIONS.map((partition) =>
    readPartition(build, bootstrapServers, { topic: "results", partition }),
  );
  const results = (await Promise.all(reads)).flat().map(({ value }) => String(value));
  return { results: results.sort(), restoredCount };
}

export function newCluster(): Promise<MixedCluster> {
  return MixedCluster.create(1, { ...BROKER_SETTINGS, "group.initial.rebalance.delay.ms": "0" });
}

export function stateOf({ directory }: MixedCluster): string {
  return join(directory, "state");
}

async function sendEvents(
  { sdk }: Build,
  { bootstrapServers }: MixedCluster,
  times: readonly number[],
): Promise<number> {
  await using producer = new sdk.Producer({ bootstrapServers });
  const events = times.flatMap((timestamp, at) =>
    KEYS.map((key) => ({ key, timestamp, value: `${at % 2 ? "right" : "left"}@${timestamp}` })),
  );
  return (await producer.sendBatch("events", events)).length;
}

/** Runs the application until it has committed `count` records. Returns how many it restored. */
async function processRecords(build: Build, cluster: MixedCluster, count: number): Promise<number> {
  await using app = await application(build, cluster);
  const running = app.run();
  await Promise.race([
    running,
    eventually(`${count} records are processed`, () => {
      const { records, state } = app.status();
      return records.processed >= count || state === "stopped";
    }),
  ]);
  const { restored } = app.status().records;
  await app.close();
  await running;
  return restored;
}

async function application(
  { root }: Build,
  cluster: MixedCluster,
  stopAt?: string,
): Promise<StreamsModule.Streams> {
  const streams = await importFrom<typeof StreamsModule>(root, "dist/streams/index.js");
  return new streams.Streams(topologyOf(streams, stopAt), {
    bootstrapServers: cluster.bootstrapServers,
    applicationId: "fixture",
    stateDir: stateOf(cluster),
  });
}

function topologyOf(
  { codecs, Topology, topic }: typeof StreamsModule,
  stopAt: string | undefined,
): StreamsModule.Topology {
  const { string } = codecs;
  const text = { key: string, value: string };
  const pair = (left: unknown, right: unknown): string => `${left}+${right}`;
  const list = { initial: () => "", add: pair, value: string };
  const topology = new Topology();
  const output = <Value>(name: string, stream: StreamsModule.Stream<string, Value>): void =>
    stream
      .map((value, { key }) => `${name} ${key} ${JSON.stringify(value)}`)
      .to(topic("results", text));

  const events = topology.stream(topic("events", text));
  const prices = topology.table(topic("prices", text));
  const lists = events.aggregate("lists", list);
  const priced = lists.join(prices, pair, { name: "priced", value: string });
  output("aggregate", lists.toStream());
  output("table", events.leftJoin(prices, pair));
  output("table-join", events.leftJoin(priced, pair));
  output("global-table", events.leftJoin(topology.globalTable(topic("labels", text)), pair));
  output("tumbling", events.window({ sizeMs: 100, graceMs: 0 }).count("tumbling").final());
  const hopping = events.window({ sizeMs: 200, advanceMs: 100, graceMs: 1_000 });
  output("hopping", hopping.aggregate("hopping", list).toStream());
  const sessions = events.window({ gapMs: 50, graceMs: 0 });
  output("sessions", sessions.aggregate("sessions", { merge: pair, ...list }).final());
  const rights = events.filter((value) => value.startsWith("right"));
  const lefts = events.filter((value) => !value.startsWith("right"));
  const within = { name: "pairs", withinMs: 40, graceMs: 100, left: string, right: string };
  output("stream-join", lefts.leftJoin(rights, pair, within));
  const timers = events.process<string, string>("timers", {
    state: string,
    onRecord: (value, { state = "", timerMs, timestamp }) => ({
      state: pair(state, value),
      timerMs: timerMs === undefined ? timestamp + 2_000 : undefined,
    }),
    onTimer: ({ state, timestamp }) => ({ state: null, emit: [pair(state, timestamp)] }),
  });
  output("process", timers);
  const bySide = events
    .keyBy("by-side", (value) => value.split("@")[0]!, text)
    .map((value) => (value === stopAt ? assert.fail(value) : value));
  output("repartition", bySide.count("sides").toStream());
  return topology;
}
