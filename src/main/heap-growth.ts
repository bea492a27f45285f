import { setFlagsFromString } from "node:v8";

/**
 * By default V8 lets the heap grow to four times its live size before it collects, so requests that
 * hold 250 MB would take the broker past 1 GiB. A heap below `--initial-old-space-size` is not
 * affected. V8 reads this flag at each collection, so it needs no restart.
 */
export function limitHeapGrowth(): void {
  const isChosen = process.execArgv.some((flag) => /heap[-_]growing[-_]percent/.test(flag));
  if (!isChosen) setFlagsFromString("--heap-growing-percent=50");
}
