/**
 * Decides where a codec runs. A round trip to the thread pool costs more CPU than the codec needs for a
 * small batch, so small work runs on the event loop, until it has taken 2 ms of the current turn.
 */
import { setImmediate } from "node:timers";

/** The uncompressed bytes that the slowest codec handles in well under a millisecond. */
export const SMALL_BYTES = { compress: 16 * 1024, decompress: 128 * 1024 } as const;
const TURN_MS = 2;

/** Undefined until the turn's first work. */
let spentMs: number | undefined;

/** Returns the result of `work`, or undefined if the caller must use the thread pool. */
export function ifSmall<Result>(
  kind: keyof typeof SMALL_BYTES,
  sizeBytes: number,
  work: () => Result,
): Result | undefined {
  if (sizeBytes > SMALL_BYTES[kind] || (spentMs ?? 0) >= TURN_MS) return undefined;
  if (spentMs === undefined) setImmediate(endTurn);
  const startedMs = performance.now();
  try {
    return work();
  } finally {
    spentMs = (spentMs ?? 0) + performance.now() - startedMs;
  }
}

function endTurn(): void {
  spentMs = undefined;
}
