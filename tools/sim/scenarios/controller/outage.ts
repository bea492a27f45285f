/** Several brokers die at once, and some of them return without their records. */
import { type BrokerId, NONE } from "../../../../src/core/model/ids.ts";
import { loseTail } from "../../faults/damage.ts";
import { loseJournaled } from "../../faults/journal-damage.ts";
import type { Scenario } from "../scenario.ts";
import {
  DEDICATED_CONTROLLER,
  LEADER_ACKS,
  type Script,
  scenario,
  TOPIC,
} from "../script/script.ts";

const JOURNAL = { overrides: { journalMaxBytes: 2 ** 26 } };
const RECORDS = ["m1", "m2", "m3"];

/** The records are too new for the durable mark, so `damaged` cannot know that it lacks two. */
async function outage(script: Script, damaged: BrokerId, lose = loseInJournal): Promise<void> {
  await script.produce(...RECORDS);
  const mark = script.cluster.states.marks(script.cluster.nodeOf(damaged)).get(script.key);
  script.expect("the mark is behind", (mark?.end ?? 0) <= 1);
  script.kill(...script.replicas);
  script.cluster.damage(script.broker(damaged));
  lose(script, damaged);
  await script.wait(500);
}

function loseInJournal(script: Script, id: BrokerId): void {
  loseJournaled(script.broker(id).node.disk, script.key, 1);
}

async function startInTurn(
  script: Script,
  order: readonly BrokerId[],
  gapMs: number,
): Promise<void> {
  for (const id of order) {
    script.start(id);
    await script.wait(gapMs);
  }
}

async function expectNothingLost(script: Script): Promise<void> {
  await script.untilAtRest();
  script.expectEqual("nothing is lost", await script.everything(), RECORDS);
}

const longestLogLeads = scenario(
  "outage-longest-log-leads",
  "after an outage the preferred leader is back first, without its last records: another leads",
  JOURNAL,
  async (script) => {
    await outage(script, 1);
    await startInTurn(script, [1, 2, 3], 300);
    await expectNothingLost(script);
    script.expectEqual("the first of the longest logs leads", script.leader, 2);
  },
);

const firstBackStaysEligible = scenario(
  "outage-first-back-stays-eligible",
  "a complete replica registers first, a damaged one second, and the third stays away: the first leads",
  JOURNAL,
  async (script) => {
    await outage(script, 3);
    await startInTurn(script, [1, 3], 300);
    await script.untilLeader(1, 8_000);
    script.start(2);
    await expectNothingLost(script);
  },
);

const waitsForOthers = scenario(
  "outage-waits-for-others",
  "the controller survives, and the damaged replica is back two seconds before the others: it is not elected",
  { ...DEDICATED_CONTROLLER, ...JOURNAL },
  async (script) => {
    await outage(script, 2);
    await startInTurn(script, [2, 4, 3], 2_000);
    await expectNothingLost(script);
  },
);

const relaxedProfile = scenario(
  "outage-in-the-relaxed-profile",
  "no replica is eligible after an outage without fsync: the longest log leads, not the last to register",
  { configs: { "flush.messages": "1000" } },
  async (script) => {
    await outage(script, 3, () => loseTail(script.broker(3), 1));
    script.start(1, 2);
    await script.until("only broker 3 is counted on", () => script.elr === "3");
    script.start(3);
    await expectNothingLost(script);
  },
);

const withLostDisk = scenario(
  "outage-with-a-lost-disk",
  "all machines lose power under writes, and each broker in turn returns with an empty disk: nothing is lost",
  JOURNAL,
  async (script) => {
    for (const id of script.replicas) {
      await script.produce(`before the outage of disk ${id}`);
      for (let count = 0; count < 10; count++) {
        script.send(`record ${count} for disk ${id}`);
        await script.wait(1);
      }
      script.losePower(...script.replicas);
      script.wipe(id);
      await script.wait(500);
      await startInTurn(script, [id, ...script.replicas.filter((other) => other !== id)], 300);
      await script.untilAtRest();
      const values = await script.everything();
      const lost = script.clients.acknowledged.filter((value) => !values.includes(value));
      script.expectEqual("nothing that was acknowledged is missing", lost, []);
    }
  },
);

