/** Compares a partition's manifest with a listing of the store. It downloads only suspect log objects. */
import type { StoredRemoteLog } from "../../../core/metadata/remote-logs.ts";
import type { TopicPartition } from "../../../core/model/ids.ts";
import { DAMAGE_MARK, partitionFolder } from "../../../core/tier/keys.ts";
import type { Manifest, ObjectEntry, Span } from "../../../core/tier/manifest.ts";
import type { Bucket } from "../bucket.ts";
import { checkObject } from "../object-check.ts";
import { unlessDamaged } from "../unless-damaged.ts";

export type NamedRange = Pick<Span, "name" | "baseOffset" | "endOffset">;

export interface Inventory {
  /** Undefined if it is lost. */
  readonly manifest: Manifest | undefined;
  /** The readable pages, by name. */
  readonly pages: ReadonlyMap<string, readonly ObjectEntry[]>;
  /** In offset order, including the lost ones. */
  readonly objects: readonly ObjectEntry[];
  /** The manifest, pages and log objects that are missing or damaged, in offset order. */
  readonly lost: readonly NamedRange[];
}

export async function takeInventory(
  bucket: Bucket,
  at: TopicPartition,
  { endOffset, manifest: name }: StoredRemoteLog,
): Promise<Inventory> {
  const pages = new Map<string, readonly ObjectEntry[]>();
  const manifest = await unlessDamaged(bucket.readManifest(at, name));
  if (manifest === undefined) {
    return { manifest, pages, objects: [], lost: [{ name, baseOffset: 0, endOffset }] };
  }
  const lost: NamedRange[] = [];
  for (const span of manifest.pages) {
    const page = await unlessDamaged(bucket.readPage(at, span.name));
    if (page === undefined) lost.push(span);
    else pages.set(span.name, page.objects);
  }
  const sizes = new Map<string, number>();
  for await (const { key, sizeBytes } of bucket.list(partitionFolder(bucket.clusterId, at))) {
    sizes.set(key, sizeBytes);
  }
  const objects = [...pages.values(), manifest.objects].flat();
  for (const object of objects) {
    const key = bucket.keyOf(at, object.name);
    if (sizes.get(key) === object.sizeBytes && !sizes.has(key + DAMAGE_MARK)) continue;
    // A listing may be stale, and an operator may have put a marked object back.
    const isIntact = await unlessDamaged(checkObject(bucket, at, object).then(() => true));
    if (!isIntact) lost.push(object);
  }
  return { manifest, pages, objects, lost: lost.sort((a, b) => a.baseOffset - b.baseOffset) };
}
