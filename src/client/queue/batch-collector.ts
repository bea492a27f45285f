/** Gathers messages for `eachBatch`. */
import type { Timer, Timers } from "../../ports/clock.ts";
import type { QueueDriver } from "./driver.ts";
import type { Taken } from "./inbox.ts";
import type { BatchLimits } from "./options.ts";

/**
 * Takes up to `maxMessages`, and returns them as batches. The result is empty if the run stopped first.
 * A record that was running at a crash or a timeout gets a batch of its own, because it may be the cause.
 */
export async function collectBatches<Key, Value>(
  driver: QueueDriver<Key, Value>,
  owner: object,
  { maxMessages, maxWaitMs }: BatchLimits,
  timers: Timers,
): Promise<Taken<Key, Value>[][]> {
  const alone: Taken<Key, Value>[][] = [];
  const together: Taken<Key, Value>[] = [];
  let timer: Timer | undefined;
  const add = (taken: Taken<Key, Value> | undefined): void => {
    if (taken === undefined) return;
    const { record } = taken.delivery;
    driver.core.locks.onQueued(record);
    if (record.suspectLimit > 0 || record.unsettledCount > 0) {
      if (alone.push([taken]) === 1) driver.cancel(owner);
    } else {
      together.push(taken);
      timer ??= timers.after(maxWaitMs, () => driver.cancel(owner));
    }
  };
  const take = () => new Promise<Taken<Key, Value> | undefined>((done) => driver.take(owner, done));
  await Promise.all(Array.from({ length: maxMessages }, () => take().then(add)));
  timer?.cancel();
  return together.length > 0 ? [...alone, together] : alone;
}
