/** Old disks take writes before a recovery, and deletions leave the two histories few offsets to compare. */

import { Prng } from "../../../../src/core/base/prng.ts";
import type { SimulationResult } from "../../simulations/cluster-simulation.ts";
import type { Scenario } from "../scenario.ts";
import { Disaster, TIERED, WHOLE_DISK } from "./disaster.ts";

const TOPIC = "orders";
const COPIED_COUNT = 3;
const LOST_END = 19;

interface Story {
  readonly seed?: number;
  /** Otherwise only the lost history tiers the topic. */
  readonly isTiered?: boolean;
  /** A restore point keeps the manifest that the copy of the disks names. */
  readonly hasOldBackup?: boolean;
  /** Where each history's log starts after its deletion. */
  readonly lostStart?: number;
  readonly newStart?: number;
  readonly newCount: number;
  readonly newRestartsCount?: number;
  /** Without a backup, the store is down until the recovery. */
  readonly backupsCount?: number;
  /** The store also fails for a while after the recovery. */
  readonly isStoreLate?: boolean;
  readonly recoversInOutage?: boolean;
}

/** Each record that its own history has not deleted is served, or salvaged if it is of the lost one. */
function play(story: Story): Promise<SimulationResult> {
  const { backupsCount = 0, lostStart = 0, newRestartsCount = 0, newStart = 0, seed = 1 } = story;
  return Disaster.play({ seed }, async (it) => {
    await it.create(TOPIC, story.isTiered ? TIERED : {});
    await it.write(TOPIC, COPIED_COUNT);
    await it.world.runFor(1_000);
    if (story.hasOldBackup) await it.admin((admin) => admin.createBackup());
    await it.copyDisks();
    await it.configure(TOPIC, TIERED);
    while (it.tieredEnd(TOPIC) < LOST_END) await it.restart().then(() => it.tier(TOPIC));
    await deleteBefore(it, lostStart);
    const lost = [...it.ledger.get(TOPIC)!].filter(([offset]) => offset >= COPIED_COUNT);
    await it.rollBack(WHOLE_DISK);
    it.forget(TOPIC, (offset) => offset >= COPIED_COUNT);
    it.bucket.faults = { failPercent: 100 };
    for (let left = newRestartsCount; left >= 0; left--) await it.restart();
    await it.write(TOPIC, story.newCount);
    await deleteBefore(it, newStart);
    for (let left = backupsCount; left > 0; left--) {
      it.bucket.heal();
      await it.write(TOPIC, 1);
      await it.admin((admin) => admin.createBackup());
      await it.world.runFor(2_000);
    }
    it.kill(1);
    if (!story.recoversInOutage) it.bucket.heal();
    await it.recover();
    if (story.isStoreLate) it.bucket.faults = { failPercent: 100 };
    await it.world.runFor(2_000);
    it.bucket.heal();
    await it.world.runFor(3_000);
    // A partition that has guessed by now has lost its records.
    await it.choose("ignore");
    await it.write(TOPIC, 1);
    for (let left = 2; left > 0; left--) await it.sweep();
    const served = await it.read(TOPIC);
    it.expect("the records that are not served", without([...it.ledger.get(TOPIC)!], served), []);
    it.expect("the records that are lost", without(without(lost, served), await it.salvage()), []);
  });
}

async function deleteBefore(it: Disaster, beforeOffset: number): Promise<void> {
  await it.admin((admin) => admin.deleteRecords([{ topic: TOPIC, partition: 0, beforeOffset }]));
  it.forget(TOPIC, (offset) => offset < beforeOffset);
  await it.world.runFor(1_000);
}

function without<Item>(items: readonly Item[], others: readonly Item[]): Item[] {
  return items.filter((item) => !others.some((other) => `${other}` === `${item}`));
}

export const REUSED_AND_DELETED_SCENARIOS: readonly Scenario[] = [
  {
    name: "writes-below-the-stored-start",
    title: "the lost history has deleted the reused offsets: a recovery keeps the new records",
    run: () => play({ isTiered: true, hasOldBackup: true, lostStart: 11, newCount: 2 }),
  },
  {
    name: "uploads-below-the-stored-start",
    title: "the new records are tiered by then: a recovery does not repeat the lost deletion",
    run: () => play({ isTiered: true, lostStart: 11, newCount: 2, backupsCount: 1 }),
  },
  {
    name: "lost-deletion-and-a-late-store",
    title: "retention does not repeat the lost deletion while the leader waits for the store",
    run: () => play({ seed: 23, isTiered: true, lostStart: 6, newCount: 20, isStoreLate: true }),
  },
  {
    name: "new-deletion-covers-stored-records",
    title: "the new history has deleted all its records: the stored ones at their offsets are kept",
    run: () => play({ isTiered: true, newCount: 6, newStart: 9, recoversInOutage: true }),
  },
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
        const { changes } = (await it.recover()).tiered;
        it.expect("the plan warns", changes.join().includes("save those first"), true);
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
  return play({
    seed,
    isTiered: prng.pick([true, false]),
    lostStart: prng.pick([0, prng.between(1, 7), prng.between(1, LOST_END), LOST_END]),
    newStart: prng.pick([0, 0, prng.between(1, newEnd), newEnd]),
    newCount,
    newRestartsCount: prng.pick([0, 0, 4, 7]),
    backupsCount: prng.pick([0, 1, 8]),
    isStoreLate: prng.pick([true, false]),
    hasOldBackup: prng.pick([true, false]),
    recoversInOutage: prng.pick([true, false]),
  });
}
