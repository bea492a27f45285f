/** The journal that a directory's partitions share. The other scenarios run without it. */
import { isInJournalOnly } from "../cluster/observed-journal.ts";
import { flipLastFrame } from "../faults/journal-damage.ts";
import type { Scenario } from "./scenario.ts";
import { CONTROLLER_ASIDE, type Story, scenario } from "./story.ts";

const [A, B, C] = [2, 3, 4];
const SHAPE = { ...CONTROLLER_ASIDE, overrides: { journalMaxBytes: 2 ** 26 } };

function journaledCount(story: Story, id: number): number {
  return story.log(id)?.batches.filter(isInJournalOnly).length ?? 0;
}

async function restartAll(story: Story): Promise<void> {
  story.losePower(A, B, C);
  await story.wait(500);
  story.start(A, B, C);
  await story.untilAtRest();
}

const powerLoss = scenario(
  "journal-power-loss",
  "all replicas lose power under load while their records are only in the journal: nothing is lost",
  SHAPE,
  async (story) => {
    await story.produce("m1");
    for (let round = 1; round <= 3; round++) {
      for (let count = 0; count < 15; count++) {
        story.send(`round ${round} record ${count}`);
        await story.wait(1);
      }
      story.expect("records are only in the journal", journaledCount(story, A) > 0);
      await restartAll(story);
      const values = await story.everything();
      const lost = story.clients.acknowledged.filter((value) => !values.includes(value));
      story.expectEqual("nothing that was acknowledged is missing", lost, []);
    }
  },
);

const truncation = scenario(
  "journal-truncation",
  "a replica truncates a journaled record and restarts: the record does not come back",
  SHAPE,
  async (story) => {
    await story.produce("m0", "m1");
    story.cut([A], [B, C]);
    story.send("m2");
    await story.until("A alone has m2", () => story.logEnd(A) === 3);
    story.cut([A], [1]);
    await story.until("B or C leads", () => story.leader === B || story.leader === C);
    await story.produce("n2");
    story.join([A], [1, B, C]);
    await story.untilAtRest();
    await story.wait(2_000);
    await restartAll(story);
    story.expectEqual("m2 stays truncated", await story.everything(), ["m0", "m1", "n2"]);
  },
);

const damage = scenario(
  "journal-damage",
  "the only eligible replica comes back with a damaged journal: it has lost its tail and does not lead",
  SHAPE,
  async (story) => {
    await story.produce("m1");
    story.kill(C);
    await story.untilIsr(A, B);
    await story.produce("m2", "m3");
    await story.wait(2_000);
    story.kill(B);
    await story.untilIsr(A);
    story.losePower(A);
    await story.until("no broker leads", () => story.leader === -1);
    flipLastFrame(story.broker(B).node.disk);
    story.start(B);
    await story.wait(5_000);
    story.expectEqual("B does not lead", story.leader, -1);
    story.start(A, C);
    await story.untilAtRest();
    story.expectEqual("nothing is lost", await story.everything(), ["m1", "m2", "m3"]);
  },
);

const failedWrite = scenario(
  "journal-failed-write",
  "a write to the leader's journal tears, and later its disk is full: later records survive a power loss",
  SHAPE,
  async (story) => {
    await story.produce("m1");
    const { disk } = story.broker(A).node;
    disk.arm("write-error", { path: "/journal/" });
    const sent = story.send("m2");
    story.expect("m2 is not acknowledged", (await story.answer(sent)) !== "acknowledged");
    await story.untilLeader(B);
    await story.deliver(sent);
    await story.untilIsr(A, B, C);
    disk.full = true;
    await story.produce("m3");
    await story.wait(3_000);
    disk.full = false;
    await story.untilIsr(A, B, C);
    await story.produce("m4");
    await restartAll(story);
    story.expectEqual("every record is there", await story.everything(), ["m1", "m2", "m3", "m4"]);
  },
);

const fillsUp = scenario(
  "journal-fills-up",
  "a small journal moves its records to the segment and removes its files: they survive a power loss",
  { ...SHAPE, overrides: { journalMaxBytes: 5_000 } },
  async (story) => {
    const values = Array.from({ length: 12 }, (_, index) => `m${index}`);
    await story.produce(...values);
    await story.until("A's records are in its segment", () => journaledCount(story, A) === 0);
    await story.wait(100);
    const files = story.broker(A).node.disk.list("/data/journal");
    story.expect("only the open file and the next one are left", files.length <= 2, `${files}`);
    await story.produce("last");
    await restartAll(story);
    story.expectEqual("every record is there", await story.everything(), [...values, "last"]);
  },
);

export const JOURNAL_SCENARIOS: readonly Scenario[] = [
  powerLoss,
  truncation,
  damage,
  failedWrite,
  fillsUp,
];
