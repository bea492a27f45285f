/** The journal that a directory's partitions share. The other scenarios run without it. */

import { parseFileName } from "../../../../src/server/storage/journal/file-names.ts";
import { decodeFrames } from "../../../../src/server/storage/journal/frames.ts";
import type { PlainFileNode } from "../../../../src/simulation/world/disk/disk-tree.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { flipLastFrame, journalFiles } from "../../faults/journal-damage.ts";
import { isInJournalOnly, JOURNAL_PATH } from "../../observers/logs/observed-journal.ts";
import type { Scenario } from "../scenario.ts";
import { DEDICATED_CONTROLLER, type Script, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];
const SHAPE = { ...DEDICATED_CONTROLLER, overrides: { journalMaxBytes: 2 ** 26 } };

function journaledCount(script: Script, id: number): number {
  return script.log(id)?.batches.filter(isInJournalOnly).length ?? 0;
}

function filesOf(script: Script, id: number): readonly PlainFileNode[] {
  return journalFiles(script.broker(id).node.disk);
}

async function restartAll(script: Script): Promise<void> {
  script.losePower(A, B, C);
  await script.wait(500);
  script.start(A, B, C);
  await script.untilAtRest();
}

const powerLoss = scenario(
  "journal-power-loss",
  "all replicas lose power under load while their records are only in the journal: nothing is lost",
  SHAPE,
  async (script) => {
    await script.produce("m1");
    for (let round = 1; round <= 3; round++) {
      for (let count = 0; count < 15; count++) {
        script.send(`round ${round} record ${count}`);
        await script.wait(1);
      }
      script.expect("records are only in the journal", journaledCount(script, A) > 0);
      await restartAll(script);
      const values = await script.everything();
      const lost = script.clients.acknowledged.filter((value) => !values.includes(value));
      script.expectEqual("nothing that was acknowledged is missing", lost, []);
    }
  },
);

const truncation = scenario(
  "journal-truncation",
  "a replica truncates a journaled record and restarts: the record does not come back",
  SHAPE,
  async (script) => {
    await script.produce("m0", "m1");
    script.cut([A], [B, C]);
    script.send("m2");
    await script.until("A alone has m2", () => script.logEnd(A) === 3);
    script.cut([A], [1]);
    await script.until("B or C leads", () => script.leader === B || script.leader === C);
    await script.produce("n2");
    script.join([A], [1, B, C]);
    await script.untilAtRest();
    await script.wait(2_000);
    await restartAll(script);
    script.expectEqual("m2 stays truncated", await script.everything(), ["m0", "m1", "n2"]);
  },
);

const damage = scenario(
  "journal-damage",
  "the only eligible replica comes back with a damaged journal: it has lost its tail and does not lead",
  SHAPE,
  async (script) => {
    await script.produce("m1");
    script.kill(C);
    await script.untilIsr(A, B);
    await script.produce("m2", "m3");
    await script.wait(2_000);
    script.kill(B);
    await script.untilIsr(A);
    script.losePower(A);
    await script.until("no broker leads", () => script.leader === -1);
    flipLastFrame(script.broker(B).node.disk);
    script.start(B);
    await script.wait(5_000);
    script.expectEqual("B does not lead", script.leader, -1);
    script.start(A, C);
    await script.untilAtRest();
    script.expectEqual("nothing is lost", await script.everything(), ["m1", "m2", "m3"]);
  },
);

const failedWrite = scenario(
  "journal-failed-write",
  "a write to the leader's journal tears, and later its disk is full: later records survive a power loss",
  SHAPE,
  async (script) => {
    await script.produce("m1");
    const { disk } = script.broker(A).node;
    disk.arm("write-error", { path: "/journal/" });
    const sent = script.send("m2");
    script.expect("m2 is not acknowledged", (await script.answer(sent)) !== "acknowledged");
    await script.untilLeader(B);
    await script.deliver(sent);
    await script.untilIsr(A, B, C);
    disk.full = true;
    await script.produce("m3");
    await script.wait(3_000);
    disk.full = false;
    await script.untilIsr(A, B, C);
    await script.produce("m4");
    await restartAll(script);
    script.expectEqual("every record is there", await script.everything(), [
      "m1",
      "m2",
      "m3",
      "m4",
    ]);
  },
);

