/** Uploads to the object store and the sweep, under faults of brokers and of the store. */
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { NONE } from "../../../../src/core/model/ids.ts";
import { BatchBuilder } from "../../../../src/core/record/records.ts";
import { encodeDocument } from "../../../../src/core/tier/document.ts";
import { pointId, pointsFolder } from "../../../../src/core/tier/keys.ts";
import type { PointContents, PointSummary } from "../../../../src/core/tier/restore-point.ts";
import type { SimBucket } from "../../../../src/simulation/world/objects/sim-bucket.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { WALL_EPOCH_MS } from "../../../../src/simulation/world/sim-timers.ts";
import { clientWriter } from "../../clients/client-writer.ts";
import type { Scenario } from "../scenario.ts";
import {
  DEDICATED_CONTROLLER,
  Script,
  type ScriptShape,
  scenario,
  TOPIC,
} from "../script/script.ts";
import { moveLeader } from "../script/scripted-transactions.ts";
import { STORE_PROPERTIES, SWEPT_MS, UploadedLog } from "./uploaded-log.ts";

const [CONTROLLER, A, B, C] = [1, 2, 3, 4];
const TIERED = {
  ...DEDICATED_CONTROLLER,
  properties: STORE_PROPERTIES,
  configs: { "remote.storage.enable": "true" },
} as const;

const uploadFailovers = scenario(
  "upload-failovers",
  "leaders die while the store fails, hangs and answers late: the objects equal the log, and no orphan stays",
  TIERED,
  async (script) => {
    const log = await uploadedLog(script);
    const faults = { failPercent: 25, lostAnswerPercent: 10, hangPercent: 2, latePercent: 4 };
    log.bucket.faults = { ...faults, delayMs: 50 };
    for (let round = 0; round < 4; round++) {
      await log.write(12, { pauseMs: 100 });
      const victim = round === 2 ? CONTROLLER : script.leader;
      script.kill(victim);
      await log.write(6, { pauseMs: 100 });
      script.start(victim);
      await script.untilAtRest();
      log.expectIntact();
    }
    log.bucket.heal();
    await log.untilUploaded();
    await script.until("no late call is left", () => log.bucket.pendingCount === 0);
    await log.untilOnly(log.remote!.manifest);
    log.expectIntact();
  },
);

const deposedUploader = scenario(
  "deposed-uploader",
  "a leader that does not know of its successor finishes an upload: it writes only orphans",
  TIERED,
  async (script) => {
    const log = await uploadedLog(script);
    const [before, namesBefore] = [log.remote, log.names];
    log.bucket.faults = { failPercent: 100 };
    await log.write(6);
    script.mute([CONTROLLER], [A]);
    await moveLeader(script, TOPIC, [B, A, C]);
    log.bucket.faults = { failPercent: 100, machines: [script.cluster.nodeOf(B)] };
    const isNewManifest = (name: string) =>
      name.endsWith(".manifest") && !namesBefore.includes(name);
    await script.until("the old leader stores a manifest", () => log.names.some(isNewManifest));
    await script.wait(200);
    script.expectEqual("its commit is refused", log.remote, before);
    script.unmute([CONTROLLER], [A]);
    log.bucket.heal();
    await log.untilUploaded();
    await log.untilOnly(log.remote!.manifest);
    log.expectIntact();
  },
);

const uploadOutage = scenario(
  "upload-outage",
  "the store hangs and then denies access: writes go on, no leader moves, and uploads catch up",
  TIERED,
  async (script) => {
    const log = await uploadedLog(script);
    const before = [log.remote, script.partition];
    for (const faults of [{ hangPercent: 100 }, { denied: true }]) {
      log.bucket.faults = faults;
      await log.write(30, { pauseMs: 200 });
    }
    script.expectEqual("the metadata is unchanged", [log.remote, script.partition], before);
    script.expectEqual("one warning is logged", script.said(/an upload failed/).length, 1);
    log.bucket.heal();
    await log.untilUploaded();
    log.expectIntact();
  },
);

const RETENTION_BYTES = 1_000;

const remoteRetention = scenario(
  "remote-retention",
  "objects expire by size and then by age: never too early, and they are deleted after the commit",
  {
    ...TIERED,
    configs: {
      ...TIERED.configs,
      "retention.bytes": `${RETENTION_BYTES}`,
      "retention.ms": "20000",
    },
  },
  async (script) => {
    const log = await uploadedLog(script);
    await log.write(24);
    await log.untilUploaded();
    await script.wait(500);
    const { manifest, sizeBytes } = log.remote!;
    const isLeast = sizeBytes - log.objects()[0]!.dataBytes < RETENTION_BYTES;
    const isKept = sizeBytes >= RETENTION_BYTES && isLeast;
    script.expect("just enough is kept for retention.bytes", isKept, `${sizeBytes} bytes;`);
    await log.untilOnly(manifest);
    log.expectIntact();
    await script.until("all objects have expired", () => log.remote?.sizeBytes === 0, 25_000);
    script.expectEqual("the start is at the end", log.remote!.startOffset, log.remote!.endOffset);
    await log.write(6);
    await log.untilUploaded();
    await log.untilOnly(log.remote!.manifest);
    log.expectIntact();
    await recreateTopic(script);
  },
);

