/** The planner's rules, on random clusters. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { checkPlan, nameOf } from "../../src/client/admin/core/check-plan.ts";
import type { Layout } from "../../src/client/admin/core/layout.ts";
import { planDecommission, planRebalance } from "../../src/client/admin/core/planner.ts";
import type { ReassignmentPlan } from "../../src/client/index.ts";
import { Prng } from "../../src/core/base/prng.ts";
import { roomIn } from "../../src/core/placement/disk-room.ts";

const MIB = 1024 * 1024;
const RUNS = { seed: 31, numRuns: 300 };

interface Shape {
  readonly seed: number;
  readonly old: number;
  readonly added: number;
  readonly racks: number;
  readonly count: number;
  readonly factor: number;
  readonly sizeOf?: (prng: Prng, replicas: readonly number[]) => number;
  readonly roomBytes?: number;
}

/** Partitions lie at random on the old brokers. */
function layoutOf(shape: Shape): Layout {
  const { sizeOf = (prng) => prng.below(100) * MIB, roomBytes = Infinity } = shape;
  const prng = new Prng(shape.seed);
  const ids = Array.from({ length: shape.old + shape.added }, (_, index) => index + 1);
  return {
    brokers: ids.map((id) => ({ id, rack: `r${id % shape.racks}`, live: true, roomBytes })),
    partitions: Array.from({ length: shape.count }, (_, index) => {
      const chosen = new Set<number>();
      while (chosen.size < Math.min(shape.factor, shape.old)) chosen.add(1 + prng.below(shape.old));
      const replicas = [...chosen];
      const place = { topic: `t${index % 3}`, partition: Math.floor(index / 3) };
      const sizeBytes = sizeOf(prng, replicas);
      return { ...place, replicas, sizeBytes, hasLeader: true, moving: false };
    }),
  };
}

const shapes = fc.record({
  seed: fc.nat(),
  old: fc.integer({ min: 1, max: 8 }),
  added: fc.integer({ min: 0, max: 3 }),
  racks: fc.integer({ min: 1, max: 4 }),
  count: fc.integer({ min: 0, max: 80 }),
  factor: fc.integer({ min: 1, max: 3 }),
});

function applied(layout: Layout, { moves }: ReassignmentPlan): Layout {
  const targets = new Map(moves.map((move) => [nameOf(move), move.to]));
  const partitions = layout.partitions.map((each) => {
    return { ...each, replicas: targets.get(nameOf(each)) ?? each.replicas };
  });
  return { ...layout, partitions };
}

const spread = (values: readonly number[]) => Math.max(...values) - Math.min(...values);
const racksOf = (ids: readonly number[], { racks }: Shape) =>
  new Set(ids.map((id) => id % racks)).size;
const copiesOf = ({ moves }: ReassignmentPlan) =>
  moves.flatMap(({ from, to }) => to.filter((id) => !from.includes(id))).length;

describe("a rebalance", () => {
  it("keeps each replication factor, uses as many racks as it can, and needs no second run", async () => {
    const property = fc.property(shapes, (shape) => {
      const layout = layoutOf(shape);
      const plan = planRebalance(layout);
      const after = applied(layout, plan);
      const factor = Math.min(shape.factor, shape.old);
      expect(plan.refusals).toEqual([]);
      for (const { replicas } of after.partitions) {
        expect([replicas.length, new Set(replicas).size]).toEqual([factor, factor]);
        expect(racksOf(replicas, shape)).toBe(Math.min(factor, shape.racks));
      }
      const again = planRebalance(after);
      expect(again.moves).toEqual([]);
      expect(again.brokers.map((each) => each.before)).toEqual(
        plan.brokers.map((each) => each.after),
      );
    });
    await fc.assert(property, RUNS);
  });

  it("evens out the replicas within each rack", async () => {
    const property = fc.property(shapes, (shape) => {
      const { brokers } = planRebalance(layoutOf(shape));
      for (const { rack } of brokers) {
        const counts = brokers
          .filter((each) => each.rack === rack)
          .map(({ after }) => after.replicas);
        expect(spread(counts)).toBeLessThanOrEqual(1);
      }
    });
    await fc.assert(property, RUNS);
  });

  it("evens out leaders, and copies the fewest replicas possible if sizes are equal", async () => {
    const property = fc.property(shapes, (shape) => {
      const plan = planRebalance(layoutOf({ ...shape, racks: 1, sizeOf: () => 10 * MIB }));
      const counts = plan.brokers.map(({ before }) => before.replicas).sort((a, b) => b - a);
      const total = counts.reduce((sum, count) => sum + count, 0);
      const share = (rank: number) => Math.ceil((total - rank) / counts.length);
      const fewest = counts.reduce((sum, count, rank) => sum + Math.max(0, count - share(rank)), 0);
      expect(copiesOf(plan)).toBe(fewest);
      expect(spread(plan.brokers.map(({ after }) => after.leaders))).toBeLessThanOrEqual(1);
    });
    await fc.assert(property, RUNS);
  });

  it("brings bytes within 10 % of the mean if partitions are many, however skewed", async () => {
    const property = fc.property(shapes, (shape) => {
      const sizeOf: Shape["sizeOf"] = (prng, ids) => prng.below(ids.includes(1) ? 1_000 : 50) * MIB;
      const { brokers } = planRebalance(layoutOf({ ...shape, racks: 1, count: 900, sizeOf }));
      const mean = brokers.reduce((sum, { after }) => sum + after.bytes, 0) / brokers.length;
      for (const { after } of brokers) expect(Math.abs(after.bytes / mean - 1)).toBeLessThan(0.1);
    });
    await fc.assert(property, { ...RUNS, numRuns: 50 });
  });

  it("sends no broker more than it has room for", async () => {
    const property = fc.property(shapes, fc.nat(500), (shape, room) => {
      const plan = planRebalance(layoutOf({ ...shape, roomBytes: room * MIB }));
      expect(plan.refusals).toEqual([]);
      for (const { before, after } of plan.brokers) {
        expect(after.bytes - before.bytes).toBeLessThanOrEqual(room * MIB);
      }
    });
    await fc.assert(property, RUNS);
  });

  it("moves a quarter of 20,000 partitions' replicas to a fourth broker", () => {
    const shape = { seed: 1, old: 3, added: 1, racks: 1, count: 20_000, factor: 3 };
    expect(copiesOf(planRebalance(layoutOf(shape)))).toBe(15_000);
  });

  it("plans 100,000 partitions on 100 brokers", () => {
    const shape = { seed: 1, old: 90, added: 10, racks: 1, count: 100_000, factor: 3 };
    const plan = planRebalance(layoutOf(shape));
    expect(new Set(plan.brokers.map(({ after }) => `${after.replicas}/${after.leaders}`))).toEqual(
      new Set(["3000/1000"]),
    );
    expect(copiesOf(plan)).toBe(30_000);
  });
});

