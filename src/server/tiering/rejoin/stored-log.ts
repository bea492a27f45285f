/** Finds the newest log in a partition's folder: the newest manifest, and the objects that continue it. */
import type { RemoteLog } from "../../../core/metadata/remote-logs.ts";
import { NONE, type TopicPartition } from "../../../core/model/ids.ts";
import { LeaderEpochs } from "../../../core/replica/leader-epochs.ts";
import { compareOrigins, originOf } from "../../../core/tier/keys.ts";
import type { ObjectEntry } from "../../../core/tier/manifest.ts";
import { decidedCount, lastEpochOf, type StoredLog } from "../../../core/tier/rejoin-rules.ts";
import type { Bucket } from "../bucket.ts";
import { unlessDamaged } from "../unless-damaged.ts";
import type { FolderObject } from "./partition-folder.ts";
import { readUnlistedObject, type UnlistedObject } from "./unlisted-object.ts";

/** Undefined if the folder holds no log. It writes nothing. */
export async function findStoredLog(
  bucket: Bucket,
  at: TopicPartition,
  folder: readonly FolderObject[],
  committed: RemoteLog | undefined,
): Promise<StoredLog | undefined> {
  const { manifest = null, revision = 0, startOffset = 0 } = committed ?? {};
  const origin = originOf(manifest ?? "");
  const isLost = manifest !== null && !(await canReadManifest(bucket, at, manifest));
  // The sweep may be deleting the orphans of used revisions, unless it lacks the committed manifest.
  const usable = folder.filter((one) => isLost || one.revision > revision || one.name === manifest);
  const logs = usable.filter(({ name }) => name.endsWith(".log"));
  for (const one of usable.toReversed()) {
    if (!one.name.endsWith(".manifest") || (origin && compareOrigins(one, origin) < 0)) continue;
    const listed = await unlessDamaged(readListed(bucket, at, one.name));
    if (listed === undefined) continue;
    // Release 0.3.0 named an empty manifest after offset 0.
    const floor = listed.objects.length > 0 ? 0 : Math.max(startOffset, committed?.endOffset ?? 0);
    const endOffset = Math.max(one.offset, floor);
    const base = { ...listed, endOffset, startOffset: listed.objects[0]?.baseOffset ?? endOffset };
    return await extend(bucket, at, base, logs);
  }
  const offsets = logs.map(({ offset }) => offset).sort((a, b) => a - b);
  // Records that are missing at the start of a tiered log must not pass for deleted ones.
  const first =
    offsets.findLast((offset) => offset <= startOffset) ??
    (committed?.tiered === true ? startOffset : offsets[0]);
  if (first === undefined) return undefined;
  const empty = { objects: [], epochs: [], startOffset: first, endOffset: first };
  const rebuilt = await extend(bucket, at, empty, logs);
  return rebuilt.objects.length > 0 || committed?.tiered === true ? rebuilt : undefined;
}

export async function canReadManifest(
  bucket: Bucket,
  at: TopicPartition,
  name: string | null = null,
): Promise<boolean> {
  return name !== null && (await unlessDamaged(readListed(bucket, at, name))) !== undefined;
}

async function readListed(
  bucket: Bucket,
  at: TopicPartition,
  name: string,
): Promise<Pick<StoredLog, "epochs" | "objects">> {
  const { pages, objects, epochs } = await bucket.readManifest(at, name);
  const paged: ObjectEntry[] = [];
  for (const page of pages) paged.push(...(await bucket.readPage(at, page.name)).objects);
  return { objects: [...paged, ...objects], epochs };
}

/** Of the objects that begin at one offset, the newest one wins. */
async function extend(
  bucket: Bucket,
  at: TopicPartition,
  base: StoredLog,
  logs: readonly FolderObject[],
): Promise<StoredLog> {
  const byOffset = new Map(logs.map((one) => [one.offset, one]));
  const found: UnlistedObject[] = [];
  let epoch = lastEpochOf(base);
  const before = originOf(base.objects.at(-1)?.name ?? "") ?? { leaderEpoch: NONE, revision: 0 };
  for (let next = byOffset.get(base.endOffset); next && compareOrigins(next, before) >= 0; ) {
    const object = await unlessDamaged(readUnlistedObject(bucket, at, next, epoch));
    if (object === undefined || (object.epochs[0]?.epoch ?? epoch) < epoch) break;
    found.push({ ...object, footer: { ...object.footer, blocks: [] } });
    epoch = object.epochs.at(-1)?.epoch ?? epoch;
    next = byOffset.get(object.entry.endOffset);
  }
  const added = found.slice(0, decidedCount(found.map(({ footer }) => footer)));
  const epochs = new LeaderEpochs(base.epochs);
  for (const one of added.flatMap((object) => object.epochs))
    epochs.assign(one.epoch, one.startOffset);
  return {
    objects: [...base.objects, ...added.map(({ entry }) => entry)],
    epochs: epochs.starts,
    startOffset: base.startOffset,
    endOffset: added.at(-1)?.entry.endOffset ?? base.endOffset,
  };
}
