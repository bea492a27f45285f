/** Finds the objects of one partition's backup, by its manifest or else by their names. */

import { OttlaError } from "../../../core/model/errors.ts";
import { damagedObject, missingObject } from "../../../core/tier/document.ts";
import { compareOrigins, originOf, partitionFolder } from "../../../core/tier/keys.ts";
import { type ObjectEntry, uploadEpochOf } from "../../../core/tier/manifest.ts";
import type { PartitionBackup } from "../../../core/tier/restore-point.ts";
import type { Bucket } from "../../tiering/bucket.ts";
import { orDamage } from "../../tiering/unless-damaged.ts";
import { cover, overlap, type Piece, type Range } from "./core/pieces.ts";
import { needsAllowMissing } from "./damage.ts";
import { readAhead } from "./read-ahead.ts";
import { SMALL_OBJECT_BYTES, StoredObject } from "./stored-object.ts";

const AHEAD_BYTES = 4 * 1024 * 1024;
const PAGE_BYTES = 256 * 1024;

export interface Layout {
  /** In order. They cover every offset of the backup once. */
  readonly pieces: readonly Piece[];
  /** The problem of each manifest or page whose objects were found by their names. */
  readonly rebuilt: readonly string[];
}

/** Trusts the manifest. Offsets for which it names no object are a piece without one. */
export async function namedPieces(bucket: Bucket, backup: PartitionBackup): Promise<Piece[]> {
  const { endOffset, manifest: name, startOffset, tail } = backup;
  const tailOffset = Math.max(startOffset, Math.min(tail[0]?.baseOffset ?? endOffset, endOffset));
  const listed = { from: startOffset, to: tailOffset };
  let damage = damagedObject(bucket.keyOf(backup, name ?? ""), "it omits some offsets").message;
  const objects: ObjectEntry[] = [];
  if (name !== null && listed.from < listed.to) {
    const manifest = await orDamage(bucket.readManifest(backup, name));
    const pages = manifest instanceof OttlaError ? [] : manifest.pages;
    const reads = pages
      .filter((page) => overlap(page, listed))
      .map((page) => ({
        sizeBytes: PAGE_BYTES,
        start: () => orDamage(bucket.readPage(backup, page.name)),
      }));
    const documents = [];
    for await (const page of readAhead(reads, AHEAD_BYTES)) documents.push(page);
    for (const document of [...documents, manifest]) {
      if (document instanceof OttlaError) damage = document.message;
      else objects.push(...document.objects);
    }
  }
  return [
    // An object that a recovery took over may have been the tail of a point.
    ...cover(listed, objects, damage).map((piece) => ({
      isDecided: piece.object?.hasForeignProducers !== true,
      uploadEpoch: piece.object && uploadEpochOf(piece.object),
      ...piece,
    })),
    ...cover({ from: tailOffset, to: endOffset }, tail, damage),
  ];
}

/** Compares the manifest with a listing, which shows missing and truncated objects. */
export async function checkLayout(
  bucket: Bucket,
  backup: PartitionBackup,
  allowsMissing: boolean,
): Promise<Layout> {
  if (backup.startOffset >= backup.endOffset) return { pieces: [], rebuilt: [] };
  const [named, sizes] = await Promise.all([namedPieces(bucket, backup), sizesIn(bucket, backup)]);
  const pieces: Piece[][] = [];
  const rebuilt = new Set<string>();
  for (const piece of named) {
    const { from, object, to } = piece;
    const damage = piece.damage ?? damageOf(bucket.keyOf(backup, object!.name), object!, sizes);
    if (damage !== undefined && !allowsMissing) throw needsAllowMissing(damage);
    if (object === undefined) {
      pieces.push(cover({ from, to }, await objectsByName(bucket, backup, sizes, piece), damage!));
      rebuilt.add(damage!);
    } else pieces.push([sizes.has(object.name) ? { damage, ...piece } : { damage, from, to }]);
  }
  return { pieces: pieces.flat(), rebuilt: [...rebuilt] };
}

type Sizes = ReadonlyMap<string, number>;

async function sizesIn(bucket: Bucket, backup: PartitionBackup): Promise<Sizes> {
  const folder = partitionFolder(bucket.clusterId, backup);
  const sizes = new Map<string, number>();
  for await (const { key, sizeBytes } of bucket.list(folder))
    sizes.set(key.slice(folder.length), sizeBytes);
  return sizes;
}

function damageOf(key: string, { name, sizeBytes }: ObjectEntry, sizes: Sizes): string | undefined {
  const size = sizes.get(name);
  if (size === undefined) return missingObject(key).message;
  if (size === sizeBytes) return undefined;
  return damagedObject(key, `it has ${size} bytes, not ${sizeBytes}`).message;
}

/**
 * The objects that the manifest may have listed, newest first. After compaction or an unclean election,
 * a newer copy has other records at the same offsets, so none that is newer than the manifest counts.
 */
async function objectsByName(
  bucket: Bucket,
  backup: PartitionBackup,
  sizes: Sizes,
  range: Range,
): Promise<ObjectEntry[]> {
  const { manifest } = backup;
  if (manifest === null || originOf(manifest) === undefined) return [];
  const reads = [...sizes]
    .map(([name, sizeBytes]) => ({ name, sizeBytes, baseOffset: Number.parseInt(name, 10) }))
    .filter(
      ({ baseOffset, name }) => name.endsWith(".log") && originOf(name) && baseOffset < range.to,
    )
    .filter(({ name }) => byOrigin(name, manifest) <= 0)
    .sort((left, right) => byOrigin(right.name, left.name) || (left.name < right.name ? 1 : -1))
    .map((listed) => ({
      sizeBytes: Math.min(listed.sizeBytes, SMALL_OBJECT_BYTES),
      start: () => new StoredObject(bucket, backup, listed).describe(),
    }));
  const objects: ObjectEntry[] = [];
  for await (const object of readAhead(reads, AHEAD_BYTES)) objects.push(object);
  return objects;
}

function byOrigin(left: string, right: string): number {
  return compareOrigins(originOf(left)!, originOf(right)!);
}
