/** Finds out whether a leader's log and a stored log belong to one history. */

import type { Offset } from "../../../core/model/ids.ts";
import { isSameBatch, type RejoinFacts, type StoredLog } from "../../../core/tier/rejoin-rules.ts";
import type { PartitionLog } from "../../storage/log-api.ts";
import { type Search, storedBatchAt } from "./stored-log.ts";

export async function overlapOf(
  { log, highWatermark }: { readonly log: PartitionLog; readonly highWatermark: Offset },
  search: Search,
  stored: StoredLog,
): Promise<RejoinFacts["overlap"]> {
  const isTiered = search.committed?.tiered === true;
  const isSameBelow = async (end: Offset): Promise<boolean | undefined> => {
    const offset = Math.min(end, stored.endOffset, log.logEndOffset) - 1;
    if (offset < log.logStartOffset) return undefined;
    const remote = await storedBatchAt(search, stored, offset);
    const [local] = await log.read(offset, { maxBytes: 1, upTo: log.logEndOffset });
    if (remote !== undefined) return local !== undefined && isSameBatch(local.header, remote);
    // A lost object must not replace records that the log has.
    if (offset >= stored.startOffset) return isTiered ? undefined : false;
    // The stored log has deleted the offset. That does not cover what this cluster wrote afterwards.
    const hasServed = search.isKept || (search.keptFrom !== undefined && !isTiered);
    const isNewer = (local?.header.maxTimestamp ?? 0) > lastUploadMs(search, stored);
    return hasServed || isNewer ? false : undefined;
  };
  const isSame = await isSameBelow(log.logEndOffset);
  if (isSame !== false) return isSame && "same";
  return (await isSameBelow(highWatermark)) === false ? "different" : "uncommitted";
}

/** By the store's clock. Infinity if the log has neither a manifest nor an object. */
function lastUploadMs({ folder }: Search, { endOffset, objects }: StoredLog): number {
  const last =
    folder.findLast(({ name, offset }) => name.endsWith(".manifest") && offset === endOffset) ??
    folder.find(({ name }) => name === objects.at(-1)?.name);
  return last?.modifiedMs ?? Number.POSITIVE_INFINITY;
}
