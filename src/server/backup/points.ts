/** Finds the restore points in a store, and deletes those that have expired. */
import type { PointSummary } from "../../core/metadata/backups.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { expiredPoints } from "../../core/tier/backup-schedule.ts";
import { timeOfPointId } from "../../core/tier/keys.ts";
import { inParallel } from "../storage/in-parallel.ts";
import type { Bucket } from "../tiering/bucket.ts";

export interface StoredPoints {
  /** Oldest first. */
  readonly points: readonly PointSummary[];
  /** The ids of points whose summary cannot be read. */
  readonly damaged: readonly string[];
}

const READS_AT_ONCE_COUNT = 16;
/** Contents without a summary stay this long, because the summary's PUT may still complete. */
const STRAY_CONTENTS_MS = 24 * 3_600_000;

export async function listPoints(bucket: Bucket): Promise<StoredPoints> {
  const ids = await bucket.pointIds();
  const read = new Map<string, PointSummary>();
  await inParallel(ids, READS_AT_ONCE_COUNT, async (id) => {
    try {
      read.set(id, await bucket.readSummary(id));
    } catch (thrown) {
      if (toOttlaError(thrown).code !== "REMOTE_OBJECT_DAMAGED") throw thrown;
    }
  });
  // A point that expired after the listing is not damaged.
  const present = read.size === ids.length ? [] : await bucket.pointIds();
  return {
    points: ids.flatMap((id) => read.get(id) ?? []),
    damaged: ids.filter((id) => !read.has(id) && present.includes(id)),
  };
}

/** Returns `wanted`, or else the id of the newest point. Rejects with RESTORE_POINT_NOT_FOUND. */
export async function findPointId(bucket: Bucket, wanted: string | undefined): Promise<string> {
  const ids = await bucket.pointIds();
  const newest = ids.at(-1);
  const found = wanted === undefined ? newest : ids.find((id) => id === wanted);
  if (found !== undefined) return found;
  const owner = `cluster ${bucket.clusterId} in ${bucket.store.url}`;
  const message =
    newest === undefined
      ? `there is no restore point of ${owner}`
      : `${wanted} is not a restore point of ${owner}; the newest is ${newest}`;
  throw new OttlaError("RESTORE_POINT_NOT_FOUND", message, { field: "point" });
}

/** Returns the ids of the deleted points. The sweepers then delete the objects that only those named. */
export async function expirePoints(
  bucket: Bucket,
  retentionMs: number,
  nowMs: number,
  firstStartedMs: number,
): Promise<string[]> {
  const { damaged, points } = await listPoints(bucket);
  const expired = expiredPoints(points, retentionMs, nowMs, firstStartedMs).map(({ id }) => id);
  const readable = new Set(points.map(({ id }) => id));
  const newestComplete = points.findLast(({ incomplete }) => incomplete === null)?.id ?? "";
  const isUseless = (id: string): boolean => {
    const ageMs = nowMs - timeOfPointId(id);
    if (!damaged.includes(id)) return !readable.has(id) && ageMs > STRAY_CONTENTS_MS;
    return retentionMs >= 0 && ageMs > retentionMs && id < newestComplete;
  };
  const useless = [...new Set([...(await bucket.contentsIds()), ...damaged])].filter(isUseless);
  const refusals: unknown[] = [];
  for (const id of [...expired, ...useless]) {
    await bucket.deletePoint(id).catch((thrown: unknown) => {
      // A bucket may lock one point for longer than the others.
      if (toOttlaError(thrown).code !== "INVALID_CONFIG") throw thrown;
      refusals.push(thrown);
    });
  }
  if (refusals.length > 0) throw refusals[0];
  return [...expired, ...useless];
}
