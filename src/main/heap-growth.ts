/** How far V8 lets the heap grow before a full collection. V8 reads the flag at each one, so it needs no restart. */
import { setFlagsFromString } from "node:v8";
import { IS_NODE } from "../adapters/system/runtime.ts";

/**
 * By default V8 lets the heap grow to four times its live size before it collects, so requests that
 * hold 250 MB would take the broker past 1 GiB. A heap below `--initial-old-space-size` is not
 * affected.
 */
export function limitHeapGrowth(): void {
  setGrowth(50);
}

/**
 * For a command with a small heap, through which many buffers pass. V8 would start a full collection
 * every few megabytes. Disposing restores the default, for which the command's compiled code is cached.
 */
export function widenHeapGrowth(): Disposable {
  setGrowth(400);
  return { [Symbol.dispose]: () => setGrowth(0) };
}

function setGrowth(percent: number): void {
  const isChosen = process.execArgv.some((flag) => /heap[-_]growing[-_]percent/.test(flag));
  if (IS_NODE && !isChosen) setFlagsFromString(`--heap-growing-percent=${percent}`);
}
