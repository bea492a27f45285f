/**
 * Frees a quiet broker's memory, in place of V8's memory reducer. A full collection between requests
 * finds no object of their classes, and discards the optimized code that uses them. The next burst then
 * spends a third of its CPU on compiling, so only a long rest is worth a collection.
 */
import { performance } from "node:perf_hooks";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

const CHECK_MS = 10_000;
/** Ten minutes. */
const REST_CHECKS_COUNT = 60;
/** A broker is quiet while its event loop works for less than this share of the time. */
const QUIET_SHARE = 0.15;
/** Once a rest has had its collection, the next needs this much growth. */
const GROWTH_BYTES = 32 * 1024 * 1024;

export interface Heap {
  /** With the buffers. */
  usedBytes(): number;
  collect(): void;
}

/** Returns the function to call at each check, with the share of the time that the event loop worked. */
export function restingCollector(heap: Heap): (busyShare: number) => void {
  // The start leaves garbage, and no optimized code.
  let quietCount = REST_CHECKS_COUNT - 1;
  let keptBytes = Number.NEGATIVE_INFINITY;
  return (busyShare) => {
    if (busyShare >= QUIET_SHARE) [quietCount, keptBytes] = [0, Number.NEGATIVE_INFINITY];
    else if (++quietCount >= REST_CHECKS_COUNT && heap.usedBytes() > keptBytes + GROWTH_BYTES) {
      heap.collect();
      [quietCount, keptBytes] = [0, heap.usedBytes()];
    }
  };
}

/** Does nothing unless the memory reducer is off. */
export function collectAtRest(): void {
  if (!process.execArgv.some((flag) => /no[-_]?memory[-_]reducer$/.test(flag))) return;
  const check = restingCollector({
    usedBytes() {
      const { external_memory: externalBytes, used_heap_size: heapBytes } = getHeapStatistics();
      return externalBytes + heapBytes;
    },
    collect() {
      setFlagsFromString("--expose-gc");
      (runInNewContext("gc") as () => void)();
    },
  });
  let before: ReturnType<typeof performance.eventLoopUtilization> | undefined;
  // The first check leaves out the start itself.
  setTimeout(() => (before = performance.eventLoopUtilization()), CHECK_MS / 2).unref();
  setInterval(() => {
    check(performance.eventLoopUtilization(before).utilization);
    before = performance.eventLoopUtilization();
  }, CHECK_MS).unref();
}
