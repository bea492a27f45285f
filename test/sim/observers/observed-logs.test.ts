import { expect, test } from "vitest";
import { readBatchHeader } from "../../../src/core/record/batch.ts";
import { encodeFrame } from "../../../src/server/storage/journal/frames.ts";
import { batchKey, segmentName } from "../../../src/server/storage/segments/keys.ts";
import { CLEANED_SUFFIX } from "../../../src/server/storage/segments/swap.ts";
import { crc32c } from "../../../src/simulation/world/sim-codecs.ts";
import {
  bytesOf,
  type Fixture,
  KEY,
  play,
  segmentPath,
} from "../../../tools/sim/invariants/fixture.ts";
import { truncation } from "../../../tools/sim/invariants/partitions/p12-truncation.ts";
import { JOURNAL_PATH } from "../../../tools/sim/observers/logs/observed-journal.ts";

const BATCHES = [0, 1, 2].map((base) => bytesOf({ base, epoch: 0 }));
const JOURNAL_FILE = `${JOURNAL_PATH}/${segmentName(0)}`;

/** Three committed batches in a segment, of which the journal has the first few. */
async function commitBatches(fixture: Fixture, journaledCount: number): Promise<void> {
  const disk = fixture.cluster.diskOf("broker-2");
  await fixture.cluster3();
  await fixture.head(2, { journalId: 7 });
  const entries = BATCHES.slice(0, journaledCount).map((bytes) => ({
    replica: KEY,
    journalId: 7,
    batch: { bytes, header: readBatchHeader(bytes) },
  }));
  disk.putFile(JOURNAL_FILE, encodeFrame(entries, crc32c));
  disk.onJournalChange(JOURNAL_FILE, 0);
  for (const bytes of BATCHES) await fixture.stored(2, bytes);
  await fixture.savedHighWatermark(2, 3);
}

/** The segment loses its first batch. Recovery then removes the segment. */
async function removeTornSegment(fixture: Fixture, journaledCount: number): Promise<void> {
  await commitBatches(fixture, journaledCount);
  fixture.loseBatch(2, 0);
  fixture.cluster.diskOf("broker-2").remove(segmentPath(0));
}

test("rewriting a torn segment from the journal is no truncation, unless a batch is left out", async () => {
  const rewrites = (count: number) => async (fixture: Fixture) => {
    await removeTornSegment(fixture, 3);
    for (const bytes of BATCHES.slice(0, count)) await fixture.stored(2, bytes);
    fixture.cluster.diskOf("broker-2").remove(JOURNAL_FILE);
  };
  expect(await play(truncation, rewrites(3))).toBeUndefined();
  expect(await play(truncation, rewrites(2))).toMatch(/^P12 .*:2 to 3/);
});

test("a batch behind the tear goes with its segment if the journal lacks it", async () => {
  await play(truncation, async (fixture) => {
    await removeTornSegment(fixture, 2);
    expect(fixture.cluster.logs.log("broker-2", KEY)?.endOffset).toBe(2);
  });
});

test("deleting a damaged copy of a journaled batch is no truncation", async () => {
  const script = async (fixture: Fixture): Promise<void> => {
    await commitBatches(fixture, 3);
    fixture.loseBatch(2, 2);
    fixture.cluster
      .diskOf("broker-2")
      .onStoreChange(segmentPath(0), batchKey(2), BATCHES[2], undefined);
    expect(fixture.cluster.logs.log("broker-2", KEY)?.endOffset).toBe(3);
  };
  expect(await play(truncation, script)).toBeUndefined();
});

test("a disk that is wiped during a swap of segments has no batches", async () => {
  await play(
    () => ({}),
    async (fixture) => {
      const { cluster } = fixture;
      await fixture.compactedCluster3();
      await fixture.batch(2, { base: 0, epoch: 0 });
      fixture.store(2, segmentPath(0) + CLEANED_SUFFIX);
      await fixture.swap(2, { base: 0, replaced: [0] });
      cluster.diskOf("broker-2").remove(segmentPath(0));
      expect(cluster.logs.log("broker-2", KEY)?.endOffset).toBe(1);
      fixture.crash(2);
      cluster.wipe(cluster.broker(2));
      expect(cluster.logs.log("broker-2", KEY)?.batches).toEqual([]);
    },
  );
});
