/**
 * All clients of one run: starts them, lets some crash and lose connections, ends them, reads
 * everything once more and has the history judged.
 */

import { Admin, type TopicPartition } from "../../../src/client/index.ts";
import type { Prng } from "../../../src/core/base/prng.ts";
import { decodeGroupValue } from "../../../src/core/group/offsets-topic/records.ts";
import { type Offset, partitionKey } from "../../../src/core/model/ids.ts";
import { bootstrapServers } from "../../../src/simulation/cluster/broker-settings.ts";
import { checkHistory, type Verdict } from "../../history/check.ts";
import { type HistoryLine, HistoryWriter } from "../../history/format.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { kafkaServers } from "../cluster/cluster-config.ts";
import { whatIsUnassigned } from "../invariants/groups/g14-consumer-group-log.ts";
import { coordinatorLogs, offsetsRecords } from "../observers/logs/offsets-log.ts";
import { tieredBatches } from "../observers/logs/whole-logs.ts";
import { keyByName, partitionByKey } from "../observers/run-context.ts";
import { type ClientInstance, ClientMachine } from "./client-process.ts";
import { type ClientShared, historyKey, type PermanentTopic } from "./client-shared.ts";
import { readAll } from "./final-read.ts";
import { GroupLedger } from "./group-ledger.ts";
import { administer, HistoryAdmin } from "./programs/admin-client.ts";
import { consume } from "./programs/consumer.ts";
import { consumeInGroup, tuneOffsetsTopic } from "./programs/group-member.ts";
import { movePartition } from "./programs/move-partition.ts";
import { produce } from "./programs/producer.ts";
import { churn } from "./programs/topic-churn.ts";
import { OUTPUT_PARTITIONS, OUTPUT_TOPIC } from "./transactions/transaction-plan.ts";
import { fetchFinalOffsets, transactionalPrograms } from "./transactions/transactional-programs.ts";
import type { GroupPlan, WorkloadPlan } from "./workload-plan.ts";

export interface WorkloadOptions {
  readonly cluster: Cluster;
  readonly prng: Prng;
  readonly plan: WorkloadPlan;
}

/** Whoever waits for groups, in the history. */
const DRAINER = "drainer";
const ASSIGNMENT_LOOK_MS = 20;
const REPLICATION_FACTOR = 3;
/** See `WorkloadPlan.relaxed`. */
const RELAXED = { name: "relaxed", partitionsCount: 1, configs: { "flush.messages": "10000" } };
/** Delivery timeouts as short as 1.5 s let much time out: what is read at the end proves enough. */
const MIN_OK_PERCENT = 10;
/** A link between a client and a broker stays broken for so long. */
const BREAK_MS = [1, 600] as const;

export class Workload {
  readonly history: HistoryWriter;
  readonly #writers: readonly ClientMachine[];
  readonly #transactors: readonly ClientMachine[];
  readonly #readers: readonly ClientMachine[];
  readonly #members: readonly { readonly plan: GroupPlan; readonly machine: ClientMachine }[];
  readonly #ledger: GroupLedger;
  readonly #cluster: Cluster;
  readonly #prng: Prng;
  readonly #plan: WorkloadPlan;
  readonly #shared: ClientShared;
  readonly #faults: Prng;
  #draining = false;
  #disturbing = false;
  #created = false;
  #finallyRead = false;

