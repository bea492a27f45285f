/** Overlaps the round trips to a store, in bounded memory. */

/** The most requests that a restore has in flight. */
export const READS_AT_ONCE_COUNT = 256;

export interface Read<Result> {
  readonly sizeBytes: number;
  readonly start: () => Promise<Result>;
}

/** Yields the results in order. Reads start until the results not yet taken have `aheadBytes`. */
export async function* readAhead<Result>(
  reads: Iterable<Read<Result>> | AsyncIterable<Read<Result>>,
  aheadBytes: number,
): AsyncGenerator<Result> {
  const started: { readonly sizeBytes: number; readonly result: Promise<Result> }[] = [];
  let heldBytes = 0;
  for await (const { sizeBytes, start } of reads) {
    const result = start();
    // It is awaited in its turn, unless the reader stops before.
    result.catch(() => undefined);
    started.push({ sizeBytes, result });
    heldBytes += sizeBytes;
    while (heldBytes >= aheadBytes || started.length >= READS_AT_ONCE_COUNT) {
      heldBytes -= started[0]!.sizeBytes;
      yield await started.shift()!.result;
    }
  }
  while (started.length > 0) yield await started.shift()!.result;
}
