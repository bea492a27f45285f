/**
 * One log on LevelDB with aborted transactions of one record each. Prints an `AbortsRun` as JSON.
 *
 *     node --expose-gc aborts-process.js COUNT
 */
import { mkdtemp, readdir, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNodePorts } from "../../src/adapters/node-ports.ts";
import { effectiveTopicConfig } from "../../src/core/config/values.ts";
import { type Batch, placeBatch, splitBatches } from "../../src/core/record/batch.ts";
import { buildMarker } from "../../src/core/record/markers.ts";
import { BatchBuilder } from "../../src/core/record/records.ts";
import { LevelLogs } from "../../src/server/storage/manager/level-logs.ts";
import type { AbortsRun } from "./aborts.ts";

const PRODUCERS_COUNT = 10;
const FETCHES_COUNT = 200;
const NAME = { topic: "bench", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };

const count = Number(process.argv[2]);
const directory = await mkdtemp(join(tmpdir(), "ottla-bench-aborts-"));
const ports = createNodePorts({ brokerId: 1, log: { level: "error" } });
const run: AbortsRun = [];
let { logs, log } = await open();

async function open() {
  const logs = await LevelLogs.open(ports, { brokerId: 1, logDirs: [directory] });
  await logs.recover();
  return { logs, log: await logs.open(NAME, effectiveTopicConfig({ properties: new Map() })) };
}

async function time(name: string, work: () => Promise<void>, timesCount = 1): Promise<void> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  run.push({ name: `CPU for ${name}`, unit: "ms", value: (user + system) / 1_000 / timesCount });
}

async function fill(): Promise<void> {
  const { crc32c } = ports.codecs;
  for (let at = 0; at < count; at++) {
    const producerId = at % PRODUCERS_COUNT;
    const baseSequence = Math.floor(at / PRODUCERS_COUNT);
    const builder = new BatchBuilder(128);
    builder.appendFields(Date.now(), "key", "value", []);
    const bytes = builder.seal({
      codec: "none",
      producerId,
      producerEpoch: 0,
      baseSequence,
      transactional: true,
      crc32c,
    });
    const marker = { producerId, producerEpoch: 0, committed: false, coordinatorEpoch: 0 };
    for (const batch of [
      splitBatches(bytes)[0] as Batch,
      buildMarker(marker, Date.now(), crc32c),
    ]) {
      log.append([placeBatch(batch, { baseOffset: log.logEndOffset, leaderEpoch: 0 })]);
    }
    if (at % 500 !== 499) continue;
    await log.flush();
    log.saveHighWatermark(log.logEndOffset);
  }
}

async function fetchAll(): Promise<void> {
  for (let at = 0; at < FETCHES_COUNT; at++) {
    const from = 2 * Math.floor((at * count) / FETCHES_COUNT);
    const batches = await log.read(from, { maxBytes: 16_384, upTo: log.logEndOffset });
    const { size } = log.aborted.match(batches.map(({ header }) => header));
    if (size !== Math.ceil(batches.length / 2)) throw new Error(`aborts are missing at ${from}`);
  }
}

try {
  await time("1,000 aborts", fill, count / 1_000);
  await logs.close({ cleanShutdownEpoch: 1 });
  let bytes = 0;
  for (const file of await readdir(join(directory, "broker"))) {
    bytes += (await stat(join(directory, "broker", file))).size;
  }
  run.push({ name: "broker database per abort", unit: "bytes", value: bytes / count });
  await time("opening the log", async () => {
    ({ logs, log } = await open());
  });
  globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  run.push({ name: "live heap", unit: "MB", value: heapUsed / 1e6 });
  run.push({ name: "buffers", unit: "MB", value: arrayBuffers / 1e6 });
  await time("a read_committed fetch", fetchAll, FETCHES_COUNT);
  await time("a truncation", () => log.truncateTo(log.logEndOffset - 2));
  await time("raising the log start", () => log.raiseLogStart(log.logEndOffset - 2));
} finally {
  await logs.close({ cleanShutdownEpoch: undefined });
  await rm(directory, { recursive: true, force: true });
}
console.log(JSON.stringify(run));
