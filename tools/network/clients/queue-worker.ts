/** A queue's worker. Some jobs take longer than a lock lasts, so the worker must renew their locks. */
import { setTimeout as sleep } from "node:timers/promises";
import type { QueueMessage } from "../../../src/client/index.ts";
import { recordName } from "../../sim/clients/client-shared.ts";
import { keyOf, partitionsOf, type Shared, sdkOptions, TOPICS } from "./workload.ts";

const p = "worker";
const group = "workers";
/** The shortest lock that brokers allow by default. */
const LOCK_MS = 15_000;
const LONG_JOB_MS = LOCK_MS + 3_000;
const LONG_JOBS_AT_ONCE = 3;
const CONCURRENCY = 32;
/** The highest limit that brokers allow by default. No scenario loses a lock that often. */
const DELIVERIES_MAX = 10;

/** Works until `writersDone`, and then until it has accepted every job. */
export async function workOnQueue(shared: Shared, writersDone: Promise<void>): Promise<void> {
  const { access, history, pace, progress, sdk, troubles } = shared;
  const queue = new sdk.QueueConsumer({
    ...sdkOptions(access),
    groupId: group,
    topics: [TOPICS.jobs],
    autoOffsetReset: "earliest",
    lockDurationMs: LOCK_MS,
    deliveryCountLimit: DELIVERIES_MAX,
  });
  troubles.watch(p, queue);
  const partitions = partitionsOf([TOPICS.jobs]);
  const keys = partitions.map(keyOf);
  const accepts = new Map(keys.map((key) => [key, progress.track(`the worker finishes ${key}`)]));
  /** Jobs with an acceptance, confirmed or not. */
  const finished = new Set<string>();
  let longJobsCount = 0;

  const eachMessage = async (message: QueueMessage): Promise<void> => {
    const { deliveryCount: count, offset } = message;
    const key = keyOf(message);
    const job = { group, key, offset, value: recordName(message), count };
    const delivery = history.write({ p, type: "info", f: "acquire", ...job });
    const beganMs = performance.now();
    if (count === 1 && longJobsCount < LONG_JOBS_AT_ONCE) {
      longJobsCount++;
      while (performance.now() < beganMs + LONG_JOB_MS && !pace.isStopped) await sleep(250);
      longJobsCount--;
    }
    if (message.signal.aborted) {
      troubles.add("failed operation", p, `it lost a lock: ${message.signal.reason}`);
      return;
    }
    const of = history.write({ p, type: "invoke", f: "settle", delivery, outcome: "accept" });
    try {
      await message.ack();
      history.write({ p, type: "ok", f: "settle", of });
      accepts.get(key)?.(beganMs);
    } catch (thrown) {
      history.write({ p, type: "info", f: "settle", of, error: String(thrown) });
    }
    finished.add(`${key}/${offset}`);
  };
  const drain = async (): Promise<void> => {
    await writersDone;
    await using admin = new sdk.Admin(sdkOptions(access));
    const ends = await admin.listOffsets(partitions.map((each) => ({ ...each, offset: "end" })));
    while (finished.size < ends.reduce((sum, { offset }) => sum + offset, 0)) await sleep(100);
    await queue.close();
    history.write({ p, type: "info", f: "drained", group, keys, limit: DELIVERIES_MAX });
  };

  await Promise.all([queue.run({ concurrency: CONCURRENCY, eachMessage }), drain()]);
}
