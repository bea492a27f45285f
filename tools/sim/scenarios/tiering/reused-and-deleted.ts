/** Old disks take writes before a recovery, and deletions leave the two histories few offsets to compare. */

import { Prng } from "../../../../src/core/base/prng.ts";
import { decodeDocument, encodeDocument } from "../../../../src/core/tier/document.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import type { SimulationResult } from "../../simulations/cluster-simulation.ts";
import type { Scenario } from "../scenario.ts";
import { Disaster, TIERED, WHOLE_DISK } from "./disaster.ts";

const TOPIC = "orders";
const COPIED_COUNT = 3;
const LOST_END = 19;

interface Story {
  readonly seed?: number;
  /** With three brokers, what is left of the partition for the recovery on broker 1. */
  readonly survivor?: "every-replica" | "one-replica" | "no-replica" | null;
  /** Otherwise only the lost history tiers the topic. */
  readonly isTiered?: boolean;
  readonly keepsLocalRecords?: boolean;
  /** The lost history raises the retention, so the whole topic gets a note. */
  readonly raisesRetention?: boolean;
  /** A restore point keeps the manifest that the copy of the disks names. */
  readonly hasOldBackup?: boolean;
  /** The lost history writes in the epoch that the new one gets too. */
  readonly repeatsEpoch?: boolean;
  readonly hasLongBatches?: boolean;
  readonly isSwept?: boolean;
  /** Where each history's log starts after its deletion. */
  readonly lostStart?: number;
  readonly newStart?: number;
  readonly newCount: number;
  readonly hasOldTimestamps?: boolean;
  readonly newRestartsCount?: number;
  /** Without a backup, the store is down until the recovery. */
  readonly backupsCount?: number;
  readonly tiersAgain?: boolean;
  /** The store also fails for a while after the recovery. */
  readonly isStoreLate?: boolean;
  readonly recoversInOutage?: boolean;
}

/** Each record that its own history has not deleted is served, or salvaged if it is of the lost one. */
export function play(story: Story): Promise<SimulationResult> {
  const { seed = 1, survivor } = story;
  return Disaster.play({ seed, brokers: survivor ? 3 : 1 }, async (it) => {
    const tiered = {
      ...TIERED,
      ...(story.keepsLocalRecords && { "local.retention.ms": "-2" }),
      ...(story.raisesRetention && { "retention.bytes": "1000000" }),
    };
    const replicas = survivor === "no-replica" ? [2, 3] : undefined;
    await it.create(TOPIC, story.isTiered ? tiered : { "retention.ms": "-1" }, replicas);
    await it.write(TOPIC, COPIED_COUNT);
    await it.world.runFor(1_000);
    if (story.hasOldBackup) await it.admin((admin) => admin.createBackup());
    await it.copyDisks();
    await writeLostHistory(it, story);
    const lost = [...it.ledger.get(TOPIC)!].filter(([offset]) => offset >= COPIED_COUNT);
    await it.rollBack(WHOLE_DISK);
    it.forget(TOPIC, (offset) => offset >= COPIED_COUNT);
    await writeNewHistory(it, story);
    await recover(it, story);
    // A partition that has guessed by now has lost its records.
    await it.choose("ignore");
    await it.write(TOPIC, 1);
    await it.configure(TOPIC, TIERED);
    await it.world.runFor(1_000);
    const savedAtOnce = await it.salvage();
    for (let left = 2; left > 0; left--) await it.sweep();
    it.expect(
      "tiering goes on",
      it.tieredEnd(TOPIC) > Math.max(...it.ledger.get(TOPIC)!.keys()),
      true,
    );
    const served = await it.read(TOPIC);
    it.expect("the records that are not served", without([...it.ledger.get(TOPIC)!], served), []);
    for (const saved of [savedAtOnce, await it.salvage()])
      it.expect("the records that are lost", without(without(lost, served), saved), []);
  });
}

async function writeLostHistory(it: Disaster, story: Story): Promise<void> {
  await it.configure(TOPIC, { ...TIERED, "retention.bytes": "-1" });
  while (it.tieredEnd(TOPIC) < LOST_END) {
    if (!story.repeatsEpoch) await it.restart();
    if (story.hasLongBatches) await it.writeBatch(TOPIC, 3);
    await it.tier(TOPIC, story.hasLongBatches ? 1 : 4);
  }
  await deleteBefore(it, story.lostStart ?? 0);
  if (story.isSwept) await it.sweep();
}

