import { describe, expect, it } from "vitest";
import {
  LeaderTap,
  TAP_EVENTS_COUNT,
  TAP_MS,
} from "../../../../src/server/replication/leader-tap.ts";

function setUp() {
  const state = { nowMs: 100, isAttached: true };
  const tap = new LeaderTap(1, { monotonicMs: () => state.nowMs }, () => {
    state.isAttached = false;
  });
  return { state, tap };
}

describe("a leader's tap", () => {
  it("reports the first time that each offset passed the record", () => {
    const { state, tap } = setUp();
    tap.onAppended(5, 6);
    tap.onReached("replicated", 5, 2);
    state.nowMs = 102;
    tap.onReached("replicated", 6, 2);
    state.nowMs = 103;
    tap.onReached("committed", 7);
    tap.onReached("replicated", 7, 2);
    expect(tap.stepsOf(5)).toEqual([
      { type: "appended", brokerId: 1, atMs: 0 },
      { type: "replicated", brokerId: 2, atMs: 2 },
      { type: "committed", brokerId: 1, atMs: 3 },
    ]);
    expect(tap.stepsOf(4)).toEqual([]);
  });

  it("records an acknowledgement for its own batch only, and none for an error", () => {
    const { tap } = setUp();
    const outcomes: unknown[] = [];
    const settle = (error: unknown): void => void outcomes.push(error);
    tap.onAppended(0, 1);
    tap.onAppended(1, 2);
    tap.watch({ endOffset: 2, deadlineMs: 0, settle }).settle(undefined);
    tap.watch({ endOffset: 1, deadlineMs: 0, settle }).settle("REQUEST_TIMED_OUT");
    expect(outcomes).toEqual([undefined, "REQUEST_TIMED_OUT"]);
    expect(tap.stepsOf(0).map(({ type }) => type)).toEqual(["appended"]);
    expect(tap.stepsOf(1).map(({ type }) => type)).toEqual(["appended", "acknowledged"]);
  });

  it("drops its oldest events when it is full", () => {
    const { tap } = setUp();
    for (let offset = 0; offset <= TAP_EVENTS_COUNT; offset++) tap.onAppended(offset, offset + 1);
    expect(tap.stepsOf(0)).toEqual([]);
    expect(tap.stepsOf(TAP_EVENTS_COUNT)).toHaveLength(1);
  });

  it("detaches itself unless it is renewed", () => {
    const { state, tap } = setUp();
    state.nowMs += TAP_MS;
    tap.renew();
    state.nowMs += TAP_MS;
    tap.onAppended(0, 1);
    expect(state.isAttached).toBe(true);
    state.nowMs++;
    tap.onAppended(1, 2);
    expect(state.isAttached).toBe(false);
  });
});
