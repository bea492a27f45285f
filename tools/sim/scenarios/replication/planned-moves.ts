/** A leader change that nothing forces loses no record that was acknowledged with acks=1. */
import type { BrokerId } from "../../../../src/core/model/ids.ts";
import { distanceOf } from "../../../../src/simulation/world/network/sim-links.ts";
import type { Scenario } from "../scenario.ts";
import { DEDICATED_CONTROLLER, type Script, scenario, TOPIC } from "../script/script.ts";
import type { Sent } from "../script/scripted-clients.ts";

const [CONTROLLER, A, B, C] = [1, 2, 3, 4];
const PLACE = { topic: TOPIC, partition: 0 };
const WRITES_COUNT = 40;

/** The replicas are far from each other, so the controller's news overtakes the leader's records. */
function separate(script: Script): void {
  script.setQuality([A, B, C], [A, B, C], distanceOf(200));
}

/** Writes to the present leader before, during and after `move`. */
async function expectNoLossIn(script: Script, next: BrokerId, move: () => unknown): Promise<void> {
  const to = script.leader;
  const producer = script.clients.producer();
  const sent: Sent[] = [];
  for (let index = 0; index < WRITES_COUNT || script.leader !== next; index++) {
    script.expect("the leadership moves while the writes go on", index < 10 * WRITES_COUNT);
    if (index === WRITES_COUNT / 2) move();
    sent.push(script.send(`m${index}`, { to, acks: 1, producer }));
    await script.wait(20);
  }
  await script.untilLeader(next);
  const values = await script.everything();
  const acknowledged = sent.filter(({ outcome }) => outcome === "acknowledged");
  script.expect("some were acknowledged", acknowledged.length > 0);
  const lost = acknowledged.map(({ value }) => value).filter((value) => !values.includes(value));
  script.expectEqual("what was acknowledged is read", lost, []);
}

async function leaveToStandIn(script: Script): Promise<void> {
  await script.stop(A);
  await script.untilLeader(B);
  script.start(A);
  await script.untilIsr(A, B, C);
}

function stop(script: Script, id: BrokerId): void {
  script.cluster.stop(script.broker(id), 10_000);
}

function reassign(script: Script, replicas: BrokerId[] | null): void {
  const request = { partitions: [{ ...PLACE, replicas }], allowReplicationFactorChange: true };
  script.clients.call(CONTROLLER, "reassign", (api) =>
    api.controller("reassign-partitions", request, 5_000),
  );
}

function electPreferred(script: Script): void {
  const election = { type: "preferred", partitions: [PLACE] } as const;
  script.clients.call(CONTROLLER, "elect", (api) =>
    api.controller("elect-leaders", election, 5_000),
  );
}

const shutdown = scenario(
  "acks-one-in-a-shutdown",
  "a leader shuts down under acks=1 writes: its followers get them before one is elected",
  DEDICATED_CONTROLLER,
  async (script) => {
    separate(script);
    await expectNoLossIn(script, B, () => stop(script, A));
    await script.until("it has stopped", () => script.broker(A).node.incarnation === undefined);
  },
);

const preferred = scenario(
  "acks-one-in-a-preferred-election",
  "the preferred replica takes over under acks=1 writes: the stand-in had waited for it",
  DEDICATED_CONTROLLER,
  async (script) => {
    await leaveToStandIn(script);
    separate(script);
    await expectNoLossIn(script, A, () => electPreferred(script));
  },
);

const reassignment = scenario(
  "acks-one-in-a-reassignment",
  "a reassignment removes the leader under acks=1 writes: it had waited for the ISR",
  { ...DEDICATED_CONTROLLER, replicas: [A, B] },
  async (script) => {
    separate(script);
    script.setQuality([A], [B], distanceOf(400));
    script.cut([A], [C]);
    reassign(script, [C, B]);
    await script.wait(100);
    await expectNoLossIn(script, C, () => script.join([A], [C]));
  },
);

const reassignmentWithLag = scenario(
  "acks-one-in-a-reassignment-to-a-member",
  "a reassignment hands over to a member that is behind: it ends once that one has the records",
  { ...DEDICATED_CONTROLLER, replicas: [A, B] },
  async (script) => {
    script.setQuality([A], [B], { ...distanceOf(1), bytesPerSecond: 20_000 });
    const sent = script.send("m".repeat(20_000), { acks: 1 });
    script.expectEqual("the write", await script.answer(sent), "acknowledged");
    reassign(script, [B, C]);
    await script.untilLeader(B);
    script.expectEqual("the next leader has the record", script.logEnd(B), 1);
  },
);

