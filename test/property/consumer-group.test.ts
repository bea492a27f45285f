/**
 * A group with members of both protocols, under any order of requests, lost answers, departures and
 * failovers. Conversions in both directions happen along the way.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ConsumerGroups } from "../../src/core/group/consumer/consumer-groups.ts";
import type { GroupShard } from "../../src/core/group/shard.ts";
import {
  ClassicMember,
  ConsumerShard,
  compacted,
  converge,
  NewMember,
} from "../support/consumer-shard.ts";

const ACTIONS = [
  ...Array(40).fill("step"),
  "switch",
  "leave",
  "lose",
  "fail",
  "compact",
  "grow",
  "wait",
];
const steps = fc.array(fc.tuple(fc.constantFrom(...ACTIONS), fc.nat(4)), {
  minLength: 200,
  maxLength: 400,
});

function expectLawful(shard: GroupShard): void {
  const group = shard.kind(ConsumerGroups).get("g");
  if (group === undefined) return;
  const held: number[] = [];
  for (const { current } of group.members.values()) {
    expect(current.epoch).toBeLessThanOrEqual(group.targetEpoch);
    for (const set of [...current.assigned.values(), ...current.revoking.values()]) {
      held.push(...set.keys());
    }
  }
  expect(group.targetEpoch).toBeLessThanOrEqual(group.epoch);
  expect(new Set(held).size).toBe(held.length);
}

test("no partition has two owners, every prefix of the log replays, and all get assigned", async () => {
  const types = new Set<string>();
  await fc.assert(
    fc.property(steps, (list) => {
      const world = new ConsumerShard(5);
      world.settings = { ...world.settings, assignmentIntervalMs: 20 };
      const members = [
        ...["x", "y", "z"].map((name) => new ClassicMember(world, name)),
        ...["a", "b"].map((name) => new NewMember(world, name)),
      ];
      const owned = (): number[] => members.flatMap((member) => member.owned);
      let count = 5;
      /** While this is 3, only the classic members run. */
      let runningCount = 5;
      let type = world.shard.typeOf("g");
      converge(...members.slice(0, 2));
      for (const [action, index] of list) {
        const member = members[index % runningCount] as ClassicMember | NewMember;
        if (action === "step") member.step();
        else if (action === "switch") {
          runningCount = runningCount === 5 ? 3 : 5;
          for (const stopped of members.slice(runningCount)) stopped.leave();
        } else if (action === "leave") member.leave();
        else if (action === "fail") world.failOver();
        else if (action === "compact") world.failOver(compacted(world.log.flat()));
        else if (action === "wait") world.advance(15);
        else if (action === "grow") world.createTopic("t", ++count, world.idOf("t"));
        else if (member instanceof NewMember) world.heartbeat(member.request);
        expect(new Set(owned()).size).toBe(owned().length);
        types.add(`${type} to ${world.shard.typeOf("g")}`);
        type = world.shard.typeOf("g");
      }
      // Long enough for the session of a classic member whose departure was compacted away.
      for (let round = 0; round < 7; round++) {
        world.advance(10_000);
        converge(...members);
      }
      expect(owned().sort((a, b) => a - b)).toEqual([...Array(count).keys()]);
      const records = world.log.flat();
      const kept = new Set(compacted(records));
      let end = 0;
      for (const { length } of world.log) {
        end += length;
        const prefix = records.slice(0, end);
        const shard = world.load(prefix);
        expectLawful(shard);
        // A complete prefix needs no repair, so each proposal leaves a consistent group.
        expect(shard.proposals.lastSequence).toBe(0);
        expectLawful(world.load(prefix.filter((record) => kept.has(record))));
      }
    }),
    { numRuns: 40 },
  );
  expect([...types]).toEqual(
    expect.arrayContaining(["classic to consumer", "consumer to classic"]),
  );
});
