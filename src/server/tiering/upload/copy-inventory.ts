/** Compares a partition's manifest with a listing of the store. It downloads only suspect log objects. */
import type { StoredRemoteLog } from "../../../core/metadata/remote-logs.ts";
import type { TopicPartition } from "../../../core/model/ids.ts";
import { DAMAGE_MARK, partitionFolder } from "../../../core/tier/keys.ts";
import type { Bucket } from "../bucket.ts";
import { byOffset, type Listed, type NamedRange, readListed } from "../manifest-reader.ts";
import { checkObject } from "../object-check.ts";
import { unlessDamaged } from "../unless-damaged.ts";

export interface Inventory extends Omit<Listed, "lost"> {
  /** The manifest, pages and log objects that are missing or damaged, in offset order. */
  readonly lost: readonly NamedRange[];
}

export async function takeInventory(
  bucket: Bucket,
  at: TopicPartition,
  { endOffset, manifest: name }: StoredRemoteLog,
): Promise<Inventory> {
  const listed = await readListed(bucket, at, name);
  if (listed.manifest === undefined)
    return { ...listed, lost: [{ name, baseOffset: 0, endOffset }] };
  const lost: NamedRange[] = [...listed.lost];
  const sizes = new Map<string, number>();
  for await (const { key, sizeBytes } of bucket.list(partitionFolder(bucket.clusterId, at))) {
    sizes.set(key, sizeBytes);
  }
  for (const object of listed.objects) {
    const key = bucket.keyOf(at, object.name);
    if (sizes.get(key) === object.sizeBytes && !sizes.has(key + DAMAGE_MARK)) continue;
    // A listing may be stale, and an operator may have put a marked object back.
    const isIntact = await unlessDamaged(checkObject(bucket, at, object).then(() => true));
    if (!isIntact) lost.push(object);
  }
  return { ...listed, lost: lost.sort(byOffset) };
}
