/**
 * One log on LevelDB with many records of few keys, cleaned at full speed, in a process of its own
 * with a broker's flags. A cleaning reads the dirty part twice, once for its keys and once for what
 * survives. Prints a `CleanerRun` as JSON.
 *
 *     node cleaner-process.js RECORDS
 */
import { setTimeout as sleep } from "node:timers/promises";
import { BatchBuilder } from "../../src/core/record/records.ts";
import type { PartitionLog } from "../../src/server/storage/log-api.ts";
import { append, type BenchLog, withCompactedLog } from "./cleaner-log.ts";
import { type CleanerRun, KEYS_COUNT, VALUE_BYTES } from "./cleaner-run.ts";

const RECORDS_PER_BATCH = 1_000;
const SEGMENT_BYTES = 64 * 1024 * 1024;

async function once({ log, cleanings, startCleaner }: BenchLog): Promise<CleanerRun> {
  const active = await fill(log, Number(process.argv[2]));
  const before = log.sizeBytes;
  const began = performance.now();
  const cpu = process.cpuUsage();
  startCleaner();
  while (cleanings.length === 0) await sleep(10);
  const size = log.sizeBytes;
  const seconds = (performance.now() - began) / 1_000;
  const { user, system } = process.cpuUsage(cpu);
  const megabytes = (before - active.bytes) / 1e6;
  return {
    megabytesPerSecond: megabytes / seconds,
    megabytesPerCpuSecond: megabytes / ((user + system) / 1e6),
    sizeRatio: (size - active.bytes) / active.liveBytes,
  };
}

/** Returns what lies in the active segment, and the bytes of each key's last record before it. */
async function fill(
  log: PartitionLog,
  recordsCount: number,
): Promise<{ readonly bytes: number; readonly liveBytes: number }> {
  const value = new Uint8Array(VALUE_BYTES).fill(120);
  const keys = new Set<number>();
  let segmentBytes = 0;
  let sealedKeysCount = 0;
  let state = 1;
  for (let at = 0; at < recordsCount; at += RECORDS_PER_BATCH) {
    const keysBeforeCount = keys.size;
    const builder = new BatchBuilder(RECORDS_PER_BATCH * (VALUE_BYTES + 40));
    for (let index = 0; index < RECORDS_PER_BATCH; index++) {
      state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
      const key = (state >>> 8) % KEYS_COUNT;
      builder.appendFields(1_700_000_000_000 + at + index, `key-${key}`, value, []);
      keys.add(key);
    }
    const bytes = await append(log, builder);
    segmentBytes += bytes;
    if (segmentBytes > SEGMENT_BYTES) {
      segmentBytes = bytes;
      sealedKeysCount = keysBeforeCount;
    }
  }
  await log.flush();
  return { bytes: segmentBytes, liveBytes: (sealedKeysCount * log.sizeBytes) / recordsCount };
}

const config = { minCleanableDirtyRatio: 0.01, segmentBytes: SEGMENT_BYTES };
process.stdout.write(JSON.stringify(await withCompactedLog(config, once)));
