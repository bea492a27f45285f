/** Finds the newest log in a partition's folder: the newest manifest, and the objects that continue it. */
import type { RemoteLog } from "../../../core/metadata/remote-logs.ts";
import { NONE, type Offset, type TopicPartition } from "../../../core/model/ids.ts";
import { type Batch, lastOffset } from "../../../core/record/batch.ts";
import { LeaderEpochs } from "../../../core/replica/leader-epochs.ts";
import { compareOrigins, originOf } from "../../../core/tier/keys.ts";
import {
  decidedCount,
  type Kept,
  lastEpochOf,
  type StoredLog,
  withEarlier,
} from "../../../core/tier/rejoin-rules.ts";
import type { Codecs } from "../../../ports/codecs.ts";
import type { Bucket } from "../bucket.ts";
import { readListed } from "../manifest-reader.ts";
import { type FolderObject, logsByPrecedence } from "../partition-folder.ts";
import { StoredObject } from "../stored-object.ts";
import { unlessDamaged } from "../unless-damaged.ts";
import { hasSameRecords } from "./same-records.ts";

export interface Search extends Kept {
  readonly bucket: Bucket;
  readonly codecs: Codecs;
  readonly at: TopicPartition;
  readonly folder: readonly FolderObject[];
  readonly committed: RemoteLog | undefined;
}

/** Undefined if the folder holds no log. It writes nothing. */
export async function findStoredLog(search: Search): Promise<StoredLog | undefined> {
  const { committed, folder, keptFrom = Number.POSITIVE_INFINITY } = search;
  let log = await newestLog(search);
  const names = new Set(folder.map(({ name }) => name));
  for (const one of folder.filter(isManifest).toReversed()) {
    if (log === undefined || log.startOffset <= keptFrom) break;
    const older = one.offset < log.startOffset ? undefined : await listedLog(search, one.name);
    if (older === undefined || older.startOffset >= log.startOffset) continue;
    if (!older.objects.every(({ name }) => names.has(name))) continue;
    // A copy for backups can give way, because the local log has its records.
    log = withEarlier(older, log) ?? (committed?.tiered === true ? log : older);
  }
  return log && { ...log, deletedBelow: Math.min(log.deletedBelow ?? 0, keptFrom) };
}

/** Undefined if the manifest or one of its pages is lost. */
export async function listedLog(
  { bucket, at }: Pick<Search, "at" | "bucket">,
  name: string | null = null,
): Promise<StoredLog | undefined> {
  const { lost, manifest, objects } = await readListed(bucket, at, name);
  if (name === null || manifest === undefined || lost.length > 0) return undefined;
  const { epochs, markers, startOffset: deletedBelow } = manifest;
  const endOffset = Number.parseInt(name, 10);
  const startOffset = objects[0]?.baseOffset ?? endOffset;
  return { objects, epochs, markers, startOffset, deletedBelow, endOffset };
}

/** Undefined if the log lacks the offset, or its object is lost. */
export async function storedBatchAt(
  { bucket, at }: Pick<Search, "at" | "bucket">,
  { objects }: Pick<StoredLog, "objects">,
  offset: Offset,
): Promise<Batch | undefined> {
  const object = objects.find((one) => one.baseOffset <= offset && offset < one.endOffset);
  const footer = object && (await unlessDamaged(bucket.readFooter(at, object)));
  const block = footer?.blocks.findLast(({ baseOffset }) => baseOffset <= offset);
  const batches = object && block && (await unlessDamaged(bucket.readBlocks(at, object, [block])));
  return batches?.find(({ header }) => lastOffset(header) >= offset);
}

function isManifest({ name }: FolderObject): boolean {
  return name.endsWith(".manifest");
}

async function newestLog(search: Search): Promise<StoredLog | undefined> {
  const { committed, folder, isKept, keptFrom } = search;
  const { manifest = null, revision = 0, startOffset = 0, endOffset = 0 } = committed ?? {};
  const origin = originOf(manifest ?? "");
  const own = await listedLog(search, manifest);
  // Otherwise the sweep may be deleting the orphans of used revisions.
  const isUnswept = keptFrom !== undefined || (manifest !== null && (isKept || !own));
  const usable = folder.filter(
    (one) => isUnswept || one.revision > revision || one.name === manifest,
  );
  const logs = logsByPrecedence(usable);
  const names = new Set(folder.map(({ name }) => name));
  for (const one of usable.filter(isManifest).toReversed()) {
    if (origin !== undefined && compareOrigins(one, origin) < 0) break;
    const listed = one.name === manifest ? own : await listedLog(search, one.name);
    if (listed === undefined) continue;
    const isOrphan = listed !== own && one.revision <= revision;
    if (isOrphan && !listed.objects.every(({ name }) => names.has(name))) continue;
    if (listed !== own && (await isRival(search, own, listed))) {
      return own && { ...own, hasRival: true };
    }
    // Release 0.3.0 named an empty manifest after offset 0.
    const emptyEnd = Math.max(listed.endOffset, startOffset, endOffset);
    return await extend(search, listed.objects.length > 0 ? listed : emptyAt(emptyEnd), logs);
  }
  return await rebuild(search, logs);
}

