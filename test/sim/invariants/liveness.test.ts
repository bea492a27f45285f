import { expect, test } from "vitest";
import { Nemesis } from "../../../tools/sim/faults/nemesis.ts";
import type { FaultPlan } from "../../../tools/sim/faults/plan.ts";
import { Liveness } from "../../../tools/sim/final-steps/liveness.ts";
import { Fixture, raftNode } from "../../../tools/sim/invariants/fixture.ts";
import { noFencingAfterStall } from "../../../tools/sim/invariants/liveness/l11-stalled-controller.ts";

const plan: FaultPlan = {
  durationMs: 0,
  faults: [],
  heal: { mode: "core", draw: 0, rest: "hung" },
};

async function started(): Promise<Fixture> {
  const fixture = new Fixture(() => ({}));
  await fixture.start();
  await fixture.cluster3();
  await fixture.status(1, { role: "leader", term: 1 });
  return fixture;
}

/** Brokers 1 and 2 are the healed core. Returns the invariant that fails. */
async function judgeCore(prepare: (fixture: Fixture) => void): Promise<string | undefined> {
  const fixture = await started();
  const { cluster } = fixture;
  const liveness = new Liveness(new Nemesis({ cluster, plan, minIsr: 2 }).stage);
  prepare(fixture);
  return liveness.expectCoreLive(cluster.brokers.slice(0, 2), plan).then(
    () => undefined,
    (thrown: Error) => thrown.message,
  );
}

/** Broker 3 leads term 2 for 100 ms, and then broker 1 leads term 3. */
function electTwice(fixture: Fixture): void {
  for (const [id, term] of [
    [3, 2],
    [1, 3],
  ] as const) {
    fixture.world.schedule(100 * term, "an election", () => {
      const message = {
        type: "append-request",
        term,
        from: raftNode(id),
        to: raftNode(2),
        entries: [],
      };
      const from = fixture.process(id);
      fixture.cluster.network.sent({ from, to: "broker-2", channel: "raft", message, stream: {} });
    });
  }
}

test("L1: a later term needs a leader only if a member of the core knows it", async () => {
  expect(await judgeCore((fixture) => fixture.setStatus(2, { term: 2 }))).toMatch(/^L1 /);
  expect(await judgeCore((fixture) => fixture.setStatus(3, { term: 2 }))).toBeUndefined();
});

test("L9: a second election may follow the leader's death, or a term from the time of faults", async () => {
  expect(await judgeCore(electTwice)).toMatch(/^L9 /);
  const dies = (fixture: Fixture): void => {
    electTwice(fixture);
    fixture.world.schedule(250, "a crash", () => fixture.crash(3));
  };
  expect(await judgeCore(dies)).toBeUndefined();
  const wasAhead = (fixture: Fixture): void => {
    electTwice(fixture);
    fixture.setStatus(3, { term: 3 });
  };
  expect(await judgeCore(wasAhead)).toBeUndefined();
});

test("L9: a leader that is no longer among the wanted voters hands over at once", async () => {
  const withVoters = (ids: number[]) =>
    judgeCore((fixture) => {
      electTwice(fixture);
      const image = { ...fixture.cluster.newestImage(), voters: { ids, outdatedLists: [] } };
      fixture.cluster.newestImage = () => image;
    });
  expect(await withVoters([1, 2, 3])).toMatch(/^L9 /);
  expect(await withVoters([1, 2])).toBeUndefined();
});

test("L11: an unread heartbeat counts only if the fenced process sent it", async () => {
  const fenceBefore = async (incarnationId: string): Promise<string | undefined> => {
    const fixture = await started();
    const { cluster, world } = fixture;
    const { node } = cluster.broker(1);
    cluster.watch([noFencingAfterStall(cluster)]);
    const message = { type: "heartbeat", brokerId: 2, incarnationId };
    const heartbeat = { channel: "controller", message, stream: {} } as const;
    cluster.network.sent({ from: fixture.process(2), to: node.name, ...heartbeat });
    await world.runFor(3_000);
    node.resumedMs = world.nowMs;
    const fields = { broker: 2, reason: "no heartbeat within the session timeout" };
    node.onLog({
      atMs: world.nowMs,
      node: node.name,
      level: "warn",
      message: "fencing a broker",
      fields,
    });
    cluster.network.delivered({ from: "broker-2", to: fixture.process(1), ...heartbeat });
    return fixture.broken;
  };
  expect(await fenceBefore("life-2")).toMatch(/^L11 /);
  expect(await fenceBefore("the next process")).toBeUndefined();
});
