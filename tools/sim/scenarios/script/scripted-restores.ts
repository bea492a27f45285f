/** Steps that run `ottla cluster restore`, and read what it has restored. */
import { grpcTarget } from "../../../../src/cli/cluster/restore/grpc-target.ts";
import { ClusterClient } from "../../../../src/client/cluster/cluster-client.ts";
import { Consumer } from "../../../../src/client/index.ts";
import { text } from "../../../../src/core/base/bytes.ts";
import {
  prepareRestore,
  type RestoreOptions,
  type RestorePlan,
  type RestoreResult,
} from "../../../../src/server/backup/restore/restore.ts";
import type { RestoreBatches } from "../../../../src/server/operations/admin/restore-batches.ts";
import type { SimNode } from "../../../../src/simulation/world/sim-node.ts";
import { clusterBeside, processOn } from "../../backups/restored-cluster.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { allInvariants } from "../../invariants/all.ts";
import { highWatermarkTap } from "../../observers/requests/high-watermark-tap.ts";
import type { Script } from "./script.ts";
import { settle, TRANSACTIONAL } from "./scripted-transactions.ts";

export const SHAPE = {
  ...TRANSACTIONAL,
  properties: { ...TRANSACTIONAL.properties, "remote.log.storage.url": "s3://sim/x?region=sim" },
};

/** Runs the command. `onAppended` sees each request that added records. */
export function startRestore(
  cluster: Cluster,
  name: string,
  { clockErrorMs = 0, ...choice }: RestoreOptions & { readonly clockErrorMs?: number },
  onAppended: (request: RestoreBatches, command: SimNode) => void = () => undefined,
): Promise<RestoreResult & { readonly plan: RestorePlan }> {
  const { node, options, ports } = processOn(cluster, name);
  node.wallOffsetMs += clockErrorMs;
  const target = grpcTarget(new ClusterClient(options), 60_000);
  const append = async (request: RestoreBatches) => {
    const reply = await target.append(request);
    if (reply.isAppended && request.batches.length > 0) onAppended(request, node);
    return reply;
  };
  const context = { ports, store: ports.objects!, target: { ...target, append } };
  return prepareRestore(context, choice).then(async ({ plan, run }) => ({
    plan,
    ...(await run()),
  }));
}

/** Runs the command, and expects an error that has `words`. */
export async function expectRefusal(
  script: Script,
  cluster: Cluster,
  choice: RestoreOptions,
  words: string,
): Promise<void> {
  const run = startRestore(cluster, `command-${script.world.eventsCount}`, choice);
  const said = await settle(
    script,
    "the command ends",
    run.then(() => "restored", String),
  );
  script.expect(`the refusal says ${words}`, said.includes(words), said);
}

/** What a read_committed consumer gets within two seconds, as `[offset, value]`. */
export async function readAll(script: Script, cluster: Cluster, topic: string) {
  const { node, options } = processOn(cluster, `reader-${script.world.eventsCount}`);
  const records: [number, string][] = [];
  const read = async (): Promise<void> => {
    const consumer = new Consumer({ ...options, isolationLevel: "read_committed" });
    await consumer.assign([{ topic, partition: 0, offset: "beginning" }]);
    for await (const { offset, value } of consumer) records.push([offset, text(value!)]);
  };
  read().catch((thrown: unknown) => script.world.fail(`${topic} is readable`, String(thrown)));
  await script.wait(2_000);
  node.crash();
  return records;
}

/** Three new machines on a network of their own, with the same bucket. */
export async function newCluster(
  script: Script,
  properties: Readonly<Record<string, string>> = {},
  shape: { readonly retentionCheckMs?: number } = {},
): Promise<Cluster> {
  const cluster = clusterBeside(script.cluster, {
    ...script.cluster.shape,
    ...shape,
    properties: new Map([
      ...(script.cluster.shape.properties ?? []),
      ...Object.entries(properties),
    ]),
    brokersCount: 3,
    votersCount: 3,
  });
  const invariants = allInvariants(cluster);
  cluster.watch([...invariants, highWatermarkTap(invariants)]);
  for (const broker of cluster.brokers) cluster.start(broker);
  await script.until("the new cluster is ready", () => cluster.atRest, 30_000);
  return cluster;
}
