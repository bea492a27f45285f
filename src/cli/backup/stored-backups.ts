/** Lists and verifies restore points directly in a store, for `--url`. */
import { crc32c } from "../../adapters/codecs/codec-packages.ts";
import { openObjectStore } from "../../adapters/object-store/open-object-store.ts";
import { verifyInSteps } from "../../client/admin/backup-admin.ts";
import type { Admin } from "../../client/index.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { listPoints } from "../../server/backup/points.ts";
import { verifyStep } from "../../server/backup/verify.ts";
import { Bucket } from "../../server/tiering/bucket.ts";
import { UsageError } from "../output.ts";

export type Backups = Pick<Admin, "listRestorePoints" | "verifyBackup">;

const STEP_MS = 2_000;

/** Without `clusterId`, it covers every cluster in the store. */
export async function storedBackups(url: string, clusterId: string | undefined): Promise<Backups> {
  const store = await openObjectStore(url, { field: "--url" });
  const buckets = (await store.folders(""))
    .filter((id) => clusterId === undefined || id === clusterId)
    .map((id) => new Bucket(store, id, crc32c));
  const place = clusterId === undefined ? store.url : `cluster ${clusterId} in ${store.url}`;
  return {
    async listRestorePoints() {
      const lists = await Promise.all(buckets.map(listPoints));
      return {
        points: lists.flatMap(({ points }) => points).sort((a, b) => (a.id < b.id ? -1 : 1)),
        damaged: lists.flatMap(({ damaged }) => damaged),
      };
    },
    async verifyBackup(options = {}) {
      const bucket = await bucketWith(buckets, options.point, place);
      const clock = { monotonicMs: () => performance.now() };
      return await verifyInSteps(options, (point, cursor) =>
        verifyStep(bucket, clock, { point, cursor, budgetMs: STEP_MS }),
      );
    },
  };
}

async function bucketWith(
  buckets: readonly Bucket[],
  point: string | undefined,
  place: string,
): Promise<Bucket> {
  const found: Bucket[] = [];
  for (const bucket of buckets) {
    const ids = await bucket.pointIds();
    if (point === undefined ? ids.length > 0 : ids.includes(point)) found.push(bucket);
  }
  const [first] = found;
  if (first === undefined) {
    const message = `${place} has no restore point${point === undefined ? "" : ` ${point}`}`;
    throw new OttlaError("RESTORE_POINT_NOT_FOUND", message);
  }
  if (found.length === 1) return first;
  const ids = found.map(({ clusterId }) => clusterId).join(", ");
  throw new UsageError(`${place} has points of the clusters ${ids}; name a point or --cluster-id`);
}
