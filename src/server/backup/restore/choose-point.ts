/** Finds the point to restore in a store, and what it lacks of the earlier ones. */

import { compareText } from "../../../core/base/text.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { ClusterId } from "../../../core/model/ids.ts";
import type { Checksum } from "../../../core/tier/document.ts";
import { timeOfPointId } from "../../../core/tier/keys.ts";
import type { PointSummary } from "../../../core/tier/restore-point.ts";
import type { ObjectStore } from "../../../ports/object-store.ts";
import { Bucket } from "../../tiering/bucket.ts";
import { orDamage } from "../../tiering/unless-damaged.ts";
import {
  beforePossibleLosses,
  beforeWipe,
  type Inventory,
  type Lack,
  lacksOf,
  lacksOfOther,
} from "./core/inventory.ts";
import { lackNotes, listed } from "./core/notes.ts";
import { type Point, pointOf } from "./core/plan.ts";
import { needsAllowMissing } from "./damage.ts";
import { PointHistory } from "./point-history.ts";
import { readAhead } from "./read-ahead.ts";

export interface PointChoice {
  /** Default: the only other cluster with points; for a single topic, the target if it has points. */
  readonly clusterId?: ClusterId | undefined;
  /** Default: the newest, or for a single topic the newest that has its records. */
  readonly point?: string | undefined;
  readonly topic?: string | undefined;
  readonly allowIncomplete?: boolean | undefined;
  /** Restores what is left if objects are missing or damaged. */
  readonly allowMissing?: boolean | undefined;
}

export interface ChosenPoint extends Point {
  readonly bucket: Bucket;
  readonly summary: PointSummary;
  readonly lacks: readonly Lack[];
  readonly notes: readonly string[];
}

const SUMMARY_BYTES = 1024;
const SUMMARIES_AHEAD_BYTES = 32 * SUMMARY_BYTES;

export async function choosePoint(
  store: ObjectStore,
  crc32c: Checksum,
  targetId: ClusterId,
  choice: PointChoice,
): Promise<ChosenPoint> {
  const histories = await historiesIn(store, crc32c, choice);
  const history = await chooseCluster(store, histories, targetId, choice);
  const others = histories.filter((other) => other !== history);
  const { bucket } = history;
  const chosen = await newestUsable(history, others, choice);
  const [contents, stored, comparison] = await Promise.all([
    bucket.readContents(chosen.id),
    orDamage(bucket.readSummary(chosen.id)),
    compare(history, others, chosen, choice),
  ]);
  const point = pointOf(contents);
  const notes = [...newerNotes(history, chosen.id, choice), ...comparison.notes];
  const isLost = stored instanceof OttlaError;
  if (isLost && choice.allowMissing !== true) throw needsAllowMissing(stored.message);
  const summary = isLost ? summaryOf(bucket, chosen.id, point, stored) : stored;
  const topic = choice.topic === undefined ? undefined : chosen.topics.get(choice.topic);
  const isWhole = topic !== undefined && contents.incompleteTopics?.includes(topic.id) === false;
  if (summary.incomplete !== null && (isLost || !isWhole)) {
    const problem = `point ${summary.id} ${isLost ? "may be" : "is"} incomplete: ${summary.incomplete}`;
    const complete = await completeBefore(history, summary.id);
    if (!isLost && choice.allowIncomplete !== true) {
      const other = complete ? `--point ${complete} for a complete one` : "choose another point";
      throw refusal(`${problem}; pass --allow-incomplete, or ${other}`);
    }
    const other = complete ? `; the last complete point is ${complete}` : "";
    notes.push(`${problem}; records may be missing, and transactions may be torn${other}`);
  }
  return { ...point, bucket, summary, lacks: comparison.lacks, notes };
}

async function historiesIn(
  store: ObjectStore,
  crc32c: Checksum,
  choice: PointChoice,
): Promise<PointHistory[]> {
  const lists = (await store.folders("")).toSorted().map((id) =>
    PointHistory.of(new Bucket(store, id, crc32c), choice.topic).catch((thrown: unknown) => {
      // The credentials may be valid only for the cluster that was asked for.
      if ((choice.clusterId ?? id) === id) throw thrown;
      return [];
    }),
  );
  return (await Promise.all(lists)).flat();
}

async function chooseCluster(
  store: ObjectStore,
  histories: readonly PointHistory[],
  targetId: ClusterId,
  { clusterId, point, topic }: PointChoice,
): Promise<PointHistory> {
  const asked = histories.filter(
    ({ bucket }) => bucket.clusterId === (clusterId ?? bucket.clusterId),
  );
  const finished = asked.filter(({ ids }) => ids.length > 0);
  const found = (point === undefined && finished.length > 0 ? finished : asked).filter(
    ({ ids, unfinished }) => [...ids, ...unfinished].some((id) => id === (point ?? id)),
  );
  const isOwn = ({ bucket }: PointHistory): boolean => bucket.clusterId === targetId;
  const likely = found.filter((source) => isOwn(source) === (topic !== undefined));
  const candidates = likely.length > 0 ? likely : found;
  if (candidates.length === 1) return candidates[0]!;
  if (candidates.length === 0) {
    const what = point === undefined ? "no restore point" : `no point ${point}`;
    const whose = clusterId === undefined ? "" : ` of cluster ${clusterId}`;
    throw new OttlaError("RESTORE_POINT_NOT_FOUND", `${store.url} has ${what}${whose}`);
  }
  const clusters = candidates.map(async ({ bucket, ids, unfinished }) => {
    const id = ids[0] ?? unfinished[0]!;
    const summary = await orDamage(bucket.readSummary(id));
    const size =
      summary instanceof OttlaError
        ? "damaged"
        : `topics: ${summary.topicsCount}, bytes: ${summary.sizeBytes}`;
    return `${bucket.clusterId} (newest: ${id}, ${size})`;
  });
  throw refusal(
    `${store.url} has points of the clusters ${(await Promise.all(clusters)).join(", ")}; choose one with --cluster-id or --point`,
  );
}

