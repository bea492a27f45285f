/** Finds out whether a leader's log and a stored log belong to one history. */

import type { Offset } from "../../../core/model/ids.ts";
import type { RejoinFacts, StoredLog } from "../../../core/tier/rejoin-rules.ts";
import type { PartitionLog } from "../../storage/log-api.ts";
import { hasSameRecords } from "./same-records.ts";
import { type Search, storedBatchAt } from "./stored-log.ts";

type Overlap = RejoinFacts["overlap"];

export async function overlapOf(
  { log, highWatermark }: { readonly log: PartitionLog; readonly highWatermark: Offset },
  search: Search,
  stored: StoredLog,
): Promise<Overlap> {
  const tiered = search.committed?.tiered ? search.committed : undefined;
  const below = async (end: Offset): Promise<Overlap> => {
    const offset = Math.min(end, stored.endOffset) - 1;
    if (offset < (tiered?.startOffset ?? log.logStartOffset)) return undefined;
    const remote = await storedBatchAt(search, stored, offset);
    if (remote === undefined) return "unknown";
    // `findStoredLog` has compared the tiered records.
    if (offset < log.logStartOffset || offset >= log.logEndOffset) return undefined;
    const [local] = await log.read(offset, { maxBytes: 1, upTo: log.logEndOffset });
    return local && (await hasSameRecords(local, remote, search.codecs)) ? "same" : "different";
  };
  const overlap = await below(Math.max(log.logEndOffset, tiered?.endOffset ?? 0));
  if (overlap !== "different") return overlap;
  return (await below(Math.min(highWatermark, log.logEndOffset))) === "different"
    ? "different"
    : "uncommitted";
}
