/** Placement is compared with a search of all possible replica sets, not with its own rule. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { checkPlan } from "../../../../src/client/admin/core/check-plan.ts";
import { planDecommission, planRebalance } from "../../../../src/client/admin/core/planner.ts";
import { withRoom } from "../../../../src/core/placement/disk-room.ts";
import { Load } from "../../../../src/core/placement/load.ts";
import {
  type PlacementRequest,
  placeReplicas,
} from "../../../../src/core/placement/new-replicas.ts";
import { type PlacedBroker, Topology } from "../../../../src/core/placement/spread.ts";

type Ids = readonly number[];
const RUNS = { seed: 76, numRuns: 300 };
const GIB = 2 ** 30;

/** Broker 21 is the first broker of the second machine. */
function machines(...sizes: Ids): PlacedBroker[] {
  return sizes.flatMap((length, machine) =>
    Array.from({ length }, (_, index) => ({
      id: 10 * machine + index + 11,
      rack: null,
      machine: `m${machine}`,
      live: true,
    })),
  );
}

function place(brokers: readonly PlacedBroker[], request: Partial<PlacementRequest>) {
  const defaults = { partitionsCount: 7, replicationFactor: 3, minIsr: 2, seed: 5 };
  return placeReplicas({ brokers, clusterLoad: new Load(), ...defaults, ...request });
}

function layoutOf(brokers: readonly PlacedBroker[], placed: readonly Ids[], freeGib = 90) {
  return {
    brokers: withRoom(brokers, (id) => [
      { totalBytes: 100 * GIB, usableBytes: freeGib * GIB + id },
    ]),
    voters: [],
    partitions: placed.map((replicas, partition) => ({
      topic: "t",
      partition,
      replicas,
      sizeBytes: GIB,
      hasLeader: true,
      moving: false,
    })),
  };
}

function gap(brokers: readonly PlacedBroker[], ids: readonly unknown[]): number {
  const counts = brokers.map(({ id }) => ids.filter((each) => each === id).length);
  return Math.max(...counts) - Math.min(...counts);
}

function subsets(brokers: readonly PlacedBroker[], size: number): Ids[] {
  if (size === 0) return [[]];
  return brokers.flatMap(({ id }, index) =>
    subsets(brokers.slice(index + 1), size - 1).map((rest) => [id, ...rest]),
  );
}

/** The tens are the racks that hold a replica, and the ones are the machines. */
function domains(brokers: readonly PlacedBroker[], ids: Ids): number {
  const used = brokers.filter(({ id }) => ids.includes(id));
  return (
    10 * new Set(used.map(({ rack }) => rack)).size +
    new Set(used.map(({ rack, machine }) => `${rack}${machine}`)).size
  );
}

const best = (brokers: readonly PlacedBroker[], sets: readonly Ids[]) =>
  Math.max(...sets.map((ids) => domains(brokers, ids)));

const clusters = (live: fc.Arbitrary<boolean>) =>
  fc
    .array(
      fc.record({
        rack: fc.constantFrom("a", "b", "c", null),
        machine: fc.constantFrom("x", "y"),
        live,
      }),
      { minLength: 1, maxLength: 9 },
    )
    .map((drawn) => drawn.map((each, id) => ({ ...each, id })));
const factors = fc.integer({ min: 1, max: 5 });

