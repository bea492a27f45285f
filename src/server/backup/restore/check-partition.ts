/** Finds out before a restore which offsets of a partition are missing, and which retention would delete. */

import type { TopicConfig } from "../../../core/config/topic-config.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import { appendedSince } from "../../../core/replica/append-times.ts";
import type { PartitionBackup } from "../../../core/tier/restore-point.ts";
import { isExpired } from "../../../core/tier/upload-rules.ts";
import type { Bucket } from "../../tiering/bucket.ts";
import { StoredObject } from "../../tiering/stored-object.ts";
import { readPieces } from "./backup-reader.ts";
import { type Gap, LogMender } from "./core/log-mender.ts";
import type { Piece } from "./core/pieces.ts";

/** Downloads only the objects that the listing shows to be damaged. */
export async function knownGaps(
  bucket: Bucket,
  backup: PartitionBackup,
  pieces: readonly Piece[],
): Promise<Gap[]> {
  const gaps: Gap[] = [];
  for (const piece of pieces.filter(({ damage }) => damage !== undefined)) {
    const mender = new LogMender({ from: piece.from, to: piece.to, crc32c: bucket.crc32c });
    for await (const chunk of readPieces(bucket, backup, [piece])) mender.add(chunk);
    mender.finish();
    gaps.push(...mender.gaps);
  }
  return gaps;
}

/** The first block that can be read. */
export async function firstBatches(
  bucket: Bucket,
  backup: PartitionBackup,
  pieces: readonly Piece[],
): Promise<readonly Batch[]> {
  const first = pieces.filter(({ object }) => object !== undefined).slice(0, 1);
  for await (const { batches } of readPieces(bucket, backup, first))
    if (batches.length > 0) return batches;
  return [];
}

/** The end of the batches that have expired. It reads one block at most. */
export async function expiredEnd(
  bucket: Bucket,
  backup: PartitionBackup,
  pieces: readonly Piece[],
  { config, nowMs }: { readonly config: TopicConfig; readonly nowMs: number },
): Promise<Offset> {
  const logBytes = pieces.reduce((sum, { object }) => sum + (object?.dataBytes ?? 0), 0);
  let [end, expiredBytes] = [backup.startOffset, 0];
  if (config.retentionMs < 0 && (config.retentionBytes < 0 || logBytes <= config.retentionBytes))
    return end;
  for (const { from, object, to } of pieces) {
    if (object === undefined) continue;
    const lateOffset =
      config.retentionMs < 0
        ? Infinity
        : appendedSince(object.appendTimes ?? [], nowMs - config.retentionMs);
    if (lateOffset <= from) return end;
    /** Takes the object, then its blocks, then the batches of one block. */
    const stays = ({
      maxTimestamp,
      sizeBytes,
    }: {
      maxTimestamp: number;
      sizeBytes: number;
    }): boolean => {
      // Records without timestamps age from the restore.
      const part = {
        ...object,
        appendTimes: undefined,
        dataBytes: sizeBytes,
        maxTimestamp,
        uploadedMs: maxTimestamp < 0 ? nowMs : undefined,
      };
      if (!isExpired(part, config, { nowMs, logBytes: logBytes - expiredBytes })) return true;
      expiredBytes += sizeBytes;
      return false;
    };
    if (!stays({ maxTimestamp: object.maxTimestamp, sizeBytes: object.dataBytes })) {
      if (lateOffset < to) return lateOffset;
      end = to;
      continue;
    }
    const stored = new StoredObject(bucket, backup, object);
    const footer = await stored.footer(object.dataBytes);
    const block = footer instanceof OttlaError ? undefined : footer.blocks.find(stays);
    const [chunk] = await (block === undefined ? stored.salvage("") : stored.blocks([block]));
    const headers = chunk!.batches.map(({ header }) => header);
    // Empty batches have no timestamp, and do not keep their segment.
    const first = headers.find((header) => header.recordsCount > 0 && stays(header));
    const kept = Math.min(first?.baseOffset ?? block?.baseOffset ?? from, to, lateOffset);
    return expiredBytes > 0 && kept > from ? kept : end;
  }
  return end;
}
