/**
 * Replaces segments with the cleaned segment that was made from them. A crash at any step leaves
 * either all the old segments or the new one:
 *
 * 1. `<base>.cleaned` is written and fsynced. After a crash up to here, loading removes it.
 * 2. The intent is committed to the replica's state, atomically with the new summaries. From here
 *    on the cleaned segment is part of the log, and recovery completes the remaining steps.
 * 3. The replaced directories are renamed to `.deleted`, then `<base>.cleaned` becomes `<base>`.
 *    Replaced directories can remain only as long as `.cleaned` exists.
 * 4. The intent is removed, and only then may another `.cleaned` be started. The `.deleted`
 *    directories are removed.
 */
import type { Files } from "../../../ports/files.ts";
import { DELETED_SUFFIX } from "../directory/replica-names.ts";
import type { SegmentSwap } from "../directory/replica-states.ts";
import { segmentName } from "./keys.ts";

export const CLEANED_SUFFIX = ".cleaned";

export function cleanedPath(segmentPath: string): string {
  return segmentPath + CLEANED_SUFFIX;
}

/**
 * Performs or resumes step 3. The databases in these directories must be closed. Returns the
 * renamed directories, which the caller removes.
 */
export async function carryOutSwap(
  files: Files,
  replicaPath: string,
  { base, replaced }: SegmentSwap,
): Promise<readonly string[]> {
  const names = new Set(await files.list(replicaPath));
  const cleaned = segmentName(base) + CLEANED_SUFFIX;
  if (!names.has(cleaned)) return [];
  const renamed: string[] = [];
  for (const name of replaced.map(segmentName)) {
    if (!names.has(name)) continue;
    const deletedPath = `${replicaPath}/${name}${DELETED_SUFFIX}`;
    await files.remove(deletedPath);
    await files.rename(`${replicaPath}/${name}`, deletedPath);
    renamed.push(deletedPath);
  }
  await files.rename(`${replicaPath}/${cleaned}`, `${replicaPath}/${segmentName(base)}`);
  return renamed;
}

/**
 * After a crash, completes a committed swap and removes an uncommitted one. Returns the names that
 * remain in the directory.
 */
export async function recoverSwap(
  files: Files,
  replicaPath: string,
  swap: SegmentSwap | undefined,
): Promise<readonly string[]> {
  if (swap !== undefined) await carryOutSwap(files, replicaPath, swap);
  const kept: string[] = [];
  for (const name of await files.list(replicaPath)) {
    if (name.endsWith(CLEANED_SUFFIX)) await files.remove(`${replicaPath}/${name}`);
    else kept.push(name);
  }
  return kept;
}