describe("new partitions", () => {
  it("are writable, and on as many racks and machines as any writable choice", async () => {
    const property = fc.property(
      clusters(fc.boolean()),
      factors,
      factors,
      fc.nat(),
      (brokers, wanted, minIsr, seed) => {
        fc.pre(brokers.some(({ live }) => live));
        const request = { replicationFactor: Math.min(wanted, brokers.length), minIsr, seed };
        const liveIn = (ids: Ids) => ids.filter((id) => brokers[id]?.live).length;
        const all = subsets(brokers, request.replicationFactor);
        const needed = Math.min(minIsr, Math.max(...all.map(liveIn)));
        const most = best(
          brokers,
          all.filter((ids) => liveIn(ids) >= needed),
        );
        const placed = place(brokers, request);
        expect(place(brokers, request)).toEqual(placed);
        for (const ids of placed) {
          expect([new Set(ids).size, domains(brokers, ids), liveIn(ids.slice(0, 1))]).toEqual([
            request.replicationFactor,
            most,
            1,
          ]);
          expect(liveIn(ids)).toBeGreaterThanOrEqual(needed);
        }
      },
    );
    await fc.assert(property, RUNS);
  });

  it("avoid a broker that is down if the spread allows", () => {
    const brokers = machines(2, 2, 2).map((each) => ({ ...each, live: each.id !== 11 }));
    expect(place(brokers, {}).flat()).not.toContain(11);
  });

  it("spread leaders and replicas evenly, and the load of a dead leader over the others", () => {
    const brokers = machines(1, 1, 1, 1);
    const placed = place(brokers, { partitionsCount: 24 });
    expect(
      gap(
        brokers,
        placed.map(([leader]) => leader),
      ),
    ).toBe(0);
    expect(gap(brokers, placed.flat())).toBeLessThanOrEqual(1);
    expect(new Set(placed.map((ids) => ids.slice(0, 2).join())).size).toBe(12);
  });

  it.each([1, 2, 3, 50])(
    "are even and aligned over 24 topics of %i partitions",
    (partitionsCount) => {
      const [brokers, clusterLoad] = [machines(4, 4, 4), new Load()];
      const all: Ids[] = [];
      for (let seed = 0; seed < 24; seed++) {
        for (const ids of place(brokers, { partitionsCount, clusterLoad, seed })) {
          clusterLoad.count(ids);
          all.push(ids);
        }
      }
      expect([
        gap(brokers, all.flat()),
        gap(
          brokers,
          all.map(([leader]) => leader),
        ),
      ]).toEqual([0, 0]);
      expect(all.filter((ids) => new Set(ids.map((id) => id % 10)).size > 1)).toEqual([]);
    },
  );

  it("do not all go to an empty broker", () => {
    const [brokers, clusterLoad] = [machines(1, 1, 1, 1), new Load()];
    for (let index = 0; index < 100; index++) clusterLoad.count([11, 21, 31]);
    expect(
      gap(brokers, place(brokers, { partitionsCount: 12, clusterLoad }).flat()),
    ).toBeLessThanOrEqual(2);
  });
});

describe("existing partitions", () => {
  it("are reported if they could be spread better, and a rebalance ends that", async () => {
    const property = fc.property(
      clusters(fc.constant(true)),
      factors,
      fc.nat(),
      (brokers, wanted, pick) => {
        const all = subsets(brokers, Math.min(wanted, brokers.length));
        const from = all[pick % all.length]!;
        const topology = new Topology(brokers);
        const isNarrow = domains(brokers, from) < best(brokers, all);
        // Four replicas can also be uneven on the same racks and machines.
        if (isNarrow || from.length < 4) expect(topology.isBadlySpread(from)).toBe(isNarrow);
        const { moves, refusals, warnings } = planRebalance(layoutOf(brokers, [from, from]));
        expect([...refusals, ...warnings]).toEqual([]);
        for (const to of [moves[0]?.to ?? from, moves[1]?.to ?? from]) {
          expect([domains(brokers, to), topology.isBadlySpread(to)]).toEqual([
            best(brokers, all),
            false,
          ]);
        }
      },
    );
    await fc.assert(property, RUNS);
  });

  it("keep their machines in a decommission, or the plan warns", () => {
    const layout = layoutOf(machines(2, 2, 1), [[11, 21, 31]]);
    expect(planDecommission(layout, 21, false).moves[0]?.to).toEqual([11, 22, 31]);
    expect(planDecommission(layout, 31, false).warnings).toEqual([
      expect.stringContaining("share a rack or a machine"),
    ]);
  });

  it("count the room of a disk once for all brokers on it", () => {
    const layout = layoutOf(machines(1, 2), Array(9).fill([11]), 6);
    expect(planRebalance(layout)).toMatchObject({ bytes: GIB, refusals: [] });
    const assignments = [21, 22].map((id, partition) => ({
      topic: "t",
      partition,
      replicas: [id],
    }));
    const request = { kind: "reassign", brokerId: null, allowFewerRacks: false } as const;
    expect(checkPlan(layout, request, assignments).refusals).toEqual([
      expect.stringContaining("Brokers 21, 22 would receive 2048 MiB"),
    ]);
  });
});
