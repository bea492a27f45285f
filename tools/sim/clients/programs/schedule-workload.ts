/** Clients that schedule and cancel records, also in transactions, on a topic of their own. */

import { Admin, Producer } from "../../../../src/client/index.ts";
import type { Prng } from "../../../../src/core/base/prng.ts";
import { ANONYMOUS } from "../../../../src/server/operations/caller.ts";
import { bootstrapServers } from "../../../../src/simulation/cluster/broker-settings.ts";
import { HistoryWriter } from "../../../history/format.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { WaitUntil } from "../../final-steps/final-step.ts";
import { ScheduleLedger } from "../../invariants/d-schedules.ts";
import { type ClientInstance, ClientMachine } from "../client-process.ts";
import type { TopicConfigs } from "../workload-plan.ts";
import { topicAcl } from "./acl-users.ts";

const TOPIC = "reminders";
const DELAY_MAX_MS = 3_000;
/** A record that is due later than this at the end was admitted by a clock that had jumped ahead. */
const FAR_MS = 15_000;
const CHECK_MS = 250;

export class ScheduleWorkload {
  readonly #cluster: Cluster;
  readonly #prng: Prng;
  readonly #ledger: ScheduleLedger;
  readonly #writers: readonly ClientMachine[];
  readonly #sweeper: ClientMachine;
  #count = 0;
  #isSwept = false;

