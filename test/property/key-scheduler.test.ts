/** Random adds, starts, ends and drops, checked against a plain list. */
import { expect, test } from "vitest";
import { type Job, KeyScheduler } from "../../src/client/consumer/core/key-scheduler.ts";
import { Prng } from "../../src/core/base/prng.ts";

interface Item {
  readonly id: number;
  readonly key: string | undefined;
  readonly bytes: number;
  isFinished: boolean;
}

/** Returns how many items were finished. */
function run(seed: number): number {
  const random = new Prng(seed);
  const limits = { maxItems: random.between(1, 30), maxBytes: random.between(10, 300) };
  const scheduler = new KeyScheduler<Item>(limits);
  const keysCount = random.between(1, 8);
  const running: Job<Item>[] = [];
  let window: Item[] = [];
  let finishedCount = 0;
  const check = (holds: boolean, what: string): void => {
    if (!holds) throw new Error(`seed ${seed}: ${what}`);
  };
  const mayStart = (item: Item, at: number): boolean => {
    const isRival = (other: Item): boolean => item.key !== undefined && other.key === item.key;
    if (item.isFinished || running.some((job) => job.item === item || isRival(job.item))) {
      return false;
    }
    return !window.slice(0, at).some((other) => !other.isFinished && isRival(other));
  };
  for (let id = 0; id < 400; id++) {
    const choice = random.below(100);
    if (choice < 35 && !scheduler.isFull) {
      const key = random.chance(1, 6) ? undefined : `k${random.below(keysCount)}`;
      const item = { id, key, bytes: random.between(1, 20), isFinished: false };
      window.push(item);
      scheduler.add(key, item, item.bytes);
    } else if (choice < 68) {
      const expected = window.find(mayStart);
      const job = scheduler.start();
      check(job?.item === expected, `started ${job?.item.id} instead of ${expected?.id}`);
      if (job !== undefined) running.push(job);
    } else if (choice < 98 && running.length > 0) {
      const job = running.splice(random.below(running.length), 1)[0] as Job<Item>;
      check(job.isDropped === !window.includes(job.item), "isDropped is wrong");
      job.item.isFinished = random.chance(4, 5);
      if (job.item.isFinished) {
        scheduler.finish(job);
        finishedCount++;
      } else scheduler.putBack(job);
    } else if (choice >= 98) {
      const from = random.between(Math.max(0, id - 60), id);
      window = window.filter((item) => item.id < from);
      scheduler.drop((item) => item.id >= from);
    }
    while (window[0]?.isFinished === true) window.shift();
    const bytes = window.reduce((sum, item) => sum + item.bytes, 0);
    check(scheduler.oldest === window[0] && scheduler.size === window.length, "wrong window");
    check(scheduler.isIdle === (window.length + running.length === 0), "isIdle is wrong");
    if (window.length >= limits.maxItems || bytes >= limits.maxBytes) {
      check(scheduler.isFull, "not full at a limit");
    } else if (window.length <= limits.maxItems / 2 && bytes <= limits.maxBytes / 2) {
      check(!scheduler.isFull, "full at half of the limits");
    }
  }
  return finishedCount;
}

test("the oldest item of a free key starts, and the window begins at the oldest unfinished", () => {
  let finishedCount = 0;
  for (let seed = 1; seed <= 300; seed++) finishedCount += run(seed);
  expect(finishedCount).toBeGreaterThan(10_000);
});
