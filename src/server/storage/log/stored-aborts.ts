/**
 * The aborted index on disk. Each aborted transaction is one checksummed value in the directory's
 * state, written atomically with the first checkpoint above its marker. A checkpoint names its last
 * abort and each abort names the one before it, so a lost or damaged value is noticed. The index is
 * then rebuilt from the batches.
 */
import { NONE, type Offset } from "../../../core/model/ids.ts";
import type {
  AbortedTransaction,
  TransactionIndex,
} from "../../../core/replica/transaction-index.ts";
import type { ReplicaState, StateChange, StoredAbort } from "../directory/replica-states.ts";
import type { Checkpoint } from "./checkpoint.ts";

/**
 * An abort whose marker is below this offset has no records left: retention or the log cleaner has
 * removed them.
 */
export function abortedFloor(logStartOffset: Offset, { cleanedOffset }: ReplicaState): Offset {
  return Math.max(logStartOffset, cleanedOffset ?? 0);
}

/** The index's part of a checkpoint. It is empty for a log without transactions. */
export function checkpointOf(index: TransactionIndex): Pick<Checkpoint, "transactions"> {
  const lastAbortOffset = index.aborted.entries.at(-1)?.markerOffset ?? NONE;
  if (lastAbortOffset === NONE && index.recentMarkers.length === 0) return {};
  return { transactions: { lastAbortOffset, recentMarkers: [...index.recentMarkers] } };
}

/** Returns the changes that store the aborts whose markers are in `[from, upTo)`. */
export function storingAborts(
  replica: string,
  { aborted }: TransactionIndex,
  from: Offset,
  upTo: Offset,
): StateChange[] {
  const entries = aborted.endedFrom(from);
  let previousOffset =
    aborted.entries[aborted.entries.length - entries.length - 1]?.markerOffset ?? NONE;
  const changes: StateChange[] = [];
  for (const transaction of entries) {
    if (transaction.markerOffset >= upTo) break;
    changes.push({ type: "abort", replica, abort: { transaction, previousOffset } });
    previousOffset = transaction.markerOffset;
  }
  return changes;
}

/** Follows the links from `lastOffset` down to `floor`. Returns undefined if an abort is missing. */
export function linkedAborts(
  stored: ReadonlyMap<Offset, StoredAbort | undefined>,
  lastOffset: Offset,
  floor: Offset,
): AbortedTransaction[] | undefined {
  const found: AbortedTransaction[] = [];
  for (let offset = lastOffset; offset >= floor; ) {
    const abort = stored.get(offset);
    if (abort?.transaction.markerOffset !== offset) return undefined;
    found.push(abort.transaction);
    offset = abort.previousOffset;
  }
  return found.reverse();
}
