/** The use cases of broker 1 in a cluster of three replica managers. */

import type { TopicConfig } from "../../../../src/core/config/topic-config.ts";
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import type { Ports } from "../../../../src/ports/ports.ts";
import { DelayedFetch } from "../../../../src/server/operations/fetch/delayed-fetch.ts";
import type {
  FetchMemory,
  FetchOptions,
  FetchSink,
  PartitionFetch,
} from "../../../../src/server/operations/fetch/fetch-api.ts";
import {
  RackAwareSelector,
  type ReplicaSelector,
} from "../../../../src/server/operations/fetch/replica-selector.ts";
import { StreamingFetch } from "../../../../src/server/operations/fetch/streaming-fetch.ts";
import { Partitions } from "../../../../src/server/operations/partitions.ts";
import { ProduceService } from "../../../../src/server/operations/produce/produce.ts";
import type {
  PartitionProduce,
  ProduceResult,
} from "../../../../src/server/operations/produce/produce-api.ts";
import { SchemaDemands } from "../../../../src/server/operations/produce/schema-demands.ts";
import { SCHEDULED_DELIVERY } from "../../../../src/server/operations/produce/writer.ts";
import { Traffic } from "../../../../src/server/operations/traffic.ts";
import { type BatchOptions, sealedBatch, TOPIC } from "../replication/cluster-image.ts";
import { ReplicaCluster } from "../replication/replica-cluster.ts";

export class BrokerFixture {
  readonly cluster: ReplicaCluster;
  readonly ports: Ports;
  readonly partitions: Partitions;
  readonly traffic: Traffic;
  readonly selector: ReplicaSelector;
  readonly demands: SchemaDemands;
  readonly producers: ProduceService;
  image: MetadataImage;
  isCurrent = true;
  /** What the metadata barrier says. */
  passed = Promise.resolve(true);

  private constructor(cluster: ReplicaCluster, image: MetadataImage) {
    this.cluster = cluster;
    this.image = image;
    this.ports = cluster.member(1).memory.ports;
    this.partitions = new Partitions(this.ports.timers, {
      self: 1,
      image: () => this.image,
      replicas: cluster.member(1).manager,
      isCurrent: () => this.isCurrent,
      barrier: { pass: () => this.passed },
    });
    this.selector = new RackAwareSelector({ self: 1, image: () => this.image });
    this.traffic = new Traffic(this.ports, { isTopic: (name) => name === "topic" });
    this.demands = new SchemaDemands(this.ports, () => true);
    this.producers = new ProduceService(this.ports, {
      partitions: this.partitions,
      traffic: this.traffic,
      demands: this.demands,
    });
  }

  static async start(
    image: MetadataImage,
    config: Partial<TopicConfig> = {},
  ): Promise<BrokerFixture> {
    const cluster = await ReplicaCluster.start();
    cluster.config = { ...cluster.config, ...config };
    const fixture = new BrokerFixture(cluster, image);
    await cluster.begin(image);
    return fixture;
  }

  async publish(image: MetadataImage): Promise<void> {
    this.image = image;
    this.cluster.publish(image);
    await this.cluster.run(20);
  }

  batch(text: string, options: BatchOptions = {}): Uint8Array {
    return sealedBatch(text, this.ports.codecs.crc32c, options);
  }

  /** By default the batch is a broker's, which never waits for the commit window. */
  one(batch: Uint8Array, change: Partial<PartitionProduce> = {}): PartitionProduce {
    const writer = SCHEDULED_DELIVERY;
    return { topic: TOPIC, partition: 0, batch, acks: -1, timeoutMs: 1_000, writer, ...change };
  }

  produce(batch: Uint8Array, change: Partial<PartitionProduce> = {}): Promise<ProduceResult> {
    const produced = this.producers.produce(this.one(batch, change));
    return this.cluster.member(1).memory.world.settle(produced);
  }

  openFetch(sink: FetchSink, memory?: FetchMemory): StreamingFetch {
    return new StreamingFetch(this.ports, {
      partitions: this.partitions,
      traffic: this.traffic,
      selector: this.selector,
      sink,
      memory,
      onClosed: () => undefined,
    });
  }

  fetchOnce(ones: readonly PartitionFetch[], options: Partial<FetchOptions> = {}): DelayedFetch {
    return new DelayedFetch(this.ports, ones, {
      minBytes: 1,
      maxBytes: 1024 * 1024,
      maxWaitMs: 500,
      ...options,
      partitions: this.partitions,
      traffic: this.traffic,
      selector: this.selector,
      onSettled: () => undefined,
    });
  }
}
