/**
 * The aborted index on disk. Each aborted transaction is one checksummed value in the directory's
 * state, written atomically with the first checkpoint above its marker. A checkpoint names its last
 * abort and each abort names the one before it, so a lost or damaged value is noticed. The index is
 * then rebuilt from the batches.
 *
 * Every 1,024th value also holds a *page*, a copy of the aborts up to it, so loading skips the values
 * in between. Older releases ignore pages and need those values.
 */
import { NONE, type Offset } from "../../../core/model/ids.ts";
import { AbortedIndex, type TransactionIndex } from "../../../core/replica/transaction-index.ts";
import type {
  ReplicaState,
  ReplicaStates,
  StateChange,
  StoredAbort,
} from "../directory/replica-states.ts";
import type { Checkpoint } from "./checkpoint.ts";

const PAGE_COUNT = 1_024;
/** Retention may pass any number of aborts at once. A log adds fewer between two checkpoints. */
const DELETED_AT_ONCE_COUNT = 8_192;

/**
 * An abort whose marker is below this offset has no records left: retention or the log cleaner has
 * removed them.
 */
export function abortedFloor(logStartOffset: Offset, { cleanedOffset }: ReplicaState): Offset {
  return Math.max(logStartOffset, cleanedOffset ?? 0);
}

export interface LinkedAborts {
  readonly index: AbortedIndex;
  /** The offset after the marker of the last abort with a page. */
  readonly pagedUpTo: Offset;
}

/** Follows the links from `lastOffset` down to `floor`. Returns undefined if an abort is missing. */
export async function linkedAborts(
  states: ReplicaStates,
  replica: string,
  lastOffset: Offset,
  floor: Offset,
): Promise<LinkedAborts | undefined> {
  const parts: AbortedIndex[] = [];
  let pagedUpTo = 0;
  for (let offset = lastOffset; offset >= floor;) {
    const last = await states.abort(replica, offset);
    if (last?.transaction.markerOffset !== offset) return undefined;
    if (last.page !== undefined) {
      parts.push(AbortedIndex.ofNumbers(last.page.numbers));
      pagedUpTo ||= offset + 1;
      offset = last.page.previousOffset;
      continue;
    }
    const range = { from: floor, upTo: offset, lastCount: PAGE_COUNT };
    const earlier = await states.aborts(replica, range);
    const found = [];
    let abort: StoredAbort | undefined = last;
    while (abort?.transaction.markerOffset === offset && abort.page === undefined) {
      found.push(abort.transaction);
      offset = abort.previousOffset;
      abort = earlier.get(offset);
    }
    parts.push(new AbortedIndex(found.reverse()));
  }
  return { index: AbortedIndex.join(parts.reverse()).endedFrom(floor), pagedUpTo };
}

/** Tracks how the stored aborts of one log differ from its index. */
export class StoredAborts {
  /** The markers of stored aborts that have left the index. */
  obsolete: Offset[] = [];
  readonly #replica: string;
  /** The aborts with markers below this offset are stored. */
  #storedUpTo: Offset;
  #pagedUpTo: Offset;

  constructor(replica: string, storedUpTo: Offset, pagedUpTo: Offset) {
    this.#replica = replica;
    this.#storedUpTo = storedUpTo;
    this.#pagedUpTo = pagedUpTo;
  }

  /** The index's part of a checkpoint. It is empty for a log without transactions. */
  checkpointOf({ aborted, recentMarkers }: TransactionIndex): Pick<Checkpoint, "transactions"> {
    const lastAbortOffset = aborted.markerAt(aborted.size - 1);
    if (lastAbortOffset === NONE && recentMarkers.length + this.obsolete.length === 0) return {};
    return { transactions: { lastAbortOffset, recentMarkers: [...recentMarkers] } };
  }

  lacksPages({ aborted }: TransactionIndex): boolean {
    return aborted.size - aborted.countBelow(this.#pagedUpTo) >= PAGE_COUNT;
  }

  /** Returns the changes that store the missing aborts and pages below `upTo`. */
  storing({ aborted }: TransactionIndex, upTo: Offset): StateChange[] {
    const end = aborted.countBelow(upTo);
    const aborts = new Map<number, StoredAbort>();
    const abortAt = (at: number): StoredAbort => ({
      transaction: aborted.at(at),
      previousOffset: aborted.markerAt(at - 1),
    });
    for (let at = aborted.countBelow(this.#storedUpTo); at < end; at++) aborts.set(at, abortAt(at));
    for (let at = aborted.countBelow(this.#pagedUpTo); at + PAGE_COUNT <= end; at += PAGE_COUNT) {
      const last = at + PAGE_COUNT - 1;
      const page = {
        numbers: aborted.numbers(at, last + 1),
        previousOffset: aborted.markerAt(at - 1),
      };
      aborts.set(last, { ...abortAt(last), page });
      this.#pagedUpTo = aborted.markerAt(last) + 1;
    }
    this.#storedUpTo = upTo;
    return [...aborts.values()].map((abort) => ({ type: "abort", replica: this.#replica, abort }));
  }

  /** Removes the aborts below `floor` from the index. Returns the next changes that delete obsolete ones. */
  dropping(index: TransactionIndex, floor: Offset): StateChange[] {
    for (const offset of index.dropBelow(floor)) this.obsolete.push(offset);
    return this.obsolete
      .splice(-DELETED_AT_ONCE_COUNT)
      .map((offset) => ({ type: "drop-abort", replica: this.#replica, offset }));
  }
}
