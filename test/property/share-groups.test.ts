/** Share groups under any order of members, topics, leaders, compaction and coordinator changes. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  ASSIGNED_PARTITIONS_COUNT,
  assignShares,
  type ShareAssignment,
} from "../../src/core/group/share/assignor.ts";
import { SESSION_MS, ShareGroupWorld } from "../support/share-group-world.ts";

const integer = (min: number, max: number) => fc.integer({ min, max });
const slotsOf = (assignment: ShareAssignment) =>
  [...assignment].flatMap(([id, partitions]) => partitions.map((index) => `${id}/${index}`));

test("every member gets every partition, until the assignments would be too large to store", async () => {
  const size = fc.oneof(integer(1, 9), integer(1_000, 10_000));
  await fc.assert(
    fc.property(size, integer(0, 4), integer(1, 200), (first, second, length) => {
      const { catalog } = new ShareGroupWorld({ a: first, b: second });
      const members = Array.from({ length }, () => ({ topics: ["a", "b"] }));
      const slots = assignShares(members, catalog).map(slotsOf);
      const all = slots.flat();
      const fullCount = length * (first + second);
      expect(new Set(all).size).toBe(first + second);
      expect(slots.every((own) => own.length > 0 && new Set(own).size === own.length)).toBe(true);
      if (fullCount <= ASSIGNED_PARTITIONS_COUNT) expect(all).toHaveLength(fullCount);
      // Each member's part of each topic is rounded up.
      else expect(all.length).toBeLessThanOrEqual(ASSIGNED_PARTITIONS_COUNT + 2 * length);
    }),
    { numRuns: 10 },
  );
});

const topic = fc.constantFrom("a", "b");
const member = fc.constantFrom("m1", "m2", "m3", "m4", "m5");
const step = fc.oneof(
  fc.tuple(fc.constant("join" as const), member, fc.subarray(["a", "b"], { minLength: 1 })),
  fc.tuple(fc.constant("heartbeat" as const), member, fc.boolean()),
  fc.tuple(fc.constant("leave" as const), member),
  fc.tuple(fc.constant("topic" as const), topic, integer(0, 2)),
  fc.tuple(fc.constant("time" as const), integer(0, SESSION_MS / 2)),
  fc.tuple(fc.constant("write" as const), integer(0, 4)),
  fc.tuple(fc.constant("fail over" as const), fc.constantFrom("plain", "compact", "reverse")),
);

test("epochs never fall, confirmed state survives, and a group at rest is fully assigned", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: "max" }), (steps) => {
      const world = new ShareGroupWorld({ a: 2, b: 1, stored: 1 });
      const epochs = new Map<string, number>();
      let confirmed = { leaderEpoch: -1, startOffset: 0 };
      world.alter("stored", 0);
      for (const [index, [kind, first, second]] of steps.entries()) {
        if (kind === "join" || kind === "heartbeat") {
          const epoch = epochs.get(first) ?? 1;
          const answer =
            kind === "join" ? world.heartbeat(first, 0, second) : world.heartbeat(first, epoch);
          expect([undefined, "UNKNOWN_MEMBER_ID"]).toContain(answer.error?.code);
          const isLost = second === false;
          if (answer.error !== undefined || isLost) continue;
          expect(answer.memberEpoch).toBeGreaterThanOrEqual(epoch);
          epochs.set(first, answer.memberEpoch);
        } else if (kind === "leave") world.sendHeartbeat(first, -1);
        else if (kind === "time") world.advance(first);
        else if (kind === "topic") {
          world.setTopic(first, second && second + (world.topics.get(first)?.partitionsCount ?? 0));
        } else if (kind === "write") {
          const request = world.request("stored", first, index);
          const { error, state, stateEpoch } = world.access(request);
          expect(error !== undefined).toBe(first < confirmed.leaderEpoch);
          if (error !== undefined) continue;
          expect(state.startOffset).toBe(confirmed.startOffset);
          const next = { startOffset: index, ranges: [] };
          expect(world.access({ ...request, stateEpoch, state: next }).error).toBeUndefined();
          confirmed = { leaderEpoch: first, startOffset: index };
        } else {
          if (first !== "plain") world.compact();
          if (first === "reverse") world.log.reverse();
          world.failOver();
        }
      }
      for (const { memberEpoch, memberId } of world.describe().members) {
        world.heartbeat(memberId, memberEpoch);
      }
      const { members } = world.describe();
      for (const { subscribedTopicNames, assignment } of members) {
        const known = subscribedTopicNames.filter((name) => world.topics.has(name));
        expect(assignment.length > 0).toBe(known.length > 0);
        expect(known).toEqual(expect.arrayContaining(assignment.map((one) => one.topic)));
        for (const name of known) {
          const assigned = assignment.find((one) => one.topic === name)?.partitions;
          expect(new Set(assigned).size).toBe(world.topics.get(name)?.partitionsCount);
        }
      }
    }),
    { numRuns: 150 },
  );
});