async function newestUsable(
  history: PointHistory,
  others: readonly PointHistory[],
  choice: PointChoice,
): Promise<Inventory> {
  const { allowMissing, point, topic } = choice;
  const all = history.ids.length > 0 ? history.ids : history.unfinished;
  const isUsable = ({ topics }: Inventory): boolean =>
    topic === undefined || topics.get(topic)?.logs !== undefined;
  const found = await history.find(point === undefined ? all : [point], isUsable);
  for (const [id, error] of history.unreadable) {
    if (found !== undefined && id < found.id) continue;
    if (point !== undefined || error.code !== "REMOTE_OBJECT_DAMAGED") throw error;
    if (found === undefined && topic === undefined) throw error;
    if (found === undefined || allowMissing === true) continue;
    const advice = `add --allow-missing or --point ${found.id} to restore the newest point that can be read`;
    throw new OttlaError(error.code, `${error.message}; ${advice}`);
  }
  if (found !== undefined) return found;
  const where = point === undefined ? "no point" : `no part of point ${point}`;
  const problem = `${where} of cluster ${history.bucket.clusterId} holds the records of topic ${topic}`;
  for (const other of point === undefined ? others : [history, ...others]) {
    const holder = await other.find(other.ids, isUsable);
    if (holder === undefined) continue;
    throw refusal(`${problem}; --point ${holder.id} of cluster ${other.bucket.clusterId} has them`);
  }
  throw refusal([problem, ...listed("damaged points", [...history.unreadable.keys()])].join("; "));
}

/** Why the default is not the newest point. */
function newerNotes(
  { ids, unfinished, unreadable }: PointHistory,
  id: string,
  choice: PointChoice,
): string[] {
  if (choice.point !== undefined) return [];
  const newer = ids.filter((other) => other > id);
  const sentences = {
    [`${id} is the newest point that can be read; damaged points`]: newer.filter((other) =>
      unreadable.has(other),
    ),
    [`${id} is the last point with the records of topic ${choice.topic}; newer points`]:
      newer.filter((other) => !unreadable.has(other)),
    "newer points have no summary, because it is lost or their backup has not finished; --point with --allow-missing restores one":
      unfinished.filter((other) => other > id),
  };
  return Object.entries(sentences).flatMap(([sentence, names]) => listed(sentence, names));
}

async function compare(
  history: PointHistory,
  others: readonly PointHistory[],
  chosen: Inventory,
  choice: PointChoice,
): Promise<Pick<ChosenPoint, "lacks" | "notes">> {
  const isSingle = choice.topic !== undefined;
  const { isWhole, points } = await history.survey(chosen.id, (point) =>
    [point.shape, lacksOf([chosen, point], isSingle).map(({ kind, name }) => kind + name)].join(),
  );
  const lacks = lacksOf(points, isSingle);
  const notes = lackNotes(lacks);
  notes.push(
    ...listed(
      "points from before a recovery or an unclean election may have records that this point lacks",
      beforePossibleLosses(points),
    ),
  );
  const unwiped = beforeWipe(points);
  if (unwiped !== undefined && !isSingle && choice.point === undefined) {
    const advice = `the cluster was wiped after point ${unwiped.id}, and its newest point has nothing from before; pass --point ${unwiped.id} for the earlier data, or --point ${chosen.id} for the newest`;
    throw refusal([advice, ...notes].join("\n  "));
  }
  // A cluster whose points end before this one's begin may be the same one, before a wipe gave it a new id.
  const firstId = history.ids.at(-1) ?? chosen.id;
  for (const other of others.filter(({ ids: [newest = firstId] }) => newest < firstId)) {
    const last = await other.find(other.ids, ({ topics }) => topics.size > 0);
    const more = last === undefined ? [] : lacksOfOther(chosen, last);
    lacks.push(...more);
    notes.push(...lackNotes(more, other.bucket.clusterId));
  }
  const unread = [...history.unreadable.keys()].filter((id) => id < chosen.id).sort(compareText);
  notes.push(...listed("earlier points cannot be read, and were not compared", unread));
  if (!isWhole)
    notes.push(`the earlier points are large, so only ${points.length - 1} of them were compared`);
  return { lacks, notes };
}

async function completeBefore(
  { bucket, ids }: PointHistory,
  id: string,
): Promise<string | undefined> {
  const reads = ids
    .filter((other) => other < id)
    .map((other) => ({
      sizeBytes: SUMMARY_BYTES,
      start: () => orDamage(bucket.readSummary(other)),
    }));
  for await (const summary of readAhead(reads, SUMMARIES_AHEAD_BYTES)) {
    if (!(summary instanceof OttlaError) && summary.incomplete === null) return summary.id;
  }
  return undefined;
}

/** Stands in for a lost summary. Only that one knew whether the point is complete. */
function summaryOf(
  { clusterId }: Bucket,
  id: string,
  { backups, image }: Point,
  loss: OttlaError,
): PointSummary {
  const partitions = [...backups.values()].flat();
  return {
    id,
    clusterId,
    createdMs: timeOfPointId(id),
    metadataVersion: image.metadataVersion,
    topicsCount: backups.size,
    partitionsCount: partitions.length,
    sizeBytes: partitions.reduce((sum, backup) => sum + (backup?.sizeBytes ?? 0), 0),
    incomplete: loss.message,
  };
}

function refusal(message: string): OttlaError {
  return new OttlaError("RESTORE_REFUSED", message);
}