const sweepKeepsNamed = scenario(
  "sweep-keeps-named",
  "a sweep runs beside uploads, and the topic is deleted: its objects stay as long as a point names them",
  TIERED,
  async (script) => {
    const log = await uploadedLog(script);
    const backedUp = log.remote!;
    const pointKeys = storePoint(script, log);
    await log.write(70, { pauseMs: 100 });
    await log.untilUploaded();
    await log.untilOnly(backedUp.manifest, log.remote!.manifest);
    log.expectIntact();
    await recreateTopic(script);
    await log.untilOnly(backedUp.manifest);
    log.expectIntact(backedUp);
    for (const key of pointKeys) log.bucket.objects.delete(key);
    await log.untilOnly();
  },
);

const missedTombstone = scenario(
  "missed-tombstone",
  "a follower compacts a tombstone away before it is uploaded, and then leads: the copy does not revive the key",
  {
    ...DEDICATED_CONTROLLER,
    properties: {
      ...STORE_PROPERTIES,
      "backup.interval.ms": "86400000",
      "log.cleaner.backoff.ms": "50",
    },
    configs: {
      "cleanup.policy": "compact",
      "internal.segment.bytes": "700",
      "min.cleanable.dirty.ratio": "0",
      "delete.retention.ms": "0",
    },
  },
  async (script) => {
    await writeKey(script, "deleted", "old value");
    const log = await uploadedLog(script);
    const ofKey = () => log.records().filter(({ key }) => key === "deleted");
    script.expectEqual("the copy has the key", ofKey().length, 1);
    log.bucket.faults = { failPercent: 100 };
    await writeKey(script, "deleted", null);
    await log.write(40, { pauseMs: 50 });
    const hasOldValue = async () => (await script.everything()).includes("old value");
    script.expect("the leader's cleaner waits for the upload", await hasOldValue());
    await moveLeader(script, TOPIC, [B, A, C]);
    script.expect("a follower's cleaner does not", !(await hasOldValue()));
    // A leader tells its followers that all replicas have the tombstone.
    await log.write(40, { pauseMs: 50 });
    await moveLeader(script, TOPIC, [C, A, B]);
    log.bucket.heal();
    await log.untilUploaded();
    script.expectEqual("the key is gone from the copy", ofKey(), []);
    log.expectIntact();
  },
);

const twoClustersOneBucket = scenario(
  "two-clusters-one-bucket",
  "two clusters upload to one bucket and sweep it: each keeps its objects",
  TIERED,
  async (script) => {
    const log = await uploadedLog(script);
    await playBeside(script, { ...TIERED, seed: 2 }, async (other) => {
      const otherLog = await uploadedLog(other);
      joinBuckets(log.bucket, otherLog.bucket);
      for (const [one, own] of [
        [script, log],
        [other, otherLog],
      ] as const) {
        await own.write(6);
        await own.untilUploaded();
        await own.untilOnly(own.remote!.manifest);
        await one.wait(1_000);
      }
      otherLog.expectIntact();
      log.expectIntact();
    });
  },
);

const TWIN_FOUND = /another cluster with this id/;

const clonedCluster = scenario(
  "cloned-cluster",
  "a cluster starts from a copy of another's disks, between two of its sweeps: neither deletes an object",
  TIERED,
  async (script) => {
    // The same seed and steps give a second world with the same disks.
    const untilCloned = async (one: Script): Promise<UploadedLog> => {
      const log = await uploadedLog(one);
      await log.write(6);
      await log.untilUploaded();
      await log.untilOnly(log.remote!.manifest);
      return log;
    };
    const log = await untilCloned(script);
    await playBeside(script, TIERED, async (clone) => {
      const cloneLog = await untilCloned(clone);
      script.expectEqual("it is a clone", cloneLog.remote, log.remote);
      joinBuckets(log.bucket, cloneLog.bucket);
      const alarms = [script, clone].map(twinAlarmsOf);
      clone.kill(CONTROLLER, A, B, C);
      clone.start(CONTROLLER, A, B, C);
      await clone.untilAtRest();
      // A clone that found newer objects at its start would take them over, as after a rollback.
      await cloneLog.write(1, { label: "cloned" });
      await log.write(9, { pauseMs: 100 });
      await log.untilUploaded();
      await cloneLog.write(9, { label: "cloned" });
      await cloneLog.untilUploaded();
      await clone.wait(SWEPT_MS);
      log.expectIntact();
      await script.wait(SWEPT_MS);
      cloneLog.expectIntact();
      script.expect(
        "both log an error",
        alarms.every((lines) => lines.length > 0),
      );
    });
  },
);

