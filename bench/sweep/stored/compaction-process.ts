/**
 * The CPU of one cleaning, against reading the same records once and writing them to another log.
 * Both run on LevelDB in this process, which has a broker's flags. The cleaner's thread does not pause
 * for other work. Prints the figures as JSON.
 *
 *     node compaction-process.js RUNS SCALE
 */
import { setTimeout as sleep } from "node:timers/promises";
import { nativeCodecs } from "../../../src/adapters/codecs/native-codecs.ts";
import { compressionOf, lastOffset } from "../../../src/core/record/batch.ts";
import { BatchBuilder, decodeRecords } from "../../../src/core/record/records.ts";
import { openBatch } from "../../../src/ports/codecs.ts";
import type { PartitionLog } from "../../../src/server/storage/log-api.ts";
import type { Figure } from "../../report.ts";
import {
  append,
  appendSealed,
  type BenchLog,
  withCompactedLog,
} from "../../workloads/cleaner-log.ts";
import { ownSeconds } from "../../workloads/processor.ts";
import { compare } from "../compare.ts";
import { microsPerUnit } from "../costs.ts";
import type { Sweep } from "../sweep.ts";
import { type OrderBatches, orderBatches, scattered } from "./batches.ts";

const SEGMENTS_COUNT = 4;
const READ_BYTES = 1024 * 1024;
const FEW_KEYS_COUNT = 1_000;

/** With many keys, about half of the records survive. */
const SHAPES: Readonly<Record<string, OrderBatches & { readonly hasFewKeys?: boolean }>> = {
  "small log": { count: 20_000, perBatch: 100 },
  "few keys, large batches": { count: 300_000, perBatch: 1_000, hasFewKeys: true },
  "many keys, large batches": { count: 300_000, perBatch: 1_000 },
  "many keys, single records": { count: 80_000, perBatch: 1 },
  "many keys, large zstd batches": { count: 200_000, perBatch: 1_000, codec: "zstd" },
  "many keys, small lz4 batches": { count: 40_000, perBatch: 10, codec: "lz4" },
};

async function compaction({ runs, scale }: Sweep): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const [name, shape] of Object.entries(SHAPES)) {
    const count = Math.ceil(shape.count * scale);
    const keysCount = shape.hasFewKeys ? FEW_KEYS_COUNT : 0.6 * count;
    const keyOf = (index: number): string => `key-${Math.floor(scattered(index) * keysCount)}`;
    const batches = await orderBatches({ ...shape, count, keyOf });
    figures.push(
      ...(await compare({
        title: `CPU per record, ${name}`,
        unit: "µs",
        target: "at most 2x",
        runs,
        ours: ["compaction", () => withFilledLog(batches, clean)],
        theirs: ["one read and write", () => withFilledLog(batches, copy)],
      })),
    );
  }
  return figures;
}

function withFilledLog(
  batches: readonly Uint8Array[],
  measure: (filled: BenchLog) => Promise<number>,
): Promise<number> {
  const bytes = batches.reduce((sum, { length }) => sum + length, 0);
  const config = { minCleanableDirtyRatio: 0.01, segmentBytes: Math.ceil(bytes / SEGMENTS_COUNT) };
  return withCompactedLog(config, async (filled) => {
    for (const batch of batches) await appendSealed(filled.log, batch);
    // The active segment is never cleaned. This batch starts a new one.
    const last = new BatchBuilder(1_024);
    last.appendFields(Date.now(), "last", new Uint8Array(config.segmentBytes), []);
    await append(filled.log, last);
    await filled.log.flush();
    return await measure(filled);
  });
}

function clean({ cleanings, log, startCleaner }: BenchLog): Promise<number> {
  return microsPerUnit(ownSeconds, async () => {
    const before = log.sizeBytes;
    startCleaner({ isUrgent: true });
    while (cleanings.length === 0) await sleep(20);
    const count = log.logEndOffset - 1;
    if (cleanings[0]?.to !== count || log.sizeBytes >= before)
      throw new Error("the log was not cleaned to its end");
    return count;
  });
}

function copy({ log }: BenchLog): Promise<number> {
  return withCompactedLog({}, ({ log: target }) =>
    microsPerUnit(ownSeconds, () => copyRecords(log, target)),
  );
}

async function copyRecords(log: PartitionLog, target: PartitionLog): Promise<number> {
  const upTo = log.logEndOffset - 1;
  for (let at = 0; at < upTo;) {
    for (const batch of await log.read(at, { maxBytes: READ_BYTES, upTo })) {
      const section = await openBatch(batch, nativeCodecs);
      const builder = new BatchBuilder(batch.bytes.length + section.length);
      for (const record of decodeRecords(batch.header, section))
        builder.appendFields(record.timestamp, record.key, record.value, record.headers);
      await append(target, builder, compressionOf(batch.header));
      at = lastOffset(batch.header) + 1;
    }
  }
  await target.flush();
  if (target.logEndOffset !== upTo) throw new Error("the log was not copied to its end");
  return upTo;
}

const [runs = 1, scale = 1] = process.argv.slice(2).map(Number);
process.stdout.write(JSON.stringify(await compaction({ runs, scale })));
