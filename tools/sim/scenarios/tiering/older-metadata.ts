/** Tiered topics in a cluster whose metadata is older than its object store. */

import { Prng } from "../../../../src/core/base/prng.ts";
import { WALL_EPOCH_MS } from "../../../../src/simulation/world/sim-timers.ts";
import type { SimulationResult } from "../../simulations/cluster-simulation.ts";
import type { Scenario } from "../scenario.ts";
import { Disaster, METADATA, PARTITION_LOGS, TIERED, WHOLE_DISK } from "./disaster.ts";

const TOPIC = "orders";

/** The story begins with four tiered records. */
function disaster(
  name: string,
  title: string,
  brokers: number,
  story: (it: Disaster) => Promise<void>,
): Scenario {
  const told = async (it: Disaster): Promise<void> => {
    await it.create(TOPIC);
    await it.tier(TOPIC);
    await story(it);
  };
  return { name, title, run: () => Disaster.play({ brokers }, told) };
}

/** The topics take and tier more records, and lose none to the runbook's step and a sweep. */
async function goesOn(it: Disaster, topics: readonly string[] = [TOPIC]): Promise<void> {
  for (const topic of topics) await it.tier(topic);
  it.remove(it.keys("/tokens/"));
  await it.sweep();
  for (const topic of topics) await it.expectLedger(topic);
}

async function deleteBefore(it: Disaster, beforeOffset: number): Promise<void> {
  await it.admin((admin) => admin.deleteRecords([{ topic: TOPIC, partition: 0, beforeOffset }]));
  it.forget(TOPIC, (offset) => offset < beforeOffset);
}

function outage(it: Disaster, durationMs: number): void {
  it.bucket.faults = { failPercent: 100 };
  it.world.schedule(durationMs, "the store returns", () => it.bucket.heal());
}

function expectStored(it: Disaster, keys: readonly string[]): void {
  it.expect(
    "deleted objects",
    keys.filter((key) => !it.bucket.objects.has(key)),
    [],
  );
}

/** A clone's history is played first. Its objects reach the store after `meanwhile`, while the original runs. The store dates them a day ahead. */
async function besideClone(it: Disaster, meanwhile: () => Promise<void>): Promise<void> {
  await it.copyDisks();
  const before = new Map(it.bucket.objects);
  it.kill(...it.ids);
  await it.start(...it.ids);
  for (let left = 3; left > 0; left--) await it.tier(TOPIC);
  await it.rollBack(WHOLE_DISK);
  const cloned = new Map(it.bucket.objects);
  it.bucket.objects.clear();
  for (const [key, object] of before) it.bucket.objects.set(key, object);
  await it.start(...it.ids);
  it.forget(TOPIC, (offset) => offset >= 4);
  await meanwhile();
  await it.world.runFor(1_000);
  for (const [key, { bytes }] of cloned) {
    if (!before.has(key)) it.bucket.change(key, bytes, "clone", WALL_EPOCH_MS + 86_400_000);
  }
  await it.sweep();
}

