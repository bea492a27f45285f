/** The brokers and clients of one run. Lessons and the user's controls act on it. */
import { throwFirst } from "../../src/client/admin/item-errors.ts";
import { newTopicMessage } from "../../src/client/admin/topic-admin.ts";
import { ClusterClient } from "../../src/client/cluster/cluster-client.ts";
import { simEnvironment } from "../../src/simulation/transport/sim-environment.ts";
import { SimNode } from "../../src/simulation/world/sim-node.ts";
import { createIncarnation } from "../../src/simulation/world/sim-ports.ts";
import type { World } from "../../src/simulation/world/world.ts";
import { Brokers, TOPIC } from "./brokers.ts";
import type { ClientContext } from "./client-context.ts";
import { Group } from "./group.ts";
import { Ledger } from "./ledger.ts";
import { narrator } from "./narrator.ts";
import { Producers } from "./producers.ts";
import { Timeline } from "./timeline.ts";

/** The default of 30 s is too long to watch. */
const REQUEST_TIMEOUT_MS = 4_000;

export class Stage {
  readonly ledger = new Ledger();
  readonly timeline: Timeline;
  readonly brokers: Brokers;
  readonly producers: Producers;
  readonly group: Group;
  readonly #options: ClientContext["options"];
  readonly #waits = new Set<{ readonly condition: () => boolean; readonly resolve: () => void }>();

  constructor(world: World) {
    this.timeline = new Timeline(world);
    this.brokers = new Brokers(world, this.timeline);
    const { addresses, network } = this.brokers;
    const node = new SimNode({ world, name: "clients", prng: world.prng.fork("clients") });
    network.attach(node);
    this.#options = {
      bootstrapServers: addresses,
      environment: simEnvironment(createIncarnation(node, network).ports),
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    };
    const context = { options: this.#options, ledger: this.ledger, timeline: this.timeline };
    this.producers = new Producers(context);
    this.group = new Group(context);
    world.observers.push(narrator(this.brokers, this.timeline), () => {
      for (const wait of this.#waits) {
        if (!wait.condition()) continue;
        this.#waits.delete(wait);
        // Resolved here, the script would continue before or after the next event, depending on
        // where the player ends a slice. An event of its own has a fixed place in the run.
        world.schedule(0, "lesson continues", wait.resolve);
      }
    });
  }

  until(condition: () => boolean): Promise<void> {
    return new Promise((resolve) => this.#waits.add({ condition, resolve }));
  }

  /** Waits until the cluster is whole, and no record is on its way to a replica or a consumer. */
  settled(): Promise<void> {
    return this.until(() => {
      if (!this.brokers.areSettled || this.ledger.count("waiting") > 0) return false;
      return this.group.sample().members.length === 0 || this.ledger.count("acknowledged") === 0;
    });
  }

  /** Makes a change to the group, and waits until the next generation has all partitions. */
  async rebalance(change: "add" | "remove"): Promise<void> {
    const before = this.group.sample().generationId;
    this.group[change]();
    await this.until(() => {
      const { generationId, members, state } = this.group.sample();
      const assignedCount = members.flatMap(({ partitions }) => partitions).length;
      return (
        state === "Stable" &&
        generationId > before &&
        assignedCount === this.brokers.partitions.length
      );
    });
  }

  /** Broker 1 leads partition 0, broker 2 the next, and so on, so that lessons can name them. */
  async createTopic(partitionsCount: number, replicasCount = 3): Promise<void> {
    const { ids } = this.brokers;
    const assignment = Array.from({ length: partitionsCount }, (_, first) =>
      [...ids, ...ids].slice(first, first + replicasCount),
    );
    // `Admin` would add all of its calls to the download.
    const client = new ClusterClient(this.#options);
    const configs = { "min.insync.replicas": 2, "leader.acks.enable": true };
    const topics = [newTopicMessage({ name: TOPIC, assignment, configs })];
    const call = { timeoutMs: client.options.requestTimeoutMs, hedge: false };
    throwFirst((await client.find("CreateTopics", { topics, validateOnly: false }, call)).topics);
    client.close();
    await this.settled();
  }
}
