/** What the SDK's workers promise for jobs of mixed lengths: no idling, and no needless run or attempt. */
import { scenario } from "../script/script.ts";
import { ask } from "../script/scripted-queue.ts";
import { type Job, LOCK_MS, ScriptedWorkers, WORKERS_SHAPE } from "../script/scripted-workers.ts";

const LENGTHS_MS = [10, 300, 40, 1_500, 10, 100, 700];
/** A job may wait for this long beside a free handler: in a prefetch, and for a few round trips. */
const IDLE_MS = 600;

function mixed(length: number, partitionsCount: number): Job[] {
  return Array.from({ length }, (_, at) => ({
    partition: at % partitionsCount,
    durationMs: LENGTHS_MS[at % LENGTHS_MS.length] as number,
  }));
}

const noneIdle = scenario(
  "workers-share-every-job",
  "no handler is idle beside a ready job, although one worker is slow and prefetches, and one is frozen",
  WORKERS_SHAPE,
  async (script) => {
    const workers = await ScriptedWorkers.start(script);
    await workers.worker({ prefetch: 8 });
    await workers.add({ partition: 0, durationMs: 7_000 }, ...mixed(7, 1));
    await script.until("the slow job runs", () => workers.runningCount === 1);
    await workers.worker();
    await workers.worker();
    let busyMs = script.world.nowMs;
    const afterEvent = (): void => {
      const { nowMs } = script.world;
      if (workers.runningCount >= 3 || workers.runs.every(({ length }) => length > 0))
        busyMs = nowMs;
      if (nowMs - busyMs > IDLE_MS)
        script.cluster.fail("no handler is idle beside a ready job", "");
    };
    script.cluster.watch([{ afterEvent }]);
    const frozen = await workers.worker();
    await script.wait(3_000);
    frozen.freeze(LOCK_MS);
    await workers.add(...mixed(7, 1), ...mixed(7, 3));
    await workers.expectRuns(() => "1 done");
  },
);

const attempts = scenario(
  "workers-spend-attempts-by-running",
  "a crash costs only the running job an attempt; postponing and a block shorter than the lock cost none",
  WORKERS_SHAPE,
  async (script) => {
    const workers = await ScriptedWorkers.start(script);
    const worker = await workers.worker({ prefetch: 8 });
    await workers.add({ partition: 0, durationMs: 500 }, ...mixed(3, 1));
    await script.until("the first job runs", () => workers.runningCount === 1);
    await script.wait(100);
    worker.crash();
    await workers.add({ partition: 1, durationMs: 10, postponesMs: 1_000 });
    const wanted = (job: number): string =>
      ({ 0: "1 unfinished, 2 done", 4: "1 postponed, 1 done" })[job] ?? "1 done";
    await workers.expectRuns(wanted);
    const [first, second] = workers.runs[4] ?? [];
    script.expect("the job is postponed", second!.startMs - first!.startMs >= 1_000);

    await workers.add({ partition: 2, durationMs: 2 * LOCK_MS });
    // The block begins just before the second renewal.
    await script.wait(LOCK_MS / 2 - 400);
    worker.freeze(LOCK_MS - 100);
    await workers.expectRuns(wanted);
  },
);

const restarts = scenario(
  "workers-outlast-rolling-restarts",
  "no job runs twice while brokers restart, leaders move back, and workers are replaced",
  WORKERS_SHAPE,
  async (script) => {
    const workers = await ScriptedWorkers.start(script);
    const closing = await workers.worker({ concurrency: 3 });
    await workers.add(...[0, 1, 2].map((partition) => ({ partition, durationMs: 3 * LOCK_MS })));
    await script.until("the long jobs run", () => workers.runningCount === 3);
    closing.end();
    let worker = await workers.worker({ concurrency: 4 });
    for (const id of [1, 2, 3]) {
      await workers.add(...mixed(21, 3));
      await script.stop(id);
      await script.wait(500);
      script.start(id);
      await script.untilAtRest();
      await ask(script, id, "elect", (api) =>
        api.controller("elect-leaders", { type: "preferred", partitions: null }, 5_000),
      );
      worker.end();
      worker = await workers.worker({ concurrency: 4 });
    }
    await workers.expectRuns(() => "1 done");
  },
);

const deploys = scenario(
  "workers-interrupt-a-job",
  "a job that close interrupts goes back free once, and then spends attempts with a backoff, but not its last",
  WORKERS_SHAPE,
  async (script) => {
    const workers = await ScriptedWorkers.start(script);
    const options = { attempts: 2, closeMs: 0 };
    let worker = await workers.worker(options);
    await workers.add({ partition: 0, durationMs: 20_000 });
    const runs = workers.runs[0] ?? [];
    let endedMs = 0;
    for (const count of [1, 2, 3]) {
      await script.until("the job runs", () => runs.length === count);
      const next = await workers.worker(options);
      endedMs = script.world.nowMs;
      worker.end();
      worker = next;
    }
    await script.until("the job runs once more", () => runs.length === 4);
    script.expect("the job waits for the backoff", runs[3]!.startMs - endedMs >= 1_000);
    script.expectEqual(
      "the deliveries",
      runs.map(({ deliveryCount }) => deliveryCount),
      [1, 1, 2, 2],
    );
  },
);

export const QUEUE_WORKER_SCENARIOS = [noneIdle, attempts, restarts, deploys];
