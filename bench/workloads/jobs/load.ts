/** The load that both job queues get: one process adds jobs in batches, and works on them meanwhile. */

export const BATCH_JOBS = 1_000;
const BATCHES_IN_FLIGHT = 4;
const SAMPLE_MS = 120_000;
export const PAYLOAD = { text: "x".repeat(89) };

export interface JobQueue extends AsyncDisposable {
  /** Adds `BATCH_JOBS` jobs, and resolves when they are durable. */
  addBatch(): Promise<unknown>;
}

/** Starts a queue with a worker. `onDone` is called when a job's completion is durable. */
export type OpenQueue = (concurrency: number, onDone: () => void) => Promise<JobQueue>;

/** Jobs per second, from the first addition to the last completion, after a warm-up of a fifth. */
export async function jobsPerSecond(
  open: OpenQueue,
  concurrency: number,
  batchesCount: number,
): Promise<number> {
  let leftCount = 0;
  let finish = (): void => undefined;
  await using queue = await open(concurrency, () => {
    if (--leftCount === 0) finish();
  });
  const sample = async (count: number): Promise<number> => {
    leftCount = count * BATCH_JOBS;
    let timer: NodeJS.Timeout | undefined;
    const done = new Promise<void>((resolve, reject) => {
      finish = resolve;
      timer = setTimeout(() => reject(new Error(`${leftCount} jobs did not finish`)), SAMPLE_MS);
    });
    let unsent = count;
    const add = async (): Promise<void> => {
      while (unsent-- > 0) await queue.addBatch();
    };
    const startMs = performance.now();
    await Promise.all([done, ...Array.from({ length: BATCHES_IN_FLIGHT }, add)]).finally(() =>
      clearTimeout(timer),
    );
    return (count * BATCH_JOBS * 1_000) / (performance.now() - startMs);
  };
  await sample(Math.ceil(batchesCount / 5));
  return await sample(batchesCount);
}
