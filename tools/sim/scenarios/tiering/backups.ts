/** A backup's cut under transactions and failovers, and the life of restore points. */

import { Admin } from "../../../../src/client/index.ts";
import { backupsOf, type PointSummary } from "../../../../src/core/metadata/backups.ts";
import { NONE } from "../../../../src/core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import { readMarker } from "../../../../src/core/record/markers.ts";
import type { BackupUp } from "../../../../src/core/tier/backup-messages.ts";
import { processOn } from "../../backups/restored-cluster.ts";
import { KafkaCoordinator } from "../../clients/kafka/kafka-coordinator.ts";
import type { Scenario } from "../scenario.ts";
import { BackedUpTopic } from "../script/backed-up-topic.ts";
import { DEDICATED_CONTROLLER, type Script, scenario, TOPIC } from "../script/script.ts";
import {
  backUp,
  batchesIn,
  expectIntact,
  pointOf,
  STORE,
  simBucket,
  startBackup,
  storedIn,
  untilEnded,
} from "../script/scripted-backups.ts";
import {
  clientOn,
  DEDICATED_COORDINATOR,
  moveLeader,
  PARTITION,
  readWithKafka,
  ScriptedTransactor,
  separateCoordinator,
  settle,
  TRANSACTIONAL,
  untilMarked,
} from "../script/scripted-transactions.ts";
import { BACKUP_REPAIR_SCENARIOS } from "./backup-repairs.ts";

const GROUP = "billing";
const PLAIN = { ...DEDICATED_CONTROLLER, properties: STORE };
const properties = { ...TRANSACTIONAL.properties, ...STORE };

/** Every transaction of these scripts writes to the topic and to the group's offsets. */
async function commitsIn(script: Script, point: PointSummary): Promise<number> {
  const counts: number[] = [];
  for (const topic of [TOPIC, OFFSETS_TOPIC]) {
    const batches = await batchesIn(script, point, topic);
    counts.push(batches.filter((batch) => readMarker(batch)?.committed).length);
  }
  script.expectEqual("the point is complete", point.incomplete, null);
  script.expectEqual("each commit has both its markers or none", counts[0], counts[1]);
  return counts[0] ?? 0;
}

function cutsRepeated(script: Script): number {
  return script.said(/needs another cut/).length;
}

async function slowCut(script: Script, meanwhile: () => Promise<void>): Promise<PointSummary> {
  const id = await startBackup(script);
  await delayCut(script, meanwhile);
  return await pointOf(script, id);
}

/** The topic's leader has read its end, and its answer reaches the controller after `meanwhile`. */
async function delayCut(script: Script, meanwhile: () => Promise<unknown>): Promise<void> {
  const leader = script.cluster.nodeOf(2);
  await script.untilSent(
    "the leader is asked for its end",
    ({ channel, message, to }) =>
      channel === "backup" && to === leader && (message as BackupUp).call.name === "watermarks",
  );
  await script.untilSent(
    "the leader reports its end",
    ({ channel, from }) => channel === "backup" && from.node.name === leader,
  );
  script.mute([2], [1]);
  await meanwhile();
  script.unmute([2], [1]);
}

const amidMarkers = scenario(
  "backup-amid-markers",
  "a backup waits for a commit that has only one of its two markers",
  { ...DEDICATED_COORDINATOR, properties },
  async (script) => {
    const producer = await separateCoordinator(script, "ledger", { flow: 1 });
    await producer.send("t1");
    await producer.sendOffset(GROUP, 1);
    await moveLeader(script, OFFSETS_TOPIC, [6, 7, 5]);
    script.cut([5], [2]);
    await producer.commit();
    await script.wait(100);
    const id = await startBackup(script);
    await script.wait(1_500);
    script.join([5], [2]);
    script.expectEqual("it has the commit", await commitsIn(script, await pointOf(script, id)), 1);
  },
);