  constructor(cluster: Cluster, prng: Prng, features: ReadonlySet<string>) {
    this.#cluster = cluster;
    this.#prng = prng;
    this.#ledger = new ScheduleLedger(cluster, TOPIC);
    const { network, world } = cluster;
    const history = new HistoryWriter({ nowMs: () => world.nowMs });
    const machine = (name: string, live: (instance: ClientInstance) => Promise<void>) =>
      new ClientMachine({ world, network, history, prng: prng.fork(name), name, live });
    this.#writers = [
      machine("scheduler", (instance) => this.#schedule(instance)),
      machine("canceller", (instance) => this.#cancel(instance)),
      ...(features.has("acls")
        ? [machine("schedule-rights", (instance) => this.#flipRight(instance))]
        : []),
      ...(features.has("transactions")
        ? [machine("schedule-transactor", (instance) => this.#transact(instance))]
        : []),
    ];
    this.#sweeper = machine("schedule-sweeper", (instance) => this.#sweep(instance));
  }

  /** Needs a cluster at rest, and leaves it so. */
  async createTopic(waitUntil: WaitUntil, sideConfigs: TopicConfigs): Promise<void> {
    const cluster = this.#cluster;
    const { node, running } = cluster.broker(1);
    const configs = { ...sideConfigs, "flush.messages": "1", "retention.ms": "-1" };
    const topics = [
      {
        name: TOPIC,
        partitionsCount: this.#prng.between(1, 2),
        replicationFactor: 3,
        assignment: [],
        configs,
      },
    ];
    node.incarnation?.later(0, "network", "create the schedules' target", () => {
      void running?.api.controller("create-topics", { topics, validateOnly: false }, 10_000);
    });
    await waitUntil(
      "the schedules' target is created",
      () => cluster.newestImage().topicIds.has(TOPIC) && cluster.atRest,
    );
  }

  start(): void {
    for (const machine of this.#writers) machine.start();
  }

  async drain(waitUntil: WaitUntil): Promise<void> {
    const { world } = this.#cluster;
    for (const machine of this.#writers) machine.end();
    await waitUntil("the scheduling clients end", () =>
      this.#writers.every(({ running }) => !running),
    );
    this.#sweeper.start();
    await waitUntil("D3 no scheduled record stays pending", () => this.#isSwept);
    this.#sweeper.end();
    let checkMs = 0;
    await waitUntil("D3 a scheduled record is delivered", () => {
      if (world.nowMs < checkMs) return false;
      checkMs = world.nowMs + CHECK_MS;
      return this.#cluster.atRest && this.#ledger.missing().length === 0;
    });
    // A lane clears its last claim after a second.
    await world.runFor(1_500);
    await waitUntil("the cluster comes to rest", () => this.#cluster.atRest);
    this.#ledger.judge();
    world.note(
      `${this.#ledger.delivered().length} of ${this.#count} scheduled records were delivered`,
    );
  }

  #options({ environment }: ClientInstance) {
    return {
      bootstrapServers: bootstrapServers(this.#cluster.shape),
      environment,
      requestTimeoutMs: 3_000,
    };
  }

  /** The value is also the key, and the id if it has one. */
  #record(prng: Prng, mostMs: number) {
    const value = `s${this.#count++}`;
    const delayMs = prng.between(0, mostMs);
    const when = prng.chance(1, 2)
      ? { delayMs }
      : { deliverAt: Math.ceil(this.#ledger.nowMs) + delayMs };
    this.#ledger.add(value, when);
    return { topic: TOPIC, key: value, value, scheduleId: value, ...when };
  }

  async #schedule(instance: ClientInstance): Promise<void> {
    const { prng } = instance;
    const producer = new Producer({
      ...this.#options(instance),
      deliveryTimeoutMs: 10_000,
      maxBlockMs: 5_000,
    });
    while (!instance.ending) {
      const sends = Array.from({ length: prng.between(1, 4) }, async () => {
        const record = this.#record(prng, DELAY_MAX_MS);
        await producer.send(record);
        this.#ledger.settle(record.value, "must arrive");
      });
      await Promise.allSettled(sends);
      await instance.sleep(prng.between(20, 300));
    }
    await producer.close();
  }

  /** The simulated SDK passes no guard, so records are still admitted while their deliveries wait. */
  async #flipRight(instance: ClientInstance): Promise<void> {
    for (let mayWrite = true; !instance.ending; mayWrite = !mayWrite) {
      this.#setRight(mayWrite, instance.prng);
      await instance.sleep(instance.prng.between(100, 2_000));
    }
  }

  #setRight(mayWrite: boolean, prng: Prng): void {
    const acls = [topicAcl(ANONYMOUS, "write", TOPIC)];
    const { node, running } = prng.pick(this.#cluster.brokers);
    node.incarnation?.later(0, "network", "change the right of the schedules' owner", () => {
      const changed = mayWrite
        ? running?.api.controller("create-acls", { acls }, 2_000)
        : running?.api.controller("delete-acls", { filters: acls }, 2_000);
      changed?.catch(() => undefined);
    });
  }

  /** Cancels each record at about the time when it is due. */
  async #cancel(instance: ClientInstance): Promise<void> {
    const { prng } = instance;
    const admin = new Admin(this.#options(instance));
    while (!instance.ending) {
      const record = this.#record(prng, 100);
      try {
        await admin.createSchedule(record);
        await instance.sleep(prng.between(0, 100));
        const { cancelled } = await admin.cancelSchedule(record);
        // False may be the answer to a retry, whose first attempt did cancel.
        if (cancelled) this.#ledger.settle(record.value, "must not arrive");
      } catch {
        await instance.sleep(100);
      }
      await instance.sleep(prng.between(20, 200));
    }
    await admin.close();
  }

  async #transact(instance: ClientInstance): Promise<void> {
    const { prng } = instance;
    const options = { ...this.#options(instance), deliveryTimeoutMs: 10_000, maxBlockMs: 5_000 };
    const producer = new Producer({
      ...options,
      transactionalId: "schedules",
      transactionTimeoutMs: 10_000,
    });
    for (let isUsable = true; isUsable && !instance.ending;) {
      const records = Array.from({ length: prng.between(1, 3) }, () => this.#record(prng, 300));
      const aborts = prng.chance(1, 3);
      for (const { value } of aborts ? records : []) this.#ledger.settle(value, "must not arrive");
      try {
        await producer.transaction(async (transaction) => {
          await Promise.all(records.map((record) => transaction.send(record)));
          await instance.sleep(prng.between(0, 300));
          if (aborts) throw new Error("abort");
        });
        for (const { value } of records) this.#ledger.settle(value, "must arrive");
      } catch (thrown) {
        isUsable = (thrown as Error).message === "abort";
      }
      await instance.sleep(prng.between(50, 500));
    }
    await producer.close();
  }

  /** Waits until nothing is pending, and cancels what a clock that had jumped ahead has put far off. */
  async #sweep(instance: ClientInstance): Promise<void> {
    const admin = new Admin(this.#options(instance));
    const ledger = this.#ledger;
    while (!instance.ending) {
      const page = await admin.listSchedules({ topic: TOPIC, limit: 1_000 }).catch(() => undefined);
      for (const listed of page?.schedules ?? []) {
        const leftMs = listed.deliverAt - ledger.nowMs;
        if (leftMs < FAR_MS || leftMs > ledger.aheadMs + FAR_MS) continue;
        ledger.settle(listed.scheduleId, "open");
        await admin.cancelSchedule(listed).catch(() => undefined);
      }
      if (page?.stopped.some(({ reason }) => reason === "unauthorized"))
        this.#setRight(true, instance.prng);
      this.#isSwept = page?.total === 0;
      await instance.sleep(500);
    }
    await admin.close();
  }
}
