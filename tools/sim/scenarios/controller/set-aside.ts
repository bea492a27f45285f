/** One broker is slow or unreachable, and the other two do the work. */
import type { BrokerId } from "../../../../src/core/model/ids.ts";
import { distanceOf } from "../../../../src/simulation/world/network/sim-links.ts";
import { beginLasting } from "../../faults/lasting-faults.ts";
import type { Scenario } from "../scenario.ts";
import {
  DEDICATED_CONTROLLER,
  LEADER_ACKS,
  type Script,
  scenario,
  TOPIC,
} from "../script/script.ts";

const [A, B, C] = [2, 3, 4];
const BALANCING = { autoLeaderRebalanceEnable: true, leaderImbalanceCheckIntervalMs: 1_000 };

/** Writes about twice a second for `durationMs`, or until `isDone`. Returns the slowest write. */
async function write(script: Script, durationMs: number, isDone = () => false): Promise<number> {
  const { world } = script;
  const producer = script.clients.producer();
  let slowestMs = 0;
  for (const endMs = world.nowMs + durationMs; world.nowMs < endMs && !isDone();) {
    const sentMs = world.nowMs;
    await script.deliver(script.clients.prepare(`at ${sentMs}`, { producer }));
    slowestMs = Math.max(slowestMs, world.nowMs - sentMs);
    await script.wait(400);
  }
  return slowestMs;
}

async function expectSetAside(script: Script, id: BrokerId): Promise<void> {
  const isOut = (): boolean =>
    script.said(/^setting a broker aside/).length > 0 && !script.partition.isr.includes(id);
  await write(script, 45_000, isOut);
  script.expect(`broker ${id} is set aside`, isOut());
  await expectCalm(script);
}

async function expectCalm(script: Script): Promise<void> {
  await script.wait(1_000);
  const before = script.partition;
  script.expect("writes are quick", (await write(script, 6_000)) < 80);
  script.expectEqual("nothing moves", script.partition, before);
}

const slowLeader = scenario(
  "slow-disk-is-set-aside",
  "a leader's syncs take 100 ms: it is set aside, steps in for a dead broker, and returns when well",
  { ...DEDICATED_CONTROLLER, overrides: BALANCING },
  async (script) => {
    const heal = beginLasting(script.cluster, { kind: "slow-disk", on: A, syncMs: 100 });
    await expectSetAside(script, A);
    script.kill(B);
    script.expect("it is used again at once", (await write(script, 4_000)) < 4_000);
    script.expectEqual("as a follower", [script.leader, script.isr], [C, `${A},${C}`]);
    script.start(B);
    await script.untilIsr(B, C);
    script.kill(1);
    script.start(1);
    // Neither a new controller nor a time without writes brings it back.
    await script.wait(27_000);
    await expectCalm(script);
    heal();
    await script.untilLeader(A, 30_000);
  },
);

const laggingMember = scenario(
  "set-aside-follower-replaces-a-lagging-one",
  "the only in-sync follower lags behind acks=1 writes: the one that is set aside takes its place",
  { ...DEDICATED_CONTROLLER, configs: LEADER_ACKS },
  async (script) => {
    const heal = beginLasting(script.cluster, { kind: "slow-disk", on: C, syncMs: 150 });
    await expectSetAside(script, C);
    script.setQuality([A], [B], { ...distanceOf(1), bytesPerSecond: 2_000 });
    const producer = script.clients.producer();
    for (let index = 0; script.isr !== `${A},${C}`; index++) {
      script.expect("it is replaced within 40 s", index < 200);
      script.send(String(index).padEnd(1_000), { acks: 1, producer, key: "k" });
      await script.wait(200);
    }
    script.setQuality([A], [B], distanceOf(1));
    heal();
  },
);

