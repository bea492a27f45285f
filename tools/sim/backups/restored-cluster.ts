/** Restores a point into a new cluster with the command's code, and reads that cluster with the SDK. */
import { grpcTarget } from "../../../src/cli/cluster/restore/grpc-target.ts";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.ts";
import {
  Admin,
  type ClientOptions,
  Consumer,
  type TopicPartition,
} from "../../../src/client/index.ts";
import type { MetadataImage } from "../../../src/core/metadata/image.ts";
import { type Offset, partitionKey, type TopicId } from "../../../src/core/model/ids.ts";
import type { Ports } from "../../../src/ports/ports.ts";
import { prepareRestore } from "../../../src/server/backup/restore/restore.ts";
import { bootstrapServers } from "../../../src/simulation/cluster/broker-settings.ts";
import { startProductionBroker } from "../../../src/simulation/cluster/production-broker.ts";
import { simEnvironment } from "../../../src/simulation/transport/sim-environment.ts";
import { SimNode } from "../../../src/simulation/world/sim-node.ts";
import { createIncarnation } from "../../../src/simulation/world/sim-ports.ts";
import { describe } from "../../../src/simulation/world/world.ts";
import { historyKey } from "../clients/client-shared.ts";
import { Cluster } from "../cluster/cluster.ts";
import type { ClusterShape } from "../cluster/cluster-config.ts";
import type { WaitUntil } from "../final-steps/final-step.ts";
import type { ObservedBatch } from "../observers/logs/observed-batch.ts";
import type { Position, RestoredPartition } from "./check-restore.ts";
import { contentOf } from "./source-ledger.ts";

export interface ReadPartition
  extends TopicPartition,
    Omit<RestoredPartition, "entries" | "source"> {
  readonly batches: readonly ObservedBatch[];
}

interface Contents {
  readonly partitions: readonly ReadPartition[];
  readonly positions: readonly Position[];
}

export interface ClientProcess {
  readonly node: SimNode;
  readonly ports: Ports;
  readonly options: ClientOptions;
}

type UserPartition = TopicPartition & { readonly topicId: TopicId };

const RESTORED = "B8 a complete point can be restored and read";
const TIMEOUT_MS = 60_000;
const POLL_MS = 20;
/** No source reaches this leader epoch, and a restored partition's own epochs are above it. */
const OWN_EPOCH = 100_000;
/** Neither retention nor compaction runs, so that the logs stay as they were restored. */
const SHAPE: ClusterShape = {
  brokersCount: 1,
  votersCount: 1,
  snapshotBytes: 20 * 1024 * 1024,
  retentionCheckMs: 3_600_000,
  properties: new Map([["log.cleaner.enable", "false"]]),
};

/** A process on a new machine, and the options of its SDK clients. */
export function processOn(
  cluster: Cluster,
  name: string,
  { bucket }: Cluster = cluster,
): ClientProcess {
  const { network, shape, world } = cluster;
  const node = new SimNode({ world, name, prng: world.prng.fork(name) });
  network.attach(node);
  const { ports } = createIncarnation(node, network, bucket);
  const options = { bootstrapServers: bootstrapServers(shape), environment: simEnvironment(ports) };
  return { node, ports, options };
}

/** New machines on a network of their own, not yet started. */
export function clusterBeside({ world }: Cluster, shape: ClusterShape): Cluster {
  return new Cluster({
    world,
    shape,
    startBroker: (ports, config) =>
      startProductionBroker(ports, { ...config, clusterId: "UmVzdG9yZWRDbHVzdGVyAA" }),
  });
}

export function usersPartitions({ topics }: MetadataImage): UserPartition[] {
  return [...topics.values()]
    .filter(({ name }) => !name.startsWith("__"))
    .flatMap(({ id: topicId, name: topic, partitions }) =>
      partitions.map((_, partition) => ({ topic, topicId, partition })),
    );
}

export async function restoreAndRead(
  source: Cluster,
  point: string,
  waitUntil: WaitUntil,
): Promise<Contents> {
  source.world.note(`point ${point} is restored into a new cluster`);
  const cluster = clusterBeside(source, SHAPE);
  // The observer is to show the batches as they are stored.
  cluster.logs.isCompacted = () => false;
  cluster.start(cluster.broker(1));
  await waitUntil("a new cluster forms", () => cluster.atRest);
  const operator = processOn(cluster, "operator", source);
  const { node, options, ports } = operator;
  let contents: Contents | undefined;
  const run = async (): Promise<void> => {
    const target = grpcTarget(new ClusterClient(options), TIMEOUT_MS);
    await (await prepareRestore({ ports, store: ports.objects!, target }, { point })).run();
    const reads = usersPartitions(cluster.newestImage()).map((one) =>
      readPartition(cluster, operator, one),
    );
    contents = { partitions: await Promise.all(reads), positions: await readPositions(options) };
  };
  run().catch((thrown: unknown) => source.world.fail(RESTORED, `${point}: ${describe(thrown)}`));
  await waitUntil(RESTORED, () => contents !== undefined);
  node.crash();
  cluster.kill(cluster.broker(1), "crash");
  return contents!;
}

async function readPartition(
  cluster: Cluster,
  reader: ClientProcess,
  { topicId, ...place }: UserPartition,
): Promise<ReadPartition> {
  const log = cluster.logs.log(cluster.nodeOf(1), partitionKey(topicId, place.partition));
  const batches = (log?.batches ?? []).filter(({ leaderEpoch }) => leaderEpoch < OWN_EPOCH);
  const contents = await readCommitted(reader, place, batches.at(-1)?.endOffset ?? 0);
  return { ...place, ...contents, batches };
}

/** What a read_committed consumer gets from the log's start up to `upTo`. */
export async function readCommitted(
  { options, ports }: ClientProcess,
  place: TopicPartition,
  upTo: Offset,
): Promise<Pick<ReadPartition, "startOffset" | "endOffset" | "read">> {
  const consumer = new Consumer({ ...options, isolationLevel: "read_committed", checkCrcs: true });
  const startOffset = (await consumer.beginningOffsets([place]))[0]!.offset;
  const endOffset = Math.max(startOffset, upTo);
  const read = new Map<Offset, string>();
  await consumer.assign([{ ...place, offset: startOffset }]);
  const consume = async (): Promise<void> => {
    for await (const message of consumer) {
      if (message.offset < endOffset) read.set(message.offset, contentOf(message));
    }
  };
  // A log may end with markers or aborted records, which only the position shows.
  const closeAtEnd = async (): Promise<void> => {
    do await ports.timers.sleep(POLL_MS);
    while ((consumer.position(place) ?? 0) < endOffset);
    await consumer.close();
  };
  await Promise.all([consume(), closeAtEnd()]);
  return { startOffset, endOffset, read };
}

export async function readPositions(options: ClientOptions): Promise<Position[]> {
  const admin = new Admin(options);
  const groups = (await admin.listGroups()).filter(({ protocolType }) => protocolType !== "share");
  const reads = groups.map(async ({ groupId: group }) =>
    (await admin.listGroupOffsets(group)).map(({ offset, partition, topic }) => ({
      group,
      partition: historyKey(topic, partition),
      offset,
    })),
  );
  return (await Promise.all(reads)).flat();
}