async function writeNewHistory(it: Disaster, story: Story): Promise<void> {
  const { backupsCount = 0, newCount, newRestartsCount = 0, newStart } = story;
  it.bucket.faults = { failPercent: 100 };
  for (let left = newRestartsCount; left >= 0; left--) await it.restart();
  await (story.hasOldTimestamps ? it.writeBatch(TOPIC, newCount, 1) : it.write(TOPIC, newCount));
  if (newStart) await deleteBefore(it, newStart);
  for (let left = backupsCount; left > 0; left--) {
    it.bucket.heal();
    await it.write(TOPIC, 1);
    await it.admin((admin) => admin.createBackup());
    await it.world.runFor(2_000);
  }
  if (!story.tiersAgain) return;
  await it.configure(TOPIC, TIERED);
  await it.world.runFor(2_000);
}

async function recover(it: Disaster, story: Story): Promise<void> {
  const others = it.ids.slice(1);
  it.kill(...it.ids);
  if (story.survivor !== "every-replica") it.lose(...others);
  if (story.recoversInOutage) it.bucket.faults = { failPercent: 100 };
  else it.bucket.heal();
  await it.recover();
  if (story.isStoreLate) it.bucket.faults = { failPercent: 100 };
  await it.start(...others);
  if (story.survivor === "no-replica") {
    await it.admin((admin) => admin.electLeaders({ type: "unclean" }));
    it.forget(TOPIC, () => true);
  }
  await it.world.runFor(2_000);
  it.bucket.heal();
  await it.world.runFor(3_000);
}

async function deleteBefore(it: Disaster, beforeOffset: number): Promise<void> {
  await it.admin((admin) => admin.deleteRecords([{ topic: TOPIC, partition: 0, beforeOffset }]));
  it.forget(TOPIC, (offset) => offset < beforeOffset);
  await it.world.runFor(1_000);
}

/** As release 0.4.0 wrote them. */
function removeManifestStarts(it: Disaster): void {
  for (const key of it.keys(".manifest")) {
    const { bytes, modifiedMs } = it.bucket.objects.get(key)!;
    const old = {
      ...decodeDocument<object>("manifest", key, bytes, crc32c),
      startOffset: undefined,
    };
    it.bucket.objects.set(key, { bytes: encodeDocument("manifest", old, crc32c), modifiedMs });
  }
}

function without<Item>(items: readonly Item[], others: readonly Item[]): Item[] {
  return items.filter((item) => !others.some((other) => `${other}` === `${item}`));
}