const busyProducer = scenario(
  "backup-of-a-busy-producer",
  "commits wait during the cut, so each backup of a busy producer needs one attempt",
  { ...DEDICATED_COORDINATOR, properties },
  async (script) => {
    const producer = await separateCoordinator(script, "ledger", { flow: 2 });
    await producer.send("t0");
    await producer.sendOffset(GROUP, 1);
    await producer.commit();
    await moveLeader(script, OFFSETS_TOPIC, [6, 7, 5]);
    let isDone = false;
    const errors: unknown[] = [];
    const work = async (): Promise<void> => {
      for (let count = 1; !isDone; count++) {
        const sent = await producer.produce([`t${count}`]);
        const offsets = await producer.raw.sendOffsets(GROUP, [{ ...PARTITION, offset: count }]);
        const ended = await producer.raw.end(true);
        errors.push(...[sent, offsets, ended].flatMap(({ error }) => error ?? []));
      }
    };
    const working = work();
    const counts: number[] = [];
    for (let count = 0; count < 6; count++) {
      await script.wait(3 * count);
      counts.push(await commitsIn(script, await slowCut(script, () => script.wait(100))));
    }
    isDone = true;
    await settle(script, "the producer ends", working);
    await untilMarked(script);
    script.expectEqual("no step of a transaction fails", errors, []);
    script.expect("it commits between the backups", new Set(counts).size > 3, counts.join());
    script.expectEqual("no cut is repeated", cutsRepeated(script), 0);
  },
);

const positionsFirst = scenario(
  "backup-reads-positions-first",
  "a group that commits during a slow cut has no offset beyond the point's records",
  { ...TRANSACTIONAL, properties },
  async (script) => {
    const options = { ...clientOn(script, "plain"), groupId: GROUP, groupInstanceId: null };
    const group = new KafkaCoordinator(options);
    const consume = async (offset: number): Promise<void> => {
      await script.produce(`m${offset}`);
      const member = { generationId: -1, memberId: "" };
      await settle(script, "it commits", group.commit([{ ...PARTITION, offset }], member));
    };
    // The first request creates the coordinator, which refuses commits while it loads.
    await settle(
      script,
      "it asks",
      group.committed([PARTITION]).catch(() => []),
    );
    await script.wait(100);
    await consume(1);
    await moveLeader(script, OFFSETS_TOPIC, [3, 4, 2]);
    group.forget();
    const point = await slowCut(script, () => consume(2));
    const commitsCount = (await batchesIn(script, point, OFFSETS_TOPIC)).length;
    const recordsCount = (await batchesIn(script, point, TOPIC)).length;
    script.expect("each committed record is in the point", commitsCount <= recordsCount);
    group.close();
  },
);

const failovers = scenario(
  "backup-survives-failovers",
  "the next leader uploads the same cut, and the next controller makes the running backup",
  { brokers: 5, replicas: [4, 5, 1], properties: STORE },
  async (script) => {
    const bucket = simBucket(script);
    for (const [index, victim] of (["leader", "controller"] as const).entries()) {
      await script.produce(`m${index}`);
      const killed = script[victim];
      bucket.faults = { hangPercent: 100 };
      const id = await startBackup(script, 5);
      await script.wait(300);
      script.kill(killed);
      bucket.heal();
      const point = await pointOf(script, id);
      script.expectEqual(`the point is complete without the ${victim}`, point.incomplete, null);
      const { length } = await batchesIn(script, point, TOPIC);
      script.expectEqual("it has every record", length, index + 1);
      if (victim === "leader") script.expectEqual("the cut is kept", cutsRepeated(script), 0);
      script.start(killed);
      await script.untilAtRest();
    }
  },
);

