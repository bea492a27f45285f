/** A new point neither trusts the objects of earlier ones, nor keeps the records that were erased since. */
import { isBackupRunning, type PointSummary } from "../../../../src/core/metadata/backups.ts";
import type { Scenario } from "../scenario.ts";
import { BackedUpTopic } from "../script/backed-up-topic.ts";
import { DEDICATED_CONTROLLER, type Script, scenario } from "../script/script.ts";
import {
  backUp,
  lastPoint,
  STORE,
  simBucket,
  startBackup,
  storedIn,
} from "../script/scripted-backups.ts";
import { moveLeader } from "../script/scripted-transactions.ts";
import { SWEPT_MS } from "./uploaded-log.ts";

const SHAPE = {
  ...DEDICATED_CONTROLLER,
  properties: {
    ...STORE,
    "remote.log.manager.task.interval.ms": "100",
    "log.cleaner.backoff.ms": "100",
  },
  overrides: { retentionCheckIntervalMs: 500 },
};
const TIERED = { "remote.storage.enable": "true" };
const COMPACTED = { "cleanup.policy": "compact", "max.compaction.lag.ms": "500" };
const CLEANED_MS = 2_000;

async function verifyOnBroker(script: Script): Promise<void> {
  const step = { point: undefined, cursor: "", budgetMs: 10_000 };
  const call = script.clients.call(1, "verify", (api) => api.verifyRestorePoint(step));
  await script.until("the point is verified", () => call.settled);
  script.expectEqual("one object is damaged", call.value?.damaged.length, 1);
}

function allowDamageErrors({ cluster }: Script): void {
  const { onLog } = cluster;
  cluster.onLog = (line) => {
    if (!/tiered .* damaged/.test(line.message)) onLog(line);
  };
}

/** Stores one object for each key. */
async function backUpEach(script: Script, topic: BackedUpTopic, keys: string): Promise<void> {
  for (const key of keys) {
    await topic.send({ [key]: key });
    await backUp(script);
  }
}

const lostObjects = scenario(
  "backup-replaces-lost-objects",
  "objects that are missing, short or found corrupt are uploaded again, also by another leader",
  SHAPE,
  async (script) => {
    const { objects } = simBucket(script);
    allowDamageErrors(script);
    for (const [name, configs] of Object.entries({ plain: {}, tiered: TIERED })) {
      const topic = await BackedUpTopic.create(script, name, configs);
      await backUpEach(script, topic, "abcd");
      const [missing = "", intact, corrupt = "", short = ""] = await topic.objectKeys();
      const change = (key: string, how: (bytes: Uint8Array) => Uint8Array) =>
        objects.set(key, { ...objects.get(key)!, bytes: how(objects.get(key)!.bytes) });
      change(corrupt, (bytes) => bytes.with(30, bytes[30]! ^ 1));
      await verifyOnBroker(script);
      objects.delete(missing);
      change(short, (bytes) => bytes.slice(0, -1));
      await moveLeader(script, name, [3, 2, 4]);
      await topic.expectValues(await backUp(script), [..."abcd"]);
      script.expectEqual("the intact object stays", (await topic.objectKeys())[1], intact);
      objects.delete(topic.manifestKey);
      await topic.send({ e: "e" });
      await topic.expectValues(await backUp(script), [..."abcde"]);
    }
  },
);

const lostForGood = scenario(
  "backup-names-lost-tiered-records",
  "a point is incomplete while a tiered object that no broker has is lost, and has all other records",
  SHAPE,
  async (script) => {
    const { objects } = simBucket(script);
    const configs = { ...TIERED, "local.retention.ms": "100", "segment.ms": "100" };
    const topic = await BackedUpTopic.create(script, "tiered", configs);
    await backUpEach(script, topic, "abc");
    await script.wait(2_000);
    const key = (await topic.objectKeys())[1]!;
    const object = objects.get(key)!;
    objects.delete(key);
    await topic.send({ d: "d" });
    const point = await lastPoint(script, await startBackup(script));
    const reason = "offsets 1 to 1 of tiered-0 are missing or damaged in the store";
    script.expectEqual("the point names the offsets", point.incomplete, reason);
    objects.set(key, object);
    script.expectEqual("it has the rest", await topic.valuesIn(point), [..."abcd"]);
    await topic.expectValues(await backUp(script), [..."abcd"]);
    allowDamageErrors(script);
    objects.delete(topic.manifestKey);
    await topic.expectValues(await backUp(script), [..."abcd"]);
  },
);

async function expectGone(
  script: Script,
  points: readonly PointSummary[],
  value: string,
): Promise<void> {
  const { objects } = simBucket(script);
  for (const { id } of points) {
    for (const kind of ["point", "contents"] as const)
      objects.delete(storedIn(script).pointKey(id, kind));
  }
  const isGone = (): boolean =>
    ![...objects.values()].some(({ bytes }) => Buffer.from(bytes).includes(value));
  for (let ms = 0; ms < 2 * SWEPT_MS && !isGone(); ms += 500) await script.wait(500);
  script.expect("the value leaves the store with its last point", isGone());
}

