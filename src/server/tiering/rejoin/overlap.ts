/** Finds out whether a leader's log and a stored log belong to one history. */

import type { Offset } from "../../../core/model/ids.ts";
import { isCompacted } from "../../../core/record/batch.ts";
import { continuesRemote } from "../../../core/tier/joining.ts";
import { lastEpochOf, type RejoinFacts, type StoredLog } from "../../../core/tier/rejoin-rules.ts";
import type { PartitionLog } from "../../storage/log-api.ts";
import { hasSameRecords, sharesOffsets } from "./same-records.ts";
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
    if (local === undefined) return "different";
    if (await hasSameRecords(local, remote, search.codecs)) return "same";
    return (await sharesOffsets(local, remote, search.codecs)) ? "different" : "unknown";
  };
  const overlap = await below(Math.max(log.logEndOffset, tiered?.endOffset ?? 0));
  if (overlap !== "different") return overlap;
  return (await below(Math.min(highWatermark, log.logEndOffset))) === "different"
    ? "different"
    : "uncommitted";
}

/** Whether the log continues these objects by its epochs, which two histories can share, but not by its batches. */
export async function joinsOtherRecords(
  log: PartitionLog,
  search: Search,
  part: StoredLog,
): Promise<boolean> {
  const { logStartOffset, logEndOffset: upTo } = log;
  const { endOffset, objects } = part;
  if (objects.length === 0 || !continuesRemote(log, { ...part, lastEpoch: lastEpochOf(part) }))
    return false;
  const isLocal = logStartOffset <= endOffset && endOffset < upTo;
  const [next] = isLocal ? await log.read(endOffset, { maxBytes: 1, upTo }) : [];
  if (next && next.header.baseOffset < endOffset && !isCompacted(next.header)) return true;
  return (await overlapOf({ log, highWatermark: upTo }, search, part)) === "different";
}