const incremental = scenario(
  "backup-uploads-what-is-new",
  "a second backup uploads only the new records, and an idle cluster's none",
  PLAIN,
  async (script) => {
    let uploaded: string[] = [];
    simBucket(script).onChange.push(({ key, kind }) => {
      if (kind === "put" && key.endsWith(".log")) uploaded.push(key);
    });
    const firstOffsetsOf = async (recordsCount: number): Promise<number[]> => {
      uploaded = [];
      const { length } = await batchesIn(script, await backUp(script), TOPIC);
      script.expectEqual("the point has every record once", length, recordsCount);
      return uploaded.map((key) => Number.parseInt(key.slice(key.lastIndexOf("/") + 1), 10));
    };
    await script.produce("m1", "m2");
    script.expectEqual("the first uploads everything", await firstOffsetsOf(2), [0]);
    await script.produce("m3");
    script.expectEqual("the second continues", await firstOffsetsOf(3), [2]);
    script.expectEqual("the third uploads no record", await firstOffsetsOf(3), []);
  },
);

const expiry = scenario(
  "backup-schedule-and-expiry",
  "scheduled points expire, but the last complete one outlives newer incomplete ones",
  {
    ...PLAIN,
    properties: { ...STORE, "backup.interval.ms": "5000", "backup.retention.ms": "1000" },
  },
  async (script) => {
    const last = (): PointSummary | undefined => backupsOf(script.image).last?.point;
    const next = async (): Promise<PointSummary> => {
      const previous = last()?.id;
      await script.until("the schedule makes a point", () => last()?.id !== previous, 60_000);
      await script.wait(2_000);
      return last()!;
    };
    await script.produce("m1");
    await next();
    const complete = await next();
    script.expectEqual("older ones expire", await storedIn(script).contentsIds(), [complete.id]);
    script.kill(2, 3, 4);
    await script.until("the partition is offline", () => script.leader === NONE);
    const incomplete = await next();
    script.expectEqual("the point says why", incomplete.incomplete, `${TOPIC}-0 is offline`);
    const { length } = await batchesIn(script, incomplete, TOPIC);
    script.expectEqual("it has the earlier uploads", length, 1);
    const ids = await storedIn(script).pointIds();
    script.expectEqual("both stay", ids, [complete.id, incomplete.id]);
    await expectIntact(script, complete.id);
  },
);

const outage = scenario(
  "backup-without-its-store",
  "while the store is down a backup fails and writes go on, and the next one has everything",
  PLAIN,
  async (script) => {
    await script.produce("m1");
    await backUp(script);
    simBucket(script).faults = { failPercent: 100 };
    await script.produce("m2");
    const id = await startBackup(script);
    await script.produce("m3");
    await untilEnded(script, id);
    const { failure } = backupsOf(script.image);
    script.expectEqual("the backup fails", failure?.code, "REMOTE_STORAGE_UNAVAILABLE");
    simBucket(script).heal();
    const { length } = await batchesIn(script, await backUp(script), TOPIC);
    script.expectEqual("the next one has every record", length, 3);
    script.expectEqual("it clears the failure", backupsOf(script.image).failure, null);
  },
);

async function expectKept(
  script: Script,
  topic: BackedUpTopic,
  point: PointSummary,
): Promise<void> {
  await topic.expectValues(point, ["record"]);
  await script.wait(1_000);
  script.expectEqual("the record is deleted afterwards", await topic.start(), 1);
}

const PROMPT_RETENTION = {
  ...PLAIN,
  properties: { ...STORE, "remote.log.manager.task.interval.ms": "100" },
  overrides: { retentionCheckIntervalMs: 100 },
};
const ONE_SECOND = { "retention.ms": "1000", "segment.ms": "100" };
const ONE_BATCH_SEGMENTS = { "internal.segment.bytes": "100" };
const EXPIRING = { local: ONE_SECOND, tiered: { ...ONE_SECOND, "remote.storage.enable": "true" } };

const pinned = scenario(
  "backup-delays-deletions",
  "retention, also of a tiered topic, waits until a backup has the records",
  PROMPT_RETENTION,
  async (script) => {
    for (const [name, configs] of Object.entries(EXPIRING)) {
      const topic = await BackedUpTopic.create(script, name, configs);
      await topic.send();
      await script.wait(600);
      const point = await slowCut(script, async () => {
        await script.wait(1_000);
        script.expectEqual("the record is retained", await topic.start(), 0);
      });
      await expectKept(script, topic, point);
    }
  },
);

