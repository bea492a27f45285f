/** Producers that race for deduplication ids, and create one schedule again and again. */
import { Admin, Producer } from "../../../../src/client/index.ts";
import type { Prng } from "../../../../src/core/base/prng.ts";
import { DEDUPLICATION_LIMITS } from "../../../../src/core/model/deduplication.ts";
import { ANONYMOUS } from "../../../../src/server/operations/caller.ts";
import { bootstrapServers } from "../../../../src/simulation/cluster/broker-settings.ts";
import { WALL_EPOCH_MS } from "../../../../src/simulation/world/machine-clock.ts";
import { HistoryWriter } from "../../../history/format.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { WaitUntil } from "../../final-steps/final-step.ts";
import {
  type Answer,
  BRIEF,
  deliveriesIn,
  judgeDeduplication,
  missingIds,
} from "../../invariants/d-deduplication.ts";
import { type ClientInstance, ClientMachine } from "../client-process.ts";
import type { TopicConfigs } from "../workload-plan.ts";
import { topicAcl } from "./acl-users.ts";

const TOPIC = "deduplicated";
const SCHEDULE = { topic: TOPIC, scheduleId: "tick" };
/** A record that is due later than this at the end was admitted by a clock that had jumped ahead. */
const FAR_MS = 15_000;

export class DeduplicationWorkload {
  readonly #cluster: Cluster;
  readonly #hasAcls: boolean;
  readonly #machines: readonly ClientMachine[];
  readonly #checker: ClientMachine;
  readonly #answers: Answer[] = [];
  #count = 0;
  #isComplete = false;

  constructor(cluster: Cluster, prng: Prng, hasAcls: boolean) {
    const { network, world } = cluster;
    const shared = { world, network, history: new HistoryWriter({ nowMs: () => world.nowMs }) };
    this.#cluster = cluster;
    this.#hasAcls = hasAcls;
    this.#machines = (["all", 1] as const).map((acks) => {
      const name = `deduplicator-${acks}`;
      return new ClientMachine({
        ...shared,
        name,
        prng: prng.fork(name),
        live: (it) => this.#produce(it, acks),
      });
    });
    this.#checker = new ClientMachine({
      ...shared,
      name: "deduplication-checker",
      prng,
      live: (it) => this.#check(it),
    });
  }

  /** Needs a cluster at rest, and leaves it so. */
  async createTopic(waitUntil: WaitUntil, sideConfigs: TopicConfigs): Promise<void> {
    const configs = { ...sideConfigs, "flush.messages": "1", "retention.ms": "-1" };
    const topic = {
      name: TOPIC,
      partitionsCount: 2,
      replicationFactor: 3,
      assignment: [],
      configs,
    };
    const { node, running } = this.#cluster.broker(1);
    node.incarnation?.later(0, "network", `create ${TOPIC}`, () => {
      const acls = [topicAcl(ANONYMOUS, "write", TOPIC)];
      if (this.#hasAcls) void running?.api.controller("create-acls", { acls }, 10_000);
      void running?.api.controller(
        "create-topics",
        { topics: [topic], validateOnly: false },
        10_000,
      );
    });
    const exists = () => this.#cluster.newestImage().topicIds.has(TOPIC);
    await waitUntil(`${TOPIC} is created`, () => exists() && this.#cluster.atRest);
  }

  start(): void {
    for (const machine of this.#machines) machine.start();
  }

  /** Ends the clients, and waits for their records. */
  async end(waitUntil: WaitUntil): Promise<void> {
    for (const machine of this.#machines) machine.end();
    await waitUntil(
      "the deduplicating clients end",
      () => !this.#machines.some(({ running }) => running),
    );
    this.#checker.start();
    await waitUntil("D6 an acknowledged id has its record", () => this.#isComplete);
    this.#checker.end();
  }

  /** Needs a cluster at rest. */
  judge(): void {
    judgeDeduplication(this.#cluster, this.#answers, deliveriesIn(this.#cluster, TOPIC));
    const { length } = this.#answers.filter(({ duplicate }) => duplicate);
    this.#cluster.world.note(`${length} of ${this.#answers.length} sends were duplicates`);
  }

  #options({ environment }: ClientInstance) {
    return {
      environment,
      bootstrapServers: bootstrapServers(this.#cluster.shape),
      requestTimeoutMs: 3_000,
    };
  }

  async #produce(instance: ClientInstance, acks: "all" | 1): Promise<void> {
    const { prng } = instance;
    const producer = new Producer({
      ...this.#options(instance),
      acks,
      deliveryTimeoutMs: 10_000,
      maxBlockMs: 5_000,
    });
    while (!instance.ending) {
      // Without idempotence, a retry after the id's expiry is a new record.
      const sends: Promise<unknown>[] = [false, false, acks === "all"].map((isBrief) =>
        this.#send(producer, prng, isBrief),
      );
      const cron = `*/${prng.between(1, 2)} * * * * *`;
      if (prng.chance(1, 2)) sends.push(producer.send({ ...SCHEDULE, cron, value: "tick" }));
      await Promise.allSettled(sends);
      await instance.sleep(prng.between(20, 700));
    }
    await producer.close();
  }

  async #send(producer: Producer, prng: Prng, isBrief: boolean): Promise<void> {
    const value = `d${this.#count++}`;
    const newest = this.#count >> 2;
    const number = prng.chance(1, 4) ? prng.between(0, newest) : newest + prng.between(0, 1);
    const id = isBrief ? BRIEF + (number % 2) : `id ${number}`;
    const deduplication = {
      id,
      ttlMs: isBrief ? prng.between(1, 800) : DEDUPLICATION_LIMITS.ttlMs,
    };
    const delayMs = prng.chance(1, 4) ? prng.between(0, 1_000) : undefined;
    const { duplicate } = await producer.send({
      topic: TOPIC,
      key: value,
      value,
      delayMs,
      deduplication,
    });
    this.#answers.push({ id, value, duplicate: duplicate === true });
  }

  async #check(instance: ClientInstance): Promise<void> {
    const admin = new Admin(this.#options(instance));
    const cluster = this.#cluster;
    while (!instance.ending) {
      await admin.cancelSchedule(SCHEDULE).catch(() => undefined);
      const page = await admin.listSchedules({ topic: TOPIC, limit: 1 }).catch(() => undefined);
      const nextMs = page?.schedules[0]?.deliverAt ?? Number.POSITIVE_INFINITY;
      if (page !== undefined && nextMs > WALL_EPOCH_MS + cluster.world.nowMs + FAR_MS) {
        this.#isComplete =
          missingIds(this.#answers, deliveriesIn(cluster, TOPIC)).size <= page.total;
      }
      await instance.sleep(500);
    }
    await admin.close();
  }
}