const ofMostVoters = scenario(
  "outage-of-most-voters",
  "without a majority of voters a leader serves on, but acks=all waits once a member of its ISR is down",
  { brokers: 5, replicas: [3, 4, 5], configs: LEADER_ACKS },
  async (script) => {
    script.kill(1, 2);
    await script.wait(60_000);
    await script.produce("m1");
    script.kill(5);
    const waiting = script.send("m2", { timeoutMs: 40_000 });
    script.expectEqual("acks=all", await script.answer(waiting, 41_000), "REQUEST_TIMED_OUT");
    script.expectEqual(
      "acks=1",
      await script.answer(script.send("m3", { acks: 1 })),
      "acknowledged",
    );
    script.expectEqual("what a consumer gets", (await script.read()).values, ["m1"]);
    script.expectEqual("the leader and the ISR", [script.leader, script.isr], [3, "3,4,5"]);
    script.start(1);
    await script.deliver(waiting);
  },
);

/** Only broker 4, the last in the assignment, has the records. The controller knows of no such replica. */
async function loseTwoDisks(script: Script): Promise<void> {
  await script.produce(...RECORDS);
  // They close no sockets, so the controller counts on them until the session timeout.
  for (const id of [2, 3]) script.pause(id);
  script.kill(4);
  script.start(4);
  await script.until("only they are in the ISR", () => script.isr === "2,3");
  script.kill(2, 3);
  for (const id of [2, 3]) script.wipe(id);
  script.start(2, 3);
  await script.wait(15_000);
  script.expectEqual("the leader", script.leader, NONE);
}

const ofTwoDisks = scenario(
  "outage-of-two-disks",
  "two replicas lose their disks unnoticed while the third restarts: an unclean election takes the third",
  DEDICATED_CONTROLLER,
  async (script) => {
    await loseTwoDisks(script);
    const election = { type: "unclean", partitions: [{ topic: TOPIC, partition: 0 }] } as const;
    script.clients.call(1, "elect", (api) => api.controller("elect-leaders", election, 5_000));
    await script.untilLeader(4);
    await expectNothingLost(script);
  },
);

const uncleanAllowedLater = scenario(
  "outage-of-two-disks-and-a-setting",
  "after the same outage, unclean.leader.election.enable is turned on: it takes the longest log too",
  DEDICATED_CONTROLLER,
  async (script) => {
    await loseTwoDisks(script);
    const operations = [
      { key: "unclean.leader.election.enable", operation: "set", value: "true" },
    ] as const;
    const resources = [{ resource: "topic", name: TOPIC, operations }] as const;
    script.clients.call(1, "allow", (api) =>
      api.controller("alter-configs", { resources, validateOnly: false }, 5_000),
    );
    await script.untilLeader(4);
    await expectNothingLost(script);
  },
);

const uncleanAtFencing = scenario(
  "unclean-failover-compares-logs",
  "the only in-sync replica dies and unclean elections are on: the election waits for the others' log ends",
  { ...DEDICATED_CONTROLLER, minIsr: 1, configs: { "unclean.leader.election.enable": "true" } },
  async (script) => {
    await script.produce(...RECORDS);
    script.kill(3, 4);
    await script.untilIsr(2);
    script.wipe(3);
    script.cut([2], [3, 4]);
    script.start(3, 4);
    await script.until("both serve", () =>
      [3, 4].every((id) => script.broker(id).running?.api.health().ready),
    );
    await script.wait(500);
    script.kill(2);
    await script.untilLeader(4);
    script.join([2], [3, 4]);
    script.start(2);
    await expectNothingLost(script);
  },
);

export const OUTAGE_SCENARIOS: readonly Scenario[] = [
  longestLogLeads,
  firstBackStaysEligible,
  waitsForOthers,
  relaxedProfile,
  withLostDisk,
  ofMostVoters,
  ofTwoDisks,
  uncleanAllowedLater,
  uncleanAtFencing,
];
