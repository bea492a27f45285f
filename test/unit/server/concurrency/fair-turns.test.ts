import { expect, test } from "vitest";
import { systemTimers } from "../../../../src/adapters/system/system-timers.ts";
import { FairTurns } from "../../../../src/server/concurrency/fair-turns.ts";

/** The event loop is real, and the clock moves only when the test works. */
function fixture() {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
  const turns = new FairTurns({ clock, timers: systemTimers });
  const work = (ms: number): void => {
    nowMs += ms;
  };
  return { turns, work };
}

test("a spent turn admits a few requests of each client, and the next turn is fresh", async () => {
  const { turns, work } = fixture();
  expect(turns.isSpent).toBe(false);
  work(10);
  const admitted = Array.from({ length: 20 }, () => turns.admits("a")).filter(Boolean);
  expect([turns.isSpent, admitted.length, turns.admits("b")]).toEqual([true, 5, true]);
  work(100);
  expect(turns.admits("c")).toBe(false);
  await systemTimers.yield();
  expect([turns.isSpent, turns.admits("a")]).toEqual([false, true]);
});

test("long work gets a turn each, and small work goes first without starving it", async () => {
  const { turns, work } = fixture();
  const events: string[] = [];
  const run = async (size: "small" | "large"): Promise<void> => {
    await turns.next(size);
    work(100);
    events.push(size);
  };
  const all = Promise.all((["large", "large", "large", "small", "small"] as const).map(run));
  for (let turn = 0; turn < 3; turn++) {
    await systemTimers.yield();
    events.push("|");
  }
  await all;
  expect(events.join(" ")).toBe("small large | small large | large |");
});

test("one owner's backlog does not delay another owner", async () => {
  const { turns } = fixture();
  const order: string[] = [];
  const run = (name: string) => turns.next("small", name.charAt(0)).then(() => order.push(name));
  await Promise.all(["a1", "a2", "a3", "b1", "b2"].map(run));
  expect(order).toEqual(["a1", "b1", "a2", "b2", "a3"]);
});
