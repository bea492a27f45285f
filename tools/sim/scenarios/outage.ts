/** All brokers die at once, and one of them loses synced records without noticing. */
import type { BrokerId } from "../../../src/model/ids.ts";
import { loseTail } from "../faults/damage.ts";
import { loseJournaled } from "../faults/journal-damage.ts";
import type { Scenario } from "./scenario.ts";
import { CONTROLLER_ASIDE, type Story, scenario } from "./story.ts";

const JOURNAL = { overrides: { journalMaxBytes: 2 ** 26 } };
const RECORDS = ["m1", "m2", "m3"];

/** The records are too new for the durable mark, so `damaged` cannot know that it lacks two. */
async function outage(story: Story, damaged: BrokerId, lose = loseInJournal): Promise<void> {
  await story.produce(...RECORDS);
  const mark = story.cluster.states.marks(story.cluster.nodeOf(damaged)).get(story.key);
  story.expect("the mark is behind", (mark?.end ?? 0) <= 1);
  story.kill(...story.replicas);
  story.cluster.damage(story.broker(damaged));
  lose(story, damaged);
  await story.wait(500);
}

function loseInJournal(story: Story, id: BrokerId): void {
  loseJournaled(story.broker(id).node.disk, story.key, 1);
}

async function startInTurn(story: Story, order: readonly BrokerId[], gapMs: number): Promise<void> {
  for (const id of order) {
    story.start(id);
    await story.wait(gapMs);
  }
}

async function expectNothingLost(story: Story): Promise<void> {
  await story.untilAtRest();
  story.expectEqual("nothing is lost", await story.everything(), RECORDS);
}

const longestLogLeads = scenario(
  "outage-longest-log-leads",
  "after an outage the preferred leader is back first, without its last records: another leads",
  JOURNAL,
  async (story) => {
    await outage(story, 1);
    await startInTurn(story, [1, 2, 3], 300);
    await expectNothingLost(story);
    story.expectEqual("the first of the longest logs leads", story.leader, 2);
  },
);

const firstBackStaysEligible = scenario(
  "outage-first-back-stays-eligible",
  "a complete replica registers first, a damaged one second, and the third stays away: the first leads",
  JOURNAL,
  async (story) => {
    await outage(story, 3);
    await startInTurn(story, [1, 3], 300);
    await story.untilLeader(1, 8_000);
    story.start(2);
    await expectNothingLost(story);
  },
);

const waitsForOthers = scenario(
  "outage-waits-for-others",
  "the controller survives, and the damaged replica is back two seconds before the others: it is not elected",
  { ...CONTROLLER_ASIDE, ...JOURNAL },
  async (story) => {
    await outage(story, 2);
    await startInTurn(story, [2, 4, 3], 2_000);
    await expectNothingLost(story);
  },
);

const relaxedProfile = scenario(
  "outage-in-the-relaxed-profile",
  "no replica is eligible after an outage without fsync: the longest log leads, not the last to register",
  { configs: { "flush.messages": "1000" } },
  async (story) => {
    await outage(story, 3, () => loseTail(story.broker(3), 1));
    story.start(1, 2);
    await story.until("only broker 3 is counted on", () => story.elr === "3");
    story.start(3);
    await expectNothingLost(story);
  },
);

export const OUTAGE_SCENARIOS: readonly Scenario[] = [
  longestLogLeads,
  firstBackStaysEligible,
  waitsForOthers,
  relaxedProfile,
];
