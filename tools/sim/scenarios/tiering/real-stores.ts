/** Uploads to a locked bucket, under a rate limit, and of records with future timestamps. */
import { tokensFolder } from "../../../../src/core/tier/keys.ts";
import { logStart } from "../../observers/run-context.ts";
import type { Scenario } from "../scenario.ts";
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";
import { STORE_PROPERTIES, UploadedLog } from "./uploaded-log.ts";

const TIERED = {
  ...DEDICATED_CONTROLLER,
  properties: STORE_PROPERTIES,
  configs: { "remote.storage.enable": "true" },
} as const;
const LOCK_MS = 15_000;
const LIMIT = 1_000;

const lockedBucket = scenario(
  "locked-bucket",
  "the bucket locks young objects: restarted leaders upload, tokens stay few, and old orphans are swept",
  TIERED,
  async (script) => {
    const log = new UploadedLog(script);
    const { bucket } = log;
    bucket.lockMs = LOCK_MS;
    await log.write(9);
    await log.untilUploaded();
    for (const id of script.replicas) {
      await script.stop(id);
      script.start(id);
      await script.untilAtRest();
    }
    bucket.lockMs = Number.POSITIVE_INFINITY;
    await log.write(9);
    await log.untilUploaded();
    bucket.lockMs = LOCK_MS;
    await script.wait(LOCK_MS);
    await log.untilOnly(log.remote!.manifest);
    log.expectIntact();

    const folder = tokensFolder(script.image.clusterId!);
    const { length } = [...bucket.objects.keys()].filter((key) => key.startsWith(folder));
    script.expect("few tokens are stored", length < 12, `${length} are;`);
    let tokensCount = 0;
    bucket.onChange.push(({ kind, key }) => {
      if (kind === "put" && key.startsWith(folder)) tokensCount++;
    });
    await script.until("a token is stored", () => tokensCount > 0);
    await script.wait(400);
    tokensCount = 0;
    bucket.objects.set(`${folder}clone`, { bytes: new Uint8Array(0), modifiedMs: 0 });
    const { onLog } = script.cluster;
    script.cluster.onLog = (line) => {
      if (!line.message.includes("another cluster with this id")) onLog(line);
    };
    await script.until("a clone is answered within its grace time", () => tokensCount > 0, 1_000);
    bucket.objects.delete(`${folder}clone`);
  },
);

const limitedUploads = scenario(
  "limited-uploads",
  "a backlog reaches the store no faster than the upload limit",
  {
    ...TIERED,
    properties: {
      ...STORE_PROPERTIES,
      "remote.log.manager.copy.max.bytes.per.second": String(LIMIT),
    },
  },
  async (script) => {
    const log = new UploadedLog(script);
    const beganMs = script.world.nowMs;
    await log.write(18);
    await log.untilUploaded();
    const bytes = log.objects().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    const rate = (1_000 * bytes) / (script.world.nowMs - beganMs);
    script.expect(
      "the rate is near the limit",
      rate <= LIMIT && rate > LIMIT / 2,
      `it is ${rate};`,
    );
    log.expectIntact();
  },
);

const futureTimestamp = scenario(
  "tiered-future-timestamp",
  "an uploaded record with a future timestamp leaves every replica's disk while appends continue",
  {
    ...TIERED,
    configs: { ...TIERED.configs, "local.retention.ms": "1000" },
    overrides: { retentionCheckIntervalMs: 500 },
  },
  async (script) => {
    const { clients, cluster, key, replicas } = script;
    const log = new UploadedLog(script);
    clients.wallOffsetMs = 1_800_000;
    await log.write(1);
    clients.wallOffsetMs = 0;
    await log.write(15, { pauseMs: 300 });
    const holders = replicas.filter((id) => logStart(cluster, cluster.nodeOf(id), key) === 0);
    script.expectEqual("no replica keeps the record", holders, []);
    log.expectIntact();
    // The end of every script reads only the local log.
    clients.forget();
  },
);

export const REAL_STORE_SCENARIOS: readonly Scenario[] = [
  lockedBucket,
  limitedUploads,
  futureTimestamp,
];
