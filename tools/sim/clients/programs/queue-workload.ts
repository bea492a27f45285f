/**
 * A job queue beside the other clients: the SDK's producer and several `QueueConsumer`s on a topic of
 * their own. Jobs have mixed lengths. Workers accept, release, postpone, reject, outlast their locks,
 * crash, freeze and leave. If the run has those features, jobs are also scheduled and sent in
 * transactions.
 */

import { Admin, Producer, QueueConsumer, type QueueMessage } from "../../../../src/client/index.ts";
import type { Prng } from "../../../../src/core/base/prng.ts";
import { partitionKey } from "../../../../src/core/model/ids.ts";
import { ANONYMOUS } from "../../../../src/server/operations/caller.ts";
import { bootstrapServers } from "../../../../src/simulation/cluster/broker-settings.ts";
import { WALL_EPOCH_MS } from "../../../../src/simulation/world/machine-clock.ts";
import { checkHistory } from "../../../history/check.ts";
import { HistoryWriter } from "../../../history/format.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { WaitUntil } from "../../final-steps/final-step.ts";
import { ShareRecordInvariants } from "../../invariants/groups/q-share-records.ts";
import { shareState, storedStates } from "../../invariants/groups/q-share-state.ts";
import { wholeLogs } from "../../observers/logs/whole-logs.ts";
import type { Features } from "../../simulations/features.ts";
import { type ClientInstance, ClientMachine } from "../client-process.ts";
import { errorCode, historyKey } from "../client-shared.ts";
import type { TopicConfigs } from "../workload-plan.ts";
import { topicAcl } from "./acl-users.ts";

export const QUEUE = { groupId: "workers", topic: "jobs", deadLetterTopic: "jobs.dead" } as const;
export const QUEUE_PROPERTIES: Readonly<Record<string, string>> = {
  "group.share.min.record.lock.duration.ms": "1000",
  "group.share.min.session.timeout.ms": "3000",
  "group.share.session.timeout.ms": "3000",
  "group.share.heartbeat.interval.ms": "500",
};

/** Every handler fails on such a job. */
const POISON = "poison";
/** The producer aborts the transaction of such a job. */
const ABORTED = "aborted";
/** Reading the coordinator's log after each event would take longer than the run. */
const DRAIN_CHECK_MS = 250;
const CLOCK_GRAIN_MS = 0.01;

export class QueueWorkload {
  readonly #cluster: Cluster;
  readonly #prng: Prng;
  readonly #features: Features;
  readonly #bootstrapServers: readonly string[];
  readonly #invariants: ShareRecordInvariants;
  readonly #settings: { readonly lockDurationMs: number; readonly deliveryCountLimit: number };
  /** Otherwise the broker creates the default topic, amid the faults. */
  readonly #namesLetterTopic: boolean;
  readonly #producer: ClientMachine;
  readonly #workers: readonly ClientMachine[];
  readonly #history: HistoryWriter;
  /** The sends are spread over the partitions by hand, because the history names a send's partition. */
  #partitionsCount = 1;
  #areClocksSkewed = false;
  #isHealed = false;
  #acceptedCount = 0;

