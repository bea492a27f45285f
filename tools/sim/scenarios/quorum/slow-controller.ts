/** The controller's role leaves a slow voter, and stays away from it. */
import type { BrokerId } from "../../../../src/core/model/ids.ts";
import { beginLasting } from "../../faults/lasting-faults.ts";
import { type Script, type ScriptShape, scenario } from "../script/script.ts";
import { block } from "./failed-links.ts";

const THREE = { brokers: 3, voters: 3, replicas: [1, 2, 3] };
const FOUR = { brokers: 4, voters: 3, replicas: [1, 2, 3, 4] };
const SIX = { brokers: 6, dedicatedControllers: true, replicas: [4, 5, 6] };

/** Sends twice a second for `durationMs`, or until `isDone`, and returns whether it is. */
async function sendUntil(script: Script, durationMs: number, isDone: () => boolean) {
  const producer = script.clients.producer();
  for (const endMs = script.world.nowMs + durationMs; script.world.nowMs < endMs && !isDone();) {
    script.send(`at ${script.world.nowMs}`, { producer });
    await script.wait(500);
  }
  return isDone();
}

/** The voters that have become the active controller, in order. */
function controllers(script: Script): string[] {
  return script.said(/^became the active controller/).map(({ node }) => node);
}

async function expectReplaced(script: Script, on: BrokerId, withinMs: number): Promise<void> {
  const isReplaced = () => controllers(script).at(-1) !== script.cluster.nodeOf(on);
  script.expect("another voter is elected", await sendUntil(script, withinMs, isReplaced));
}

async function expectNoElection(script: Script, forMs: number): Promise<void> {
  const before = controllers(script);
  await sendUntil(script, forMs, () => false);
  script.expectEqual("the controllers", controllers(script), before);
}

function thinLink(name: string, title: string, shape: ScriptShape, bytesPerSecond: number) {
  return scenario(name, title, shape, async (script) => {
    const on = script.controller;
    const heal = beginLasting(script.cluster, { kind: "bandwidth", on, bytesPerSecond });
    await expectReplaced(script, on, 40_000);
    const isOut = () => !script.partition.isr.includes(on);
    script.expect("it leaves the ISR", await sendUntil(script, 40_000, isOut));
    await expectNoElection(script, 60_000);
    heal();
  });
}

const neededController = scenario(
  "controller-on-a-thin-link-stays-if-needed",
  "the controller is set aside and commits slowly, but a voter is dead: nobody could replace it",
  FOUR,
  async (script) => {
    const on = script.controller;
    const dead = on === 1 ? 2 : 1;
    await script.stop(dead);
    const heal = beginLasting(script.cluster, { kind: "bandwidth", on, bytesPerSecond: 3_000 });
    const isLost = await sendUntil(script, 120_000, () => script.controller !== on);
    script.expect("its late messages leave it the controller", !isLost);
    script.expect("it is set aside", script.said(/^setting a broker aside/).length > 0);
    heal();
    script.start(dead);
  },
);

const slowDisk = scenario(
  "slow-controller-is-replaced-with-its-verdict",
  "the controller's syncs take 150 ms: another voter takes over, and has it set aside from the start",
  THREE,
  async (script) => {
    const on = script.controller;
    // The followers then reach their verdicts at different times, so each hears the leader when the other asks.
    await script.stop(3);
    await script.wait(1_300);
    script.start(3);
    await script.untilAtRest();
    const heal = beginLasting(script.cluster, { kind: "slow-disk", on, syncMs: 150 });
    await expectReplaced(script, on, 30_000);
    const isOut = () => script.leader !== on && !script.partition.isr.includes(on);
    script.expect("it gives up its partition", await sendUntil(script, 3_000, isOut));
    await expectNoElection(script, 30_000);
    heal();
  },
);

const evidenceSurvives = scenario(
  "failover-keeps-the-slow-rounds",
  "the controller dies just before it would set a broker aside: the next one does so in time",
  SIX,
  async (script) => {
    const heal = beginLasting(script.cluster, { kind: "slow-disk", on: 6, syncMs: 150 });
    const isOut = () => !script.partition.isr.includes(6);
    script.expect("it is tolerated at first", !(await sendUntil(script, 14_000, isOut)));
    const { controller } = script;
    script.kill(controller);
    script.expect("it leaves the ISR", await sendUntil(script, 13_000, isOut));
    heal();
    script.start(controller);
  },
);

const dedicatedController = scenario(
  "late-dedicated-controller-is-replaced",
  "no broker times a controller without partitions: its round trips to the other voters show its thin link",
  SIX,
  async (script) => {
    const on = script.controller;
    const heal = beginLasting(script.cluster, { kind: "bandwidth", on, bytesPerSecond: 2_500 });
    await expectReplaced(script, on, 25_000);
    await expectNoElection(script, 40_000);
    heal();
  },
);

const roleStaysAway = scenario(
  "role-stays-away-from-a-slow-voter",
  "a voter is set aside, and only it can be reached by all: the controller does not hand over to it",
  { brokers: 4, voters: 3, replicas: [1, 2, 3] },
  async (script) => {
    const heals = [beginLasting(script.cluster, { kind: "slow-disk", on: 3, syncMs: 150 })];
    script.expectEqual("broker 1 is the controller", script.controller, 1);
    const isOut = () => !script.partition.isr.includes(3);
    script.expect("it is set aside", await sendUntil(script, 30_000, isOut));
    heals.push(block(script, [4], [1, 2], "refused"));
    await expectNoElection(script, 20_000);
    for (const heal of heals) heal();
  },
);

const requestsPass = scenario(
  "heartbeats-leave-room-for-requests",
  "a voter's link is too thin for all its heartbeats: its requests still get an answer, also a minute later",
  FOUR,
  async (script) => {
    const on = script.controller === 1 ? 2 : 1;
    const heal = beginLasting(script.cluster, { kind: "bandwidth", on, bytesPerSecond: 2_000 });
    await sendUntil(script, 60_000, () => false);
    const asked = script.clients.call(on, "describe the quorum", (api) => api.describeQuorum());
    await script.until("the controller answers", () => asked.value !== undefined, 8_000);
    heal();
  },
);

export const SLOW_CONTROLLERS = [
  thinLink(
    "controller-on-a-thin-link-is-replaced",
    "the controller's link is so thin that its commits take seconds: the others elect another, for good",
    THREE,
    4_000,
  ),
  thinLink(
    "late-appends-hold-off-no-election",
    "the controller's messages queue up on its link: its followers elect another all the same",
    FOUR,
    3_400,
  ),
  neededController,
  slowDisk,
  evidenceSurvives,
  dedicatedController,
  roleStaysAway,
  requestsPass,
];
