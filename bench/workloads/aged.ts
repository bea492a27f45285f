/**
 * Failover and restart of a cluster with default settings, before and after a long history that
 * leaves its live data as it was. Each broker is killed once in each state.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, Producer, QueueConsumer } from "../../src/client/index.ts";
import { toOttlaError } from "../../src/core/model/errors.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { type Figure, summarize } from "../report.ts";
import { until } from "./members.ts";
import { eventLoopSeconds } from "./processor.ts";

const PARTITIONS_COUNT = 24;
const GROUPS = Array.from({ length: 50 }, (_, index) => `group-${index}`);
const QUEUES = Array.from({ length: 9 }, (_, index) => `queue-${index}`);
const LEDGERS = Array.from({ length: 9 }, (_, index) => `ledger-${index}`);
/** For each group, queue and transactional id. */
const HISTORY = { commitsCount: 600, jobsCount: 2_000, transactionsCount: 600 } as const;
/** The pause between a load and the first kill. */
const REST_MS = 8_000;
/** The most jobs that wait in a queue. */
const BACKLOG_COUNT = 200;
const OFFSETS = Array.from({ length: PARTITIONS_COUNT }, (_, partition) => {
  return { topic: "orders", partition, offset: 0 };
});

const MEASURES = {
  groups: "failover until every group has committed",
  queues: "failover until every queue has stored the end of a new job",
  transactions: "failover until every producer has committed a transaction",
  failoverCpu: "failover, CPU time of the survivors' event loops",
  restart: "restart after kill -9",
  restartCpu: "restart, CPU time of the event loop",
} as const;
/** In milliseconds. */
type Sample = Readonly<Record<keyof typeof MEASURES, number>>;

export async function aged(scale: number): Promise<Figure[]> {
  await using cluster = await startCluster({ brokers: 3 });
  await using clients = new Clients(cluster);
  await clients.start();
  const young = await killEach(cluster, clients);
  await Promise.all([
    clients.commit(HISTORY.commitsCount * scale),
    clients.work(HISTORY.jobsCount * scale),
    clients.transact(HISTORY.transactionsCount * scale),
  ]);
  const old = await killEach(cluster, clients);
  return Object.entries(MEASURES).flatMap(([key, name]) => {
    const before = young.map((sample) => sample[key as keyof Sample]);
    const after = old.map((sample) => sample[key as keyof Sample]);
    const ratio = summarize(after).median / summarize(before).median;
    return [
      { name: `${name}: new`, unit: "ms", values: before },
      { name: `${name}: aged`, unit: "ms", values: after },
      { name: `${name}: aged against new`, unit: "x", values: [ratio] },
    ];
  });
}

async function killEach(cluster: Cluster, clients: Clients): Promise<Sample[]> {
  const cpuMs = (ids: readonly number[]): number =>
    1_000 * eventLoopSeconds(ids.map((id) => cluster.pidOf(id) as number));
  const samples: Sample[] = [];
  await sleep(REST_MS);
  for (const id of cluster.brokerIds) {
    const others = cluster.brokerIds.filter((other) => other !== id);
    const beforeMs = cpuMs(others);
    await cluster.killBroker(id);
    const [groups, queues, transactions] = await clients.useAll();
    const failoverCpu = cpuMs(others) - beforeMs;
    const restart = await timed(cluster.startBroker(id));
    samples.push({ groups, queues, transactions, failoverCpu, restart, restartCpu: cpuMs([id]) });
    await clients.restoreLeaders();
  }
  return samples;
}

class Clients implements AsyncDisposable {
  readonly #admin: Admin;
  readonly #producer: Producer;
  readonly #ledgers: readonly Producer[];
  readonly #queues: readonly QueueConsumer[];
  #running: Promise<unknown> = Promise.resolve();
  #jobsCount = 0;

  constructor({ bootstrapServers }: Cluster) {
    this.#admin = new Admin({ bootstrapServers });
    this.#producer = new Producer({ bootstrapServers, lingerMs: 0 });
    this.#ledgers = LEDGERS.map(
      (transactionalId) => new Producer({ bootstrapServers, transactionalId }),
    );
    // With one job at a time, each acknowledgement writes the queue's state.
    const worker = { topics: ["jobs"], autoOffsetReset: "earliest", prefetch: 1 } as const;
    this.#queues = QUEUES.map(
      (groupId) => new QueueConsumer({ bootstrapServers, groupId, ...worker }),
    );
  }

  async start(): Promise<void> {
    await this.#admin.createTopics([
      { name: "orders", partitions: PARTITIONS_COUNT },
      { name: "jobs", partitions: 1 },
    ]);
    this.#running = Promise.all(
      this.#queues.map((queue) => queue.run({ concurrency: 1, eachMessage: () => undefined })),
    );
    await this.useAll();
  }

  useAll(): Promise<[number, number, number]> {
    return Promise.all([timed(this.commit(1)), timed(this.work(1)), timed(this.transact(1))]);
  }

  async commit(count: number): Promise<void> {
    for (let round = 0; round < count; round++) {
      await Promise.all(GROUPS.map((groupId) => this.#admin.alterGroupOffsets(groupId, OFFSETS)));
    }
  }

  async work(count: number): Promise<void> {
    for (let job = 0; job < count; job++) {
      await this.#producer.send({ topic: "jobs", value: "job" });
      if (++this.#jobsCount % BACKLOG_COUNT === 0) await this.#untilEmpty();
    }
    await this.#untilEmpty();
  }

  async #untilEmpty(): Promise<void> {
    await Promise.all(
      QUEUES.map((groupId) =>
        until(`${groupId} is empty`, async () => {
          const [stored] = await this.#admin.listShareGroupOffsets(groupId);
          const leftCount = this.#jobsCount - (stored?.startOffset ?? 0);
          // Polling a long backlog would slow the workers down.
          await sleep(leftCount);
          return leftCount === 0;
        }),
      ),
    );
  }

  async transact(count: number): Promise<void> {
    for (let round = 0; round < count; round++) {
      await Promise.all(
        this.#ledgers.map((producer, index) =>
          producer.transaction((tx) => tx.sendOffsets(OFFSETS, { groupId: `ledger-${index}` })),
        ),
      );
    }
  }

  async restoreLeaders(): Promise<void> {
    await until("the preferred replicas lead", async () => {
      await sleep(500);
      try {
        await this.#admin.electLeaders({ type: "preferred" });
        return true;
      } catch (error) {
        if (toOttlaError(error).code !== "PREFERRED_LEADER_NOT_AVAILABLE") throw error;
        return false;
      }
    });
    await until("all replicas are in sync", async () => {
      await sleep(500);
      const topics = await this.#admin.describeTopics([
        "__consumer_offsets",
        "__transaction_state",
        "jobs",
      ]);
      return topics
        .flatMap(({ partitions }) => partitions)
        .every(({ isr, replicas }) => isr.length === replicas.length);
    });
    await this.useAll();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const clients = [...this.#queues, ...this.#ledgers, this.#producer, this.#admin];
    await Promise.all(clients.map((client) => client.close()));
    await this.#running;
  }
}

async function timed(work: Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work;
  return performance.now() - beganMs;
}
