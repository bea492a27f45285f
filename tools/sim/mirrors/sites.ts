/** Several clusters in one world, and the processes that run the mirror commands between them. */
import { grpcMirrorTarget } from "../../../src/cli/mirror/grpc-target.ts";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.ts";
import type { ClientOptions } from "../../../src/client/index.ts";
import type { MirrorContext } from "../../../src/mirror/context.ts";
import { kafkaSource } from "../../../src/mirror/source/kafka-source.ts";
import { startProductionBroker } from "../../../src/simulation/cluster/production-broker.ts";
import type { SimNode } from "../../../src/simulation/world/sim-node.ts";
import type { World } from "../../../src/simulation/world/world.ts";
import { processOn } from "../backups/restored-cluster.ts";
import { SimByteStreams } from "../clients/transport/sim-byte-streams.ts";
import { Cluster } from "../cluster/cluster.ts";
import { type ClusterShape, KAFKA_PORT } from "../cluster/cluster-config.ts";

export const TIMEOUT_MS = 30_000;

export interface MirrorProcess {
  /** `node.crash()` kills the process. */
  readonly node: SimNode;
  readonly context: MirrorContext;
  /** The target, for the companions. */
  readonly client: ClusterClient;
  /** For SDK clients of the target. */
  readonly options: ClientOptions;
}

/** A cluster on a network of its own, with both listeners. The default is one broker. */
export function newSite(world: World, name: string, shape: Partial<ClusterShape> = {}): Cluster {
  const { brokersCount = 1 } = shape;
  const clusterId = Buffer.alloc(16, name).toString("base64url");
  return new Cluster({
    world,
    name,
    shape: {
      brokersCount,
      votersCount: brokersCount,
      snapshotBytes: 20 * 1024 * 1024,
      properties: new Map([["group.initial.rebalance.delay.ms", "0"]]),
      kafkaListener: true,
      ...shape,
    },
    startBroker: (ports, config) => startProductionBroker(ports, { ...config, clusterId }),
  });
}

export function startSite(...site: Parameters<typeof newSite>): Promise<Cluster> {
  return formSite(newSite(...site));
}

export async function formSite(cluster: Cluster): Promise<Cluster> {
  const { name, world } = cluster;
  for (const broker of cluster.brokers) cluster.start(broker);
  const isReady = () => cluster.atRest && cluster.brokers.every((one) => cluster.isReady(one));
  if (!(await world.runUntil(isReady, TIMEOUT_MS)))
    throw new Error(`cluster ${name} did not form: ${cluster.describe()}`);
  return cluster;
}

/** A process on a new machine that is on both networks. */
export function mirrorProcess(from: Cluster, to: Cluster, name: string): MirrorProcess {
  const { node, options, ports } = processOn(to, name);
  from.network.attach(node);
  const streams = new SimByteStreams(from.network.port(node.incarnation!));
  const source = kafkaSource({
    ports,
    servers: from.nodes.map((host) => ({ host, port: KAFKA_PORT })),
    timeoutMs: TIMEOUT_MS,
    connect: (address, greet) => greet(streams.connect(address)),
  });
  const client = new ClusterClient(options);
  const target = grpcMirrorTarget(client, TIMEOUT_MS);
  return { node, options, client, context: { ports, source, target } };
}