const erased = scenario(
  "backup-drops-erased-values",
  "a value that compaction has removed is in no later point, and other cleanings cause no upload",
  SHAPE,
  async (script) => {
    const topic = await BackedUpTopic.create(script, "users", COMPACTED);
    await topic.send({ a: "secret a", b: "secret b", c: "secret c", d: "d" });
    await topic.send({ a: null });
    const points = [await backUp(script)];
    const expectNext = async (...values: string[]): Promise<void> => {
      points.push(await backUp(script));
      await topic.expectValues(points.at(-1)!, values);
    };
    await script.wait(CLEANED_MS);
    await expectNext("secret b", "secret c", "d");
    await topic.send({ b: null });
    await script.wait(CLEANED_MS);
    await moveLeader(script, "users", [3, 2, 4]);
    await expectNext("secret c", "d");
    const [first] = await topic.objectKeys();
    await topic.send({ e: "e" });
    await script.wait(CLEANED_MS);
    await moveLeader(script, "users", [4, 2, 3]);
    await expectNext("secret c", "d", "e");
    script.expectEqual("the copy is continued", (await topic.objectKeys())[0], first);
    await topic.send({ c: null });
    await expectGone(script, points, "secret");
  },
);

const trimmed = scenario(
  "backup-drops-deleted-records",
  "records below the log start are in no later point, even if their batch is",
  SHAPE,
  async (script) => {
    const both = { "cleanup.policy": "compact,delete" };
    const points: PointSummary[] = [];
    for (const [name, configs] of Object.entries({ plain: {}, tiered: TIERED, both })) {
      const topic = await BackedUpTopic.create(script, name, configs);
      await topic.send({ a: "secret a" });
      await topic.send({ b: "secret b", c: "secret c", d: "d" });
      points.push(await backUp(script));
      await topic.deleteBefore(2);
      points.push(await backUp(script));
      await topic.expectValues(points.at(-1)!, ["secret c", "d"]);
      const keys = await topic.objectKeys();
      await moveLeader(script, name, [3, 2, 4]);
      points.push(await backUp(script));
      script.expectEqual("it is trimmed once", await topic.objectKeys(), keys);
      await topic.deleteBefore(3);
    }
    await expectGone(script, points, "secret");
  },
);

const LARGE = "x".repeat(150_000);

const slowStart = scenario(
  "backup-of-a-moving-log-start",
  "one record is deleted before each backup: the points do not each store the rest of the log",
  SHAPE,
  async (script) => {
    const topic = await BackedUpTopic.create(script, "plain");
    const values = Array.from({ length: 16 }, (_, at) => at + LARGE);
    for (const key of values) await topic.send({ key });
    let point = await backUp(script);
    for (let start = 1; start <= 5; start++) {
      await topic.deleteBefore(start);
      point = await backUp(script);
    }
    const objects = [...simBucket(script).objects.values()];
    const storedBytes = objects.reduce((sum, { bytes }) => sum + bytes.length, 0);
    script.expect("the store has at most four copies", storedBytes < 4 * values.join().length);
    await topic.expectValues(point, values.slice(5));
  },
);

const slowUploads = scenario(
  "slow-uploads-hold-nothing-up",
  "frequent deletions do not keep an upload from its commit, and a backup holds no uploaded partition's cleaner",
  {
    ...SHAPE,
    properties: {
      ...SHAPE.properties,
      "remote.log.object.bytes": "1000",
      "remote.log.manager.copy.max.bytes.per.second": "50000",
    },
  },
  async (script) => {
    const tiered = await BackedUpTopic.create(script, "tiered", TIERED);
    await tiered.send(Object.fromEntries(Array.from({ length: 20 }, (_, at) => [at, "small"])));
    await backUp(script);
    await tiered.send({ key: LARGE });
    for (let start = 1; start <= 16; start++) {
      await tiered.deleteBefore(start);
      await script.wait(500);
    }
    script.expectEqual("the upload is committed", (await tiered.objectKeys()).length, 2);
    const users = await BackedUpTopic.create(script, "users", COMPACTED);
    await tiered.send({ key: LARGE.repeat(4) });
    const id = await startBackup(script);
    // A record before the cut would wait for its turn behind the large upload.
    await script.wait(500);
    await users.send({ a: "secret" });
    await users.send({ a: null });
    await script.wait(3 * CLEANED_MS);
    const found = [isBackupRunning(script.image), users.storedRecordsCount(script.leader)];
    script.expectEqual("the value is erased during the backup", found, [true, 1]);
    await lastPoint(script, id);
  },
);

export const BACKUP_REPAIR_SCENARIOS: readonly Scenario[] = [
  lostObjects,
  lostForGood,
  erased,
  trimmed,
  slowStart,
  slowUploads,
];