export const OLDER_METADATA_SCENARIOS: readonly Scenario[] = [
  disaster(
    "recover-lagging-survivor",
    "the survivor has missed uploads, a deletion and a sweep: it serves what the lost brokers tiered",
    3,
    async (it) => {
      it.kill(1);
      await it.write(TOPIC, 2);
      await it.tier(TOPIC);
      await it.admin((admin) =>
        admin.createTopics([{ name: "new", assignment: [[2, 3]], configs: TIERED }]),
      );
      await it.sweep();
      await deleteBefore(it, 1);
      await it.world.runFor(300);
      it.lose(2, 3);
      const { tiered, partitions } = await it.recover();
      it.expect("the replicas of the unknown topic", partitions.at(-1)?.replicas, [2, 3]);
      const found = { knownEndOffset: 4, startOffset: 1, endOffset: 10, hasMissingObjects: false };
      it.expect("the plan", tiered.partitions[0], { topic: TOPIC, partition: 0, ...found });
      await it.expectLedger(TOPIC);
      await it.start(2, 3);
      await it.sweep();
      it.expect("the sweep runs", [it.keys(".manifest").length, it.keys("/kept/")], [1, []]);
      it.kill(1);
      await goesOn(it);
    },
  ),
  disaster(
    "recover-old-metadata",
    "topics were created, tiered and given a longer retention after the metadata was copied: all return",
    1,
    async (it) => {
      await it.create("later-tiered", {});
      await it.create("longer", { ...TIERED, "retention.ms": "5000" });
      await it.create("reused");
      await it.copyDisks();
      await it.configure("later-tiered", TIERED);
      await it.configure("longer", { "retention.ms": "-1" });
      await it.admin((admin) => admin.deleteTopics(["reused"]));
      for (const topic of ["new", "reused"]) await it.create(topic);
      for (const topic of it.ledger.keys()) await it.tier(topic);
      await it.write("reused", 1);
      await it.rollBack(METADATA);
      await it.recover();
      it.ledger.set("reused-recovered-1", it.ledger.get("reused")!).delete("reused");
      await it.expectLedger("reused-recovered-1");
      it.kill(1);
      await it.start(1);
      await goesOn(it, [...it.ledger.keys()]);
      it.expect("the notes", it.keys("/kept/"), []);
    },
  ),
  disaster(
    "recover-while-the-store-is-down",
    "a recovered partition takes no write until the store has said where its log ends",
    1,
    async (it) => {
      await it.write(TOPIC, 1, "commit");
      await it.copyDisks();
      for (let left = 3; left > 0; left--) await it.write(TOPIC, 1, "commit");
      await it.tier(TOPIC);
      await it.rollBack(WHOLE_DISK);
      outage(it, 15_000);
      it.expect("the plan has an error", (await it.recover()).tiered.error !== null, true);
      await it.write(TOPIC, 1, "commit");
      await goesOn(it);
    },
  ),
  disaster(
    "disks-rolled-back",
    "old disks start without a recovery: known topics go on once their changes are accepted, and a later recovery finds the other one",
    1,
    async (it) => {
      await it.copyDisks();
      await it.create("new");
      await it.tier(TOPIC);
      it.kill(1);
      await it.start(1);
      for (const topic of it.ledger.keys()) await it.tier(topic);
      await it.rollBack(WHOLE_DISK);
      it.bucket.faults = { delayMs: 100 };
      await it.start(1);
      await it.expectUnavailable(TOPIC);
      await it.choose("accept");
      for (let left = 2; left > 0; left--) await it.write(TOPIC, 1);
      it.bucket.heal();
      await goesOn(it);
      it.kill(1);
      await it.recover();
      await it.admin((admin) => admin.electLeaders({ type: "unclean" }));
      await goesOn(it, [TOPIC, "new"]);
    },
  ),
  disaster(
    "writes-after-a-rollback",
    "old disks take writes while the store is down: those stay, and the objects of the same offsets are kept",
    1,
    async (it) => {
      await it.copyDisks();
      await it.tier(TOPIC);
      await it.sweep();
      await it.rollBack(WHOLE_DISK);
      const objects = it.keys(".log");
      outage(it, 10_000);
      await it.start(1);
      it.forget(TOPIC, (offset) => offset >= 4);
      await it.write(TOPIC, 2);
      it.kill(1);
      await it.world.runFor(10_000);
      await it.start(1);
      await goesOn(it);
      expectStored(it, objects);
      it.remove(it.keys("/kept/"));
      await it.sweep();
      it.expect("the note kept them", it.bucket.objects.has(objects.at(-1)!), false);
    },
  ),
  disaster(
    "restart-beside-a-clone",
    "a clone has tiered records of its own while the original ran: the original never serves them",
    1,
    async (it) => {
      await besideClone(it, () => it.expectLedger(TOPIC));
      it.kill(1);
      await it.start(1);
      await goesOn(it);
    },
  ),
  disaster(
    "rollback-after-a-clone",
    "a clone's tokens were deleted: its records stay out after a restart or a rollback, and the cluster's own return",
    1,
    async (it) => {
      await besideClone(it, () => it.expectLedger(TOPIC));
      it.remove(it.keys("/tokens/"));
      await it.sweep();
      await it.copyDisks();
      await it.sweep();
      await it.rollBack(WHOLE_DISK);
      await it.start(1);
      await it.tier(TOPIC);
      await it.expectLedger(TOPIC);
      await it.copyDisks();
      await it.tier(TOPIC);
      await it.rollBack(WHOLE_DISK);
      it.remove(it.keys("/tokens/"));
      await it.start(1);
      await it.choose("accept");
      await goesOn(it);
    },
  ),
  disaster(
    "clone-ran-in-an-outage",
    "a clone wrote and deleted while the original was down: no leader serves until told to ignore that",
    3,
    async (it) => {
      await it.copyDisks();
      const before = new Map(it.bucket.objects);
      await it.tier(TOPIC);
      await it.admin((admin) =>
        admin.deleteRecords([{ topic: TOPIC, partition: 0, beforeOffset: 6 }]),
      );
      await it.tier(TOPIC);
      await it.rollBack(WHOLE_DISK);
      // The clone has not swept yet.
      for (const [key, object] of before) it.bucket.objects.set(key, object);
      it.forget(TOPIC, (offset) => offset >= 4);
      await it.start(...it.ids);
      for (const id of it.ids) {
        it.kill(id);
        await it.expectUnavailable(TOPIC);
        await it.start(id);
      }
      await it.choose("ignore");
      await it.expectLedger(TOPIC);
      await it.choose("wait");
      await it.sweep();
      it.kill(...it.ids);
      it.expect("the objection", await it.objection(), "--despite-clone");
      await it.start(...it.ids);
      await goesOn(it);
    },
  ),
  disaster(
    "rollback-of-many-partitions",
    "old disks start beside a slow store: a partition that waits for its turn serves nobody",
    1,
    async (it) => {
      await it.admin((admin) =>
        admin.createTopics([{ name: "many", partitions: 80, configs: TIERED }]),
      );
      await it.create("z");
      await it.copyDisks();
      await it.tier("z");
      await it.sweep();
      await it.rollBack(WHOLE_DISK);
      it.bucket.faults = { delayMs: 1_500 };
      await it.start(1);
      await it.expectUnavailable("z");
      it.bucket.heal();
      await it.choose("accept");
      await it.expectLedger("z");
    },
  ),
  disaster(
    "recover-while-undecided",
    "old disks start without a recovery and wait: a sweep takes nothing, and the recovery finds every record",
    1,
    async (it) => {
      await it.copyDisks();
      for (let left = 2; left > 0; left--) await it.tier(TOPIC);
      await it.rollBack(WHOLE_DISK);
      it.bucket.faults = { delayMs: 1_500 };
      await it.start(1);
      await it.expectUnavailable(TOPIC);
      it.bucket.heal();
      await it.world.runFor(3_000);
      it.remove(it.keys("/tokens/"));
      await it.sweep();
      await it.expectUnavailable(TOPIC);
      it.kill(1);
      await it.recover();
      await goesOn(it);
    },
  ),
  {
    name: "clone-removed-in-an-outage",
    title:
      "a clone's tokens were deleted while a leader was down: its records stay out, even after a recovery",
    run: () =>
      Disaster.play({ brokers: 2, voters: 1 }, async (it) => {
        await it.create(TOPIC, TIERED, [2]);
        await it.tier(TOPIC);
        await besideClone(it, () => it.expectLedger(TOPIC));
        it.kill(2);
        it.remove(it.keys("/tokens/"));
        await it.sweep();
        await it.start(2);
        await it.expectLedger(TOPIC);
        await it.sweep();
        it.kill(1, 2);
        it.expect("the objection", (await it.recover()).objection?.message, undefined);
        await it.start(2);
        await goesOn(it);
      }),
  },
  disaster(
    "recover-beside-a-clone",
    "a clone has tiered more records than the original, at the same offsets: a recovery keeps the original's",
    1,
    async (it) => {
      await besideClone(it, () => it.tier(TOPIC));
      it.kill(1);
      it.expect("the objection", (await it.recover()).objection?.field, "--despite-clone");
      await goesOn(it);
    },
  ),
  disaster(
    "recover-after-a-rollback",
    "old disks have run with a shorter retention: a later recovery brings the records back, and ends the note",
    1,
    async (it) => {
      await it.configure(TOPIC, { "retention.ms": "10000" });
      await it.copyDisks();
      await it.configure(TOPIC, { "retention.ms": "-1" });
      await it.sweep();
      await it.tier(TOPIC);
      await it.rollBack(WHOLE_DISK);
      await it.start(1);
      await it.choose("accept");
      await it.tier(TOPIC);
      it.remove(it.keys("/tokens/"));
      it.kill(1);
      await it.recover();
      await goesOn(it);
      it.expect("the notes", it.keys("/kept/"), []);
    },
  ),
  disaster(
    "recover-without-a-catalog",
    "the tokens are gone: the manifests name the topics that were created or tiered after the copy",
    1,
    async (it) => {
      await it.create("later-tiered", {});
      await it.copyDisks();
      await it.configure("later-tiered", TIERED);
      await it.create("new");
      for (const topic of it.ledger.keys()) await it.tier(topic);
      await it.rollBack(METADATA);
      it.remove(it.keys("/tokens/"));
      await it.recover();
      await it.sweep();
      for (const topic of it.ledger.keys()) await it.expectLedger(topic);
    },
  ),
  disaster(
    "backup-after-a-recovery",
    "the tiered end lacks a commit marker: a later point has the transaction, and the lost cluster's point stays despite a wrong clock",
    1,
    async (it) => {
      await it.configure(TOPIC, { "local.retention.ms": "600000" });
      const changes = [{ key: "backup.retention.ms", operation: "set", value: "60000" }] as const;
      await it.admin((admin) => admin.alterConfigs([{ type: "broker", name: "", changes }]));
      const { id } = await it.admin((admin) => admin.createBackup());
      await it.copyDisks();
      await it.write(TOPIC, 3, "commit");
      await it.until("only the marker is not uploaded", () => it.tieredEnd(TOPIC) === 7);
      await it.rollBack(WHOLE_DISK);
      await it.world.runFor(61_000);
      await it.recover(3_600_000);
      await it.write(TOPIC, 1);
      it.expect("the marker has offset 7 again", [...it.ledger.get(TOPIC)!.keys()].at(-1), 8);
      const notes = await it.expectRestorable(TOPIC);
      it.expect("a warning names the earlier point", notes.join().includes(id), true);
      await it.world.runFor(2_000);
      it.expect("it does not expire", it.keys(id).length, 2);
    },
  ),
  disaster(
    "marker-lost-while-the-store-is-down",
    "a replica with an older log is elected while the store is down: it writes the lost commit marker from the metadata",
    1,
    async (it) => {
      await it.configure(TOPIC, {
        "local.retention.ms": "600000",
        "unclean.leader.election.enable": "true",
      });
      await it.copyDisks();
      await it.write(TOPIC, 3, "commit");
      await it.until("only the marker is not uploaded", () => it.tieredEnd(TOPIC) === 7);
      await it.rollBack(PARTITION_LOGS);
      it.bucket.faults = { failPercent: 100 };
      await it.start(1);
      await it.write(TOPIC, 1);
      it.expect("the marker has offset 7 again", [...it.ledger.get(TOPIC)!.keys()].at(-1), 8);
      it.bucket.heal();
      await it.expectRestorable(TOPIC);
    },
  ),
  disaster(
    "marker-lost-above-the-tiered-end",
    "the survivor has records above the tiered end, but not an abort marker: it writes the marker before it serves",
    3,
    async (it) => {
      await it.configure(TOPIC, { "local.retention.ms": "600000" });
      await it.abortAfter(TOPIC, () => it.kill(1));
      await it.until("the transaction is uploaded", () => it.tieredEnd(TOPIC) === 7);
      it.lose(2, 3);
      await it.recover();
      await it.write(TOPIC, 1);
      await it.expectLedger(TOPIC);
      it.expect("the marker has offset 8 again", [...it.ledger.get(TOPIC)!.keys()].at(-1), 9);
      await it.write(TOPIC, 2, "commit");
      await it.expectLedger(TOPIC);
    },
  ),
  disaster(
    "marker-lost-with-its-footer",
    "the last object is missing during a recovery: the manifest has the lost commit marker",
    1,
    async (it) => {
      await it.configure(TOPIC, { "local.retention.ms": "600000" });
      await it.copyDisks();
      await it.write(TOPIC, 3, "commit");
      await it.until("only the marker is not uploaded", () => it.tieredEnd(TOPIC) === 7);
      await it.rollBack(WHOLE_DISK);
      it.remove(
        it
          .keys(".log")
          .sort((one, other) => (one < other ? -1 : 1))
          .slice(-1),
      );
      await it.recover();
      await it.write(TOPIC, 1);
      it.expect("the marker has offset 7 again", [...it.ledger.get(TOPIC)!.keys()].at(-1), 8);
    },
  ),
  disaster(
    "lost-broker-returns-late",
    "the offsets that only a lost broker had are tiered with other records by now: it keeps its own",
    3,
    async (it) => {
      it.kill(1);
      await it.tier(TOPIC);
      it.bucket.faults = { failPercent: 100 };
      await it.write(TOPIC, 2);
      await it.world.runFor(6_000);
      it.kill(2, 3);
      it.bucket.heal();
      await it.recover();
      it.forget(TOPIC, (offset) => offset >= 8);
      await it.tier(TOPIC);
      it.lose(2);
      await it.start(2, 3);
      await it.world.runFor(8_000);
      const [topic] = await it.admin((admin) => admin.describeTopics([TOPIC]));
      it.expect(
        "the ISR",
        topic?.partitions[0]?.isr.toSorted((a, b) => a - b),
        [1, 2],
      );
    },
  ),
  disaster(
    "lost-manifest",
    "all manifests of a running partition are lost: its leader makes one from the log objects",
    1,
    async (it) => {
      await it.write(TOPIC, 5, "abort");
      await it.write(TOPIC, 5, "commit");
      await it.tier(TOPIC);
      it.remove(it.keys(".manifest"));
      await goesOn(it);
    },
  ),
  disaster(
    "recover-without-objects",
    "the store lacks the tiered records: the plan says so, and tiering goes on once they are deleted",
    1,
    async (it) => {
      await it.configure(TOPIC, { "local.retention.ms": "20000" });
      await it.tier(TOPIC, 3);
      it.kill(1);
      it.remove(it.keys("/data/"));
      const [partition] = (await it.recover()).tiered.partitions;
      it.expect("objects are missing", partition?.hasMissingObjects, true);
      await it.write(TOPIC, 1);
      await deleteBefore(it, 4);
      await goesOn(it);
    },
  ),
];

