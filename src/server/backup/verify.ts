/**
 * Reads every object of a restore point, and checks its size, checksums and offsets. The work is done in
 * steps that each fit into one request, and the caller keeps the cursor.
 */

import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Offset } from "../../core/model/ids.ts";
import { partitionFolder } from "../../core/tier/keys.ts";
import type { ObjectEntry } from "../../core/tier/manifest.ts";
import type { PartitionBackup } from "../../core/tier/restore-point.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Bucket } from "../tiering/bucket.ts";
import { byOffset, readListed } from "../tiering/manifest-reader.ts";
import { checkObject, markDamaged } from "../tiering/object-check.ts";
import { findPointId } from "./points.ts";

export interface VerifyStep {
  /** Default: the newest point. */
  readonly point: string | undefined;
  /** Empty for the first step. */
  readonly cursor: string;
  /** No further object is begun after this time. */
  readonly budgetMs: number;
}

export interface DamagedObject {
  readonly key: string;
  readonly message: string;
}

/** The counts are those of this step. */
export interface VerifiedStep {
  readonly point: string;
  /** Empty after the last step. */
  readonly cursor: string;
  readonly objectsCount: number;
  readonly sizeBytes: number;
  readonly damaged: readonly DamagedObject[];
}

/** A partition's index in the point, and the offset from which it is unchecked. */
type Position = readonly [index: number, offset: Offset];

const PARTITIONS_AT_ONCE_COUNT = 4;
/** Ends a step early, so that its answer fits into a message. */
const DAMAGED_PER_STEP_COUNT = 1_000;

/** Rejects with RESTORE_POINT_NOT_FOUND, or if the store does not answer. */
export async function verifyStep(
  bucket: Bucket,
  clock: Pick<Clock, "monotonicMs">,
  step: VerifyStep,
): Promise<VerifiedStep> {
  let { next, unfinished } = parseCursor(step.cursor);
  if (step.cursor !== "" && !step.point) {
    // The newest point may be another one by now, whose first part would go unchecked.
    const message = "point is missing; with a cursor, expected the point of the previous response";
    throw new OttlaError("INVALID_REQUEST", message, { field: "point" });
  }
  const point = await findPointId(bucket, step.point);
  const check = new ObjectCheck(bucket);
  if (step.cursor === "") {
    await check.reading(bucket.pointKey(point, "point"), () => bucket.readSummary(point));
  }
  const contentsKey = bucket.pointKey(point, "contents");
  const { partitions = [] } =
    (await check.reading(contentsKey, () => bucket.readContents(point))) ?? {};
  const deadlineMs = clock.monotonicMs() + step.budgetMs;
  const mustPause = (): boolean =>
    clock.monotonicMs() >= deadlineMs || check.damaged.length >= DAMAGED_PER_STEP_COUNT;
  const paused: Position[] = [];
  const work = async (): Promise<void> => {
    do {
      const [index, from] = unfinished.pop() ?? [next++, 0];
      const backup = partitions[index];
      if (backup === undefined) return;
      const reached = await check.partition(backup, from, mustPause);
      if (reached < backup.endOffset) paused.push([index, reached]);
    } while (!mustPause());
  };
  await Promise.all(Array.from({ length: PARTITIONS_AT_ONCE_COUNT }, work));
  const isDone = paused.length === 0 && next >= partitions.length;
  const cursor = isDone ? "" : [next, ...paused.map((each) => each.join(":"))].join(",");
  const { damaged, objectsCount, sizeBytes } = check;
  return { point, cursor, objectsCount, sizeBytes, damaged };
}

function parseCursor(cursor: string): { next: number; unfinished: Position[] } {
  const [next, ...rest] = cursor.split(",");
  const isValid = /^(\d{1,9}(,\d{1,9}:\d{1,16})*)?$/.test(cursor);
  if (!isValid || rest.length > PARTITIONS_AT_ONCE_COUNT) {
    const message = `cursor is ${cursor.slice(0, 80)}; expected the cursor of the previous response`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "cursor" });
  }
  const unfinished = rest.map((each): Position => {
    const [index, offset] = each.split(":");
    return [Number(index), Number(offset)];
  });
  return { next: Number(next), unfinished };
}

class ObjectCheck {
  readonly damaged: DamagedObject[] = [];
  objectsCount = 0;
  sizeBytes = 0;
  readonly #bucket: Bucket;

  constructor(bucket: Bucket) {
    this.#bucket = bucket;
  }

  /** Returns undefined, and notes the object, if it is missing or damaged. */
  async reading<Value>(key: string, read: () => Promise<Value>): Promise<Value | undefined> {
    try {
      return await read();
    } catch (thrown) {
      const { code, message } = toOttlaError(thrown);
      if (code !== "REMOTE_OBJECT_DAMAGED") throw thrown;
      this.damaged.push({ key, message });
      return undefined;
    }
  }

  /** Checks at least one object, and returns the offset from which the partition is unchecked. */
  async partition(
    backup: PartitionBackup,
    from: Offset,
    mustPause: () => boolean,
  ): Promise<Offset> {
    const { endOffset } = backup;
    let reached = Math.max(from, backup.startOffset);
    if (reached >= endOffset) return endOffset;
    const listed = { from: reached, to: backup.tail[0]?.baseOffset ?? endOffset };
    const { lost, objects } = await readListed(this.#bucket, backup, backup.manifest, listed);
    const tail = backup.tail.filter((object) => object.endOffset > reached);
    for (const span of [...[...objects, ...lost].sort(byOffset), ...tail]) {
      if (span.baseOffset > reached) this.#noteGap(backup, reached, span.baseOffset);
      const key = this.#bucket.keyOf(backup, span.name);
      if ("damage" in span) this.damaged.push({ key, message: span.damage });
      else {
        await this.#object(backup, key, span);
        this.objectsCount++;
        this.sizeBytes += span.sizeBytes;
      }
      reached = span.endOffset;
      if (reached >= endOffset || mustPause()) return reached;
    }
    this.#noteGap(backup, reached, endOffset);
    return endOffset;
  }

  async #object(backup: PartitionBackup, key: string, object: ObjectEntry): Promise<void> {
    try {
      await checkObject(this.#bucket, backup, object);
    } catch (thrown) {
      const { code, message } = toOttlaError(thrown);
      if (code !== "REMOTE_OBJECT_DAMAGED") throw thrown;
      const remark = await markDamaged(this.#bucket, key).then(
        () => "",
        (error: unknown) =>
          `; later backups may keep using it, because it could not be marked: ${toOttlaError(error).message}`,
      );
      this.damaged.push({ key, message: message + remark });
    }
  }

  #noteGap(backup: PartitionBackup, from: Offset, to: Offset): void {
    const key = partitionFolder(this.#bucket.clusterId, backup);
    this.damaged.push({ key, message: `no object in ${key} holds offsets ${from} to ${to - 1}` });
  }
}
