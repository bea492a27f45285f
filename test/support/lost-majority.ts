/** In-memory brokers with voters 1, 2 and 3, and what an operator does to them after a disaster. */
import { expect } from "vitest";
import { parseBrokerConfig } from "../../src/core/config/parse-broker-config.ts";
import { topicByName } from "../../src/core/metadata/image.ts";
import type { PartitionState } from "../../src/core/metadata/records.ts";
import { planRecovery, type RecoveryPlan } from "../../src/server/recovery/recovery.ts";
import { replaceStoredMetadata } from "../../src/server/recovery/stored-metadata.ts";
import { clientWriter } from "../../tools/sim/clients/client-writer.ts";
import { copyOnDisk } from "../../tools/support/copy-on-disk.ts";
import { MemoryBrokers, type Settings } from "./memory-brokers.ts";
import { makeBatch } from "./storage.ts";

export const VOTERS = { "controller.quorum.voters": "1@node-1:9392,2@node-2:9392,3@node-3:9392" };
export const METADATA_LOG = ["raft", "snapshots", "raft-mark"].map((name) => `/data/${name}`);

/** Every topic has one partition, and every record is one batch. */
export class LostMajority extends MemoryBrokers {
  readonly #settings: Settings;

  constructor(settings: Settings = VOTERS) {
    super(settings);
    this.#settings = settings;
  }

  /** The topic `orders` has ten records on brokers 1, 2 and 3. */
  static async withOrders(ids = [1, 2, 3], settings: Settings = VOTERS): Promise<LostMajority> {
    const cluster = new LostMajority(settings);
    await cluster.run(ids);
    await cluster.create(1, "orders", ids.slice(0, 3));
    await cluster.produce(1, "orders", 10);
    return cluster;
  }

  state(seenBy: number, topic: string): PartitionState | undefined {
    return topicByName(this.broker(seenBy).image(), topic)?.partitions[0];
  }

  async create(via: number, name: string, replicas: readonly number[]): Promise<void> {
    const topic = { name, partitionsCount: -1, replicationFactor: -1, configs: {} };
    const request = { topics: [{ ...topic, assignment: [replicas] }], validateOnly: false };
    const reply = this.broker(via).controller("create-topics", request, 10_000);
    expect((await this.world.settle(reply)).topics[0]?.error).toBeNull();
    await this.world.runFor(500);
  }

  async delete(via: number, name: string): Promise<void> {
    await this.world.settle(
      this.broker(via).controller("delete-topics", { topics: [{ name }] }, 10_000),
    );
  }

  async configure(via: number, name: string, key: string, value: string): Promise<void> {
    const operations = [{ key, operation: "set", value }] as const;
    const resources = [{ resource: "topic", name, operations }] as const;
    const request = { resources, validateOnly: false };
    await this.world.settle(this.broker(via).controller("alter-configs", request, 10_000));
  }

  /** Writes with `acks=all`, and lets the followers save their high watermarks. */
  async produce(via: number, topic: string, count: number): Promise<void> {
    const leader = await this.#leader(via, topic);
    for (let done = 0; done < count; done++) {
      const { bytes: batch } = makeBatch({ baseOffset: 0 });
      const one = {
        topic,
        partition: 0,
        batch,
        acks: -1,
        timeoutMs: 5_000,
        writer: clientWriter(),
      } as const;
      expect((await this.world.settle(leader.produce(one))).error).toBeUndefined();
    }
    await this.world.runFor(1_500);
  }

  /** The high watermark at the leader that `via` knows. */
  async readable(via: number, topic: string): Promise<number | undefined> {
    const leader = await this.#leader(via, topic);
    const [end] = await this.world.settle(
      leader.listOffsets([{ topic, partition: 0, timestamp: -1 }]),
    );
    return end?.offset;
  }

  async #leader(via: number, topic: string) {
    await this.until(() => (this.state(via, topic)?.leader ?? -1) >= 0);
    await this.world.runFor(300);
    return this.broker(this.state(via, topic)?.leader ?? -1);
  }

  /** Waits until the brokers are the voters, and the topic's whole ISR. */
  async whole(topic: string, ids = [1, 2, 3]): Promise<void> {
    await this.until(() =>
      ids.every((id) => {
        const { isr = [], adding = [] } = this.state(id, topic) ?? {};
        const isVoterSet = this.voterIdsOf(id).join() === ids.join();
        return isVoterSet && isr.length === ids.length && adding.length === 0;
      }),
    );
  }

  topicsOnDisk(id: number): readonly string[] {
    return this.machine(id)
      .node.disk.list("/data/logs")
      .map((name) => name.slice(0, name.indexOf("-0.")))
      .sort((left, right) => left.localeCompare(right));
  }

  wipe(...ids: readonly number[]): void {
    for (const id of ids) this.machine(id).node.disk.wipe();
  }

  plan(
    id: number,
    surviving: readonly number[] = [],
    lost: readonly number[] = [],
  ): Promise<RecoveryPlan> {
    const own = {
      "node.id": `${id}`,
      "log.dirs": "/data",
      listeners: `INTERNAL://node-${id}:9392,PLAINTEXT://node-${id}:9092`,
    };
    const config = parseBrokerConfig(new Map(Object.entries({ ...own, ...this.#settings })));
    return this.world.settle(
      planRecovery(this.machine(id).ports, config, {
        survivingVoters: surviving,
        lostBrokers: lost,
      }),
    );
  }

  async recover(
    id: number,
    surviving: readonly number[] = [],
    lost: readonly number[] = [],
  ): Promise<RecoveryPlan> {
    const plan = await this.plan(id, surviving, lost);
    expect(plan.objection).toBeUndefined();
    await this.world.settle(replaceStoredMetadata(this.machine(id).ports, plan.before, plan.image));
    return plan;
  }

  async backUp(id: number, paths: readonly string[]): Promise<void> {
    for (const path of paths)
      await this.world.settle(copyOnDisk(this.machine(id), path, `/backup${path}`));
  }

  async restore(id: number, paths: readonly string[]): Promise<void> {
    for (const path of paths)
      await this.world.settle(copyOnDisk(this.machine(id), `/backup${path}`, path));
  }
}