const fillsUp = scenario(
  "journal-fills-up",
  "a small journal moves its records to the segment and frees its files: they survive a power loss",
  { ...SHAPE, overrides: { journalMaxBytes: 5_000 } },
  async (script) => {
    const values: string[] = [];
    // The last record may stay, because it was not committed yet.
    while (values.length < 2 || journaledCount(script, A) > 1) {
      script.expect("A's records move to its segment", values.length < 24);
      const value = `m${values.length}`;
      values.push(value);
      await script.produce(value);
      await script.wait(1_100);
    }
    await script.wait(100);
    const files = filesOf(script, A).filter(({ content }) => content.length > 0);
    script.expect(
      "only the last record's file still has frames",
      files.length <= 1,
      `${files.length}`,
    );
    await script.produce("last");
    await restartAll(script);
    script.expectEqual("every record is there", await script.everything(), [...values, "last"]);
  },
);

const uncommitted = scenario(
  "journal-keeps-uncommitted",
  "a log leaves the journal but for an uncommitted record, and loses power: it was not clean, and has the record",
  { ...SHAPE, overrides: { journalMaxBytes: 5_000 } },
  async (script) => {
    const values = ["m0"];
    await script.produce("m0");
    do {
      script.expect("A's committed records move to its segment", values.length < 24);
      values.push(`m${values.length}`);
      script.mute([B, C], [A]);
      const sent = script.send(values.at(-1) as string);
      await script.wait(1_100);
      script.unmute([B, C], [A]);
      script.expectEqual("the record is committed", await script.answer(sent), "acknowledged");
    } while (journaledCount(script, A) > 1);
    script.expectEqual("records in the journal", journaledCount(script, A), 1);
    await restartAll(script);
    script.expectEqual("every record is there", await script.everything(), values);
  },
);

const backgroundStore = scenario(
  "journal-background-store",
  "records reach the journal while earlier ones move to the segment: all survive a power loss",
  // The files are small, so that those with stored records are removed.
  { ...SHAPE, overrides: { journalMaxBytes: 300_000 } },
  async (script) => {
    const values = Array.from({ length: 850 }, (_, index) => `m${index}`);
    const producer = script.clients.producer();
    for (const value of values) {
      // The first write to the segment then overlaps several writes to the journal.
      if (value === "m383") for (const id of [A, B, C]) script.broker(id).node.disk.stallLogs(200);
      await script.deliver(script.clients.prepare(value, { producer }));
    }
    const count = journaledCount(script, A);
    script.expect("only the last records are in the journal", count > 0 && count < 128, `${count}`);
    await restartAll(script);
    script.expectEqual("every record is there", await script.everything(), values);
  },
);

const reuse = scenario(
  "journal-reuse",
  "all replicas lose power while their journal files have stale frames: none counts as a record or as damage",
  { ...SHAPE, overrides: { journalMaxBytes: 10_600 } },
  async (script) => {
    const values: string[] = [];
    const producer = script.clients.producer();
    const isHalfOverwritten = ({ content, stale }: PlainFileNode): boolean =>
      content.length > 0 && 2 * content.length < (stale?.length ?? 0);
    for (let round = 1; round <= 3; round++) {
      while (!filesOf(script, A).some(isHalfOverwritten)) {
        script.expect("a file is reused", values.length < 100 * round);
        const value = `m${values.length}`.padEnd(10 + ((values.length * 37) % 150), ".");
        values.push(value);
        await script.deliver(script.clients.prepare(value, { producer }));
      }
      // Recovery also skips old offsets, which would hide most stale frames that pass their CRC.
      for (const [path, node] of script.broker(A).node.disk.below(JOURNAL_PATH)) {
        if (node.type !== "file" || node.stale === undefined) continue;
        const { intactBytes } = decodeFrames(node.stale, crc32c, parseFileName(path)?.generation);
        script.expectEqual("no stale frame is intact", intactBytes, 0);
      }
      await restartAll(script);
      script.expectEqual("every record is there once", await script.everything(), values);
      const bytes = filesOf(script, A).reduce((sum, { content }) => sum + content.length, 0);
      script.expect("no stale frame is taken over", bytes < 4_000, `${bytes}`);
    }
  },
);

export const JOURNAL_SCENARIOS: readonly Scenario[] = [
  powerLoss,
  truncation,
  damage,
  failedWrite,
  fillsUp,
  uncommitted,
  backgroundStore,
  reuse,
];
