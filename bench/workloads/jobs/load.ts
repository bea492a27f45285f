/** The loads that both job queues get: one process adds jobs in batches, and works on them meanwhile. */
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "../../../src/core/base/prng.ts";
import { eventually } from "../../../tools/support/eventually.ts";

export const BATCH_JOBS = 1_000;
const BATCHES_IN_FLIGHT = 4;
const TURNS = 31;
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
  await using queue = await sampled(open, concurrency);
  await queue.sample(Math.ceil(batchesCount / 5));
  return await queue.sample(batchesCount);
}

/** The median ratio of two queues' rates. They take short turns, so that a slow moment hits both. */
export async function pairedRatio(
  [openAbove, openBelow]: readonly [OpenQueue, OpenQueue],
  concurrency: number,
  batchesCount: number,
): Promise<number> {
  await using above = await sampled(openAbove, concurrency);
  await using below = await sampled(openBelow, concurrency);
  await above.sample(batchesCount);
  await below.sample(batchesCount);
  const count = Math.ceil(batchesCount / 10);
  const turns: number[] = [];
  while (turns.length < TURNS)
    turns.push((await above.sample(count)) / (await below.sample(count)));
  return turns.sort((one, other) => one - other)[TURNS >> 1] as number;
}

interface SampledQueue extends AsyncDisposable {
  /** Adds this many batches, and returns the jobs per second. */
  sample(batchesCount: number): Promise<number>;
}

async function sampled(open: OpenQueue, concurrency: number): Promise<SampledQueue> {
  let leftCount = 0;
  let finish = (): void => undefined;
  const queue = await open(concurrency, () => {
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
  return { sample, [Symbol.asyncDispose]: () => queue[Symbol.asyncDispose]() };
}

/** A queue whose options are all defaults. */
export interface PlainQueue<Job> extends AsyncDisposable {
  /** Resolves when the job is durable. */
  add(job: Job): Promise<unknown>;
  /** Starts the queue's only worker, which has one handler. */
  work(handler: (job: Job) => Promise<void>): void;
}

export interface MixedJob {
  readonly id: number;
  readonly durationMs: number;
  readonly failsOnce: boolean;
}

export const MIXED = { workers: 4, concurrency: 16, attempts: 3, backoffMs: 1_000 } as const;

export interface MixedQueue extends AsyncDisposable {
  add(jobs: readonly MixedJob[]): Promise<unknown>;
}

/** Starts a queue with the workers and retries of `MIXED`. */
export type OpenMixed = (
  work: (job: MixedJob) => Promise<void>,
  onDone: () => void,
) => Promise<MixedQueue>;

/** Always the same jobs. Their lengths are log-uniform from 10 ms to 5 s, and a tenth fail once. */
export function mixedJobs(length: number): MixedJob[] {
  const prng = new Prng(1);
  return Array.from({ length }, (_, id) => ({
    id,
    durationMs: Math.round(10 * 500 ** (prng.between(0, 1_000) / 1_000)),
    failsOnce: id % 10 === 0,
  }));
}

/** Seconds from the addition of the jobs to the last completion, after a warm-up. */
export async function mixedSeconds(open: OpenMixed, jobs: readonly MixedJob[]): Promise<number> {
  const failed = new Set<number>();
  let [leftCount, endMs] = [0, 0];
  const work = async ({ durationMs, failsOnce, id }: MixedJob): Promise<void> => {
    await sleep(durationMs);
    if (!failsOnce || failed.has(id)) return;
    failed.add(id);
    throw new Error("the first attempt fails");
  };
  await using queue = await open(work, () => {
    if (--leftCount === 0) endMs = performance.now();
  });
  const sample = async (added: readonly MixedJob[]): Promise<number> => {
    leftCount = added.length;
    const startMs = performance.now();
    await queue.add(added);
    await eventually("the jobs finish", () => leftCount <= 0, SAMPLE_MS);
    return (endMs - startMs) / 1_000;
  };
  await sample(mixedJobs(500).map(({ id }) => ({ id, durationMs: 200, failsOnce: false })));
  return await sample(jobs);
}

export function ratios(above: readonly number[], below: readonly number[]): number[] {
  return above.map((value, run) => value / (below[run] as number));
}