export const REUSED_AND_DELETED_SCENARIOS: readonly Scenario[] = [
  {
    name: "new-records-tiered-from-a-backup",
    title: "the new records are only in the store: the lost history's deletion does not take them",
    run: () =>
      play({ lostStart: 19, isSwept: true, newCount: 8, backupsCount: 8, tiersAgain: true }),
  },
  {
    name: "deletion-only-in-the-catalog",
    title: "manifests of release 0.4.0 have no start: the plan names the records that return",
    run: () =>
      Disaster.play({}, async (it) => {
        await it.create(TOPIC);
        await it.copyDisks();
        await it.writeBatch(TOPIC, 10);
        await it.tier(TOPIC);
        const written = new Map(it.ledger.get(TOPIC));
        await deleteBefore(it, 5);
        await it.rollBack(WHOLE_DISK);
        removeManifestStarts(it);
        const warning = "Deleted records of orders-0 before offset 5 may return.";
        it.expect("the plan's warnings", (await it.recover()).tiered.changes, [warning]);
        it.expect("the records", await it.read(TOPIC), [...written]);
      }),
  },
  {
    name: "new-start-inside-a-stored-batch",
    title: "the new history's deletion hides a part of a stored batch: that part is salvaged",
    run: () => play({ isTiered: true, hasLongBatches: true, newCount: 1, newStart: 4 }),
  },
  {
    name: "second-recovery-after-a-choice",
    title: "the operator has kept the new records: a later recovery does not ask again",
    run: () =>
      Disaster.play({}, async (it) => {
        await it.create(TOPIC);
        await it.tier(TOPIC, COPIED_COUNT);
        await it.configure(TOPIC, { "local.retention.ms": "-2" });
        await it.admin((admin) => admin.createBackup());
        await it.copyDisks();
        await writeLostHistory(it, { lostStart: LOST_END, newCount: 1 });
        await it.rollBack(WHOLE_DISK);
        await writeNewHistory(it, { newCount: 1 });
        it.bucket.heal();
        await it.sweep();
        for (const choice of ["ignore", "wait"] as const) {
          it.kill(1);
          await it.recover();
          if (choice === "ignore") await it.expectUnavailable(TOPIC);
          await it.choose(choice);
          await it.admin((admin) =>
            admin.listOffsets([{ topic: TOPIC, partition: 0, offset: "end" }]),
          );
          await it.choose("wait");
        }
        it.expect("the new record", (await it.read(TOPIC)).slice(COPIED_COUNT), [
          ...it.ledger.get(TOPIC)!,
        ]);
      }),
  },
  {
    name: "stored-object-ends-inside-a-new-batch",
    title: "the new log starts where a stored object ends: the rest of its first batch is uploaded",
    run: () =>
      play({
        isTiered: true,
        repeatsEpoch: true,
        hasOldTimestamps: true,
        newCount: 22,
        newStart: 11,
      }),
  },
  {
    name: "compacted-before-it-was-tiered",
    title: "compaction has removed the survivor's last record: it asks, and serves the stored log",
    run: () =>
      Disaster.play({ brokers: 3 }, async (it) => {
        await it.create(TOPIC, { "cleanup.policy": "compact", "max.compaction.lag.ms": "500" });
        await it.overwrite(TOPIC);
        await it.world.runFor(2_000);
        it.kill(1);
        for (let left = 3; left > 0; left--) await it.overwrite(TOPIC);
        await it.world.runFor(30_000);
        await it.configure(TOPIC, { ...TIERED, "cleanup.policy": "delete" });
        await it.tier(TOPIC);
        it.lose(2, 3);
        await it.recover();
        await it.expectUnavailable(TOPIC);
        await it.choose("replace");
        await it.write(TOPIC, 1);
        await it.expectLedger(TOPIC);
      }),
  },
  {
    name: "new-deletion-and-no-replica",
    title: "the new history has deleted records and lost its replicas: the stored ones are kept",
    run: () =>
      play({
        survivor: "no-replica",
        isTiered: true,
        newCount: 6,
        newStart: 9,
        recoversInOutage: true,
      }),
  },
  {
    name: "old-timestamps-below-the-stored-start",
    title: "the new records look as old as those that the lost history has deleted: they stay",
    run: () => play({ isTiered: true, lostStart: 11, newCount: 2, hasOldTimestamps: true }),
  },
  {
    name: "new-start-inside-a-stored-object",
    title: "both histories wrote in one epoch: a stored object does not replace the new records",
    run: () =>
      play({ isTiered: true, repeatsEpoch: true, isSwept: true, newCount: 9, newStart: 4 }),
  },
  {
    name: "new-records-above-the-saved-watermark",
    title: "the survivor does not know that the new records were acknowledged: they stay",
    run: () => play({ survivor: "one-replica", isTiered: true, newCount: 1 }),
  },
  ...[10, 14].map((start) => ({
    name: start === 10 ? "survivor-behind-a-deletion" : "survivor-behind-an-empty-log",
    title:
      "the survivor's last epoch has tiered records: it takes the stored deletion without asking",
    run: () =>
      Disaster.play({ brokers: 3 }, async (it) => {
        await it.create(TOPIC);
        await it.tier(TOPIC);
        it.bucket.faults = { failPercent: 100 };
        await it.write(TOPIC, 2);
        it.kill(1);
        it.bucket.heal();
        await it.tier(TOPIC, 6);
        await it.configure(TOPIC, { "local.retention.ms": "-2" });
        await it.write(TOPIC, 2);
        for (const offset of [start - 1, start]) await deleteBefore(it, offset);
        it.forget(TOPIC, (offset) => offset >= it.tieredEnd(TOPIC));
        it.lose(2, 3);
        it.expect("the plan's warnings", (await it.recover()).tiered.changes, []);
        await it.write(TOPIC, 1);
        await it.expectLedger(TOPIC);
      }),
  })),
  {
    name: "log-starts-after-the-stored-end",
    title: "the new history has deleted the reused offsets: a recovery does not set it back",
    run: () => play({ newCount: 30, newStart: 25 }),
  },
  {
    name: "old-disks-ran-without-writes",
    title:
      "a partition cannot tell whether it took writes: it asks, and then serves the stored log",
    run: () =>
      Disaster.play({}, async (it) => {
        await it.create(TOPIC, {});
        await it.write(TOPIC, COPIED_COUNT);
        await it.copyDisks();
        await it.configure(TOPIC, TIERED);
        for (let left = 3; left > 0; left--) await it.tier(TOPIC);
        await deleteBefore(it, 11);
        await it.sweep();
        await it.rollBack(WHOLE_DISK);
        await it.start(1);
        await it.sweep();
        it.kill(1);
        await it.recover();
        await it.expectUnavailable(TOPIC);
        await it.choose("accept");
        await it.expectUnavailable(TOPIC);
        await it.choose("replace");
        await it.write(TOPIC, 1);
        await it.expectLedger(TOPIC);
      }),
  },
  {
    name: "recovered-start-inside-a-batch",
    title:
      "a recovered log starts inside a batch that is not tiered yet: its upload has the records",
    run: () =>
      Disaster.play({}, async (it) => {
        await it.create(TOPIC);
        await it.tier(TOPIC);
        await it.configure(TOPIC, { "local.retention.ms": "3600000" });
        await it.writeBatch(TOPIC, 10);
        await deleteBefore(it, 8);
        it.kill(1);
        await it.recover();
        await it.configure(TOPIC, TIERED);
        await it.tier(TOPIC);
        await it.expectLedger(TOPIC);
      }),
  },
  {
    name: "salvage-behind-a-like-batch",
    title: "a new batch has the offsets, epoch and timestamp of a trimmed one: that is still saved",
    run: () =>
      Disaster.play({}, async (it) => {
        await it.create(TOPIC, { "retention.ms": "-1" });
        await it.copyDisks();
        await it.writeBatch(TOPIC, 10, 1_000);
        await deleteBefore(it, 5);
        await it.configure(TOPIC, TIERED);
        await it.tier(TOPIC);
        await it.admin((admin) => admin.createBackup());
        for (let left = 2; left > 0; left--) await it.sweep();
        const lost = [...it.ledger.get(TOPIC)!];
        it.forget(TOPIC, () => true);
        await it.rollBack(WHOLE_DISK);
        await it.start(1);
        await it.writeBatch(TOPIC, 10, 1_000);
        await it.sweep();
        it.kill(1);
        await it.recover();
        await it.write(TOPIC, 1);
        for (let left = 2; left > 0; left--) await it.sweep();
        await it.expectLedger(TOPIC);
        it.expect("the salvaged records", await it.salvage(), lost);
      }),
  },
  ...[false, true].map((salvages) => ({
    name: salvages ? "salvage-a-trimmed-batch" : "recover-a-trimmed-batch",
    title:
      "the lost history has trimmed a batch: its records return once, and backups are complete",
    run: () =>
      Disaster.play({}, async (it) => {
        await it.create(TOPIC, {});
        await it.copyDisks();
        await it.configure(TOPIC, TIERED);
        await it.writeBatch(TOPIC, 10);
        await it.tier(TOPIC);
        const written = [...it.ledger.get(TOPIC)!];
        await it.admin((admin) => admin.createBackup());
        await deleteBefore(it, 5);
        await it.admin((admin) => admin.createBackup());
        await it.rollBack(WHOLE_DISK);
        await it.start(1);
        await it.sweep();
        if (salvages) return it.expect("the salvaged records", await it.salvage(), written);
        it.kill(1);
        removeManifestStarts(it);
        await it.recover();
        await it.write(TOPIC, 1);
        await it.expectRestorable(TOPIC);
      }),
  })),
];

export function randomDeletions(seed: number): Promise<SimulationResult> {
  const prng = new Prng(seed);
  const newCount = prng.between(1, 30);
  const newEnd = COPIED_COUNT + newCount;
  const maybe = (): boolean => prng.pick([true, false]);
  return play({
    seed,
    survivor: prng.pick([null, null, "every-replica", "one-replica", "no-replica"]),
    keepsLocalRecords: maybe(),
    raisesRetention: maybe(),
    repeatsEpoch: maybe(),
    hasLongBatches: maybe(),
    isSwept: maybe(),
    hasOldTimestamps: maybe(),
    tiersAgain: maybe(),
    isTiered: maybe(),
    lostStart: prng.pick([0, prng.between(1, 7), prng.between(1, LOST_END), LOST_END]),
    newStart: prng.pick([0, prng.between(1, newEnd), prng.between(1, newEnd), newEnd]),
    newCount,
    newRestartsCount: prng.pick([0, 0, 0, 1, 2, 4, 7]),
    backupsCount: prng.pick([0, 0, 1, 8]),
    isStoreLate: maybe(),
    hasOldBackup: maybe(),
    recoversInOutage: maybe(),
  });
}
