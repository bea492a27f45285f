/** The pure member of the consumer group protocol (KIP-848), against scripted responses. */
import { expect, it } from "vitest";
import type { GroupResponse } from "../../../src/client/cluster/messages.ts";
import { GroupCore } from "../../../src/client/consumer/group/core/group-core.ts";
import { groupOptions } from "../../../src/client/consumer/group/options.ts";

const OFFSET = { topic: "t", topicId: "", partition: 0, offset: 7, leaderEpoch: 0, metadata: "" };
const POLL_MS = 60_000;

/** A member with epoch 1 that owns t-0 and t-1. */
function joined(groupInstanceId?: string) {
  const options = groupOptions({ groupId: "g", groupInstanceId, maxPollIntervalMs: POLL_MS }, 1e6);
  let ids = 0;
  const core = new GroupCore((options as NonNullable<typeof options>).core, {
    remoteAssignor: "",
    newMemberId: () => `m${++ids}`,
  });
  let nowMs = 0;
  let lastCallId = 0;
  const drain = (afterMs = 0) => {
    nowMs += afterMs;
    const { sends, steps } = core.drain(nowMs);
    const calls = sends.flatMap((each) => each.calls);
    lastCallId = calls.at(-1)?.correlationId ?? lastCallId;
    return { steps, calls, beat: calls.at(-1)?.consumerHeartbeat };
  };
  const answer = (body: object) => {
    const response = { correlationId: lastCallId, error: null, coordinator: null, ...body };
    core.onAnswers(1, [response as GroupResponse], nowMs);
  };
  const assign = (memberEpoch: number, partitions: number[], topicId = "id") => {
    const assignment = [{ topic: "t", topicId, partitions }];
    answer({ consumerHeartbeat: { memberEpoch, heartbeatIntervalMs: 5_000, assignment } });
    return drain();
  };
  const refuse = (code: string) => {
    answer({ error: { code, message: code, field: "", retriable: false } });
    return drain();
  };
  const finish = ({ steps }: ReturnType<typeof drain>) => {
    for (const { id } of steps) core.member.onStepDone(id, nowMs);
    return drain();
  };
  core.onCoordinator({ brokerId: 1, leaderEpoch: 1 }, 0);
  core.member.subscribe(["t"], 0);
  expect(drain().beat).toMatchObject({ memberId: "m1", memberEpoch: 0, owned: [] });
  finish(assign(1, [0, 1]));
  return { core, drain, answer, assign, refuse, finish };
}

it("reports a partition as owned until its revocation is done, and then at once", () => {
  const { assign, drain, finish } = joined();
  drain(5_000);
  const revoking = assign(1, [0]);
  expect(revoking.steps).toMatchObject([{ kind: "revoke", partitions: [{ partitions: [1] }] }]);
  expect(drain(5_000).beat?.owned).toMatchObject([{ partitions: [0, 1] }]);
  expect(assign(1, [0]).steps).toEqual([]);
  expect(finish(revoking).beat?.owned).toMatchObject([{ partitions: [0] }]);
});

it("revokes a re-created topic, and takes the new one only from a later response", () => {
  const { assign, drain, finish } = joined();
  drain(5_000);
  const revoking = assign(2, [0, 1], "new id");
  expect(revoking.steps).toMatchObject([{ kind: "revoke", partitions: [{ partitions: [0, 1] }] }]);
  expect(finish(revoking)).toMatchObject({ steps: [], beat: { owned: [] } });
  expect(assign(2, [0, 1], "new id").steps).toMatchObject([{ kind: "assign" }]);
});

it.each(["FENCED_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID"])("loses all at %s, and rejoins", (code) => {
  const { core, drain, finish, refuse } = joined();
  drain(5_000);
  const losing = refuse(code);
  expect(losing).toMatchObject({ steps: [{ kind: "lost" }], calls: [] });
  expect(core.commitIdentity()).toBe("none");
  expect(finish(losing).beat).toMatchObject({ memberId: "m1", memberEpoch: 0, owned: [] });
});

it("retries a commit with a stale epoch after the next heartbeat", () => {
  const { answer, assign, core, drain, refuse } = joined();
  const outcomes: unknown[] = [];
  core.commit([OFFSET], 0, (error) => outcomes.push(error));
  expect(drain().calls).toMatchObject([{ commit: { generationId: 1 } }]);
  expect(refuse("STALE_MEMBER_EPOCH").calls).toMatchObject([{ consumerHeartbeat: {} }]);
  expect(drain(1_000).calls).toEqual([]);
  expect(assign(2, [0, 1]).calls).toMatchObject([{ commit: { generationId: 2 } }]);
  answer({ commit: { partitions: [] } });
  expect(outcomes).toEqual([undefined]);
});

it("heartbeats again if a notice arrives while a heartbeat is in flight", () => {
  const { answer, assign, drain } = joined();
  drain(5_000);
  answer({ correlationId: 0, rebalancing: { groupId: "g" } });
  expect(drain().calls).toEqual([]);
  expect(assign(1, [0, 1]).beat).toBeDefined();
});

it.each([
  [undefined, -1],
  ["static", -2],
])("leaves without polls, and joins only after the leave (instance %s)", (instance, epoch) => {
  const { answer, core, drain, finish } = joined(instance);
  core.member.onProgress(1, false, 0);
  const expired = drain(POLL_MS);
  expect(expired).toMatchObject({ steps: [{ kind: "lost" }], beat: { memberEpoch: epoch } });
  finish(expired);
  core.member.onProgress(2, true, POLL_MS);
  expect(drain().calls).toEqual([]);
  answer({ consumerHeartbeat: {} });
  expect(drain().beat).toMatchObject({ memberId: "m2", memberEpoch: 0 });
});
