/** A slow machine makes the cluster slow. Leaders move only to brokers that are faster. */
import type { BrokerId } from "../../../src/model/ids.ts";
import { QUIET_LATENCY } from "../world/sim-disk.ts";
import type { Scenario } from "./scenario.ts";
import { stall } from "./stalls.ts";
import { CONTROLLER_ASIDE, type Story, scenario } from "./story.ts";

const SLOW = { ...QUIET_LATENCY, syncMs: 2_500, tailOneIn: 0 };

function setDisks(story: Story, ids: readonly BrokerId[], latency: typeof QUIET_LATENCY): void {
  for (const id of ids) story.broker(id).node.disk.latency = latency;
}

async function sendWithoutRetry(story: Story, count: number): Promise<void> {
  for (let number = 0; number < count; number++) {
    const sent = story.send(`slow ${number}`, { timeoutMs: 30_000 });
    story.expectEqual("no send fails", await story.answer(sent, 31_000), "acknowledged");
  }
}

function allDisksSlow(name: string, replicas: readonly BrokerId[]): Scenario {
  return scenario(
    name,
    `each sync takes 2.5 s on all ${replicas.length} of the brokers: no send fails, and nothing moves`,
    { brokers: replicas.length, voters: replicas.length, replicas },
    async (story) => {
      const before = [story.partition, story.image.term];
      setDisks(story, replicas, SLOW);
      const topics = [{ name: "second", partitionsCount: 1, replicationFactor: replicas.length }];
      const created = story.clients.call(1, "create topic", (api) =>
        api.controller(
          "create-topics",
          {
            topics: topics.map((topic) => ({ ...topic, assignment: [], configs: {} })),
            validateOnly: false,
          },
          30_000,
        ),
      );
      await sendWithoutRetry(story, 8);
      await story.until("the topic is created", () => created.settled, 30_000);
      story.expectEqual("without an error", created.value?.topics[0]?.error, null);
      story.expectEqual("nothing has moved", [story.partition, story.image.term], before);
      story.expectEqual("nobody was fenced", story.said(/^fencing a broker/).length, 0);
      setDisks(story, replicas, QUIET_LATENCY);
    },
  );
}

const electionOnSlowDisks = scenario(
  "election-on-slow-disks",
  "the controller dies while every vote takes longer than the election timeout: another is elected",
  {},
  async (story) => {
    const old = story.controller;
    setDisks(story, [1, 2, 3], SLOW);
    story.kill(old);
    const isReplaced = (): boolean => story.image.brokers.get(old)?.fenced === true;
    await story.until("its successor fences it", isReplaced, 60_000);
    setDisks(story, [1, 2, 3], QUIET_LATENCY);
  },
);

const hungAmongSlow = scenario(
  "hung-among-slow-disks",
  "the leader's disk hangs while the others are slow: it is replaced once the difference is clear",
  CONTROLLER_ASIDE,
  async (story) => {
    setDisks(story, [2, 3, 4], { ...SLOW, syncMs: 600 });
    await story.produce("m1");
    story.broker(2).node.disk.hang(60_000);
    story.send("m2");
    await story.until("another broker leads", () => story.leader > 2, 30_000);
    setDisks(story, [2, 3, 4], QUIET_LATENCY);
  },
);

const lastReplicaKeepsLeading = scenario(
  "stuck-last-replica-keeps-leading",
  "the disk of a partition's only replica hangs: it keeps leading, and hands over another partition",
  { replicas: [2], minIsr: 1, brokers: 4, voters: 1 },
  async (story) => {
    const topic = { name: "second", partitionsCount: -1, replicationFactor: -1, configs: {} };
    const topics = [{ ...topic, assignment: [[2, 3, 4]] }];
    story.clients.call(1, "create topic", (api) =>
      api.controller("create-topics", { topics, validateOnly: false }, 5_000),
    );
    await story.wait(1_000);
    const second = () => story.image.topics.get(story.image.topicIds.get("second") ?? "");
    const before = story.partition;
    story.broker(2).node.disk.hang(15_000);
    const sent = story.send("m1", { timeoutMs: 30_000 });
    await story.until("the other moves", () => second()?.partitions[0]?.leader === 3, 3_000);
    story.expectEqual("the send only waits", await story.answer(sent, 20_000), "acknowledged");
    await story.untilAtRest();
    story.expectEqual("the partition kept its leader", story.partition, before);
  },
);

const twoSlowFollowers = scenario(
  "two-slow-followers",
  "both followers are slow: they stay in the ISR, because without them every write would fail",
  CONTROLLER_ASIDE,
  async (story) => {
    const before = story.partition;
    setDisks(story, [3, 4], { ...SLOW, syncMs: 1_500 });
    await sendWithoutRetry(story, 8);
    story.expectEqual("nothing has moved", story.partition, before);
    setDisks(story, [3, 4], QUIET_LATENCY);
  },
);

const allStarved = scenario(
  "all-brokers-starved",
  "every event takes 300 times as long on all brokers: no send fails, and nothing moves",
  {},
  async (story) => {
    const before = story.partition;
    for (const { node } of story.cluster.brokers) node.slowTimes = 300;
    await sendWithoutRetry(story, 20);
    story.expectEqual("nothing has moved", story.partition, before);
    for (const { node } of story.cluster.brokers) node.slowTimes = 1;
  },
);

const soleVoterPauses = scenario(
  "sole-voter-pauses",
  "the only voter stands still for longer than an election timeout: it stays the controller",
  CONTROLLER_ASIDE,
  async (story) => {
    await stall(story, [1], 1_500);
    await story.wait(3_000);
    story.expectEqual("it never resigned", story.said(/no longer the active controller/), []);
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
