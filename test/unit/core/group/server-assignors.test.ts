import { describe, expect, it } from "vitest";
import { Prng } from "../../../../src/core/base/prng.ts";
import { compareText } from "../../../../src/core/base/text.ts";
import type {
  Assignment,
  AssignorInput,
  AssignorMember,
  ServerAssignor,
} from "../../../../src/core/group/consumer/assignor.ts";
import { serverAssignors } from "../../../../src/core/group/consumer/assignors/all.ts";
import { RANGE_ASSIGNOR } from "../../../../src/core/group/consumer/assignors/range.ts";
import { UNIFORM_ASSIGNOR } from "../../../../src/core/group/consumer/assignors/uniform.ts";

type Result = ReadonlyMap<string, Assignment>;

function run(assignor: ServerAssignor, input: AssignorInput) {
  const steps = assignor.assign(input);
  for (let slicesCount = 1; ; slicesCount++) {
    const step = steps.next();
    if (step.done) return { result: step.value, slicesCount };
  }
}

function member(memberId: string, topics: ReadonlySet<string>, before?: Result): AssignorMember {
  const current = before?.get(memberId) ?? new Map();
  return { memberId, instanceId: null, rackId: null, topics, current };
}

/** Owners by `topic/partition`. Fails if a partition has two. */
function ownersOf(result: Result): Map<string, string> {
  const pairs = [...result].flatMap(([id, assignment]) =>
    [...assignment].flatMap(([topic, set]) => [...set].map((n) => [`${topic}/${n}`, id] as const)),
  );
  const owners = new Map(pairs);
  expect(owners.size).toBe(pairs.length);
  return owners;
}

function countOf(result: Result, memberId: string): number {
  return [...(result.get(memberId)?.values() ?? [])].reduce((sum, set) => sum + set.size, 0);
}

function movedCount(before: Result, after: Result): number {
  const owners = ownersOf(after);
  return [...ownersOf(before)].filter(([key, id]) => owners.get(key) !== id).length;
}

function randomInput(random: Prng, before: Result | undefined): AssignorInput {
  const names = ["a", "b", "c", "d", "e"];
  const members = Array.from({ length: 12 }, (_, index) => `m${index}`)
    .filter((_, index) => index === 0 || random.below(3) > 0)
    .map((id) => member(id, new Set(names.filter(() => random.below(2) === 0)), before));
  const subscribed = names.filter((name) => members.some(({ topics }) => topics.has(name)));
  return { members, partitionCounts: new Map(subscribed.map((t) => [t, 1 + random.below(20)])) };
}

function equalGroup(ids: readonly string[], counts: Record<string, number>, before?: Result) {
  const topics = new Set(Object.keys(counts));
  const members = ids.map((id) => member(id, topics, before));
  return { members, partitionCounts: new Map(Object.entries(counts)) };
}

const idsOf = (count: number): string[] => Array.from({ length: count }, (_, n) => `m${n}`);

describe.each([UNIFORM_ASSIGNOR, RANGE_ASSIGNOR])("the $name assignor", (assignor) => {
  it("gives each partition to one subscriber, and moves nothing if nothing changed", () => {
    const random = new Prng(848);
    let before: Result | undefined;
    for (let round = 0; round < 200; round++) {
      const input = randomInput(random, before);
      const { result } = run(assignor, input);
      const owners = ownersOf(result);
      const wanted = [...input.partitionCounts].flatMap(([topic, count]) =>
        Array.from({ length: count }, (_, n) => `${topic}/${n}`),
      );
      expect([...owners.keys()].sort(compareText)).toEqual(wanted.sort(compareText));
      for (const { memberId, topics } of input.members) {
        expect([...(result.get(memberId)?.keys() ?? [])].filter((t) => !topics.has(t))).toEqual([]);
      }
      const members = input.members.map(({ memberId, topics }) => member(memberId, topics, result));
      const again = run(assignor, { ...input, members: members.reverse() }).result;
      expect(movedCount(result, again)).toBe(0);
      before = result;
    }
  });

  it("yields at least once per 2,000 partitions of a large group", () => {
    const { result, slicesCount } = run(assignor, equalGroup(idsOf(1_000), { a: 10_000 }));
    expect(new Set(idsOf(1_000).map((id) => countOf(result, id)))).toEqual(new Set([10]));
    expect(slicesCount).toBeGreaterThan(5);
  });
});

describe("the uniform assignor", () => {
  it("leaves no partition with an owner that has two more than another subscriber", () => {
    const random = new Prng(7);
    let before: Result | undefined;
    for (let round = 0; round < 300; round++) {
      const input = randomInput(random, before);
      const { result } = run(UNIFORM_ASSIGNOR, input);
      for (const [owner, assignment] of result) {
        const others = input.members
          .filter(({ topics }) => [...assignment.keys()].some((topic) => topics.has(topic)))
          .map(({ memberId }) => countOf(result, memberId));
        expect(countOf(result, owner) - Math.min(...others)).toBeLessThan(2);
      }
      before = result;
    }
  });

  it("moves only the share of a member that joins or leaves", () => {
    const random = new Prng(11);
    for (let round = 0; round < 100; round++) {
      const counts = { a: 1 + random.below(60), b: 1 + random.below(60) };
      const ids = idsOf(2 + random.below(15));
      const first = run(UNIFORM_ASSIGNOR, equalGroup(ids, counts)).result;
      const joined = run(UNIFORM_ASSIGNOR, equalGroup(["new", ...ids], counts, first)).result;
      expect(movedCount(first, joined)).toBe(Math.floor((counts.a + counts.b) / (ids.length + 1)));
      const left = run(UNIFORM_ASSIGNOR, equalGroup(ids.slice(1), counts, first)).result;
      expect(movedCount(first, left)).toBe(countOf(first, "m0"));
    }
  });
});

describe("the range assignor", () => {
  it("gives a member the same consecutive partitions of equal topics", () => {
    const { result } = run(RANGE_ASSIGNOR, equalGroup(["y", "x", "z"], { a: 7, b: 7 }));
    const both = (...set: number[]) => new Map(["a", "b"].map((topic) => [topic, new Set(set)]));
    expect(Object.fromEntries(result)).toEqual({ x: both(0, 1, 2), y: both(3, 4), z: both(5, 6) });
  });

  it("orders static members by instance id, before the others", () => {
    const input = equalGroup(["a", "b", "c"], { t: 3 });
    const instances = [null, "second", "first"];
    const members = input.members.map((one, n) => ({ ...one, instanceId: instances[n] ?? null }));
    const { result } = run(RANGE_ASSIGNOR, { ...input, members });
    expect(Object.fromEntries(ownersOf(result))).toEqual({ "t/0": "c", "t/1": "b", "t/2": "a" });
  });
});

it("offers the configured assignors in order, and skips Java plug-ins", () => {
  const names = (...given: string[]) => serverAssignors(given).map(({ name }) => name);
  expect(names("range", "com.example.Mine", "uniform")).toEqual(["range", "uniform"]);
  expect(names("com.example.Mine")).toEqual(["uniform", "range"]);
});