const reassignmentWithElection = scenario(
  "acks-one-in-a-reassignment-that-prefers-a-member",
  "an election follows a reassignment that keeps the leader: the elected member has the records",
  { ...DEDICATED_CONTROLLER, replicas: [A, B] },
  async (script) => {
    script.setQuality([A], [B], { ...distanceOf(1), bytesPerSecond: 20_000 });
    const sent = script.send("m".repeat(20_000), { acks: 1 });
    script.expectEqual("the write", await script.answer(sent), "acknowledged");
    reassign(script, [B, A, C]);
    await script.untilIsr(B, A, C);
    electPreferred(script);
    await script.untilLeader(B);
    script.expectEqual("the next leader has the record", script.logEnd(B), 1);
  },
);

const changedTarget = scenario(
  "acks-one-in-a-changed-reassignment",
  "a stuck reassignment gets a target that is in sync already: the leader had waited for the ISR",
  { ...DEDICATED_CONTROLLER, replicas: [A, B], minIsr: 1 },
  async (script) => {
    script.cut([A, B], [C]);
    reassign(script, [C, B]);
    await script.wait(100);
    script.setQuality([A], [B], distanceOf(200));
    await expectNoLossIn(script, B, () => reassign(script, [B]));
  },
);

const cancellation = scenario(
  "acks-one-in-a-cancelled-reassignment",
  "a reassignment is cancelled while a new replica leads: it had waited for the old ones",
  { ...DEDICATED_CONTROLLER, replicas: [A], minIsr: 1 },
  async (script) => {
    script.cut([A, B], [C]);
    reassign(script, [B, C]);
    await script.untilIsr(B, A);
    electPreferred(script);
    await script.untilLeader(B);
    script.setQuality([A], [B], distanceOf(200));
    await expectNoLossIn(script, A, () => reassign(script, null));
  },
);

const belowMinIsr = scenario(
  "acks-one-of-a-stand-in",
  "acks=1 needs no min.insync.replicas on a stand-in, and no follower on the preferred leader",
  { ...DEDICATED_CONTROLLER, minIsr: 3 },
  async (script) => {
    const write = (value: string): Promise<string> =>
      script.answer(script.send(value, { acks: 1, timeoutMs: 9_000 }));
    script.cut([A], [B, C]);
    script.expectEqual("alone", await write("m1"), "acknowledged");
    script.expectEqual("before the ISR shrinks", script.isr, "2,3,4");
    script.join([A], [B, C]);
    await leaveToStandIn(script);
    script.kill(C);
    script.expectEqual("without the dead follower", await write("m2"), "acknowledged");
    script.expectEqual("the preferred replica has it", script.logEnd(A), 2);
  },
);

const backlog = scenario(
  "acks-one-backlog-below-min-isr",
  "acks=1 writes go on above a frozen high watermark: a follower needs them to join the ISR",
  { ...DEDICATED_CONTROLLER, replicas: [A, B] },
  async (script) => {
    await script.stop(A);
    await script.untilLeader(B);
    const sent = script.send("m1", { acks: 1 });
    script.expectEqual("the write", await script.answer(sent), "acknowledged");
    script.start(A);
    await script.untilFetching(A);
    script.broker(A).node.disk.hang(1_500);
    await script.wait(1_000);
    script.expectEqual("it lacks the record and stays out", script.isr, `${B}`);
    await script.untilIsr(A, B);
  },
);

const distantJoiner = scenario(
  "acks-one-ahead-of-a-follower",
  "steady acks=1 writes stay ahead of a follower on a thin link: it joins an ISR that needs it",
  { ...DEDICATED_CONTROLLER, replicas: [A, B] },
  async (script) => {
    await script.stop(B);
    script.setQuality([A], [B], { ...distanceOf(1), bytesPerSecond: 100_000 });
    const producer = script.clients.producer();
    for (let index = 0; script.isr !== `${A},${B}`; index++) {
      script.expect("the follower joins within 4 s", index < 50);
      if (index === 10) script.start(B);
      script.send(String(index).padEnd(10_000), { acks: 1, producer, key: "k" });
      await script.wait(100);
    }
  },
);

