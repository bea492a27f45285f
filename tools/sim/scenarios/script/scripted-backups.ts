/** Steps that make backups, and read their restore points from the simulated store. */
import { backupsOf, type PointSummary } from "../../../../src/core/metadata/backups.ts";
import type { BrokerId, TopicId } from "../../../../src/core/model/ids.ts";
import type { Batch } from "../../../../src/core/record/batch.ts";
import { verifyStep } from "../../../../src/server/backup/verify.ts";
import type { Bucket } from "../../../../src/server/tiering/bucket.ts";
import type { SimBucket } from "../../../../src/simulation/world/objects/sim-bucket.ts";
import { batchesOf, storeView } from "../../backups/store-view.ts";
import type { Script } from "./script.ts";

export const STORE = { "remote.log.storage.url": "s3://sim/backups?region=sim" } as const;

export function simBucket({ cluster }: Script): SimBucket {
  if (cluster.bucket === undefined) throw new Error("the script's shape has no store");
  return cluster.bucket;
}

/** Returns the backup's id once it is running. */
export async function startBackup(script: Script, through: BrokerId = 1): Promise<string> {
  const id = `backup-${script.world.eventsCount}`;
  script.clients.call(through, "start a backup", (api) => api.startBackup(id, 5_000));
  await script.until("the backup runs", () => backupsOf(script.image).running?.id === id);
  return id;
}

export async function untilEnded(script: Script, id: string): Promise<void> {
  await script.until("the backup ends", () => backupsOf(script.image).running?.id !== id, 60_000);
}

/** Waits for the backup. */
export async function lastPoint(script: Script, id: string): Promise<PointSummary> {
  await untilEnded(script, id);
  const { failure, last } = backupsOf(script.image);
  script.expect("the backup stores a point", last?.id === id, JSON.stringify(failure));
  return last!.point;
}

/** Waits for the backup, and verifies its point. */
export async function pointOf(script: Script, id: string): Promise<PointSummary> {
  const point = await lastPoint(script, id);
  await expectIntact(script, point.id);
  return point;
}

export async function backUp(script: Script): Promise<PointSummary> {
  return await pointOf(script, await startBackup(script));
}

export async function expectIntact(script: Script, point: string): Promise<void> {
  const step = { point, cursor: "", budgetMs: 1 };
  const { cursor, damaged } = await verifyStep(storedIn(script), { monotonicMs: () => 0 }, step);
  script.expectEqual(`point ${point} is intact`, { cursor, damaged }, { cursor: "", damaged: [] });
}

/** The batches that a point holds of a topic's first partition. */
export async function batchesIn(
  script: Script,
  { id }: PointSummary,
  topic: string,
  wantedId: TopicId | undefined = script.image.topicIds.get(topic),
): Promise<Batch[]> {
  const bucket = storedIn(script);
  const { partitions } = await bucket.readContents(id);
  const backup = partitions.find(({ topicId }) => topicId === wantedId);
  if (backup === undefined) throw new Error(`point ${id} lacks ${topic}`);
  return await batchesOf(bucket, backup);
}

export function storedIn(script: Script): Bucket {
  return storeView(simBucket(script), script.image.clusterId);
}
