/** All brokers die at once, and one of them loses synced records without noticing. */
import type { BrokerId } from "../../../../src/core/model/ids.ts";
import { loseTail } from "../../faults/damage.ts";
import { loseJournaled } from "../../faults/journal-damage.ts";
import type { Scenario } from "../scenario.ts";
import { DEDICATED_CONTROLLER, type Script, scenario } from "../script/script.ts";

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

export const OUTAGE_SCENARIOS: readonly Scenario[] = [
  longestLogLeads,
  firstBackStaysEligible,
  waitsForOthers,
  relaxedProfile,
];