export const UPLOAD_SCENARIOS: readonly Scenario[] = [
  uploadFailovers,
  deposedUploader,
  uploadOutage,
  remoteRetention,
  sweepKeepsNamed,
  missedTombstone,
  twoClustersOneBucket,
  clonedCluster,
];

/** A partition with a few committed objects, and no upload under way. */
async function uploadedLog(script: Script): Promise<UploadedLog> {
  const log = new UploadedLog(script);
  await log.write(9);
  await log.untilUploaded();
  await script.wait(500);
  return log;
}

async function recreateTopic(script: Script): Promise<void> {
  const deleted = script.clients.call(CONTROLLER, "delete topic", (api) =>
    api.controller("delete-topics", { topics: [{ name: TOPIC }] }, 5_000),
  );
  await script.until("the topic is deleted", () => deleted.settled);
  script.clients.forget();
  await script.createTopic({ "min.insync.replicas": "2" });
}

async function writeKey(script: Script, key: string, value: string | null): Promise<void> {
  const builder = new BatchBuilder(256);
  const timestamp = WALL_EPOCH_MS + Math.floor(script.world.nowMs);
  builder.appendFields(timestamp, utf8(key), value === null ? null : utf8(value), []);
  const producer = { producerId: NONE, producerEpoch: NONE, baseSequence: NONE };
  const batch = builder.seal({ codec: "none", ...producer, crc32c });
  const sent = script.clients.call(script.leader, "produce", (api) =>
    api.produce({
      topic: TOPIC,
      partition: 0,
      batch,
      acks: -1,
      timeoutMs: 2_000,
      writer: clientWriter(),
    }),
  );
  await script.until("the record is answered", () => sent.settled);
  script.expect("it is acknowledged", sent.value !== undefined && sent.value.error === undefined);
}

/** Stores a restore point that names the current manifest, and returns its keys. */
function storePoint({ image, world, topicId }: Script, log: UploadedLog): string[] {
  const { manifest, startOffset, endOffset, sizeBytes } = log.remote!;
  const modifiedMs = WALL_EPOCH_MS + Math.floor(world.nowMs);
  const point: PointSummary = {
    id: pointId(modifiedMs, Uint8Array.of(1)),
    clusterId: image.clusterId!,
    createdMs: modifiedMs,
    metadataVersion: image.metadataVersion,
    topicsCount: 1,
    partitionsCount: 1,
    sizeBytes,
    incomplete: null,
  };
  const contents: PointContents = {
    metadata: "",
    partitions: [{ topicId, partition: 0, manifest, startOffset, endOffset, sizeBytes, tail: [] }],
  };
  return (["contents", "point"] as const).map((kind) => {
    const key = `${pointsFolder(point.clusterId)}${point.id}.${kind}`;
    const bytes = encodeDocument(kind, { contents, point }[kind], crc32c);
    log.bucket.objects.set(key, { bytes, modifiedMs });
    return key;
  });
}

/** Plays a second cluster in a world of its own. Each world stands still while the other runs. */
async function playBeside(
  script: Script,
  shape: ScriptShape,
  emit: (other: Script) => Promise<void>,
): Promise<void> {
  const { failure } = await Script.play(shape, emit);
  script.expectEqual("the second cluster keeps its promises", failure?.message, undefined);
}

/** From now on, the buckets of two worlds have the same objects. */
function joinBuckets(left: SimBucket, right: SimBucket): void {
  for (const [from, to] of [
    [left, right],
    [right, left],
  ] as const) {
    for (const [key, object] of from.objects) to.objects.set(key, object);
    from.onChange.push(({ key }) => {
      const object = from.objects.get(key);
      if (object === undefined) to.objects.delete(key);
      else to.objects.set(key, object);
    });
  }
}

/** Collects the errors that report a clone. Any other error still fails the script. */
function twinAlarmsOf({ cluster }: Script): readonly string[] {
  const alarms: string[] = [];
  const { onLog } = cluster;
  cluster.onLog = (line) => {
    if (TWIN_FOUND.test(line.message)) alarms.push(line.message);
    else onLog(line);
  };
  return alarms;
}
