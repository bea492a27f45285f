/**
 * Compacts one log with more keys than the cleaner's map holds, in a process with a broker's flags.
 * Every key is written twice, in different orders. It checks that exactly the second records are
 * left, and prints its figures as JSON.
 *
 *     node cleaner-keys-process.js KEYS
 */
import assert from "node:assert/strict";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { text } from "../../src/core/base/bytes.ts";
import { lastOffset, recordsSection } from "../../src/core/record/batch.ts";
import { BatchBuilder, visitRecords } from "../../src/core/record/records.ts";
import type { PartitionLog } from "../../src/server/storage/log-api.ts";
import type { Figure } from "../report.ts";
import { append, type BenchLog, withCompactedLog } from "./cleaner-log.ts";
import { ownSeconds } from "./processor.ts";

const RECORDS_PER_BATCH = 1_000;
const VALUE = new Uint8Array(32).fill(120);
/** A prime, so that its multiples visit every key. */
const STRIDE = 1_000_003;
const keysCount = Math.ceil(Number(process.argv[2]) / RECORDS_PER_BATCH) * RECORDS_PER_BATCH;

function keyAt(offset: number): string {
  return `key-${offset < keysCount ? offset : (offset * STRIDE) % keysCount}`;
}

async function measure({ log, cleanings, startCleaner }: BenchLog): Promise<Figure[]> {
  while (log.logEndOffset < 2 * keysCount) {
    const builder = new BatchBuilder(RECORDS_PER_BATCH * (VALUE.length + 40));
    for (let index = 0; index < RECORDS_PER_BATCH; index++) {
      builder.appendFields(1_700_000_000_000, keyAt(log.logEndOffset + index), VALUE, []);
    }
    await append(log, builder);
  }
  await log.flush();
  const { sizeBytes } = log;
  const delays = monitorEventLoopDelay();
  const began = { ms: performance.now(), cpuSeconds: ownSeconds() };
  delays.enable();
  startCleaner();
  while (cleanings.at(-1)?.to !== log.logEndOffset) await sleep(100);
  delays.disable();
  const moved = (key: "bytesRead" | "bytesWritten"): number =>
    cleanings.reduce((sum, cleaning) => sum + cleaning[key], 0) / sizeBytes;
  const figures = [
    ["log size", "MB", sizeBytes / 1e6],
    ["time", "s", (performance.now() - began.ms) / 1_000],
    ["CPU time", "s", ownSeconds() - began.cpuSeconds],
    ["cleanings", "passes", cleanings.length],
    ["bytes read, relative to the log", "x", moved("bytesRead")],
    ["bytes written, relative to the log", "x", moved("bytesWritten")],
    ["peak resident memory", "MB", process.resourceUsage().maxRSS / 1_000],
    ["longest event loop delay", "ms", delays.max / 1e6],
  ] as const;
  await verify(log);
  return figures.map(([name, unit, value]) => {
    return { name: `compacting ${keysCount / 1e6} million keys: ${name}`, unit, values: [value] };
  });
}

async function verify(log: PartitionLog): Promise<void> {
  let expected = keysCount;
  for (let at = 0; at < log.logEndOffset;) {
    for (const batch of await log.read(at, { maxBytes: 1024 * 1024, upTo: log.logEndOffset })) {
      visitRecords(batch.header, recordsSection(batch), (offset, _timestamp, key, value) => {
        assert.equal(offset, expected++);
        assert.equal(key && text(key), keyAt(offset));
        assert.equal(value?.length, VALUE.length);
      });
      at = lastOffset(batch.header) + 1;
    }
  }
  assert.equal(expected, log.logEndOffset);
}

// The cleaner rolls the last segment, and goes on until nothing is dirty.
const config = { segmentMs: 1, minCleanableDirtyRatio: 0 };
process.stdout.write(JSON.stringify(await withCompactedLog(config, measure)));
