/**
 * Two copies of one replica on one broker. They are left by a drive that returns after its replicas
 * were rebuilt elsewhere, or by a crash at the end of a move between directories.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Files } from "../../../ports/files.ts";
import { continuation } from "../journal/replay.ts";
import type { DataDirectory } from "./data-directory.ts";

export interface ReplicaCopy {
  readonly directory: DataDirectory;
  readonly path: string;
}

export interface SpareCopy extends ReplicaCopy {
  /** The spare may hold records that the chosen copy lacks. */
  readonly differs: boolean;
}

/**
 * Chooses the copy with the later leader epoch, then the longer one. That is a guess if the copies
 * differ, so the replica must then be reported as lost. Throws DIRECTORY_DAMAGED for a copy without
 * stored state, which only a person can have made.
 */
export async function chooseCopy(
  files: Files,
  key: string,
  copies: readonly [ReplicaCopy, ReplicaCopy],
): Promise<{ readonly chosen: ReplicaCopy; readonly spare: SpareCopy }> {
  const [first, second] = copies;
  const [left, right] = [await rank(files, key, first), await rank(files, key, second)];
  if (left === undefined || right === undefined) {
    const message = `replica ${key} lies twice, in ${first.path} and ${second.path}`;
    throw new OttlaError("DIRECTORY_DAMAGED", message, { field: "log.dirs" });
  }
  const at = left.findIndex((value, index) => value !== right[index]);
  const isFirst = at < 0 || (left[at] as number) > (right[at] as number);
  const [chosen, spare, [spareHasData]] = isFirst ? [first, second, right] : [second, first, left];
  const areEqual = at < 0 && left.every(Number.isFinite);
  return { chosen, spare: { ...spare, differs: spareHasData === 1 && !areEqual } };
}

/** Whether it has data, its mark's epoch and end, its end (infinite if unknown) and its start. */
async function rank(
  files: Files,
  key: string,
  { directory, path }: ReplicaCopy,
): Promise<readonly number[] | undefined> {
  const { head } = directory.states.get(key);
  const hasSegments = (await files.list(path)).length > 0;
  if (head === undefined) return hasSegments ? undefined : [0, -1, 0, 0, 0];
  const storedEnd = hasSegments ? head.cleanEnd : head.logStartOffset;
  const end =
    storedEnd === null
      ? Number.POSITIVE_INFINITY
      : continuation(directory.journal.batchesOf(key), storedEnd).end;
  const mark = directory.marks.get(key);
  return [end > 0 ? 1 : 0, mark.epoch, mark.end, end, head.logStartOffset];
}