/** Whether another history has other records where the tiered log ends. */
async function isRival(
  search: Search,
  own: StoredLog | undefined,
  other: StoredLog,
): Promise<boolean> {
  const { tiered = false, endOffset = 0, lastEpoch = NONE } = search.committed ?? {};
  if (!tiered || lastEpoch === NONE) return false;
  if (other.objects.length > 0 && other.endOffset < endOffset) return own !== undefined;
  const theirs = await storedBatchAt(search, other, endOffset - 1);
  if (theirs === undefined) return false;
  const ours = own && (await storedBatchAt(search, own, endOffset - 1));
  return ours === undefined
    ? theirs.header.leaderEpoch !== lastEpoch
    : !(await hasSameRecords(ours, theirs, search.codecs));
}

function emptyAt(offset: Offset): StoredLog {
  return { objects: [], epochs: [], startOffset: offset, endOffset: offset };
}

async function rebuild(
  search: Search,
  logs: readonly FolderObject[],
): Promise<StoredLog | undefined> {
  const { tiered = false, startOffset = 0 } = search.committed ?? {};
  const offsets = logs.map(({ offset }) => offset).sort((a, b) => a - b);
  // Records that are missing at the start of a tiered log must not pass for deleted ones.
  const first =
    offsets.findLast((offset) => offset <= startOffset) ?? (tiered ? startOffset : offsets[0]);
  if (first === undefined) return undefined;
  const log = await extend(search, emptyAt(first), logs);
  if (log.objects.length > 0 && log.endOffset >= startOffset) return log;
  return tiered ? emptyAt(startOffset) : undefined;
}

/** A tiered log has only whole objects and no gaps, so it ends where no intact object begins. */
async function extend(
  { bucket, at, committed }: Search,
  base: StoredLog,
  logs: readonly FolderObject[],
): Promise<StoredLog> {
  const byOffset = new Map(logs.toReversed().map((one) => [one.offset, one]));
  const found = [];
  let epoch = lastEpochOf(base);
  const before = originOf(base.objects.at(-1)?.name ?? "") ?? { leaderEpoch: NONE, revision: 0 };
  for (let next = byOffset.get(base.endOffset); next && compareOrigins(next, before) >= 0;) {
    const object = await readUnlisted({ bucket, at }, next, epoch);
    if (object === undefined || (object.epochs[0]?.epoch ?? epoch) < epoch) break;
    found.push(object);
    epoch = object.epochs.at(-1)?.epoch ?? epoch;
    next = byOffset.get(object.entry.endOffset);
  }
  const committedCount =
    1 + found.findIndex(({ entry }) => entry.endOffset === committed?.endOffset);
  const footers = found.map(({ footer }) => footer);
  const added = found.slice(0, decidedCount(footers, committedCount));
  const epochs = new LeaderEpochs(base.epochs);
  for (const one of added.flatMap((object) => object.epochs))
    epochs.assign(one.epoch, one.startOffset);
  return {
    objects: [...base.objects, ...added.map(({ entry }) => entry)],
    epochs: epochs.starts,
    markers: added.length === 0 ? base.markers : undefined,
    startOffset: base.startOffset,
    deletedBelow: base.deletedBelow,
    endOffset: added.at(-1)?.entry.endOffset ?? base.endOffset,
  };
}

/** Undefined if the object is damaged. `epochs` is empty if all its batches have `epochBefore`. */
async function readUnlisted(
  { bucket, at }: Pick<Search, "at" | "bucket">,
  { name, offset: baseOffset, sizeBytes, modifiedMs }: FolderObject,
  epochBefore: number,
) {
  const object = new StoredObject(bucket, at, { name, baseOffset, sizeBytes });
  const { entry, footer, lastBatch } = await object.describe();
  if (footer === undefined) return undefined;
  const lastEpoch = lastBatch?.leaderEpoch;
  const epochs = new LeaderEpochs();
  for (const block of footer.blocks) {
    if (lastEpoch === epochBefore || lastEpoch === epochs.latest) break;
    const { batches, damage } = (await object.blocks([block]))[0]!;
    if (damage !== undefined) return undefined;
    for (const { header } of batches) epochs.assign(header.leaderEpoch, header.baseOffset);
  }
  const uploadedMs = Math.floor(modifiedMs);
  // Only a manifest has the append times, and none of them is after the upload.
  const appendTimes = [entry.baseOffset, uploadedMs];
  const dated = { ...entry, ...(entry.maxTimestamp < 0 ? { uploadedMs } : { appendTimes }) };
  return { entry: dated, footer: { ...footer, blocks: [] }, epochs: epochs.starts };
}
