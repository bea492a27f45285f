/** Lists a partition's folder, with what each name says. */

import { compareText } from "../../core/base/text.ts";
import type { Offset, TopicPartition } from "../../core/model/ids.ts";
import { compareOrigins, type Origin, originOf } from "../../core/tier/keys.ts";
import type { Bucket } from "./bucket.ts";

export interface FolderObject extends Origin {
  readonly name: string;
  /** The first offset of a log object or page, and the end of a manifest. */
  readonly offset: Offset;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
}

/** Oldest first. It leaves out files that Ottla did not write. */
export async function listPartition(bucket: Bucket, at: TopicPartition): Promise<FolderObject[]> {
  const folder = bucket.keyOf(at, "");
  const objects: FolderObject[] = [];
  for await (const { key, sizeBytes, modifiedMs } of bucket.list(folder)) {
    const name = key.slice(folder.length);
    const origin = originOf(name);
    if (origin === undefined) continue;
    objects.push({ ...origin, name, offset: Number.parseInt(name, 10), sizeBytes, modifiedMs });
  }
  return objects.sort((a, b) => compareOrigins(a, b) || compareText(a.name, b.name));
}

/**
 * Where no manifest says which object has an offset, the first of these that has it wins: the newest.
 * After compaction or an unclean election, older copies have other records at the same offsets.
 */
export function logsByPrecedence(folder: readonly FolderObject[]): FolderObject[] {
  return folder.filter(({ name }) => name.endsWith(".log")).reverse();
}