const reassignment = scenario(
  "reassignment-passes-over-a-broker-set-aside",
  "a job's target begins with a broker that is set aside: that one joins the ISR, and never leads",
  DEDICATED_CONTROLLER,
  async (script) => {
    const heal = beginLasting(script.cluster, { kind: "slow-disk", on: C, syncMs: 150 });
    await expectSetAside(script, C);
    const { leaderEpoch } = script.partition;
    const place = { topic: TOPIC, partition: 0 };
    const moves = [{ ...place, from: [A, B, C], to: [C, B], bytes: 0 }];
    const limits = { throttleBytesPerSecond: null, maxMovesPerBroker: 1 };
    const job = { id: "job", kind: "reassign", brokerId: null, moves, ...limits } as const;
    script.clients.call(B, "start", (api) => api.controller("start-reassignment", job, 5_000));
    await script.until("the job ends", () => script.image.reassignmentJob?.state === "completed");
    const election = { type: "preferred", partitions: [place] } as const;
    script.clients.call(B, "elect", (api) => api.controller("elect-leaders", election, 5_000));
    await script.wait(2_000);
    const elected = [script.leader, script.partition.leaderEpoch];
    script.expectEqual("the only election", elected, [B, leaderEpoch + 1]);
    heal();
  },
);

const rareHeartbeats = scenario(
  "rare-heartbeats-are-no-silence",
  "a slow broker sends far fewer heartbeats than the controller would: it still returns when well",
  {
    ...DEDICATED_CONTROLLER,
    overrides: BALANCING,
    overridesOf: { 1: { heartbeatIntervalMs: 80 }, [A]: { heartbeatIntervalMs: 500 } },
  },
  async (script) => {
    const heal = beginLasting(script.cluster, { kind: "slow-disk", on: A, syncMs: 100 });
    await expectSetAside(script, A);
    heal();
    await script.untilLeader(A, 40_000);
  },
);

const tooRareHeartbeats = scenario(
  "too-rare-heartbeats-are-named",
  "one broker's heartbeat interval fits only its own session timeout: the controller names it",
  {
    ...DEDICATED_CONTROLLER,
    overridesOf: { [A]: { heartbeatIntervalMs: 1_100, sessionTimeoutMs: 9_000 } },
  },
  async (script) => {
    await script.untilIsr(A, B, C);
    const named = script.said(/heartbeats are too rare/).map(({ fields }) => fields?.broker);
    script.expectEqual("the brokers that it names", named, [A]);
  },
);

const pausingController = scenario(
  "pausing-controller-is-set-aside",
  "the controller, which also leads, pauses for 400 ms every 1.5 s: it sets itself aside",
  { voters: 1 },
  async (script) => {
    const heal = beginLasting(script.cluster, {
      kind: "pauses",
      on: 1,
      pauseMs: 400,
      runMs: 1_100,
    });
    await expectSetAside(script, 1);
    // Without a third broker, the pings cannot be compared.
    script.kill(3);
    await script.wait(30_000);
    script.expectEqual("returns", script.said(/^taking a broker back/).length, 0);
    heal();
  },
);

const fencedAgainAndAgain = scenario(
  "often-fenced-broker-is-set-aside",
  "a follower is fenced for a pause every 7 s: it stops rejoining the ISR in between",
  DEDICATED_CONTROLLER,
  async (script) => {
    const heal = beginLasting(script.cluster, {
      kind: "pauses",
      on: C,
      pauseMs: 3_000,
      runMs: 4_000,
    });
    await expectSetAside(script, C);
    heal();
  },
);

const fencedJustSo = scenario(
  "briefly-fenced-broker-is-set-aside",
  "a follower's pauses just exceed the session timeout, so its peers never get to time it: it is set aside",
  DEDICATED_CONTROLLER,
  async (script) => {
    const fault = { kind: "pauses", on: C, pauseMs: 2_600, runMs: 150 } as const;
    const heal = beginLasting(script.cluster, fault);
    const reasons = () =>
      script.said(/^setting a broker aside/).map(({ fields }) => fields?.reason);
    await write(script, 30_000, () => reasons().length > 0);
    script.expectEqual("the reasons", reasons(), ["it keeps being fenced"]);
    heal();
  },
);

const unreachableLeader = scenario(
  "unreachable-leader-hands-over",
  "nobody can connect to the leader: the follower with every record takes over, and keeps the lead",
  { ...DEDICATED_CONTROLLER, overrides: BALANCING },
  async (script) => {
    const block = (from: BrokerId) =>
      beginLasting(script.cluster, {
        kind: "link",
        links: [[from, A]],
        what: "connections",
        how: "refused",
      });
    const isReady = (): boolean => script.broker(A).running?.api.health().ready === true;
    const heals = [block(B)];
    await script.wait(300);
    script.send("not on B");
    await script.wait(700);
    heals.push(block(C));
    await script.untilLeader(C, 15_000);
    await script.untilIsr(A, B, C);
    await expectCalm(script);
    script.expect("it is not ready", !isReady());
    for (const heal of heals) heal();
    await script.until("it is ready again", isReady);
  },
);

