/** Decides how much of the metadata log is kept behind a snapshot. */
import type { LogIndex } from "../../core/model/ids.ts";
import { entryBytes } from "../../core/raft/log-view.ts";
import type { RaftEntry } from "../../core/raft/messages.ts";

/**
 * Every broker holds these entries in memory, and in a large cluster many of them have 1 MiB. A
 * follower that lacks more than this loads the snapshot instead.
 */
export const TRAILING_BYTES = 16 * 1024 * 1024;

/** Returns the last index to discard, so that at most `count` entries and `TRAILING_BYTES` stay. */
export function compactionIndex(
  log: { entryAt(index: LogIndex): RaftEntry | undefined },
  snapshotIndex: LogIndex,
  count: number,
): LogIndex {
  let index = snapshotIndex;
  for (let bytes = 0; index > snapshotIndex - count; index--) {
    const entry = log.entryAt(index);
    if (entry === undefined) break;
    bytes += entryBytes(entry);
    if (bytes > TRAILING_BYTES) break;
  }
  return index;
}