  constructor({ cluster, prng, plan }: WorkloadOptions) {
    const { world } = cluster;
    this.#cluster = cluster;
    this.#prng = prng;
    this.#plan = plan;
    this.#faults = prng.fork("faults");
    this.history = new HistoryWriter({ nowMs: () => world.nowMs });
    this.#shared = {
      cluster,
      history: this.history,
      bootstrapServers: bootstrapServers(cluster.shape),
      kafkaServers: kafkaServers(cluster.shape),
      topics: plan.topics.map(({ name, partitionsCount, keysCount }) => ({
        name,
        partitionsCount,
        keysCount,
      })),
      counts: { sent: 0, acknowledged: 0, polled: 0, unsettled: new Map() },
      hasTransactions: plan.transactions !== undefined,
    };
    const shared = this.#shared;
    const { admin } = plan;
    this.#transactors = transactionalPrograms(shared, plan.transactions).map(({ name, live }) =>
      this.#machine(name, live),
    );
    this.#writers = [
      ...this.#transactors,
      ...plan.producers.map((each, index) =>
        this.#machine(`producer-${index + 1}`, (instance) => produce(shared, each, instance)),
      ),
      ...(admin === undefined
        ? []
        : [this.#machine("admin", (instance) => administer(shared, admin, instance))]),
      ...(admin?.churns === true
        ? [this.#machine("churn", (instance) => churn(shared, instance))]
        : []),
    ];
    const keepsAll = plan.topics.filter(({ keysCount }) => keysCount === undefined);
    const wholeTopics = admin?.deletes === true ? [] : keepsAll.map(({ name }) => name);
    this.#ledger = new GroupLedger(cluster, wholeTopics, (place, offset) =>
      this.#nextReadable(place, offset),
    );
    cluster.watch([this.#ledger]);
    const ledger = this.#ledger;
    this.#members = plan.groups.flatMap((each) =>
      Array.from({ length: each.membersCount }, (_, index) => {
        const membership = { plan: each, index, ledger };
        const name = `${each.groupId}-member-${index + 1}`;
        const machine = this.#machine(name, (instance) =>
          consumeInGroup(shared, membership, instance, () => this.#draining),
        );
        return { plan: each, machine };
      }),
    );
    this.#readers = [
      ...plan.consumers.map((each, index) =>
        this.#machine(`consumer-${index + 1}`, (instance) => consume(shared, each, instance)),
      ),
      ...this.#members.map(({ machine }) => machine),
    ];
  }

  get #machines(): readonly ClientMachine[] {
    return [...this.#writers, ...this.#readers];
  }

  get acknowledgedCount(): number {
    return this.#shared.counts.acknowledged;
  }

  get lines(): readonly HistoryLine[] {
    return this.history.lines;
  }

  /** Those that last for the whole run. */
  get topics(): readonly string[] {
    return this.#plan.topics.map(({ name }) => name);
  }

  /** True once the topics are there. */
  get ready(): boolean {
    return this.#created;
  }

  /** Every send has its outcome, and everything that changes something has come to its end. */
  get writersEnded(): boolean {
    return (
      this.#shared.counts.unsettled.size === 0 && !this.#writers.some(({ running }) => running)
    );
  }

  /** The returned function says whether the SDK's producers have the outcome of what they send now. */
  openSends(): () => boolean {
    const { unsettled } = this.#shared.counts;
    const sdk = this.#plan.producers.flatMap(({ protocol }, index) =>
      protocol === "grpc" ? [`producer-${index + 1}.`] : [],
    );
    const open = [...unsettled]
      .filter(([, { process }]) => sdk.some((name) => process.startsWith(name)))
      .map(([sending]) => sending);
    return () => !open.some((sending) => unsettled.has(sending));
  }

  get ended(): boolean {
    return this.writersEnded && !this.#readers.some(({ running }) => running);
  }

  get finallyRead(): boolean {
    return this.#finallyRead;
  }

  /** Makes the topics, as soon as there is somebody to ask. */
  createTopics(): void {
    const founder = this.#machine("founder", async (instance) => {
      await this.#create(instance);
      founder.end();
    });
    founder.start();
  }

  start(): void {
    for (const machine of this.#machines) machine.start();
    this.#disturbing = true;
    const { breakMs, crashMs, moveMs } = this.#plan;
    if (crashMs > 0) this.#crashLater(crashMs);
    if (breakMs > 0) this.#breakLater(breakMs);
    if (moveMs > 0) this.#moveLater(moveMs, this.#prng.fork("moves"));
    for (const group of this.#plan.groups) if (group.freezeMs > 0) this.#freezeLater(group);
    if (this.#plan.compactsOffsets) this.#tune();
    const { freezeMs = 0 } = this.#plan.transactions ?? {};
    if (freezeMs > 0) this.#freezeTransactorLater(freezeMs);
  }

  /** No client crashes any more, and none is cut off. */
  heal(): void {
    this.#disturbing = false;
    for (const { machine } of this.#members) machine.thaw();
    for (const machine of this.#transactors) machine.thaw();
  }

  /** Every group has been given everything that the logs hold, of those that keep all. */
  get groupsCaughtUp(): boolean {
    return this.#behind() === undefined;
  }

  /** G15: the returned function says whether every consumer group has assigned all partitions. */
  watchAssignments(): () => boolean {
    const { world } = this.#cluster;
    let nextMs = 0;
    return () => {
      // Reading the coordinators' logs after every event would be slow.
      if (world.nowMs < nextMs) return false;
      if (this.#unassigned() === undefined) return true;
      nextMs = world.nowMs + ASSIGNMENT_LOOK_MS;
      return false;
    };
  }

  #unassigned(): string | undefined {
    const { topics } = this.#cluster.newestImage();
    const keys = [...topics.values()]
      .filter(({ name }) => this.topics.includes(name))
      .flatMap(({ id, partitions }) => partitions.map((_, index) => partitionKey(id, index)));
    return this.#plan.groups
      .filter(({ consumerProtocol }) => consumerProtocol !== undefined)
      .map(({ groupId }) => whatIsUnassigned(this.#cluster, groupId, keys))
      .find((lack) => lack !== undefined);
  }

  /** By the log of its coordinator every group has members. */
  get groupsLive(): boolean {
    const living = new Map<string, boolean>();
    for (const log of coordinatorLogs(this.#cluster)) {
      for (const { key, value } of offsetsRecords(log)) {
        if (key.type !== "group") continue;
        living.set(key.groupId, value !== null && decodeGroupValue(value).members.length > 0);
      }
    }
    return this.#plan.groups.every(({ groupId }) => living.get(groupId) === true);
  }

  /** Begins, for the history, to wait for `groupsCaughtUp`; the returned function says that it is so. */
  drainGroups(): () => void {
    const { topics } = this.#cluster.newestImage();
    const keys = [...topics.values()]
      .filter(({ name }) => this.#ledger.isWhole(name))
      .flatMap(({ name, partitions }) => partitions.map((_, index) => historyKey(name, index)));
    const f = "drain";
    const begun = this.#plan.groups.map(({ groupId: group }) =>
      this.history.write({ p: DRAINER, type: "invoke", f, group, keys }),
    );
    this.#draining = true;
    return () => {
      this.#draining = false;
      for (const of of begun) this.history.write({ p: DRAINER, type: "ok", f, of });
    };
  }

  /** Lets all but consumers come to their ends; producers wait for their outcomes. */
  endWriters(): void {
    for (const machine of this.#writers) machine.end();
  }

  endReaders(): void {
    for (const machine of this.#readers) machine.end();
  }

  /** Reads everything; `finallyRead` once that was done. */
  readFinally(): void {
    const machine = this.#machine("final", async (instance) => {
      const shared = { ...this.#shared, topics: [...this.#shared.topics, ...this.#outputs] };
      if (!(await readAll(shared, instance))) return;
      if (this.#outputs.length > 0 && !(await fetchFinalOffsets(shared, instance))) return;
      this.#finallyRead = true;
      machine.end();
    });
    machine.start();
  }

  check(): Verdict {
    // Clients reach every broker, so they reach a leader that nobody else does any more.
    return checkHistory(this.lines, { minOkPercent: MIN_OK_PERCENT, staleLeaders: true });
  }

  /** What is waited for, for the report of a run that does not come to its end. */
  describe(): string {
    const { unsettled } = this.#shared.counts;
    const sends = [...unsettled.values()].slice(0, 5).map(({ key, value }) => `${value} to ${key}`);
    const running = this.#machines.filter((each) => each.running).map(({ node }) => node.name);
    const behind = this.#behind() ?? this.#unassigned() ?? "none";
    return `groups behind: ${behind}; ${unsettled.size} sends wait (${sends.join(", ")}), running are ${running.join(", ")}`;
  }

  #behind(): string | undefined {
    const image = this.#cluster.newestImage();
    for (const { groupId } of this.#plan.groups) {
      for (const { name: topic } of this.#plan.topics) {
        const topicId = image.topicIds.get(topic) ?? "";
        const partitions = image.topics.get(topicId)?.partitions ?? [];
        for (const [partition, { leader }] of partitions.entries()) {
          const place = { topic, partition };
          const node = this.#cluster.nodeOf(leader);
          const key = partitionKey(topicId, partition);
          const last =
            this.#cluster.logs.log(node, key)?.batches.at(-1) ??
            tieredBatches(this.#cluster, key).at(-1);
          const end = last?.endOffset;
          const has = this.#ledger.end(groupId, place);
          if (!this.#ledger.isWhole(topic) || has >= (end ?? 0)) continue;
          return `${groupId} has ${has} of ${end} of ${topic}-${partition}`;
        }
      }
    }
    return undefined;
  }

  /** The topic that only transformers write to, if there are any. */
  get #outputs(): readonly (PermanentTopic & { readonly configs: Record<string, string> })[] {
    if ((this.#plan.transactions?.transformers.length ?? 0) === 0) return [];
    const configs = this.#plan.sideConfigs;
    return [
      { name: OUTPUT_TOPIC, partitionsCount: OUTPUT_PARTITIONS, keysCount: undefined, configs },
    ];
  }

  #nextReadable({ topic, partition }: TopicPartition, offset: Offset): Offset {
    const { logs, transactions } = this.#cluster;
    const image = this.#cluster.newestImage();
    const key = keyByName(image, topic, partition) ?? "";
    if (!transactions.has(key)) return offset;
    // If the leader lacks the batch, as when its log was just removed, any replica's word must do.
    const leader = this.#cluster.nodeOf(partitionByKey(image, key)?.leader ?? -1);
    const leading = logs.replicas(key).filter((log) => log.node === leader && log.at(offset));
    const asked = leading.length > 0 ? leading : logs.replicas(key);
    const tiered = tieredBatches(this.#cluster, key);
    return Math.max(offset, ...asked.map((log) => transactions.nextReadable(log, offset, tiered)));
  }

  #freezeTransactorLater(meanMs: number): void {
    const afterMs = (meanMs * this.#faults.between(10, 190)) / 100;
    this.#cluster.world.schedule(afterMs, "a transactional client freezes", () => {
      if (!this.#disturbing) return;
      this.#faults.pick(this.#transactors).freeze(this.#faults.between(10, 4_000));
      this.#freezeTransactorLater(meanMs);
    });
  }

  #tune(): void {
    const tuner = this.#machine("tuner", async (instance) => {
      await tuneOffsetsTopic(this.#shared, instance);
      tuner.end();
    });
    tuner.start();
  }

  #freezeLater(group: GroupPlan): void {
    const { world } = this.#cluster;
    const afterMs = (group.freezeMs * this.#faults.between(10, 190)) / 100;
    world.schedule(afterMs, "a member freezes", () => {
      if (!this.#disturbing) return;
      const members = this.#members.filter(({ plan }) => plan === group);
      const { machine } = this.#faults.pick(members);
      machine.freeze(this.#faults.between(10, 2 * group.sessionTimeoutMs));
      this.#freezeLater(group);
    });
  }

  #machine(name: string, live: (instance: ClientInstance) => Promise<void>): ClientMachine {
    const { network, world } = this.#cluster;
    const prng = this.#prng.fork(name);
    return new ClientMachine({ world, network, history: this.history, prng, name, live });
  }

  async #create(instance: ClientInstance): Promise<void> {
    const admin = new HistoryAdmin(this.#shared, instance, { requestTimeoutMs: 4_000 });
    const { relaxed, topics } = this.#plan;
    for (const { name, partitionsCount: partitions, configs } of [
      ...topics,
      ...this.#outputs,
      ...(relaxed ? [RELAXED] : []),
    ]) {
      const args = { topic: name, partitions, configs };
      const topic = { name, partitions, replicationFactor: REPLICATION_FACTOR, configs };
      for (;;) {
        const outcome = await admin.call("createTopic", args, (each) => each.createTopics([topic]));
        if ("value" in outcome || outcome.error.code === "TOPIC_ALREADY_EXISTS") break;
        await instance.sleep(100);
      }
    }
    await admin.admin.close();
    if (this.#plan.groupsAge) await this.#foundGroups(instance);
    this.#created = true;
  }

  /**
   * A group that has neither members nor offsets is forgotten at the next look, and its generations begin
   * anew, as in Kafka; what is known of them here is by their numbers. So each has an offset from the start.
   */
  async #foundGroups(instance: ClientInstance): Promise<void> {
    const { bootstrapServers } = this.#shared;
    const { environment } = instance;
    const admin = new Admin({ bootstrapServers, environment, requestTimeoutMs: 4_000 });
    const beginning = this.#plan.topics
      .slice(0, 1)
      .map(({ name: topic }) => ({ topic, partition: 0, offset: 0 }));
    for (const { groupId } of this.#plan.groups) {
      for (let founded = false; !founded;) {
        founded = await admin.alterGroupOffsets(groupId, beginning).then(
          () => true,
          () => false,
        );
        if (!founded) await instance.sleep(100);
      }
    }
    await admin.close();
  }

  #crashLater(meanMs: number): void {
    const { world } = this.#cluster;
    world.schedule((meanMs * this.#faults.between(10, 190)) / 100, "client crash", () => {
      if (!this.#disturbing) return;
      const machine = this.#faults.pick(this.#machines);
      machine.crash();
      // Nobody is left to hear of what it had sent.
      for (const [sending, { process }] of this.#shared.counts.unsettled) {
        if (process.startsWith(`${machine.node.name}.`))
          this.#shared.counts.unsettled.delete(sending);
      }
      this.#crashLater(meanMs);
    });
  }

  #moveLater(meanMs: number, prng: Prng): void {
    this.#cluster.world.schedule((meanMs * prng.between(10, 190)) / 100, "a move", () => {
      if (!this.#disturbing) return;
      movePartition(this.#cluster, prng, REPLICATION_FACTOR);
      this.#moveLater(meanMs, prng);
    });
  }

  /** Breaks a client's connections to a broker: answers are lost, and new ones refused for a while. */
  #breakLater(meanMs: number): void {
    const { brokers, network, world } = this.#cluster;
    world.schedule((meanMs * this.#faults.between(10, 190)) / 100, "client break", () => {
      if (!this.#disturbing) return;
      const client = this.#faults.pick(this.#machines).node.name;
      const broker = this.#faults.pick(brokers).node.name;
      const state = this.#faults.chance(2, 3) ? "reset" : "hold";
      network.setLink(client, broker, state);
      world.schedule(this.#faults.between(...BREAK_MS), "client break ends", () =>
        network.setLink(client, broker, "open"),
      );
      this.#breakLater(meanMs);
    });
  }
}
