/** Finds the objects of one partition's backup, by its manifest or else by their names. */

import { damagedObject, missingObject } from "../../../core/tier/document.ts";
import { compareOrigins, originOf } from "../../../core/tier/keys.ts";
import { type ObjectEntry, uploadEpochOf } from "../../../core/tier/manifest.ts";
import type { PartitionBackup } from "../../../core/tier/restore-point.ts";
import type { Bucket } from "../../tiering/bucket.ts";
import { readListed } from "../../tiering/manifest-reader.ts";
import {
  type FolderObject,
  listPartition,
  logsByPrecedence,
} from "../../tiering/partition-folder.ts";
import { SMALL_OBJECT_BYTES, StoredObject } from "../../tiering/stored-object.ts";
import { cover, type Piece, type Range } from "./core/pieces.ts";
import { needsAllowMissing } from "./damage.ts";
import { readAhead } from "./read-ahead.ts";

const AHEAD_BYTES = 4 * 1024 * 1024;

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
  const { lost, objects } = await readListed(bucket, backup, name, listed);
  const key = bucket.keyOf(backup, name ?? "");
  const damage = lost.at(-1)?.damage ?? damagedObject(key, "it omits some offsets").message;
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
  const [named, folder] = await Promise.all([
    namedPieces(bucket, backup),
    listPartition(bucket, backup),
  ]);
  const sizes = new Map(folder.map(({ name, sizeBytes }) => [name, sizeBytes]));
  const pieces: Piece[][] = [];
  const rebuilt = new Set<string>();
  for (const piece of named) {
    const { from, object, to } = piece;
    const damage = piece.damage ?? damageOf(bucket.keyOf(backup, object!.name), object!, sizes);
    if (damage !== undefined && !allowsMissing) throw needsAllowMissing(damage);
    if (object === undefined) {
      pieces.push(cover({ from, to }, await objectsByName(bucket, backup, folder, piece), damage!));
      rebuilt.add(damage!);
    } else pieces.push([sizes.has(object.name) ? { damage, ...piece } : { damage, from, to }]);
  }
  return { pieces: pieces.flat(), rebuilt: [...rebuilt] };
}

type Sizes = ReadonlyMap<string, number>;

function damageOf(key: string, { name, sizeBytes }: ObjectEntry, sizes: Sizes): string | undefined {
  const size = sizes.get(name);
  if (size === undefined) return missingObject(key).message;
  if (size === sizeBytes) return undefined;
  return damagedObject(key, `it has ${size} bytes, not ${sizeBytes}`).message;
}

/** The objects that the manifest may have listed. One that is newer than the manifest does not count. */
async function objectsByName(
  bucket: Bucket,
  backup: PartitionBackup,
  folder: readonly FolderObject[],
  range: Range,
): Promise<ObjectEntry[]> {
  const manifest = originOf(backup.manifest ?? "");
  const reads = logsByPrecedence(folder)
    .filter((one) => manifest && one.offset < range.to && compareOrigins(one, manifest) <= 0)
    .map(({ name, offset: baseOffset, sizeBytes }) => ({
      sizeBytes: Math.min(sizeBytes, SMALL_OBJECT_BYTES),
      start: () => new StoredObject(bucket, backup, { name, baseOffset, sizeBytes }).describe(),
    }));
  const objects: ObjectEntry[] = [];
  for await (const { entry } of readAhead(reads, AHEAD_BYTES)) objects.push(entry);
  return objects;
}
