/** Finds the point to restore in a store. */
import { topicByName } from "../../../core/metadata/image.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { ClusterId } from "../../../core/model/ids.ts";
import type { Checksum } from "../../../core/tier/document.ts";
import type { PointSummary } from "../../../core/tier/restore-point.ts";
import type { ObjectStore } from "../../../ports/object-store.ts";
import { Bucket } from "../bucket.ts";
import { type Point, pointOf } from "./core/plan.ts";

export interface PointChoice {
  /** Default: the only other cluster with points; for a single topic, the target if it has points. */
  readonly clusterId?: ClusterId | undefined;
  /** Default: the newest, or for a single topic the newest that has its records. */
  readonly point?: string | undefined;
  readonly topic?: string | undefined;
  readonly allowIncomplete?: boolean | undefined;
}

export interface ChosenPoint extends Point {
  readonly bucket: Bucket;
  readonly summary: PointSummary;
  readonly notes: readonly string[];
}

interface Source {
  readonly bucket: Bucket;
  /** Newest first. */
  readonly ids: readonly string[];
}

export async function choosePoint(
  store: ObjectStore,
  crc32c: Checksum,
  targetId: ClusterId,
  choice: PointChoice,
): Promise<ChosenPoint> {
  const { bucket, ids } = await chooseCluster(store, crc32c, targetId, choice);
  const { topic } = choice;
  const candidates = choice.point === undefined ? ids : [choice.point];
  for (const [index, id] of candidates.entries()) {
    const summary = await bucket.readSummary(id);
    const point = pointOf(await bucket.readContents(id));
    if (topic !== undefined && idWithRecords(point, topic) === undefined) continue;
    const older = { bucket, ids: candidates.slice(index + 1) };
    const notes = topic === undefined ? [] : await earlierTopicNote(older, point, topic);
    if (summary.incomplete !== null) {
      const problem = `point ${id} is incomplete: ${summary.incomplete}`;
      if (choice.allowIncomplete !== true) throw await incomplete(older, problem);
      notes.push(`${problem}; records may be missing, and transactions may be torn`);
    }
    return { ...point, bucket, summary, notes };
  }
  const where = choice.point === undefined ? "no point" : `no part of point ${choice.point}`;
  throw refusal(`${where} of cluster ${bucket.clusterId} holds the records of topic ${topic}`);
}

async function chooseCluster(
  store: ObjectStore,
  crc32c: Checksum,
  targetId: ClusterId,
  { clusterId, point, topic }: PointChoice,
): Promise<Source> {
  const found: Source[] = [];
  for (const id of [...(await store.folders(""))].sort()) {
    if (clusterId !== undefined && id !== clusterId) continue;
    const bucket = new Bucket(store, id, crc32c);
    const ids = (await bucket.pointIds()).reverse();
    if (point === undefined ? ids.length > 0 : ids.includes(point)) found.push({ bucket, ids });
  }
  const isOwn = ({ bucket }: Source): boolean => bucket.clusterId === targetId;
  const likely = found.filter((source) => isOwn(source) === (topic !== undefined));
  const candidates = likely.length > 0 ? likely : found;
  if (candidates.length === 1) return candidates[0]!;
  if (candidates.length === 0) {
    const what = point === undefined ? "no restore point" : `no point ${point}`;
    const whose = clusterId === undefined ? "" : ` of cluster ${clusterId}`;
    throw new OttlaError("RESTORE_POINT_NOT_FOUND", `${store.url} has ${what}${whose}`);
  }
  const clusters = candidates.map(({ bucket, ids }) => `${bucket.clusterId} (newest: ${ids[0]})`);
  throw refusal(
    `${store.url} has points of the clusters ${clusters.join(", ")}; choose one with --cluster-id or --point`,
  );
}

function idWithRecords({ image, backups }: Point, name: string): string | undefined {
  const id = topicByName(image, name)?.id;
  return id !== undefined && backups.has(id) ? id : undefined;
}

/**
 * A producer may auto-create a deleted topic, and newer points then hold that one. A topic's points are
 * consecutive, so a binary search finds the last point before them.
 */
async function earlierTopicNote(older: Source, point: Point, name: string): Promise<string[]> {
  const idIn = async (index: number): Promise<string | undefined> =>
    idWithRecords(pointOf(await older.bucket.readContents(older.ids[index]!)), name);
  const own = idWithRecords(point, name);
  let [low, high] = [0, older.ids.length];
  try {
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((await idIn(middle)) === own) low = middle + 1;
      else high = middle;
    }
    if (low === older.ids.length || (await idIn(low)) === undefined) return [];
  } catch {
    // An older point that expired or is damaged must not keep this one from being restored.
    return [];
  }
  return [
    `topic ${name} was deleted and created again; point ${older.ids[low]} has the earlier one`,
  ];
}

async function incomplete({ bucket, ids }: Source, problem: string): Promise<OttlaError> {
  for (const id of ids) {
    if ((await bucket.readSummary(id)).incomplete !== null) continue;
    return refusal(`${problem}; pass --allow-incomplete, or --point ${id} for a complete one`);
  }
  return refusal(`${problem}; pass --allow-incomplete, or choose another point`);
}

function refusal(message: string): OttlaError {
  return new OttlaError("RESTORE_REFUSED", message);
}
