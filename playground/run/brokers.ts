/** Three production brokers, their faults, and ways to look at them that schedule no event. */
import {
  EMPTY_IMAGE,
  type MetadataImage,
  type PartitionImage,
} from "../../src/core/metadata/image.ts";
import type { ProbedReplica, ReplicaProbe } from "../../src/ports/replica-probe.ts";
import type { Broker } from "../../src/server/broker/broker.ts";
import {
  bootstrapServers,
  brokerName,
  defaultBrokerConfig,
} from "../../src/simulation/cluster/broker-settings.ts";
import { SimCluster } from "../../src/simulation/cluster/sim-cluster.ts";
import { isolate } from "../../src/simulation/world/network/partitions.ts";
import type { SimNetwork } from "../../src/simulation/world/network/sim-network.ts";
import type { World } from "../../src/simulation/world/world.ts";
import type { Timeline } from "./timeline.ts";

export const TOPIC = "orders";

const SETTINGS = {
  brokersCount: 3,
  // The default of 50 partitions each would only slow the page down.
  properties: { "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1 },
};
/** Slower than in a data centre, so that replication can be seen. */
const DELAYS = { minMs: 10, meanMs: 3, tailOneIn: 0 };

type Stop = "Killed" | "No power";

export interface BrokerView {
  readonly id: number;
  readonly stop: Stop | undefined;
  readonly isCut: boolean;
  readonly isFenced: boolean;
}

export function partitionsIn(image: MetadataImage): readonly PartitionImage[] {
  return image.topics.get(image.topicIds.get(TOPIC) ?? "")?.partitions ?? [];
}

export class Brokers {
  readonly ids: readonly number[] = [1, 2, 3];
  readonly addresses: readonly string[] = bootstrapServers(SETTINGS);
  readonly network: SimNetwork;
  /** The newest metadata that any broker has applied. */
  image: MetadataImage = EMPTY_IMAGE;
  readonly #cluster: SimCluster;
  readonly #timeline: Timeline;
  readonly #stops = new Map<number, Stop>();
  /** For each broker that is cut off, the function that ends the cut. */
  readonly #cuts = new Map<number, () => void>();

  constructor(world: World, timeline: Timeline) {
    this.#timeline = timeline;
    this.#cluster = new SimCluster(world, (id) => defaultBrokerConfig(id, SETTINGS));
    this.network = this.#cluster.network;
    this.network.delays = DELAYS;
    for (const _ of this.ids) this.#cluster.start(this.#cluster.addBroker());
    world.observers.push(() => {
      for (const id of this.ids) {
        if (this.#imageOf(id).index > this.image.index) this.image = this.#imageOf(id);
      }
    });
  }

  kill(id: number): void {
    this.#timeline.say("bad", `Broker ${id} is killed. Its connections close.`);
    this.#stops.set(id, "Killed");
    this.#cluster.kill(this.#cluster.broker(id), "crash");
  }

  unplug(id: number): void {
    this.#timeline.say("bad", `Broker ${id} loses power. Its connections fall silent.`);
    this.#stops.set(id, "No power");
    this.#cluster.kill(this.#cluster.broker(id), "power loss");
  }

  start(id: number): void {
    this.#timeline.say("good", `Broker ${id} starts.`);
    this.#stops.delete(id);
    this.#cluster.start(this.#cluster.broker(id));
  }

  cut(id: number): void {
    if (this.#cuts.has(id)) return;
    this.#timeline.say(
      "bad",
      `Broker ${id} is cut off from the other brokers. Clients still reach it.`,
    );
    const links = isolate([brokerName(id)], this.ids.map(brokerName));
    this.#cuts.set(id, this.network.cut(links, "hold"));
  }

  reconnect(id: number): void {
    this.#timeline.say("good", `Broker ${id} is connected again.`);
    this.#cuts.get(id)?.();
    this.#cuts.delete(id);
  }

  get partitions(): readonly PartitionImage[] {
    return partitionsIn(this.image);
  }

  /** The running broker that leads the metadata quorum in the newest term. */
  get controllerId(): number | undefined {
    return this.#cluster.brokers.find(({ running }) => {
      const status = running?.quorum?.();
      return status?.role === "leader" && status.term === this.image.term;
    })?.id;
  }

  /** Whether all brokers serve clients, and all replicas are in sync and fully committed. */
  get areSettled(): boolean {
    if (!this.#cluster.brokers.every((broker) => this.#cluster.isReady(broker))) return false;
    return this.partitions.every(({ isr, leader, replicas }, partition) => {
      const end = this.replica(leader, partition)?.logEndOffset ?? -1;
      return replicas.every(
        (id) => isr.includes(id) && this.replica(id, partition)?.highWatermark === end,
      );
    });
  }

  /** As its own broker reports it. */
  replica(
    id: number,
    partition: number,
    options?: Pick<ReplicaProbe, "tap" | "stepsOf">,
  ): ProbedReplica | undefined {
    const topicId = this.image.topicIds.get(TOPIC);
    if (topicId === undefined) return undefined;
    const api = this.#cluster.brokers[id - 1]?.running?.api as Broker | undefined;
    return api?.probeReplicas({ topicId, partitions: [partition], ...options })[0];
  }

  /** Whether the broker's own metadata still names it as the leader, although it is replaced. */
  isStaleLeader(id: number, partition: number): boolean {
    const own = partitionsIn(this.#imageOf(id))[partition];
    return own?.leader === id && this.partitions[partition]?.leader !== id;
  }

  /** Whether the broker has applied the newest metadata. */
  isInformed(id: number): boolean {
    return this.#imageOf(id).index === this.image.index;
  }

  view(): BrokerView[] {
    return this.ids.map((id) => ({
      id,
      stop: this.#stops.get(id),
      isCut: this.#cuts.has(id),
      isFenced: this.image.brokers.get(id)?.fenced ?? true,
    }));
  }

  #imageOf(id: number): MetadataImage {
    return this.#cluster.broker(id).running?.api.image() ?? EMPTY_IMAGE;
  }
}
