/**
 * I8: who wrote last is known however long ago that was, longer than `producer.id.expiration.ms` too, and
 * also to a replica that never saw its records: some clients never get over being unknown. All but the
 * last few are forgotten then, or a log's memory would grow for ever (KIP-854).
 *
 * Both steps are for a cluster in which everybody is well and nobody writes any more, and leave it so.
 */
import type { Prng } from "../../src/base/prng.ts";
import type { DoorApi } from "../../src/broker/broker-api.ts";
import type { PartitionImage } from "../../src/metadata/image.ts";
import { LIMITS } from "../../src/model/limits.ts";
import { lastSequence, readBatchHeader } from "../../src/record/batch.ts";
import type { Cluster } from "./cluster/cluster.ts";
import { keyByName, partitionByKey } from "./cluster/run-context.ts";
import { StoryClients, type StoryProducer } from "./scenarios/story-clients.ts";

/** Plays on until the condition holds; fails the run and throws if it does not in time. */
export type Come = (what: string, condition: () => boolean) => Promise<void>;

export interface LateStep {
  readonly cluster: Cluster;
  readonly come: Come;
  readonly prng: Prng;
  /** Its first partition is written to. */
  readonly topic: string;
}

/** Longer than idle producers and offsets without a group are remembered, and than clocks were off by. */
const HOURS_MS = 13 * 3_600_000;
/** What a round of retention takes, at most, while nobody writes. */
const ROUND_MS = 500;
const RETRY_MS = 100;
const ATTEMPTS_MAX = 100;
const DELETE_MS = 5_000;
const UNKNOWN = new Set(["UNKNOWN_PRODUCER_ID", "OUT_OF_ORDER_SEQUENCE_NUMBER"]);

/** For every broker at once. */
export function passHours(cluster: Cluster): void {
  for (const { node } of cluster.brokers) node.wallOffsetMs = HOURS_MS;
}

/** Hours pass on every clock, perhaps after a crowd has written, and a producer goes on where it was. */
export async function returnLate(step: LateStep): Promise<void> {
  const { cluster, prng, topic } = step;
  const partition = new FirstPartition(step);
  const roundMs = (cluster.shape.retentionCheckMs ?? 0) + ROUND_MS;
  if (prng.chance(1, 2)) {
    const first = await partition.newProducer();
    await partition.write(first);
    for (let left = prng.below(2 * LIMITS.producersKeptCount); left > 0; left--) {
      await partition.write(await partition.newProducer());
    }
    // Not one of the last few, perhaps, but not idle either.
    await cluster.world.runFor(roundMs);
    await partition.write(first);
  }
  const producer = partition.lastProducer();
  if (producer === undefined) return;
  cluster.world.note(`producer ${producer.producerId} of ${topic}-0 is idle for hours`);
  // The groups may have been made to age already: who wrote since then is not idle.
  const isLater = cluster.brokers.every(({ node }) => node.wallOffsetMs < HOURS_MS);
  passHours(cluster);
  await cluster.world.runFor(roundMs);
  const count = await partition.ask("describe producers", async (api) => {
    return api.describeProducers([{ topic, partition: 0 }])[0]?.producers.length ?? 0;
  });
  if (isLater && count > LIMITS.producersKeptCount) {
    cluster.fail("I8 idle producers are forgotten", `${topic}-0 knows ${count} after hours`);
  }
  await partition.write(producer);
}

/** All records are deleted while a replica is away. It comes to lead, and who wrote last goes on. */
export async function outliveRecords(step: LateStep): Promise<void> {
  const { cluster, come, prng, topic } = step;
  const partition = new FirstPartition(step);
  const { leader, replicas } = partition.state;
  const heir = cluster.broker(replicas.find((id) => id !== leader) ?? leader);
  const producer = await partition.newProducer();
  cluster.kill(heir, prng.pick(["crash", "power loss"] as const));
  await come("a dead broker is noticed", () => cluster.isFenced(heir));
  await partition.write(producer);
  await partition.ask("delete records", (api) =>
    api.deleteRecords([{ topic, partition: 0, beforeOffset: -1 }], DELETE_MS),
  );
  cluster.start(heir);
  await come("a broker comes back to a log that was emptied", () => cluster.atRest);
  const former = cluster.broker(partition.state.leader);
  cluster.kill(former, "crash");
  await come("the others take over", () => !cluster.leads(former));
  await partition.write(producer);
  cluster.start(former);
  await come("the cluster comes to rest again", () => cluster.atRest);
}

class FirstPartition {
  readonly #step: LateStep;
  readonly #key: string;
  readonly #clients: StoryClients;

  constructor(step: LateStep) {
    const { cluster, topic } = step;
    this.#step = step;
    this.#key = keyByName(cluster.newestImage(), topic, 0) ?? "";
    this.#clients = new StoryClients(cluster, { topic, minIsr: 1 });
  }

  get state(): PartitionImage {
    const state = partitionByKey(this.#step.cluster.newestImage(), this.#key);
    if (state === undefined) throw new Error(`${this.#step.topic} is gone`);
    return state;
  }

  /** Who wrote last, with its next sequence; undefined if the leader's log has nobody's batch. */
  lastProducer(): StoryProducer | undefined {
    const { cluster } = this.#step;
    const log = cluster.logs.log(cluster.nodeOf(this.state.leader), this.#key);
    const last = log?.batches.findLast(({ producerId }) => producerId >= 0);
    if (last === undefined) return undefined;
    const { producerId, producerEpoch } = last;
    return { producerId, producerEpoch, sequence: lastSequence(readBatchHeader(last.bytes)) + 1 };
  }

  async newProducer(): Promise<StoryProducer> {
    return { sequence: 0, ...(await this.ask("init producer id", (api) => api.initProducerId())) };
  }

  /** Of the leader. */
  async ask<Value>(label: string, run: (api: DoorApi) => Promise<Value>): Promise<Value> {
    const called = this.#clients.call(await this.#leader(), label, run);
    await this.#step.come(`${label} is answered`, () => called.settled);
    if (called.value === undefined) throw new Error(`${label}: ${String(called.error)}`);
    return called.value;
  }

  /** One record, again until it is acknowledged. */
  async write(producer: StoryProducer): Promise<void> {
    const { cluster, come, topic } = this.#step;
    const clients = this.#clients;
    const what = `sequence ${producer.sequence} of producer ${producer.producerId} in ${topic}-0`;
    clients.wallOffsetMs = cluster.broker(await this.#leader()).node.wallOffsetMs;
    const sent = clients.prepare("late", { producer });
    for (let attempt = 0; attempt < ATTEMPTS_MAX && !UNKNOWN.has(sent.outcome); attempt++) {
      clients.dispatch(sent, { to: await this.#leader() });
      await come("a late record is answered", () => sent.outcome !== "waiting");
      if (sent.outcome === "acknowledged") return;
      await cluster.world.runFor(RETRY_MS);
    }
    cluster.world.fail("I8 a producer goes on", `${what} is answered with ${sent.outcome}`);
    throw cluster.world.failure;
  }

  async #leader(): Promise<number> {
    await this.#step.come("somebody leads", () => this.state.leader !== -1);
    return this.state.leader;
  }
}