it("a decommission copies only its broker's replicas, and is refused only if it must be", async () => {
  const property = fc.property(shapes, (shape) => {
    const layout = layoutOf(shape);
    const plan = planDecommission(layout, 1, false);
    const held = layout.partitions.filter(({ replicas }) => replicas.includes(1));
    const others = layout.brokers.map(({ id }) => id).slice(1);
    const isPossible = held.every(
      ({ replicas }) =>
        replicas.length <= others.length && racksOf(replicas, shape) <= racksOf(others, shape),
    );
    expect(plan.refusals.length === 0).toBe(isPossible);
    expect(plan.warnings).toEqual([]);
    if (!isPossible) return;
    expect(plan.brokers[0]?.after).toEqual({ replicas: 0, leaders: 0, bytes: 0 });
    expect([plan.moves.length, copiesOf(plan)]).toEqual([held.length, held.length]);
  });
  await fc.assert(property, RUNS);
});

describe("a hand-written plan", () => {
  const racks = ["a", "b", "c", "a", "b", "c"];
  const place = { topic: "t", partition: 0 };
  const layout: Layout = {
    brokers: racks.map((rack, index) => {
      return { id: index + 1, rack, live: index !== 4, roomBytes: index === 5 ? MIB : Infinity };
    }),
    partitions: [
      { ...place, replicas: [1, 2, 3], sizeBytes: 2 * MIB, hasLeader: true, moving: false },
    ],
  };
  const refusalsOf = (replicas: number[], allowFewerRacks = false) => {
    const request = { kind: "reassign", brokerId: null, allowFewerRacks } as const;
    const minIsr = new Map([["t", 2]]);
    return checkPlan(layout, { ...request, minIsr }, [{ ...place, replicas }]).refusals;
  };

  it.each([
    [[1], "below its min.insync.replicas of 2"],
    [[], "no replicas"],
    [[1, 1, 2], "more than once"],
    [[1, 2, 4], "from 3 racks to 2"],
    [[1, 5, 3], "broker 5, which is down"],
    [[1, 2, 9], "broker 9, which is not registered"],
    [[1, 2, 6], "Broker 6 would receive 2 MiB, but its disks have room for 1 MiB"],
  ])("to %j is refused: %s", (replicas, reason) => {
    expect(refusalsOf(replicas)).toEqual([expect.stringContaining(reason)]);
  });

  it("may lower the replication factor, and lose a rack if that is allowed", () => {
    expect([refusalsOf([1, 2]), refusalsOf([1, 2, 4], true)]).toEqual([[], []]);
  });
});

it("counts a disk that two directories share once, and keeps a reserve", () => {
  const disk = { path: "", replicas: [], totalBytes: 20_000 * MIB, usableBytes: 1_500 * MIB };
  expect(roomIn([disk, disk])).toBe(500 * MIB);
  expect(roomIn([disk, { ...disk, usableBytes: 1_200 * MIB }])).toBe(700 * MIB);
});
