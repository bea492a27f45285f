/**
 * Frees the buffers that have passed through a command. With large records, the command allocates too few
 * objects to start a scavenge. V8 would run a full collection for each 64 MB, at many times the cost.
 */
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { IS_NODE } from "../../adapters/system/runtime.ts";

/** A buffer that outlives two scavenges needs a full collection, so this is about what is in flight. */
const GROWTH_BYTES = 16 * 1024 * 1024;

let leastBytes = Number.POSITIVE_INFINITY;
let collect: NodeJS.GCFunction | undefined;

/** Call it after each batch or chunk. It scavenges if the buffers have grown enough. */
export function freeSpentBuffers(): void {
  if (!IS_NODE) return;
  const bytes = getHeapStatistics().external_memory;
  leastBytes = Math.min(leastBytes, bytes);
  if (bytes < leastBytes + GROWTH_BYTES) return;
  collect ??= globalThis.gc ?? exposedCollector();
  collect({ type: "minor" });
  leastBytes = bytes;
}

/** The flag is restored, because the command's compiled code is cached for the default flags. */
function exposedCollector(): NodeJS.GCFunction {
  setFlagsFromString("--expose-gc");
  const exposed = runInNewContext("gc") as NodeJS.GCFunction;
  setFlagsFromString("--no-expose-gc");
  return exposed;
}
