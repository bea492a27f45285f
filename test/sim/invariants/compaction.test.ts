import { expect, test } from "vitest";
import { type Batch, readBatchHeader, recordsSection } from "../../../src/core/record/batch.ts";
import { BatchCompaction, batchOf } from "../../../src/core/record/batch-compaction.ts";
import { DenseBatches } from "../../../src/core/record/dense-batches.ts";
import { crc32c } from "../../../src/simulation/world/sim-codecs.ts";
import { WALL_EPOCH_MS } from "../../../src/simulation/world/sim-timers.ts";
import {
  bytesOf,
  emptied,
  type Fixture,
  KEY,
  type MadeBatch,
  partitionState,
  play,
  segmentPath,
  TOPIC,
} from "../../../tools/sim/invariants/fixture.ts";
import { cleanedIsCommitted } from "../../../tools/sim/invariants/partitions/p19-cleaned-committed.ts";
import { compaction } from "../../../tools/sim/invariants/partitions/p20-compaction.ts";

// Each statement about the log cleaner is broken once on purpose, and once almost.

test("P20: a cleaner that removes what nobody wrote again, or changes what is left", async () => {
  const made: readonly MadeBatch[] = [
    { base: 0, epoch: 0, key: "a" },
    { base: 1, epoch: 0, key: "b" },
    { base: 2, epoch: 0, key: "a" },
  ];
  const cleaned = (removed: readonly number[], changed: Partial<MadeBatch>): Uint8Array[] => {
    const dense = new DenseBatches({ crc32c, isReferenced: () => false });
    const left = made.map((each) => {
      const bytes = bytesOf(each.base === 2 ? { ...each, ...changed } : each);
      const header = readBatchHeader(bytes);
      return removed.includes(each.base) ? dense.remove(header) : dense.keep({ header, bytes });
    });
    return [...left, dense.finish()].flatMap((batch) => (batch === undefined ? [] : [batch.bytes]));
  };
  const script =
    (removed: readonly number[], changed: Partial<MadeBatch> = {}) =>
    async (fixture: Fixture) => {
      await fixture.compactedCluster3();
      for (const id of [1, 3]) for (const each of made) await fixture.batch(id, each);
      for (const bytes of cleaned(removed, changed)) await fixture.stored(2, bytes);
      await fixture.emit(1, "atEnd");
    };
  expect(await play(compaction, script([]))).toBeUndefined();
  expect(await play(compaction, script([0]))).toBeUndefined();
  expect(await play(compaction, script([1]))).toMatch(/^P20 .* the last of its key/);
  expect(await play(compaction, script([2]))).toMatch(/^P20 .* the last of its key/);
  expect(await play(compaction, script([0], { value: "x" }))).toMatch(
    /^P20 .* not what was written/,
  );
});

test("P20: a copy that arrives when all disks are lost may lack what a cleaner took, and no more", async () => {
  const made: readonly MadeBatch[] = [
    { base: 0, epoch: 0, key: "a" },
    { base: 1, epoch: 0, key: "a" },
  ];
  const empty = emptied(bytesOf(made[0] as MadeBatch));
  const script =
    ({ wasCleaned, isCopy }: { wasCleaned: boolean; isCopy: boolean }) =>
    async (fixture: Fixture) => {
      await fixture.compactedCluster3();
      for (const id of [1, 3]) for (const each of made) await fixture.batch(id, each);
      if (wasCleaned) await fixture.stored(1, empty, 1);
      for (const id of [1, 3]) {
        fixture.crash(id);
        fixture.cluster.wipe(fixture.cluster.broker(id));
      }
      if (!isCopy) await fixture.batch(2, made[0] as MadeBatch);
      await fixture.stored(2, empty, isCopy ? 0 : 1);
    };
  expect(await play(compaction, script({ wasCleaned: true, isCopy: true }))).toBeUndefined();
  const lastOfItsKey = /^P20 .* broker-2 .* the last of its key/;
  expect(await play(compaction, script({ wasCleaned: false, isCopy: true }))).toMatch(lastOfItsKey);
  expect(await play(compaction, script({ wasCleaned: true, isCopy: false }))).toMatch(lastOfItsKey);
});

