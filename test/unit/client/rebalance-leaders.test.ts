/** The plan for leaders that are not the preferred ones, and for topics that the user cannot see. */
import { expect, it } from "vitest";
import { whyNoMoves } from "../../../src/api/services/inspect/plan-wording.ts";
import type { Layout } from "../../../src/client/admin/core/layout.ts";
import { planDecommission, planRebalance } from "../../../src/client/admin/core/planner.ts";

/** An even layout after brokers 2 and 3 have restarted. */
function layout(isr: readonly number[]): Layout {
  const ids = [1, 2, 3];
  return {
    brokers: ids.map((id) => ({ id, rack: null, live: true, roomBytes: Infinity })),
    partitions: ids.map((_, partition) => ({
      topic: "t",
      partition,
      replicas: [...ids.slice(partition), ...ids.slice(0, partition)],
      sizeBytes: 10,
      hasLeader: true,
      moving: false,
      leader: 1,
      isr,
    })),
  };
}

it("counts the real leaders, and evens them without copying", () => {
  const { brokers, bytes, moves } = planRebalance(layout([1, 2, 3]));
  expect(brokers.map(({ before }) => before.leaders)).toEqual([3, 0, 0]);
  expect(brokers.map(({ after }) => after.leaders)).toEqual([1, 1, 1]);
  expect([moves.length, bytes]).toEqual([2, 0]);
});

it("does not call a cluster balanced while its preferred leaders catch up", () => {
  const plan = planRebalance(layout([1]));
  expect(plan.moves).toEqual([]);
  expect(plan.warnings).toEqual([expect.stringMatching(/of 2 partitions is not in sync/)]);
  expect(whyNoMoves(plan)).not.toMatch(/balanced/);
});

it("refuses to decommission only the brokers that hold hidden replicas", () => {
  const hiding = { ...layout([]), partitions: [], hidingIds: [3] };
  expect(planDecommission(hiding, 3, false).refusals).toEqual([expect.stringMatching(/hidden/)]);
  expect(planDecommission(hiding, 2, false)).toMatchObject({ refusals: [], topicsHidden: true });
});