const heldToTheEnd = scenario(
  "backup-holds-retention-to-its-end",
  "records that expire during a backup are in the point, also after a failover and another cut",
  PROMPT_RETENTION,
  async (script) => {
    const topics = [];
    for (const [name, configs] of Object.entries(EXPIRING)) {
      topics.push(await BackedUpTopic.create(script, name, configs));
    }
    const purged = await BackedUpTopic.create(script, "purged");
    for (const topic of [purged, ...topics]) await topic.send();
    await script.wait(500);
    // The next leader does not hear of the backup until the records have expired.
    script.mute([1], [3]);
    const point = await slowCut(script, async () => {
      await purged.deleteBefore(1);
      await script.wait(1_000);
      script.unmute([1], [3]);
      script.kill(2);
    });
    script.expect("the backup takes another cut", cutsRepeated(script) > 0);
    for (const topic of topics) await expectKept(script, topic, point);
  },
);

const postponed = scenario(
  "backup-postpones-a-retention-check",
  "a retention check during a backup applies to excluded topics at once, and to others at its end",
  { ...PLAIN, overrides: { retentionCheckIntervalMs: 5_000 } },
  async (script) => {
    const included = await BackedUpTopic.create(script, "included", ONE_SECOND);
    const excluded = await BackedUpTopic.create(script, "excluded", {
      ...ONE_SECOND,
      "backup.enable": "false",
    });
    // The first deletion shows when the checks run.
    await excluded.send();
    while ((await excluded.start()) === 0) await script.wait(50);
    for (const topic of [included, excluded]) await topic.send();
    await script.wait(4_300);
    const point = await slowCut(script, async () => {
      await script.wait(1_000);
      script.expectEqual("the excluded topic does not wait", await excluded.start(), 2);
    });
    await expectKept(script, included, point);
  },
);

const purging = scenario(
  "backup-amid-frequent-deletions",
  "DeleteRecords takes effect at once throughout a slow backup, whose first cut keeps its records",
  PROMPT_RETENTION,
  async (script) => {
    for (const tiered of ["false", "true"]) {
      const configs = { ...ONE_BATCH_SEGMENTS, "remote.storage.enable": tiered };
      const topic = await BackedUpTopic.create(script, `tiered-${tiered}`, configs);
      // A tiered deletion needs the controller, which the broker that delays the cut cannot reach.
      await moveLeader(script, `tiered-${tiered}`, [3, 2, 4]);
      await topic.send({ a: "a" });
      await backUp(script);
      simBucket(script).faults = { delayMs: 1_000 };
      await topic.send({ b: "b" });
      let end = 2;
      const purge = async (): Promise<void> => {
        await script.wait(150);
        await topic.send();
        await topic.deleteBefore(++end);
        script.expectEqual("clients see the deletion", await topic.start(), end);
      };
      const id = await startBackup(script);
      await delayCut(script, purge);
      while (backupsOf(script.image).running !== null && end < 300) await purge();
      script.expectEqual("the backup ends meanwhile", backupsOf(script.image).running, null);
      simBucket(script).heal();
      await topic.expectValues(await pointOf(script, id), ["a", "b"]);
      await script.wait(2_000);
      script.expectEqual("the records stay deleted", await topic.start(), end);
      script.expectEqual("they leave the disk", topic.storedBatchesCount(3), 0);
    }
  },
);

