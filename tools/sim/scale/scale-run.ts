/** One large cluster goes through the failures that an operator expects, one after another. */
import type { NewTopic } from "../../../src/core/metadata/commands.ts";
import { World } from "../../../src/simulation/world/world.ts";
import type { Spent } from "./costs.ts";
import { type Machine, RACKS_COUNT, ScaleCluster, type ScaleShape } from "./scale-cluster.ts";
import type { ScaleNode } from "./scale-node.ts";

const PARTITIONS_PER_TOPIC = 100;
const TOPICS_PER_REQUEST = 20;
const IDLE_MS = 5_000;

export interface ScaleOptions extends ScaleShape {
  readonly partitionsCount: number;
  /** The rolling restart ends after this many brokers. */
  readonly restartsCount: number;
  readonly seed: number;
}

export interface StepReport extends Readonly<Spent> {
  readonly step: string;
  readonly virtualMs: number;
  /** Entries that the step added to the metadata log. */
  readonly entriesCount: number;
  /** Of the whole process, which holds every broker and every simulated disk. */
  readonly residentBytes: number;
  readonly warnings: Readonly<Record<string, number>>;
}

/** Reports each step as it ends. Throws if the cluster does not recover or a broker ends itself. */
export async function runScale(
  options: ScaleOptions,
  report: (step: StepReport) => void,
): Promise<void> {
  const world = new World(options.seed);
  const unlimited = Number.POSITIVE_INFINITY;
  world.budget = {
    eventsMax: unlimited,
    eventsAtOneInstantMax: unlimited,
    scheduledAtOnceMax: unlimited,
    queuedBytesMax: unlimited,
  };
  const cluster = new ScaleCluster(world, options);
  const { machines } = cluster;
  const step = async (name: string, run: () => Promise<void>): Promise<void> => {
    const beganMs = world.nowMs;
    const { index } = cluster.census.image;
    cluster.costs.take();
    cluster.warnings.clear();
    await run();
    report({
      step: name,
      virtualMs: world.nowMs - beganMs,
      entriesCount: cluster.census.image.index - index,
      ...cluster.costs.take(),
      residentBytes: process.memoryUsage.rss(),
      warnings: Object.fromEntries(cluster.warnings),
    });
  };

  await step("start", () => bringBack(cluster, machines));
  await step("create topics", () => createTopics(cluster, options.partitionsCount));
  await step("idle", () => world.runFor(IDLE_MS));

  const last = machines.slice(-1);
  await step("broker killed", () => lose(cluster, last, "crash"));
  await step("broker back", () => bringBack(cluster, last));

  const controller = [cluster.controller];
  await step("controller killed", () => lose(cluster, controller, "crash"));
  await step("controller back", () => bringBack(cluster, controller));

  const lostRack = (cluster.controller.rack + 1) % RACKS_COUNT;
  const rack = machines.filter((machine) => machine.rack === lostRack);
  await step("rack lost", () => lose(cluster, rack, "losePower"));
  await step("rack back", () => bringBack(cluster, rack));
  await step("leaders balanced", () =>
    cluster.until("preferred replicas lead", () => cluster.census.imbalancedCount === 0),
  );

  const restarted = machines.slice(0, options.restartsCount);
  await step(`rolling restart of ${restarted.length}`, async () => {
    for (const machine of restarted) {
      await cluster.stop(machine);
      await bringBack(cluster, [machine]);
    }
  });
}

/** Ends once the machines are fenced and every other broker knows a leader for each partition. */
function lose(
  cluster: ScaleCluster,
  machines: readonly Machine[],
  how: "crash" | "losePower",
): Promise<void> {
  for (const machine of machines) machine[how]();
  return cluster.until("every partition has a live leader", () => {
    const { image, leaderlessCount } = cluster.census;
    const areFenced = machines.every(({ id }) => image.brokers.get(id)?.fenced === true);
    return areFenced && leaderlessCount === 0 && cluster.isPublished;
  });
}

function bringBack(cluster: ScaleCluster, machines: readonly Machine[]): Promise<void> {
  for (const machine of machines) cluster.start(machine);
  return cluster.until("every replica is in sync", () => cluster.isHealthy);
}

async function createTopics(cluster: ScaleCluster, partitionsCount: number): Promise<void> {
  const topics: NewTopic[] = [];
  for (let left = partitionsCount; left > 0; left -= PARTITIONS_PER_TOPIC) {
    topics.push({
      name: `topic-${topics.length}`,
      partitionsCount: Math.min(left, PARTITIONS_PER_TOPIC),
      replicationFactor: 3,
      assignment: [],
      configs: {},
    });
  }
  while (topics.length > 0) {
    const node = cluster.controller.running as ScaleNode;
    const results = await cluster.world.settle(
      node.createTopics(topics.splice(0, TOPICS_PER_REQUEST)),
    );
    await cluster.until(
      "the new replicas have directories",
      () => cluster.census.unplaced.size === 0,
    );
    const error = results.find((result) => result.error !== null)?.error;
    if (error) throw new Error(`a topic was not created: ${error.message}`);
  }
  await cluster.until(
    "every replica has a directory",
    () =>
      cluster.census.partitionsCount === partitionsCount &&
      cluster.census.unplaced.size === 0 &&
      cluster.isHealthy,
  );
}
