/**
 * A cluster whose metadata goes back in time. That breaks the usual invariants on purpose, so the
 * judge is a list of the acknowledged records.
 */

import { grpcTarget } from "../../../../src/cli/cluster/restore/grpc-target.ts";
import { salvage } from "../../../../src/cli/cluster/salvage/unserved-records.ts";
import { ClusterClient } from "../../../../src/client/cluster/cluster-client.ts";
import type { ClientOptions } from "../../../../src/client/index.ts";
import { Admin, Consumer, Producer } from "../../../../src/client/index.ts";
import { text } from "../../../../src/core/base/bytes.ts";
import type { BrokerConfig } from "../../../../src/core/config/broker-config.ts";
import { type MetadataImage, topicByName } from "../../../../src/core/metadata/image.ts";
import { remoteLogOf } from "../../../../src/core/metadata/remote-logs.ts";
import type { Ports } from "../../../../src/ports/ports.ts";
import { prepareRestore } from "../../../../src/server/backup/restore/restore.ts";
import {
  executeRecovery,
  planRecovery,
  type RecoveryPlan,
} from "../../../../src/server/recovery/recovery.ts";
import { bootstrapServers, LOG_DIR } from "../../../../src/simulation/cluster/broker-settings.ts";
import { SimCluster } from "../../../../src/simulation/cluster/sim-cluster.ts";
import { simEnvironment } from "../../../../src/simulation/transport/sim-environment.ts";
import { SimBucket } from "../../../../src/simulation/world/objects/sim-bucket.ts";
import { SimNode } from "../../../../src/simulation/world/sim-node.ts";
import { createIncarnation } from "../../../../src/simulation/world/sim-ports.ts";
import { describe, World } from "../../../../src/simulation/world/world.ts";
import { copyOnDisk } from "../../../support/copy-on-disk.ts";
import { brokerConfig, type ClusterShape } from "../../cluster/cluster-config.ts";
import type { SimulationResult } from "../../simulations/cluster-simulation.ts";
import { STORE_PROPERTIES, SWEPT_MS } from "./uploaded-log.ts";

export const TIERED = {
  "remote.storage.enable": "true",
  "local.retention.ms": "1",
  "retention.ms": "-1",
};
export const METADATA = ["raft", "snapshots", "raft-mark"].map((name) => `${LOG_DIR}/${name}`);
export const PARTITION_LOGS = ["logs", "journal", "broker", "marks"].map(
  (name) => `${LOG_DIR}/${name}`,
);
export const WHOLE_DISK = [LOG_DIR];

const WAIT_MS = 60_000;

interface Setup {
  readonly seed?: number;
  readonly brokers?: number;
  readonly voters?: number;
  readonly overrides?: Partial<BrokerConfig>;
}

export class Disaster {
  readonly world: World;
  readonly bucket: SimBucket;
  readonly ids: readonly number[];
  /** The acknowledged and committed values of each topic's partition 0, by offset. */
  readonly ledger = new Map<string, Map<number, string>>();
  readonly #cluster: SimCluster;
  readonly #shape: ClusterShape;
  #valuesCount = 0;
  #clientsCount = 0;

