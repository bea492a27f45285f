/**
 * kill -9 of a partition's leader, again and again, under a steady trickle of writes with acks=all:
 * how long the partition goes without an acknowledgement. One producer lives through all kills, and
 * the rests between them vary, because backoffs and idle connections depend on what came before.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, Producer } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { type Figure, summarize } from "../report.ts";

const PROBE_PERIOD_MS = 5;
const QUIET_MS = 1_000;
const RESTS_SECONDS = [2, 3, 4, 5, 6, 7, 8, 9, 10, 11] as const;
const BYSTANDER_KILLS_COUNT = 3;

interface Kill {
  readonly wasController: boolean;
  readonly gapSeconds: number;
}

export async function failover(killsCount: number): Promise<Figure[]> {
  const kills = await killLeaders(killsCount);
  const figure = (name: string, some: readonly Kill[]): Figure => ({
    name: `${name}, ${some.length} kills`,
    unit: "s",
    values: some.map(({ gapSeconds }) => gapSeconds),
  });
  const all = figure("kill -9 of a leader", kills);
  const { max, median } = summarize(all.values);
  const controllers = kills.filter(({ wasController }) => wasController);
  const others = kills.filter(({ wasController }) => !wasController);
  return [
    all,
    { name: "the same, worst / median", unit: "x", values: [max / median], note: "target: 2" },
    figure("leaders that were not the controller", others),
    figure("leaders that were also the controller", controllers),
    {
      name: "kill -9 of the controller (five brokers, partition on others): longest gap",
      unit: "ms",
      values: await bystander(BYSTANDER_KILLS_COUNT),
    },
  ];
}

/** At least every third leader is also the controller. A killed broker is started again. */
async function killLeaders(count: number): Promise<Kill[]> {
  await using cluster = await startCluster({ brokers: 3 });
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  await admin.createTopics([{ name: "gap", assignment: [[1, 2, 3]] }]);
  await using probe = await Probe.start(cluster.bootstrapServers, "gap", 0);
  const kills: Kill[] = [];
  for (let kill = 0; kill < count; kill++) {
    if (kill % 3 === 2) await electController(admin);
    await sleep(1_000 * (RESTS_SECONDS[kill % RESTS_SECONDS.length] as number));
    const { controllerId } = await admin.describeCluster();
    const victim = await leaderOnceInSync(admin);
    probe.reset();
    await cluster.killBroker(victim);
    await probe.recovered(QUIET_MS);
    kills.push({ wasController: victim === controllerId, gapSeconds: probe.longestGapMs / 1_000 });
    await cluster.startBroker(victim);
    await leaderOnceInSync(admin);
  }
  return kills;
}

/** Makes the active controller the partition's leader. */
async function electController(admin: Admin): Promise<void> {
  const { controllerId } = await admin.describeCluster();
  const replicas = [controllerId, ...[1, 2, 3].filter((id) => id !== controllerId)];
  await admin.alterPartitionReassignments([{ topic: "gap", partition: 0, replicas }]);
  await admin.electLeaders({ type: "preferred" });
}

/** Returns the partition's leader once all replicas are in sync. */
async function leaderOnceInSync(admin: Admin): Promise<number> {
  for (;;) {
    const [topic] = await admin.describeTopics(["gap"]);
    const { leader = -1, isr = [] } = topic?.partitions[0] ?? {};
    if (leader !== -1 && isr.length === 3) return leader;
    await sleep(50);
  }
}

async function bystander(kills: number): Promise<number[]> {
  const gaps: number[] = [];
  for (let kill = 0; kill < kills; kill++) {
    await using cluster = await startCluster({ brokers: 5, voters: 3 });
    await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
    const { controllerId } = await admin.describeCluster();
    const others = cluster.brokerIds.filter((id) => id !== controllerId).slice(0, 3);
    await admin.createTopics([{ name: "gap", assignment: [others] }]);
    await using probe = await Probe.start(cluster.bootstrapServers, "gap", 0);
    await sleep(2 * QUIET_MS);
    probe.reset();
    await cluster.killBroker(controllerId);
    await sleep(3 * QUIET_MS);
    gaps.push(probe.longestGapMs);
  }
  return gaps;
}

/** Sends a record every few milliseconds and remembers the longest time between acknowledgements. */
class Probe implements AsyncDisposable {
  readonly #producer: Producer;
  readonly #timer: NodeJS.Timeout;
  #lastAck = performance.now();
  #longest = 0;

  private constructor(producer: Producer, topic: string, partition: number) {
    this.#producer = producer;
    this.#timer = setInterval(() => {
      const value = new Uint8Array(100);
      producer.send({ topic, partition, value }).then(
        () => this.#acknowledged(),
        () => undefined,
      );
    }, PROBE_PERIOD_MS);
  }

  static async start(
    bootstrapServers: readonly string[],
    topic: string,
    partition: number,
  ): Promise<Probe> {
    const producer = new Producer({ bootstrapServers, lingerMs: 0 });
    await producer.send({ topic, partition, value: new Uint8Array(1) });
    return new Probe(producer, topic, partition);
  }

  get longestGapMs(): number {
    return Math.max(this.#longest, performance.now() - this.#lastAck);
  }

  reset(): void {
    this.#longest = 0;
    this.#lastAck = performance.now();
  }

  /** Settles once acknowledgements have come again after the longest gap, for `durationMs`. */
  async recovered(durationMs: number): Promise<void> {
    const began = performance.now();
    for (;;) {
      await sleep(50);
      const now = performance.now();
      if (now - began > durationMs && now - this.#lastAck < 100) return;
      if (now - began > 60_000) throw new Error("no acknowledgement for 60 s after a kill");
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    await this.#producer.close();
  }

  #acknowledged(): void {
    const now = performance.now();
    this.#longest = Math.max(this.#longest, now - this.#lastAck);
    this.#lastAck = now;
  }
}
