/** Whole brokers on simulated machines `node-<id>` that share a network and a virtual clock. */
import { expect } from "vitest";
import { parseBrokerConfig } from "../../src/core/config/parse-broker-config.ts";
import { Broker } from "../../src/server/broker/broker.ts";
import { createMemoryPorts, type MemoryPorts } from "../../tools/support/memory-ports.ts";

export type Settings = Readonly<Record<string, string>>;

export class MemoryBrokers {
  readonly #first = createMemoryPorts({ auto: false, name: "node-1" });
  readonly #machines = new Map<number, MemoryPorts>([[1, this.#first]]);
  readonly #brokers = new Map<number, Broker>();
  readonly #settings: Settings;
  readonly world = this.#first.world;

  constructor(settings: Settings = {}) {
    this.#settings = settings;
  }

  machine(id: number): MemoryPorts {
    const { world, network } = this.#first;
    const machine =
      this.#machines.get(id) ?? createMemoryPorts({ world, network, name: `node-${id}` });
    this.#machines.set(id, machine);
    return machine;
  }

  broker(id: number): Broker {
    const broker = this.#brokers.get(id);
    if (broker === undefined) throw new Error(`broker ${id} is not running`);
    return broker;
  }

  async start(id: number, settings: Settings = {}): Promise<void> {
    const properties = {
      "node.id": String(id),
      "log.dirs": "/data",
      listeners: `INTERNAL://node-${id}:9392,PLAINTEXT://node-${id}:9092`,
      "auto.create.topics.enable": "true",
      ...this.#settings,
      ...settings,
    };
    const config = parseBrokerConfig(new Map(Object.entries(properties)));
    this.#brokers.set(id, await this.world.settle(Broker.start(this.machine(id).ports, config)));
  }

  /** Starts the brokers and waits until they are ready. */
  async run(ids: readonly number[], settings: Settings = {}): Promise<void> {
    for (const id of ids) await this.start(id, settings);
    await this.ready(...ids);
  }

  crash(...ids: readonly number[]): void {
    for (const id of ids) {
      this.#brokers.delete(id);
      this.machine(id).restart();
    }
  }

  async until(condition: () => boolean): Promise<void> {
    expect(await this.world.runUntil(condition, 60_000)).toBe(true);
  }

  ready(...ids: readonly number[]): Promise<void> {
    return this.until(() => ids.every((id) => this.broker(id).health().ready));
  }

  autoCreate(id: number, topic: string): Promise<unknown> {
    return this.world.settle(this.broker(id).topics([topic], true)).then(([found]) => found);
  }

  topicsOf(id: number): readonly string[] {
    return [...this.broker(id).image().topicIds.keys()];
  }

  voterIdsOf(id: number): readonly number[] {
    return this.broker(id)
      .quorumStatus()
      .voters.map((voter) => voter.id);
  }

  logOf(id: number): string {
    return JSON.stringify(this.machine(id).logs);
  }
}
