/** No leader change loses a record that was acknowledged with acks=1, unless its topic has opted out. */
import type { BrokerId } from "../../../../src/core/model/ids.ts";
import { distanceOf } from "../../../../src/simulation/world/network/sim-links.ts";
import type { Scenario } from "../scenario.ts";
import {
  DEDICATED_CONTROLLER,
  LEADER_ACKS,
  type Script,
  scenario,
  TOPIC,
} from "../script/script.ts";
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
    if (index === WRITES_COUNT / 2) await move();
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
  "a leader shuts down under acks=1 writes",
  DEDICATED_CONTROLLER,
  async (script) => {
    separate(script);
    await expectNoLossIn(script, B, () => stop(script, A));
    await script.until("it has stopped", () => script.broker(A).node.incarnation === undefined);
  },
);

const preferred = scenario(
  "acks-one-in-a-preferred-election",
  "the preferred replica takes over under acks=1 writes",
  DEDICATED_CONTROLLER,
  async (script) => {
    await leaveToStandIn(script);
    separate(script);
    await expectNoLossIn(script, A, () => electPreferred(script));
  },
);

const reassignment = scenario(
  "acks-one-in-a-reassignment",
  "a reassignment removes the leader under acks=1 writes",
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

const reorder = scenario(
  "acks-one-in-a-rebalance",
  "the replicas are reordered and the new first one is elected at once, under acks=1 writes",
  DEDICATED_CONTROLLER,
  async (script) => {
    separate(script);
    await expectNoLossIn(script, B, async () => {
      reassign(script, [B, A, C]);
      await script.until("the order has changed", () => script.partition.replicas[0] === B);
      electPreferred(script);
    });
  },
);

const crash = scenario(
  "acks-one-in-a-crash",
  "a leader dies under acks=1 writes, before its distant followers have the last ones",
  DEDICATED_CONTROLLER,
  async (script) => {
    separate(script);
    await expectNoLossIn(script, B, () => script.losePower(A));
    script.start(A);
  },
);

const changedTarget = scenario(
  "acks-one-in-a-changed-reassignment",
  "a stuck reassignment gets a target that is in sync already",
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
  "a reassignment is cancelled while a new replica leads",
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
  "acks-one-below-min-isr",
  "a leader that has outlived its followers refuses acks=1, and says how to allow it",
  DEDICATED_CONTROLLER,
  async (script) => {
    script.kill(B, C);
    await script.untilIsr(A);
    const sent = script.send("m1", { acks: 1 });
    script.expectEqual("the write", await script.answer(sent), "NOT_ENOUGH_REPLICAS");
    script.expect("the error names the setting", sent.message.includes("leader.acks.enable"));
    script.expectEqual("the leader's log", script.logEnd(A), 0);
    script.start(B, C);
  },
);

const optedOut = scenario(
  "leader-acks",
  "with leader.acks.enable, acks=1 needs no follower, no min.insync.replicas and no controller",
  { ...DEDICATED_CONTROLLER, configs: LEADER_ACKS },
  async (script) => {
    const write = (value: string): Promise<string> =>
      script.answer(script.send(value, { to: A, acks: 1 }));
    script.cut([A], [B, C]);
    script.expectEqual("alone", await write("m1"), "acknowledged");
    script.expectEqual("before the ISR shrinks", script.isr, "2,3,4");
    await script.untilIsr(A);
    script.kill(CONTROLLER);
    script.expectEqual("below min.insync.replicas", await write("m2"), "acknowledged");
    script.start(CONTROLLER);
    script.join([A], [B, C]);
  },
);

const backlog = scenario(
  "acks-one-backlog-below-min-isr",
  "acks=1 writes go on above a frozen high watermark: a follower needs them to join the ISR",
  { ...DEDICATED_CONTROLLER, replicas: [A, B], configs: LEADER_ACKS },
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
  { ...DEDICATED_CONTROLLER, replicas: [A, B], configs: LEADER_ACKS },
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

export const ACKS_ONE_SCENARIOS: readonly Scenario[] = [
  shutdown,
  preferred,
  reassignment,
  reorder,
  crash,
  changedTarget,
  cancellation,
  belowMinIsr,
  optedOut,
  backlog,
  distantJoiner,
];
