import { expect, test } from "vitest";
import { DiskWatch } from "../../../../src/server/lifecycle/disk-watch.ts";

function watched() {
  const state = { nowMs: 0, startedMs: 0, write: async () => {} };
  const watch = new DiskWatch(
    {
      clock: { monotonicMs: () => state.nowMs },
      logger: { warn: () => {} },
      files: { replace: () => state.write() },
    },
    {
      intervalMs: 250,
      directories: () => ["/data"],
      pendingMs: () => ({ "the logs": state.nowMs - state.startedMs }),
    },
  );
  /** Reports every `gapMs`, and returns the time at which the storage is first called stuck. */
  const stuckAtMs = (gapMs) => {
    while (watch.report().stuck === "") state.nowMs += gapMs;
    return state.nowMs;
  };
  return { state, watch, stuckAtMs };
}

test("an operation is stuck after two seconds, and much later if the process lacks CPU", () => {
  expect(watched().stuckAtMs(250)).toBe(2_250);
  expect(watched().stuckAtMs(700)).toBe(30_100);
});

test("a disk is compared only after a test write, and with its recent slow operations", async () => {
  const { state, watch } = watched();
  state.nowMs = 900;
  expect(watch.report().slowestMs).toBeUndefined();
  state.startedMs = state.nowMs;
  watch.probe();
  await watch.close();
  expect(watch.report()).toEqual({ pendingMs: 0, stuck: "", slowestMs: 900 });
});

test("a test write that fails proves nothing", async () => {
  const { state, watch } = watched();
  state.write = () => Promise.reject(new Error("EIO"));
  watch.probe();
  await watch.close();
  expect(watch.report().slowestMs).toBeUndefined();
});