const onlyReplicationFails = scenario(
  "failed-link-outlasts-its-partitions",
  "only the followers' connections to a leader fail: it stays set aside although nobody fetches from it any more",
  { ...DEDICATED_CONTROLLER, overrides: BALANCING },
  async (script) => {
    const links = [B, C].map((from) => [from, A] as const);
    const fault = { kind: "link", links, what: "new connections", how: "refused" } as const;
    await write(script, 2_000);
    const heal = beginLasting(script.cluster, fault);
    await script.until("another broker leads", () => script.leader !== A, 15_000);
    await script.wait(40_000);
    script.expectEqual("returns", script.said(/^taking a broker back/).length, 0);
    heal();
    await script.untilLeader(A, 30_000);
  },
);

const neededWhileStuck = scenario(
  "needed-broker-is-not-fenced",
  "a disk hangs for 4 s just when its broker has to step in for a dead one: the broker stays unfenced",
  DEDICATED_CONTROLLER,
  async (script) => {
    const heal = beginLasting(script.cluster, { kind: "slow-disk", on: C, syncMs: 100 });
    await expectSetAside(script, C);
    script.broker(C).node.disk.hang(4_000);
    await script.produce("not on C");
    script.kill(B);
    await script.untilIsr(A, C);
    script.expectEqual("the fenced brokers", script.fenced, [B]);
    heal();
  },
);

const secondBrokerStops = scenario(
  "stopping-voter-awaits-stand-in",
  "the controller stops while a broker is set aside: it stays until that broker has joined the ISR",
  {},
  async (script) => {
    const heal = beginLasting(script.cluster, { kind: "slow-disk", on: 3, syncMs: 300 });
    await expectSetAside(script, 3);
    await script.stop(1);
    script.expectEqual("the ISR", script.isr, "2,3");
    heal();
  },
);

const nothingToTruncate = scenario(
  "stand-in-has-nothing-to-truncate",
  "the leader dies with a record that the other in-sync replica lacks: the slow broker lacks it too",
  DEDICATED_CONTROLLER,
  async (script) => {
    const heal = beginLasting(script.cluster, { kind: "slow-disk", on: C, syncMs: 100 });
    await expectSetAside(script, C);
    await script.until("it has the committed records", () => script.logEnd(C) === script.logEnd(A));
    script.cut([A], [B]);
    script.send("not on B");
    await script.wait(500);
    script.kill(A);
    await script.untilIsr(B, C);
    script.expectEqual("truncations", script.said(/^truncating the log/).length, 0);
    script.join([A], [B]);
    heal();
  },
);

const readiness = scenario(
  "cut-off-broker-is-not-ready",
  "a broker that cannot learn of its fencing is not ready, but brokers that only lack a quorum are",
  DEDICATED_CONTROLLER,
  async (script) => {
    const ready = (): string =>
      [A, B, C].filter((id) => script.broker(id).running?.api.health().ready).join();
    script.cut([A], [1, B, C]);
    await script.until("the isolated broker is not ready", () => ready() === `${B},${C}`);
    script.join([A], [1, B, C]);
    await script.untilAtRest();
    script.broker(C).node.disk.hang(8_000);
    await script.produce("m1");
    await script.until("the hung broker is not ready", () => ready() === `${A},${B}`, 4_000);
    await script.untilAtRest();
    script.kill(1, A);
    await script.wait(6_000);
    script.expectEqual("ready without a quorum", ready(), `${B},${C}`);
  },
);

export const SET_ASIDE_SCENARIOS: readonly Scenario[] = [
  slowLeader,
  laggingMember,
  reassignment,
  rareHeartbeats,
  tooRareHeartbeats,
  pausingController,
  fencedAgainAndAgain,
  fencedJustSo,
  unreachableLeader,
  onlyReplicationFails,
  neededWhileStuck,
  secondBrokerStops,
  nothingToTruncate,
  readiness,
];