  private constructor(setup: Setup) {
    const { brokers: brokersCount = 1, overrides, seed = 1 } = setup;
    const votersCount = setup.voters ?? brokersCount;
    const properties = new Map(
      Object.entries({
        ...STORE_PROPERTIES,
        "transaction.state.log.num.partitions": "1",
        "transaction.state.log.replication.factor": `${votersCount}`,
      }),
    );
    const sizes = { brokersCount, votersCount, snapshotBytes: 20 * 1024 * 1024 };
    this.#shape = { ...sizes, properties, retentionCheckMs: 300 };
    this.world = new World(seed);
    this.#cluster = new SimCluster(this.world, (id) => ({
      ...brokerConfig(id, this.#shape),
      ...overrides,
    }));
    this.bucket = SimBucket.at(this.world, brokerConfig(1, this.#shape).remote!.location.url);
    this.ids = Array.from({ length: brokersCount }, () => this.#cluster.addBroker().id);
    for (const { node } of this.#cluster.brokers) {
      node.onLog = (line) => this.world.note(JSON.stringify(line));
    }
  }

  static async play(
    setup: Setup,
    story: (disaster: Disaster) => Promise<void>,
  ): Promise<SimulationResult> {
    const { seed = 1 } = setup;
    const disaster = new Disaster(setup);
    const { world } = disaster;
    try {
      await disaster.start(...disaster.ids);
      await story(disaster);
    } catch (thrown) {
      if (world.failure === undefined)
        world.fail("tiered records outlive a disaster", describe(thrown));
    }
    const { failure, traceHash, nowMs: virtualMs, eventsCount, timeline } = world;
    const counts = { eventsCount, acknowledgedCount: disaster.#valuesCount, faultsCount: 1 };
    const failed = failure && { invariant: failure.invariant, message: failure.message };
    return { seed, traceHash, virtualMs, ...counts, failure: failed, timeline };
  }

  expect(what: string, actual: unknown, expected: unknown): void {
    const [found, wanted] = [actual, expected].map((value) => JSON.stringify(value));
    if (found !== wanted) throw new Error(`${what}: ${found}, expected ${wanted}`);
  }

  async until(what: string, condition: () => boolean): Promise<void> {
    this.expect(what, await this.world.runUntil(condition, WAIT_MS), true);
  }

  start(...ids: readonly number[]): Promise<void> {
    this.launch(...ids);
    return this.until("the brokers are ready", () => ids.every((id) => this.isReady(id)));
  }

  /** Starts them without waiting. */
  launch(...ids: readonly number[]): void {
    for (const id of ids) this.#cluster.start(this.#cluster.broker(id));
  }

  isReady(id: number): boolean {
    return this.#cluster.isReady(this.#cluster.broker(id));
  }

  kill(...ids: readonly number[]): void {
    for (const id of ids) this.#cluster.kill(this.#cluster.broker(id), "crash");
  }

  restart(): Promise<void> {
    this.kill(...this.ids);
    return this.start(...this.ids);
  }

  lose(...ids: readonly number[]): void {
    this.kill(...ids);
    for (const id of ids) this.#cluster.wipe(this.#cluster.broker(id));
  }

  /** As when only the drive with the metadata is replaced. */
  loseMetadata(id: number): Promise<void> {
    this.kill(id);
    return this.#onMachine(this.#cluster.broker(id).node, async ({ files }) => {
      for (const path of METADATA) await files.remove(path);
    });
  }

  /** Restarts the cluster around the copy. */
  async copyDisks(): Promise<void> {
    await this.#copy(WHOLE_DISK, "", "/copy");
    await this.start(...this.ids);
  }

  /** Leaves the brokers down. */
  rollBack(paths: readonly string[]): Promise<void> {
    return this.#copy(paths, "/copy", "");
  }

  /** On broker `id`, which is then started. Its clock is off by `clockErrorMs` during the command. */
  async recover(
    clockErrorMs = 0,
    lostBrokers: readonly number[] = [],
    id = 1,
  ): Promise<RecoveryPlan> {
    const { node } = this.#cluster.broker(id);
    node.wallOffsetMs += clockErrorMs;
    const plan = await this.#onMachine(node, async (ports) => {
      const planned = await planRecovery(ports, brokerConfig(id, this.#shape), { lostBrokers });
      await executeRecovery(ports, planned);
      return planned;
    });
    node.wallOffsetMs -= clockErrorMs;
    await this.start(id);
    return plan;
  }

  /** The option without which broker 1 would refuse a recovery. */
  objection(): Promise<string | undefined> {
    return this.#onMachine(
      this.#cluster.broker(1).node,
      async (ports) =>
        (await planRecovery(ports, brokerConfig(1, this.#shape), {})).objection?.field,
    );
  }

  admin<Result>(work: (admin: Admin) => Promise<Result>): Promise<Result> {
    return this.#asClient((options) => work(new Admin(options)));
  }

  async create(
    name: string,
    configs: Readonly<Record<string, string>> = TIERED,
    replicas: readonly number[] = this.ids.toReversed(),
  ): Promise<void> {
    const assignment = [replicas];
    await this.admin((admin) => admin.createTopics([{ name, assignment, configs }]));
    this.ledger.set(name, new Map());
  }

  async configure(name: string, configs: Readonly<Record<string, string>>): Promise<void> {
    const changes = Object.entries(configs).map(([key, value]) => ({
      key,
      operation: "set" as const,
      value,
    }));
    await this.admin((admin) =>
      admin.alterConfigs([{ type: "topic", name, changes }], { confirm: true }),
    );
  }

  async choose(value: "accept" | "replace" | "ignore" | "wait"): Promise<void> {
    const changes = [{ key: "remote.log.unknown.changes", operation: "set", value }] as const;
    await this.admin((admin) =>
      admin.alterConfigs([{ type: "broker", name: "", changes }], { confirm: true }),
    );
  }

  async expectUnavailable(topic: string): Promise<void> {
    const isServed = await this.admin((admin) =>
      admin.listOffsets([{ topic, partition: 0, offset: "end" }], { timeoutMs: 5_000 }).then(
        () => true,
        () => false,
      ),
    );
    this.expect(`${topic} is served`, isServed, false);
  }

  async write(topic: string, count: number, transaction?: "commit" | "abort"): Promise<void> {
    const sendAll = async (sender: Pick<Producer, "send">): Promise<void> => {
      for (let left = count; left > 0; left--) {
        const value = `record ${this.#valuesCount++}`;
        const { offset } = await sender.send({ topic, partition: 0, value });
        this.expect(`offset ${offset} was free`, this.ledger.get(topic)!.has(offset), false);
        if (transaction !== "abort") this.ledger.get(topic)!.set(offset, value);
      }
    };
    const aborted = new Error("aborted on purpose");
    await this.#asClient(async (options) => {
      if (transaction === undefined) return await sendAll(new Producer(options));
      const done = new Producer({ ...options, transactionalId: "writer" }).transaction(
        async (one) => {
          await sendAll(one);
          if (transaction === "abort") throw aborted;
        },
      );
      await done.catch((thrown: unknown) =>
        thrown === aborted ? undefined : Promise.reject(thrown),
      );
    });
  }

  async writeBatch(topic: string, count: number, timestamp?: number): Promise<void> {
    const values = Array.from({ length: count }, () => `record ${this.#valuesCount++}`);
    await this.#asClient(async (options) => {
      const producer = new Producer(options);
      const sent = await Promise.all(
        values.map((value) => producer.send({ topic, value, timestamp })),
      );
      for (const [at, { offset }] of sent.entries())
        this.ledger.get(topic)!.set(offset, values[at]!);
    });
  }

  /** Writes a record that replaces all earlier ones of a compacted topic. */
  async overwrite(topic: string): Promise<void> {
    const value = `record ${this.#valuesCount++}`;
    const { offset } = await this.#asClient((options) =>
      new Producer({ ...options, acks: 1 }).send({ topic, key: "key", value }),
    );
    this.ledger.set(topic, new Map([[offset, value]]));
  }

  /** Writes three records in a transaction and one outside it. The transaction aborts after `meanwhile`. */
  async abortAfter(topic: string, meanwhile: () => void): Promise<void> {
    const aborted = new Error("aborted on purpose");
    await this.#asClient(async (options, { timers }) => {
      const done = new Producer({ ...options, transactionalId: "writer" }).transaction(
        async (one) => {
          for (let left = 3; left > 0; left--) await one.send({ topic, value: "aborted" });
          const { offset } = await new Producer(options).send({ topic, value: "plain" });
          this.ledger.get(topic)!.set(offset, "plain");
          this.world.schedule(500, "during the transaction", meanwhile);
          await timers.sleep(1_000);
          throw aborted;
        },
      );
      await done.catch((thrown: unknown) => thrown === aborted || Promise.reject(thrown));
    });
  }

  /** Writes a record in a transaction, which commits after `meanwhile`. */
  async commitAfter(topic: string, meanwhile: () => Promise<void>): Promise<void> {
    const { ports } = createIncarnation(this.#clientNode(), this.#cluster.network, this.bucket);
    const producer = new Producer({ ...this.#optionsOf(ports), transactionalId: "writer" });
    let commit: (() => void) | undefined;
    const done = producer.transaction(async (one) => {
      this.ledger.get(topic)!.set((await one.send({ topic, value: "late" })).offset, "late");
      await new Promise<void>((resolve) => {
        commit = resolve;
      });
    });
    await this.until("the record is written", () => commit !== undefined);
    await meanwhile();
    commit?.();
    await this.world.settle(
      done.then(() => producer.close()),
      WAIT_MS,
    );
  }

  /** Writes records, and waits until they are in the store and have had time to leave the disks. */
  async tier(topic: string, count = 4): Promise<void> {
    await this.write(topic, count);
    const last = Math.max(...this.ledger.get(topic)!.keys());
    await this.until(`${topic} is uploaded`, () => this.tieredEnd(topic) > last);
    await this.world.runFor(1_000);
  }

  tieredEnd(topic: string): number {
    const images = this.#cluster.brokers.flatMap(({ running }) => running?.api.image() ?? []);
    const endIn = (image: MetadataImage): number =>
      remoteLogOf(image, topicByName(image, topic)?.id ?? "", 0)?.endOffset ?? 0;
    return Math.max(0, ...images.map(endIn));
  }

  /** Takes records out of the ledger. */
  forget(topic: string, isGone: (offset: number) => boolean): void {
    const values = this.ledger.get(topic)!;
    for (const offset of values.keys()) if (isGone(offset)) values.delete(offset);
  }

  /** A `read_committed` consumer must get exactly the ledger. */
  async expectLedger(topic: string): Promise<void> {
    this.expect(`the records of ${topic}`, await this.read(topic), [...this.ledger.get(topic)!]);
  }

  /** Reads up to the ledger's last record. */
  async read(topic: string): Promise<[number, string][]> {
    const wanted = [...this.ledger.get(topic)!];
    const read: [number, string][] = [];
    await this.#asClient(async (options) => {
      const consumer = new Consumer({ ...options, isolationLevel: "read_committed" });
      await consumer.assign([{ topic, partition: 0, offset: "beginning" }]);
      for await (const { offset, value } of consumer) {
        read.push([offset, text(value!)]);
        if (offset >= wanted.at(-1)![0]) break;
      }
    });
    return read;
  }

  /** Makes a backup, from which the topic must come back as the ledger has it. Returns the warnings. */
  async expectRestorable(topic: string): Promise<readonly string[]> {
    await this.admin((admin) => admin.createBackup());
    const as = `${topic}-restored`;
    const notes = await this.#asClient(async (options, ports) => {
      const target = grpcTarget(new ClusterClient(options), WAIT_MS);
      const restore = await prepareRestore({ ports, store: ports.objects!, target }, { topic, as });
      await restore.run();
      return restore.plan.notes;
    });
    this.ledger.set(as, this.ledger.get(topic)!);
    await this.expectLedger(as);
    return notes;
  }

  /** The records that `ottla cluster salvage` saves, in the form of the ledger. */
  salvage(): Promise<[number, string][]> {
    return this.#asClient(async (options, { objects }) => {
      const saved: [number, string][] = [];
      await salvage({
        admin: new Admin(options),
        cluster: new ClusterClient(options),
        store: objects!,
        write: (_topic, _partition, outcome, records) => {
          for (const { offset, value } of records)
            saved.push([offset, outcome === "committed" ? text(value!) : outcome]);
          return Promise.resolve();
        },
      });
      return saved;
    });
  }

  keys(part: string): string[] {
    return [...this.bucket.objects.keys()].filter((key) => key.includes(part));
  }

  remove(keys: readonly string[]): void {
    for (const key of keys) this.bucket.objects.delete(key);
  }

  async sweep(): Promise<void> {
    await this.world.runFor(SWEPT_MS);
  }

  async #copy(paths: readonly string[], from: string, to: string): Promise<void> {
    this.kill(...this.ids);
    for (const { node } of this.#cluster.brokers) {
      await this.#onMachine(node, async (ports) => {
        for (const path of paths) await copyOnDisk({ node, ports }, from + path, to + path);
      });
    }
  }

  #asClient<Result>(
    work: (options: ClientOptions, ports: Ports) => Promise<Result>,
  ): Promise<Result> {
    return this.#onMachine(this.#clientNode(), (ports) => work(this.#optionsOf(ports), ports));
  }

  #optionsOf(ports: Ports): ClientOptions {
    return { bootstrapServers: bootstrapServers(this.#shape), environment: simEnvironment(ports) };
  }

  #clientNode(): SimNode {
    const name = `client-${this.#clientsCount++}`;
    const node = new SimNode({ world: this.world, name, prng: this.world.prng.fork(name) });
    this.#cluster.network.attach(node);
    return node;
  }

  async #onMachine<Result>(
    node: SimNode,
    work: (ports: Ports) => Promise<Result>,
  ): Promise<Result> {
    const { ports } = createIncarnation(node, this.#cluster.network, this.bucket);
    const result = await this.world.settle(work(ports), WAIT_MS);
    node.exit();
    return result;
  }
}
