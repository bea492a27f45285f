/** What a backup does to the latency of producers. Backups and their baselines take turns. */
import { execFile, fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { type ConfigChange, Producer } from "../../../src/client/index.ts";
import type { ListedObject } from "../../../src/ports/object-store.ts";
import { fill, objectsOf, p99, probe } from "./loads.ts";
import { create, type Setup } from "./setup.ts";

const ROUNDS_COUNT = 3;
const BACKUP_MB = 200;
const THROTTLE_MB = 5;
const THROTTLED_BACKUP_MB = 60;
const COPY_RATE = "remote.log.manager.copy.max.bytes.per.second";
const WARM_MS = 10_000;
const SETTLE_MS = 1_500;
const QUIET_MS = 4_000;
const UPLOAD_TIMEOUT_MS = 120_000;
const NAME = "produce p99 at 200 records/s: during a backup";

/** Returns the latencies of the records that are sent while `work` runs. */
type During = (work: () => Promise<unknown>) => Promise<number[]>;

export async function produceDuringBackup(setup: Setup): Promise<void> {
  const { admin, cluster, scale } = setup;
  await create(admin, "probe");
  const topicId = await create(admin, "bulk");
  await using producer = new Producer({ ...cluster.clientOptions, lingerMs: 0 });
  const during: During = async (work) => {
    // The writeback of the previous step's pages would stall the fsyncs of this one.
    await promisify(execFile)("sync");
    await probe(producer, "probe", () => sleep(SETTLE_MS * scale));
    return await probe(producer, "probe", work);
  };
  await during(() => sleep(WARM_MS * scale));
  await unlimited(setup, during, topicId);
  await limited(setup, during);
  await admin.deleteTopics(["probe", "bulk"]);
}

/** The store shares the machine, so its own load delays producers whichever process uploads. */
async function unlimited(setup: Setup, during: During, topicId: string): Promise<void> {
  const { admin, cluster, report, scale, store } = setup;
  const uploader = fork(new URL("plain-uploader.js", import.meta.url), [store.url]);
  const upload = (objects: readonly ListedObject[]): Promise<unknown> => {
    uploader.send(objects);
    return once(uploader, "message", { signal: AbortSignal.timeout(UPLOAD_TIMEOUT_MS) });
  };
  const backup: number[] = [];
  const plain: number[] = [];
  const known = new Set<string>();
  try {
    await upload([{ key: "warm", sizeBytes: 2 ** 24, modifiedMs: 0 }]);
    for (let round = 0; round < ROUNDS_COUNT; round++) {
      await fill(cluster, "bulk", Math.ceil(BACKUP_MB * scale));
      backup.push(...(await during(() => admin.createBackup())));
      const added = (await objectsOf(store, topicId)).filter(({ key }) => !known.has(key));
      for (const { key } of added) known.add(key);
      plain.push(...(await during(() => upload(added))));
    }
  } finally {
    uploader.kill();
  }
  const name = `${NAME} / during the same uploads by another process`;
  report({ name, unit: "ms", value: p99(backup), baseline: p99(plain), target: "1.5x at most" });
}

async function limited({ admin, cluster, report, scale }: Setup, during: During): Promise<void> {
  const throttle = (change: Omit<ConfigChange, "key">) =>
    admin.alterConfigs([{ type: "broker", name: "", changes: [{ key: COPY_RATE, ...change }] }]);
  const backup: number[] = [];
  const quiet: number[] = [];
  await throttle({ operation: "set", value: THROTTLE_MB * 1e6 });
  for (let round = 0; round < ROUNDS_COUNT; round++) {
    await fill(cluster, "bulk", Math.ceil(THROTTLED_BACKUP_MB * scale));
    backup.push(...(await during(() => admin.createBackup())));
    quiet.push(...(await during(() => sleep(QUIET_MS * scale))));
  }
  await throttle({ operation: "delete" });
  const name = `${NAME} at ${THROTTLE_MB} MB/s per broker / without`;
  report({ name, unit: "ms", value: p99(backup), baseline: p99(quiet), target: "2x at most" });
}
