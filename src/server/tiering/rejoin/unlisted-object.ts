/** Reads from a log object what a manifest would say of it. */
import { readInt32 } from "../../../core/base/bytes.ts";
import type { LeaderEpoch, TopicPartition } from "../../../core/model/ids.ts";
import { lastOffset } from "../../../core/record/batch.ts";
import { type EpochStart, LeaderEpochs } from "../../../core/replica/leader-epochs.ts";
import { damagedObject } from "../../../core/tier/document.ts";
import { FOOTER_LENGTH_BYTES, type Footer } from "../../../core/tier/log-object.ts";
import type { ObjectEntry } from "../../../core/tier/manifest.ts";
import type { Bucket } from "../bucket.ts";
import type { FolderObject } from "./partition-folder.ts";

export interface UnlistedObject {
  readonly entry: ObjectEntry;
  readonly footer: Footer;
  /** Empty if all its batches have the epoch of the batch before it. */
  readonly epochs: readonly EpochStart[];
}

/** Rejects with REMOTE_OBJECT_DAMAGED. */
export async function readUnlistedObject(
  bucket: Bucket,
  at: TopicPartition,
  { name, offset: baseOffset, sizeBytes, modifiedMs }: FolderObject,
  epochBefore: LeaderEpoch,
): Promise<UnlistedObject> {
  const key = bucket.keyOf(at, name);
  const footerEnd = sizeBytes - FOOTER_LENGTH_BYTES;
  const range = { start: footerEnd, end: sizeBytes };
  const length = footerEnd > 0 ? await bucket.store.get(key, range) : undefined;
  const dataBytes = length?.length === FOOTER_LENGTH_BYTES ? footerEnd - readInt32(length, 0) : 0;
  if (dataBytes <= 0 || dataBytes >= footerEnd) throw damagedObject(key, "it has no footer");
  const place = { name, baseOffset, dataBytes, sizeBytes, endOffset: baseOffset, maxTimestamp: -1 };
  const footer = await bucket.readFooter(at, place);
  const { blocks } = footer;
  const last = (await bucket.readBlocks(at, place, blocks.slice(-1))).at(-1)!.header;
  const epochs = new LeaderEpochs();
  for (const block of last.leaderEpoch === epochBefore ? [] : blocks) {
    if (epochs.latest === last.leaderEpoch) break;
    for (const { header } of await bucket.readBlocks(at, place, [block])) {
      epochs.assign(header.leaderEpoch, header.baseOffset);
    }
  }
  const { maxTimestamp } = blocks.at(-1)!;
  const uploadedMs = maxTimestamp < 0 ? Math.floor(modifiedMs) : undefined;
  const entry = { ...place, endOffset: lastOffset(last) + 1, maxTimestamp, uploadedMs };
  return { entry, footer, epochs: epochs.starts };
}