test("P20: a copy may lack a record whose successor all replicas have deleted", async () => {
  const script = (logStartOffset: number) => async (fixture: Fixture) => {
    await fixture.compactedCluster3();
    for (const id of [1, 3]) {
      for (const base of [0, 1]) await fixture.batch(id, { base, epoch: 0, key: "a" });
      await fixture.head(id, { logStartOffset });
      fixture.cluster.broker(id).node.disk.remove(segmentPath(0));
    }
    await fixture.stored(2, emptied(bytesOf({ base: 0, epoch: 0, key: "a" })));
  };
  expect(await play(compaction, script(0))).toMatch(/^P20 .* too few replicas/);
  expect(await play(compaction, script(1))).toMatch(/^P20 .* the last of its key/);
  expect(await play(compaction, script(2))).toBeUndefined();
});

test("P20: a log with a flipped bit in a batch's length counts as damaged", async () => {
  const script = async (fixture: Fixture): Promise<void> => {
    await fixture.compactedCluster3();
    await fixture.batch(1, { base: 0, epoch: 0, key: "a" });
    for (const { value } of fixture.store(1, segmentPath(0)).entries()) value[8] = 0x80;
    await fixture.emit(1, "atEnd");
  };
  expect(await play(compaction, script)).toBeUndefined();
});

test("P19: a cleaner that is ahead of what enough replicas have", async () => {
  const script = (holders: readonly number[]) => async (fixture: Fixture) => {
    await fixture.cluster3();
    for (const id of holders) await fixture.batch(id, { base: 0, epoch: 0 });
    await fixture.emit(1, "onCleaned", "broker-1", KEY, 1, false);
  };
  expect(await play(cleanedIsCommitted, script([1]))).toMatch(/^P19/);
  expect(await play(cleanedIsCommitted, script([1, 3]))).toBeUndefined();
});

test("P20: a tombstone that goes too early, or that a member of the ISR has missed", async () => {
  const made: readonly MadeBatch[] = [
    { base: 0, epoch: 0, key: "a" },
    { base: 1, epoch: 0, key: "a", value: null },
    { base: 2, epoch: 0, key: "b" },
  ];
  const batches = made.map((each): Batch => {
    const bytes = bytesOf(each);
    return { bytes, header: readBatchHeader(bytes) };
  }) as [Batch, Batch, Batch];
  const [value, tombstone, other] = batches;
  const dense = (...left: readonly (Batch | undefined)[]): readonly Uint8Array[] => {
    const out = new DenseBatches({ crc32c, isReferenced: () => false });
    const done = left.map((batch, at) =>
      batch === undefined ? out.remove((batches[at] as Batch).header) : out.keep(batch),
    );
    return [...done, out.finish()].flatMap((batch) => (batch === undefined ? [] : [batch.bytes]));
  };
  const compacted = async (fixture: Fixture, retentionMs: number, isr: readonly number[]) => {
    await fixture.cluster3(partitionState({ isr }));
    for (const [key, text] of [
      ["cleanup.policy", "compact"],
      ["delete.retention.ms", `${retentionMs}`],
    ] as const) {
      await fixture.commit({ type: "config", resource: "topic", name: TOPIC, key, value: text });
    }
    for (const id of [1, 3]) for (const each of made) await fixture.batch(id, each);
  };
  const cleanedTwice = (retentionMs: number) => async (fixture: Fixture) => {
    await compacted(fixture, retentionMs, [1, 2, 3]);
    // Whatever the topic says, it may go at once.
    const rules = { mappedEnd: 3, nowMs: WALL_EPOCH_MS, deleteRetentionMs: 0 };
    const lastOffsets = {
      isSuperseded: (...[, , , offset]: [Uint8Array, number, number, number]) => offset < 1,
    };
    const left = new BatchCompaction(tombstone.header, recordsSection(tombstone), {
      ...rules,
      lastOffsets,
    });
    // Each into a segment of its own, as cleaners do.
    for (const bytes of dense(undefined, batchOf(left.survivors(), undefined, crc32c), other)) {
      await fixture.stored(1, bytes, 1);
    }
    for (const bytes of dense(undefined, undefined, other)) await fixture.stored(1, bytes, 2);
  };
  expect(await play(compaction, cleanedTwice(60_000))).toMatch(/^P20 .* a tombstone before/);
  expect(await play(compaction, cleanedTwice(0))).toBeUndefined();
  const copied = (isr: readonly number[]) => async (fixture: Fixture) => {
    await compacted(fixture, 0, isr);
    await fixture.stored(2, value.bytes);
    for (const bytes of dense(value, undefined, other)) await fixture.stored(2, bytes);
  };
  expect(await play(compaction, copied([1, 2, 3]))).toMatch(/^P20 .* a tombstone before/);
  expect(await play(compaction, copied([1, 3]))).toBeUndefined();
});