const laggingMember = scenario(
  "acks-one-past-a-lagging-member",
  "an in-sync follower lags behind acks=1 writes: the preferred replica needs them all to join",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.stop(A);
    await script.untilLeader(B);
    script.setQuality([B], [A, C], { ...distanceOf(1), bytesPerSecond: 20_000 });
    const sent = script.send("m".repeat(20_000), { acks: 1 });
    script.expectEqual("the write", await script.answer(sent), "acknowledged");
    script.start(A);
    await script.untilIsr(A, B, C);
    script.expectEqual("it joined with the record", script.logEnd(A), 1);
    script.setQuality([B], [A, C], distanceOf(1));
  },
);

const withoutController = scenario(
  "acks-one-without-a-controller",
  "a stand-in's followers die with the controller: acks=1 goes on although the ISR cannot shrink",
  DEDICATED_CONTROLLER,
  async (script) => {
    await leaveToStandIn(script);
    script.kill(CONTROLLER, A, C);
    const sent = script.send("m1", { to: B, acks: 1, timeoutMs: 9_000 });
    script.expectEqual("the write", await script.answer(sent), "acknowledged");
  },
);

const distantFollowers = scenario(
  "acks-one-with-followers-far-behind",
  "in-sync followers are 8 s behind acks=1 writes: a shutdown with the default time waits for them",
  { ...DEDICATED_CONTROLLER, overrides: { controlledShutdownMaxMs: 30_000 } },
  async (script) => {
    for (const id of [B, C]) script.broker(id).node.disk.hang(8_000);
    const sent = script.send("m1", { acks: 1 });
    script.expectEqual("the write", await script.answer(sent), "acknowledged");
    script.cluster.stop(script.broker(A), 30_000);
    await script.until("it has stopped", () => script.broker(A).node.incarnation === undefined);
    script.expectEqual("warnings", script.said(/acks=1 may be lost/), []);
    script.expectEqual("what is read", await script.everything(), ["m1"]);
  },
);

const inherited = scenario(
  "acks-one-of-the-last-leader",
  "a new leader shuts down before any write: a follower first gets what the last one acknowledged",
  DEDICATED_CONTROLLER,
  async (script) => {
    script.cut([A], [C]);
    const sent = script.send("m1", { acks: 1 });
    script.expectEqual("the write", await script.answer(sent), "acknowledged");
    await script.until("one follower has it", () => script.logEnd(B) === 1);
    script.setQuality([B], [C], distanceOf(200));
    script.kill(A);
    script.join([A], [C]);
    await script.untilLeader(B);
    await script.stop(B);
    script.expectEqual("the next leader has it", script.logEnd(C), 1);
    script.start(A, B);
  },
);

const eligibleFollower = scenario(
  "acks-one-with-an-eligible-follower",
  "a leader shuts down while its only follower, in the ELR, catches up: it waits for that one",
  { ...DEDICATED_CONTROLLER, replicas: [A, B] },
  async (script) => {
    await script.stop(B);
    const sent = script.send("m".repeat(20_000), { acks: 1 });
    script.expectEqual("the write", await script.answer(sent), "acknowledged");
    script.setQuality([A], [B], { ...distanceOf(1), bytesPerSecond: 20_000 });
    script.start(B);
    await script.untilFetching(B);
    await script.wait(600);
    script.expectEqual("it is only eligible", [script.isr, script.elr], [`${A}`, `${B}`]);
    await script.stop(A);
    script.expectEqual("the next leader has the record", script.logEnd(B), 1);
    script.setQuality([A], [B], distanceOf(1));
    script.start(A);
  },
);

const laggingFollowers = scenario(
  "acks-one-with-lagging-followers",
  "followers that lag delay a shutdown for half of its time at most, and the broker warns of the loss",
  DEDICATED_CONTROLLER,
  async (script) => {
    script.setQuality([A], [B, C], { ...distanceOf(1), bytesPerSecond: 2_000 });
    const sent = script.send("m".repeat(20_000), { acks: 1 });
    script.expectEqual("the write", await script.answer(sent), "acknowledged");
    await script.stop(A);
    script.expectEqual("warnings", script.said(/acks=1 may be lost/).length, 1);
    script.expectEqual("the leaders were moved", script.said(/leaders were moved/).length, 1);
    script.setQuality([A], [B, C], distanceOf(1));
  },
);

export const PLANNED_MOVE_SCENARIOS: readonly Scenario[] = [
  shutdown,
  preferred,
  reassignment,
  reassignmentWithLag,
  reassignmentWithElection,
  changedTarget,
  cancellation,
  belowMinIsr,
  backlog,
  distantJoiner,
  laggingMember,
  withoutController,
  distantFollowers,
  inherited,
  eligibleFollower,
  laggingFollowers,
];