/** A random history, which ends at a random moment in one of the ways in which metadata goes back. */
export function randomDisaster(seed: number): Promise<SimulationResult> {
  const prng = new Prng(seed);
  const kind = prng.pick(["survivor", "metadata", "disk", "rollback"] as const);
  const brokers = kind === "survivor" ? 3 : prng.pick([1, 3]);
  const history = async (it: Disaster, running: readonly number[]): Promise<void> => {
    const restart = async (id: number): Promise<void> => {
      it.kill(id);
      await it.start(id);
    };
    const steps = [
      () => it.write(TOPIC, prng.between(1, 9)),
      () => it.write(TOPIC, prng.between(1, 9), prng.pick(["commit", "abort"] as const)),
      () => it.tier(TOPIC),
      () => it.sweep(),
      () => restart(prng.pick(running)),
    ];
    for (let left = prng.between(0, 5); left > 0; left--) await prng.pick(steps)();
  };
  return Disaster.play({ seed, brokers }, async (it) => {
    const others = it.ids.slice(1);
    await it.create(TOPIC, { ...TIERED, "local.retention.ms": prng.pick(["1", "3000"]) });
    await it.write(TOPIC, 1, "commit");
    await history(it, it.ids);
    await it.world.runFor(1_000);
    if (kind === "survivor") it.kill(1);
    else await it.copyDisks();
    await history(it, kind === "survivor" ? others : it.ids);
    await it.tier(TOPIC);
    await it.write(TOPIC, prng.between(1, 9));
    await it.world.runFor(prng.between(0, 200));
    const tieredEnd = it.tieredEnd(TOPIC);
    if (kind !== "survivor") await it.rollBack(kind === "metadata" ? METADATA : WHOLE_DISK);
    if (kind === "rollback") {
      await it.start(...it.ids);
      await it.world.runFor(prng.between(0, 5_000));
      await it.choose("accept");
    } else {
      it.lose(...others);
      it.bucket.faults = { failPercent: prng.pick([0, 0, 100]) };
      await it.recover();
      it.bucket.faults = { failPercent: 10, lostAnswerPercent: 10, delayMs: 20 };
      await it.world.runFor(prng.between(0, 3_000));
      it.kill(1);
      await it.start(...it.ids);
      it.bucket.heal();
    }
    await it.world.runFor(5_000);
    const [end] = await it.admin((admin) =>
      admin.listOffsets([{ topic: TOPIC, partition: 0, offset: "end" }]),
    );
    it.forget(TOPIC, (offset) => offset >= Math.max(tieredEnd, end!.offset));
    await goesOn(it);
    await it.expectRestorable(TOPIC);
  });
}
