/** Finds out whether a leader's log and a stored log belong to one history. */

import type { Offset } from "../../../core/model/ids.ts";
import type { RejoinFacts, StoredLog } from "../../../core/tier/rejoin-rules.ts";
import type { PartitionLog } from "../../storage/log-api.ts";
import { hasSameRecords } from "./same-records.ts";
import { type Search, storedBatchAt } from "./stored-log.ts";

/** `doubtful`: no record can be compared, and it is not clear whether the log took writes after a rollback. */
type Overlap = RejoinFacts["overlap"] | "doubtful";

export async function overlapOf(
  { log, highWatermark }: { readonly log: PartitionLog; readonly highWatermark: Offset },
  search: Search,
  stored: StoredLog,
): Promise<Overlap> {
  const isTiered = search.committed?.tiered === true;
  const below = async (end: Offset): Promise<Overlap> => {
    const offset = Math.min(end, stored.endOffset, log.logEndOffset) - 1;
    if (offset < log.logStartOffset) return undefined;
    const remote = await storedBatchAt(search, stored, offset);
    const [local] = await log.read(offset, { maxBytes: 1, upTo: log.logEndOffset });
    if (remote !== undefined)
      return local && (await hasSameRecords(local, remote, search.codecs)) ? "same" : "different";
    // A lost object must not replace records that the log has.
    if (offset >= stored.startOffset) return isTiered ? undefined : "different";
    // The stored log has deleted the offset. A note does not prove a write, and producers choose timestamps.
    const hasServed = search.isKept || (search.keptFrom !== undefined && !isTiered);
    const isNewer = (local?.header.maxTimestamp ?? 0) > lastUploadMs(search, stored);
    if (hasServed !== isNewer) return "doubtful";
    return isNewer ? "different" : undefined;
  };
  const overlap = await below(log.logEndOffset);
  if (overlap !== "different") return overlap;
  const committed = await below(highWatermark);
  return committed === "same" || committed === undefined ? "uncommitted" : "different";
}

/** By the store's clock. Infinity if the log has neither a manifest nor an object. */
function lastUploadMs({ folder }: Search, { endOffset, objects }: StoredLog): number {
  const last =
    folder.findLast(({ name, offset }) => name.endsWith(".manifest") && offset === endOffset) ??
    folder.find(({ name }) => name === objects.at(-1)?.name);
  return last?.modifiedMs ?? Number.POSITIVE_INFINITY;
}
