/** The stored form of a window's ranges. */
import { type StoredRange, SUSPICION } from "../model/share-state.ts";
import { isFinished, type Range } from "./ranges.ts";

type Draft = { -readonly [Key in keyof StoredRange]: StoredRange[Key] };

/**
 * A locked range is stored as it was before the lock, with its suspicion, and with the locks of
 * workers. Other members do not take their locks to a new leader.
 */
export function storedRanges(all: readonly Range[]): StoredRange[] {
  const ranges: Draft[] = [];
  for (const range of all) {
    const one = storedRange(range);
    if (isUndelivered(one)) continue;
    const previous = ranges.at(-1);
    if (previous !== undefined && joins(previous, one)) previous.lastOffset = one.lastOffset;
    else ranges.push(one);
  }
  return ranges;
}

function storedRange(range: Range): Draft {
  const { first: firstOffset, last: lastOffset, state } = range;
  const isLocked = state === "acquired";
  const one: Draft = {
    firstOffset,
    lastOffset,
    state: isLocked || state === "delayed" ? "available" : state,
    deliveryCount: isFinished(range) ? 0 : range.deliveryCount - (isLocked ? 1 : 0),
  };
  if (state === "archiving") one.reason = range.reason;
  if (state === "delayed") one.delay = range.delay;
  if (one.state !== "available") return one;
  if (range.suspicion !== SUSPICION.none) one.suspicion = range.suspicion;
  if (range.unsettledCount > 0) one.unsettledCount = range.unsettledCount;
  if (isLocked && range.isWorker) one.lock = { owner: range.owner, isStarted: range.isStarted };
  return one;
}

function isUndelivered(range: StoredRange): boolean {
  if (range.state !== "available" || range.deliveryCount > 0) return false;
  return (range.delay ?? range.lock ?? range.suspicion ?? range.unsettledCount) === undefined;
}

function joins(a: StoredRange, b: StoredRange): boolean {
  return (
    a.state === "available" &&
    b.state === "available" &&
    a.lastOffset === b.firstOffset - 1 &&
    (a.delay ?? b.delay) === undefined &&
    a.deliveryCount === b.deliveryCount &&
    a.suspicion === b.suspicion &&
    a.unsettledCount === b.unsettledCount &&
    a.lock?.owner === b.lock?.owner &&
    a.lock?.isStarted === b.lock?.isStarted
  );
}
