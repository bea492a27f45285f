/** A group's calls, to a coordinator that is none any more and has not heard of it. */
import { expect, it } from "vitest";
import type { GroupRequestCall, GroupResponse } from "../../../src/client/cluster/messages.ts";
import { SessionCalls } from "../../../src/client/consumer/group/core/session-calls.ts";
import type { ErrorCode } from "../../../src/core/model/errors.ts";

const MEMBER = { groupId: "g", memberId: "m", groupInstanceId: "", generationId: 1 };

function answer(correlationId: number, code: ErrorCode | "ok"): GroupResponse {
  return {
    correlationId,
    error: code === "ok" ? null : { code, message: "", field: "", retriable: true },
    coordinator: null,
    join: null,
    sync: null,
    heartbeat: null,
    leave: null,
    commit: null,
    fetch: null,
    rebalancing: null,
  };
}

/** Whether a commit comes to the next coordinator, where the old one answers as it is told. */
function getsThrough(answered: (call: GroupRequestCall) => ErrorCode | "ok" | undefined): boolean {
  const calls = new SessionCalls({ stallMs: 2_000, retry: { minMs: 20, maxMs: 250 } });
  const options = { patienceMs: 30_000, settled: () => undefined };
  calls.onCoordinator({ brokerId: 1, leaderEpoch: 1 }, 0);
  calls.send({ commit: { ...MEMBER, offsets: [] } }, options);
  for (let nowMs = 0; nowMs < 20_000; nowMs += 10) {
    if (nowMs % 1_000 === 0) calls.send({ heartbeat: MEMBER }, options);
    const { lookupWanted, sends } = calls.drain(nowMs);
    if (lookupWanted) calls.onCoordinator({ brokerId: 2, leaderEpoch: 2 }, nowMs);
    for (const { brokerId, calls: sent } of sends) {
      for (const call of sent) {
        if (brokerId === 2 && "commit" in call) return true;
        const code = answered(call);
        if (code !== undefined) calls.onAnswer(1, answer(call.correlationId, code), nowMs);
      }
    }
  }
  return false;
}

it("a coordinator that answers heartbeats and no commit is left for the next one", () => {
  expect(getsThrough((call) => ("heartbeat" in call ? "ok" : undefined))).toBe(true);
});

it("a coordinator that is still reading its groups after seconds is left for the next one", () => {
  expect(getsThrough(() => "COORDINATOR_LOAD_IN_PROGRESS")).toBe(true);
});