  constructor(cluster: Cluster, prng: Prng, features: Features) {
    this.#features = features;
    this.#cluster = cluster;
    this.#prng = prng;
    this.#bootstrapServers = bootstrapServers(cluster.shape);
    const deliveryCountLimit = prng.pick([2, 3, 5]);
    this.#settings = { lockDurationMs: prng.pick([1_000, 3_000]), deliveryCountLimit };
    this.#namesLetterTopic = prng.fork("letters").chance(1, 2);
    this.#invariants = new ShareRecordInvariants(cluster, QUEUE);
    cluster.watch([this.#invariants, shareState(cluster, QUEUE.groupId, deliveryCountLimit)]);
    const { network, world } = cluster;
    const history = new HistoryWriter({ nowMs: () => world.nowMs });
    this.#history = history;
    const afterEvent = (): void => {
      this.#areClocksSkewed ||= cluster.brokers.some(
        ({ node: { clock } }) =>
          clock.wallOffsetMs !== 0 || Math.abs(clock.monotonicMs - world.nowMs) > CLOCK_GRAIN_MS,
      );
    };
    cluster.watch([{ afterEvent }]);
    const machine = (name: string, live: (instance: ClientInstance) => Promise<void>) =>
      new ClientMachine({ world, network, history, prng: prng.fork(name), name, live });
    this.#producer = machine("job-producer", (instance) => this.#produce(instance));
    this.#workers = Array.from({ length: prng.between(2, 4) }, (_, index) =>
      machine(`job-worker-${index}`, (instance) => this.#work(instance)),
    );
  }

  /** Needs a cluster at rest, and leaves it so. */
  async createTopics(waitUntil: WaitUntil, configs: TopicConfigs): Promise<void> {
    const cluster = this.#cluster;
    const { node, running } = cluster.broker(1);
    const topics = [QUEUE.topic, QUEUE.deadLetterTopic].map((name) => ({
      name,
      partitionsCount: this.#prng.between(1, 2),
      replicationFactor: 3,
      assignment: [],
      configs,
    }));
    this.#partitionsCount = topics[0]?.partitionsCount ?? 1;
    node.incarnation?.later(0, "network", "create the queue's topics", () => {
      // Simulated clients pass no guard, but the owner of a scheduled job does.
      const acls = [topicAcl(ANONYMOUS, "write", QUEUE.topic)];
      if (this.#features.has("acls")) void running?.api.controller("create-acls", { acls }, 10_000);
      void running?.api.controller("create-topics", { topics, validateOnly: false }, 10_000);
    });
    const exist = (): boolean => cluster.newestImage().topicIds.has(QUEUE.topic) && cluster.atRest;
    await waitUntil("the queue's topics are created", exist);
  }

  start(): void {
    for (const machine of [this.#producer, ...this.#workers]) machine.start();
    this.#disturbLater();
  }

  /** Ends the workers' faults. */
  heal(): void {
    this.#isHealed = true;
  }

  /** Stops the producer, lets the workers finish every job, and checks the outcomes. */
  async drain(waitUntil: WaitUntil): Promise<void> {
    const { world } = this.#cluster;
    this.#producer.end();
    await waitUntil("the job producer ends", () => !this.#producer.running);
    let checkMs = 0;
    await waitUntil("the queue is drained", () => {
      if (world.nowMs < checkMs) return false;
      checkMs = world.nowMs + DRAIN_CHECK_MS;
      return this.#cluster.atRest && this.#isDrained();
    });
    this.#invariants.checkDrained();
    world.note(`the queue is drained; workers had ${this.#acceptedCount} acceptances confirmed`);
    for (const worker of this.#workers) worker.end();
    await waitUntil("the queue's workers end", () =>
      this.#workers.every(({ running }) => !running),
    );
    this.#checkHistory();
  }

  #checkHistory(): void {
    const history = this.#history;
    const common = { p: "job-auditor", type: "info", group: QUEUE.groupId } as const;
    const keys = Array.from({ length: this.#partitionsCount }, (_, partition) => {
      const key = historyKey(QUEUE.topic, partition);
      for (const { count, offset } of this.#invariants.letters(partition)) {
        history.write({ ...common, f: "deadLetter", key, offset, count });
      }
      return key;
    });
    history.write({ ...common, f: "drained", keys, limit: this.#settings.deliveryCountLimit });
    const [anomaly] = checkHistory(history.lines, {
      skewedClocks: this.#areClocksSkewed,
    }).anomalies;
    if (anomaly === undefined) return;
    const lines = anomaly.lines.map((i) => JSON.stringify(history.lines[i]));
    const detail = [`${anomaly.name} in ${anomaly.key}: ${anomaly.text}`, ...lines].join("\n");
    this.#cluster.fail("the queue's history is valid", detail);
  }

  #isDrained(): boolean {
    const starts = new Map<string, number>();
    for (const { key, state } of storedStates(this.#cluster, QUEUE.groupId)) {
      starts.set(key, state.startOffset);
    }
    const logs = wholeLogs(this.#cluster, QUEUE.topic);
    return logs.every(({ endOffset, key }) => endOffset === 0 || starts.get(key) === endOffset);
  }

  #disturbLater(): void {
    const prng = this.#prng;
    this.#cluster.world.schedule(prng.between(500, 3_000), "a worker's fault", () => {
      if (this.#isHealed) return;
      const worker = prng.pick(this.#workers);
      if (prng.chance(1, 2)) worker.crash();
      else worker.freeze(prng.between(200, 5_000));
      this.#disturbLater();
    });
  }

  async #produce(instance: ClientInstance): Promise<void> {
    const { environment, prng, process: p } = instance;
    const connection = {
      bootstrapServers: this.#bootstrapServers,
      environment,
      requestTimeoutMs: 3_000,
    };
    const options = { ...connection, deliveryTimeoutMs: 10_000 };
    const producer = new Producer(options);
    const history = this.#history;
    const { topic } = QUEUE;
    let transactor: Producer | undefined;
    let sentCount = 0;
    while (!instance.ending) {
      const partition = prng.below(this.#partitionsCount);
      const transacts = this.#features.has("transactions") && prng.chance(1, 3);
      const aborts = transacts && prng.chance(1, 3);
      const isScheduled = this.#features.has("schedules") && prng.chance(1, 3);
      const deliverAt = WALL_EPOCH_MS + Math.ceil(this.#cluster.world.nowMs) + prng.below(1_000);
      const jobs = Array.from({ length: prng.between(1, 6) }, () => {
        const kind = prng.chance(1, 30) ? POISON : "job";
        const value = `${aborts ? ABORTED : kind}/${p}/${++sentCount}`;
        const invoke = {
          key: historyKey(topic, partition),
          value,
          acks: "all",
          idempotent: true,
        } as const;
        const of = history.write({ p, f: "send", type: "invoke", ...invoke });
        return { of, record: { topic, partition, value, ...(isScheduled && { deliverAt }) } };
      });
      let sends: readonly Promise<{ readonly offset: number }>[];
      if (transacts) {
        transactor ??= new Producer({
          ...options,
          transactionalId: topic,
          transactionTimeoutMs: 10_000,
        });
        const committed = transactor.transaction(async (transaction) => {
          const sent = await Promise.all(jobs.map(({ record }) => transaction.send(record)));
          if (aborts) throw new Error(ABORTED);
          return sent;
        });
        await committed.catch(async ({ message }: Error) => {
          if (message === ABORTED) return;
          await transactor?.close();
          transactor = undefined;
        });
        sends = jobs.map(async (_, index) => (await committed)[index]!);
      } else sends = jobs.map(({ record }) => producer.send(record));
      for (const [index, sent] of (await Promise.allSettled(sends)).entries()) {
        const line = { p, f: "send", of: jobs[index]!.of } as const;
        if (sent.status === "rejected")
          history.write({ ...line, type: "info", error: errorCode(sent.reason) });
        // A scheduled record's offset is in the internal topic.
        else if (isScheduled || sent.value.offset < 0) history.write({ ...line, type: "ok" });
        else history.write({ ...line, type: "ok", offset: sent.value.offset });
      }
      await instance.sleep(prng.between(20, 300));
    }
    await producer.close();
    await transactor?.close();
    if (!this.#features.has("schedules")) return;
    const admin = new Admin(connection);
    do await instance.sleep(500);
    while ((await admin.listSchedules({ topic }).catch(() => undefined))?.total !== 0);
    await admin.close();
  }

  async #work(instance: ClientInstance): Promise<void> {
    const { environment, prng } = instance;
    const queue = new QueueConsumer({
      bootstrapServers: this.#bootstrapServers,
      environment,
      requestTimeoutMs: 3_000,
      groupId: QUEUE.groupId,
      topics: [QUEUE.topic],
      ...(this.#namesLetterTopic && { deadLetterTopic: QUEUE.deadLetterTopic }),
      prefetch: prng.pick([0, 0, 8]),
      ...this.#settings,
    });
    let isStopped = false;
    const eachMessage = (message: QueueMessage) => this.#handle(instance, message);
    const run = queue
      .run({ concurrency: prng.between(1, 6), retryDelayMs: 20, eachMessage })
      .catch((thrown: unknown) => {
        // A worker that starts while all brokers are down gives up, and is restarted.
        if (errorCode(thrown) === "NO_BROKER_REACHABLE") isStopped = true;
        else this.#cluster.fail("a queue consumer keeps running", `${instance.process}: ${thrown}`);
      });
    const napsCount = prng.chance(1, 3) ? prng.between(10, 60) : Number.POSITIVE_INFINITY;
    for (let naps = 0; naps < napsCount && !instance.ending && !isStopped; naps++)
      await instance.sleep(100);
    await queue.close({ timeoutMs: prng.pick([0, 5_000]) });
    await run;
  }

  async #handle({ prng, process: p, sleep }: ClientInstance, message: QueueMessage): Promise<void> {
    const { lockDurationMs } = this.#settings;
    const { deliveryCount: count, offset, partition, topic } = message;
    const history = this.#history;
    const value = String(message.value);
    if (value.startsWith(ABORTED)) this.#cluster.fail("Q8 an aborted job is not delivered", value);
    const job = { group: QUEUE.groupId, key: historyKey(topic, partition), offset, value, count };
    const delivery = history.write({ p, type: "info", f: "acquire", ...job });
    const settle = (outcome: "accept" | "release" | "reject", call: Promise<void>, delayMs = 0) => {
      const of = history.write({ p, type: "invoke", f: "settle", delivery, outcome, delayMs });
      // An outcome that was not confirmed may be stored all the same.
      void call.then(
        () => history.write({ p, type: "ok", f: "settle", of }),
        (thrown: unknown) =>
          history.write({ p, type: "info", f: "settle", of, error: errorCode(thrown) }),
      );
    };
    const longestMs = prng.chance(1, 8) ? lockDurationMs / 2 : 40;
    await sleep(prng.chance(1, 40) ? 1.5 * lockDurationMs : prng.between(0, longestMs));
    if (prng.chance(1, 20)) {
      // The history has no line for this, because the next delivery has the same count.
      void message.postpone({ delayMs: prng.between(0, 500) });
      return;
    }
    if (value.startsWith(POISON) || prng.chance(1, 20)) throw new Error("the job failed");
    if (prng.chance(1, 10)) {
      const delayMs = prng.between(0, 3_000);
      settle("release", message.release({ delayMs }), delayMs);
      return;
    }
    if (prng.chance(1, 20)) {
      settle("reject", message.reject("no address"));
      return;
    }
    const confirmed = (): void => {
      this.#acceptedCount++;
      const key = partitionKey(this.#cluster.newestImage().topicIds.get(topic) ?? "", partition);
      if (this.#invariants.isAccepted(key, offset)) return;
      this.#cluster.fail("Q7 ack() resolves only after the broker confirms it", `${key}:${offset}`);
    };
    settle("accept", message.ack().then(confirmed));
  }
}
