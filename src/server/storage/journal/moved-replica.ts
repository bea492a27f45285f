/** Detects a replica whose directory was moved to another log directory without its journaled end. */
import { OttlaError } from "../../../core/model/errors.ts";
import { lastOffset } from "../../../core/record/batch.ts";
import type { DataDirectory } from "../directory/data-directory.ts";

/**
 * Throws DIRECTORY_DAMAGED if `from` may hold the only copy of the replica's newest batches. The
 * durable mark stayed in `from` too, so the log would open without them and not count as lost.
 */
export function assertNothingLeftBehind(key: string, from: DataDirectory, to: DataDirectory): void {
  // A replica that was already loaded in `to` was not moved: `from` had an older copy of it.
  if (to.states.get(key).head !== undefined) return;
  const last = from.journal.batchesOf(key).at(-1);
  if (last === undefined) return;
  if (lastOffset(last.batch.header) < (from.states.get(key).head?.cleanEnd ?? 0)) return;
  throw new OttlaError(
    "DIRECTORY_DAMAGED",
    `replica ${key} was moved to ${to.path}, but its newest records are in ${from.path}/journal: ` +
      `move it back to ${from.path}/logs, and empty the journal with log.journal.max.bytes=0 first`,
    { field: "log.dirs" },
  );
}