const deletedOpenTransaction = scenario(
  "backup-of-a-deleted-open-transaction",
  "DeleteRecords passes an open transaction during a backup: the next leader does not commit it, and its abort hides it",
  { ...TRANSACTIONAL, properties, overrides: PROMPT_RETENTION.overrides },
  async (script) => {
    const { options } = processOn(script.cluster, "operator");
    const admin = new Admin(options);
    const changes = Object.entries({ ...ONE_BATCH_SEGMENTS, "remote.storage.enable": "true" }).map(
      ([key, value]) => ({ key, operation: "set" as const, value }),
    );
    const tiering = admin.alterConfigs([{ type: "topic", name: TOPIC, changes }]);
    await settle(script, "the topic is tiered", tiering);
    const producer = await ScriptedTransactor.start(script, "ledger", { flow: 1 });
    // The deletion needs the controller, which the broker that delays the cut cannot reach.
    await moveLeader(script, TOPIC, [3, 2, 4]);
    await BackedUpTopic.create(script, "slow");
    await producer.send("deleted");
    await producer.send("aborted");
    await slowCut(script, async () => {
      const deletion = admin.deleteRecords([{ ...PARTITION, beforeOffset: 1 }]);
      await settle(script, "the first record is deleted", deletion);
    });
    await moveLeader(script, TOPIC, [4, 2, 3]);
    await producer.abort();
    await producer.send("committed");
    await producer.commit();
    await untilMarked(script);
    script.expectEqual("the abort hides its record", await readWithKafka(script, 1), ["committed"]);
  },
);

const overtaken = scenario(
  "backup-overtaken-by-deletions",
  "a new leader lacks the deleted records that its predecessor kept, so the backup takes another cut",
  PLAIN,
  async (script) => {
    const topic = await BackedUpTopic.create(script, "purged", ONE_BATCH_SEGMENTS);
    await topic.send();
    simBucket(script).faults = { hangPercent: 100 };
    const id = await startBackup(script);
    await script.wait(300);
    await topic.send({ key: "later" });
    await topic.deleteBefore(1);
    script.kill(2);
    simBucket(script).heal();
    await topic.expectValues(await pointOf(script, id), ["later"]);
    script.start(2);
    await script.untilAtRest();
    script.expectEqual("the restart frees the kept segment", topic.storedBatchesCount(2), 1);
  },
);

const deletedTopics = scenario(
  "backup-of-deleted-topics",
  "a topic that is deleted during a backup is in the point, or the point is incomplete and names it",
  PLAIN,
  async (script) => {
    await moveLeader(script, TOPIC, [3, 2, 4]);
    const deleteWhileStalled = async (name: string, broker: number) => {
      const topic = await BackedUpTopic.create(script, name);
      await topic.send();
      await script.produce(name);
      simBucket(script).faults = { hangPercent: 100, machines: [script.cluster.nodeOf(broker)] };
      const id = await startBackup(script);
      await script.wait(500);
      await topic.delete();
      simBucket(script).heal();
      return { topic, point: await pointOf(script, id) };
    };
    const { point, topic } = await deleteWhileStalled("uploaded", 3);
    await topic.expectValues(point, ["record"]);
    const { incomplete } = (await deleteWhileStalled("early", 2)).point;
    script.expectEqual(
      "the point says why",
      incomplete,
      "topic early was deleted before its upload",
    );
  },
);

const inheritedSettings = scenario(
  "backup-stores-inherited-settings",
  "a point has the settings that a topic takes from its leader, and not those that it sets itself",
  {
    ...PLAIN,
    properties: { ...STORE, "log.retention.hours": "-1", "log.roll.ms": "5000" },
    configs: { "segment.ms": "9000" },
  },
  async (script) => {
    const contents = await storedIn(script).readContents((await backUp(script)).id);
    const settings = contents.inheritedSettings?.[script.topicId] ?? {};
    script.expectEqual("it has the retention", settings["retention.ms"], "-1");
    script.expect("it lacks the topic's own", !("segment.ms" in settings));
  },
);

export const BACKUP_SCENARIOS: readonly Scenario[] = [
  amidMarkers,
  busyProducer,
  positionsFirst,
  failovers,
  incremental,
  expiry,
  outage,
  pinned,
  heldToTheEnd,
  postponed,
  purging,
  deletedOpenTransaction,
  overtaken,
  deletedTopics,
  inheritedSettings,
  ...BACKUP_REPAIR_SCENARIOS,
];
