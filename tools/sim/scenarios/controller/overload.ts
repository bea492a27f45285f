/** A slow machine makes the cluster slow. Leaders move only to brokers that are faster. */
import type { BrokerId } from "../../../../src/core/model/ids.ts";
import { QUIET_LATENCY } from "../../../../src/simulation/world/disk/sim-disk.ts";
import type { Scenario } from "../scenario.ts";
import { DEDICATED_CONTROLLER, type Script, scenario } from "../script/script.ts";
import { stall } from "./stalls.ts";

const SLOW = { ...QUIET_LATENCY, syncMs: 2_500, tailOneIn: 0 };

function setDisks(script: Script, ids: readonly BrokerId[], latency: typeof QUIET_LATENCY): void {
  for (const id of ids) script.broker(id).node.disk.latency = latency;
}

async function sendWithoutRetry(script: Script, count: number): Promise<void> {
  for (let number = 0; number < count; number++) {
    const sent = script.send(`slow ${number}`, { timeoutMs: 30_000 });
    script.expectEqual("no send fails", await script.answer(sent, 31_000), "acknowledged");
  }
}

function allDisksSlow(name: string, replicas: readonly BrokerId[]): Scenario {
  return scenario(
    name,
    `each sync takes 2.5 s on all ${replicas.length} of the brokers: no send fails, and nothing moves`,
    { brokers: replicas.length, voters: replicas.length, replicas },
    async (script) => {
      const before = [script.partition, script.image.term];
      setDisks(script, replicas, SLOW);
      const topics = [{ name: "second", partitionsCount: 1, replicationFactor: replicas.length }];
      const created = script.clients.call(1, "create topic", (api) =>
        api.controller(
          "create-topics",
          {
            topics: topics.map((topic) => ({ ...topic, assignment: [], configs: {} })),
            validateOnly: false,
          },
          30_000,
        ),
      );
      await sendWithoutRetry(script, 8);
      await script.until("the topic is created", () => created.settled, 30_000);
      script.expectEqual("without an error", created.value?.topics[0]?.error, null);
      script.expectEqual("nothing has moved", [script.partition, script.image.term], before);
      script.expectEqual("nobody was fenced", script.said(/^fencing a broker/).length, 0);
      setDisks(script, replicas, QUIET_LATENCY);
    },
  );
}

const electionOnSlowDisks = scenario(
  "election-on-slow-disks",
  "the controller dies while every vote takes longer than the election timeout: another is elected",
  {},
  async (script) => {
    const old = script.controller;
    setDisks(script, [1, 2, 3], SLOW);
    script.kill(old);
    const isReplaced = (): boolean => script.image.brokers.get(old)?.fenced === true;
    await script.until("its successor fences it", isReplaced, 60_000);
    setDisks(script, [1, 2, 3], QUIET_LATENCY);
  },
);

const hungAmongSlow = scenario(
  "hung-among-slow-disks",
  "the leader's disk hangs while the others are slow: it is replaced once the difference is clear",
  DEDICATED_CONTROLLER,
  async (script) => {
    setDisks(script, [2, 3, 4], { ...SLOW, syncMs: 600 });
    await script.produce("m1");
    script.broker(2).node.disk.hang(60_000);
    script.send("m2");
    await script.until("another broker leads", () => script.leader > 2, 15_000);
    setDisks(script, [2, 3, 4], QUIET_LATENCY);
  },
);

const lastReplicaKeepsLeading = scenario(
  "stuck-last-replica-keeps-leading",
  "the disk of a partition's only replica hangs: it keeps leading, and hands over another partition",
  { replicas: [2], minIsr: 1, brokers: 4, voters: 1 },
  async (script) => {
    const topic = { name: "second", partitionsCount: -1, replicationFactor: -1, configs: {} };
    const topics = [{ ...topic, assignment: [[2, 3, 4]] }];
    script.clients.call(1, "create topic", (api) =>
      api.controller("create-topics", { topics, validateOnly: false }, 5_000),
    );
    await script.wait(1_000);
    const second = () => script.image.topics.get(script.image.topicIds.get("second") ?? "");
    const before = script.partition;
    script.broker(2).node.disk.hang(15_000);
    const sent = script.send("m1", { timeoutMs: 30_000 });
    await script.until("the other moves", () => second()?.partitions[0]?.leader === 3, 3_000);
    script.expectEqual("the send only waits", await script.answer(sent, 20_000), "acknowledged");
    await script.untilAtRest();
    script.expectEqual("the partition kept its leader", script.partition, before);
  },
);

const twoSlowFollowers = scenario(
  "two-slow-followers",
  "both followers are slow: they stay in the ISR, because without them every write would fail",
  DEDICATED_CONTROLLER,
  async (script) => {
    const before = script.partition;
    setDisks(script, [3, 4], { ...SLOW, syncMs: 1_500 });
    await sendWithoutRetry(script, 8);
    script.expectEqual("nothing has moved", script.partition, before);
    setDisks(script, [3, 4], QUIET_LATENCY);
  },
);

const allStarved = scenario(
  "all-brokers-starved",
  "every event takes 300 times as long on all brokers: no send fails, and nothing moves",
  {},
  async (script) => {
    const before = script.partition;
    for (const { node } of script.cluster.brokers) node.slowTimes = 300;
    await sendWithoutRetry(script, 20);
    script.expectEqual("nothing has moved", script.partition, before);
    for (const { node } of script.cluster.brokers) node.slowTimes = 1;
  },
);

const soleVoterPauses = scenario(
  "sole-voter-pauses",
  "the only voter stands still for longer than an election timeout: it stays the controller",
  DEDICATED_CONTROLLER,
  async (script) => {
    await stall(script, [1], 1_500);
    await script.wait(3_000);
    script.expectEqual("it never resigned", script.said(/no longer the active controller/), []);
  },
);

export const OVERLOAD_SCENARIOS: readonly Scenario[] = [
  allDisksSlow("all-disks-slow", [1, 2, 3]),
  allDisksSlow("only-disk-slow", [1]),
  electionOnSlowDisks,
  hungAmongSlow,
  lastReplicaKeepsLeading,
  twoSlowFollowers,
  allStarved,
  soleVoterPauses,
];
