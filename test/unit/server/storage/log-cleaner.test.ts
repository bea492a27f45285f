import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { utf8, writeInt32 } from "../../../../src/core/base/bytes.ts";
import type { TopicConfig } from "../../../../src/core/config/topic-config.ts";
import {
  BATCH_HEADER_BYTES,
  deleteHorizonOf,
  isCompacted,
  lastOffset,
  placeBatch,
  splitBatches,
} from "../../../../src/core/record/batch.ts";
import { buildMarker } from "../../../../src/core/record/markers.ts";
import { DEFAULT_LOG_CLEANER_CONFIG } from "../../../../src/server/storage/cleaner/log-cleaner.ts";
import type { PartitionLog, ReplicaName } from "../../../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import { batchKey, segmentName } from "../../../../src/server/storage/segments/keys.ts";
import { verifyDirectory } from "../../../../src/server/storage/verify/verify.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import {
  type KeyedRecord,
  keyedBatch,
  lastValues,
  readDense,
  recordsOf,
} from "../../../support/compaction.ts";
import { TOPIC_CONFIG } from "../../../support/storage.ts";

const REPLICA: ReplicaName = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
const PATH = "/data/logs/events-0.AAAAAAAAAAAAAAAAAAAAAA";
const COMPACTED: TopicConfig = {
  ...TOPIC_CONFIG,
  cleanupPolicy: ["compact"],
  minCleanableDirtyRatio: 0.01,
  segmentBytes: 1_000,
};
const BACKOFF_MS = 15_000;

let memory: MemoryPorts;
let logs: LevelLogs;
let log: PartitionLog;

beforeEach(() => {
  memory = createMemoryPorts();
});
afterEach(() => memory.dispose());

async function start(
  config: Partial<TopicConfig> = {},
  cleaner: Partial<typeof DEFAULT_LOG_CLEANER_CONFIG> = {},
  freeSpaceReserveBytes = 0,
): Promise<void> {
  logs = await LevelLogs.open(memory.ports, {
    brokerId: 1,
    logDirs: ["/data"],
    freeSpaceReserveBytes,
    cleanerConfig: () => ({ ...DEFAULT_LOG_CLEANER_CONFIG, ...cleaner }),
  });
  await logs.recover();
  log = await logs.open(REPLICA, { ...COMPACTED, ...config });
}

function append(records: readonly KeyedRecord[], plan = {}): void {
  log.append([keyedBatch(records, { ...plan, baseOffset: log.logEndOffset })]);
}

/** Commits everything, and waits until the cleaner has nothing to do. */
async function cleaned(): Promise<void> {
  await log.flush();
  log.saveHighWatermark(log.logEndOffset);
  await memory.ports.timers.sleep(4 * BACKOFF_MS);
}

function fill(rounds: number, keys = 5): void {
  for (let round = 0; round < rounds; round++) {
    for (let key = 0; key < keys; key++) {
      append([{ key: `k${key}`, value: `${round}`.padEnd(60, "x") }]);
    }
  }
}

/** A log of 3,500 records, of which some may go, at the beginning of a life. */
async function dirtyAtRestart(): Promise<void> {
  await start({ segmentBytes: 100_000 });
  fill(1, 2_000);
  fill(1, 1_500);
  await log.flush();
  log.saveHighWatermark(log.logEndOffset);
  await memory.ports.timers.sleep(1_000);
  memory.restart();
}

/** The broker counts the space that it holds as free. */
function usableBytes(): number {
  const { disk } = memory.node;
  return disk.freeBytes + disk.sizeBytes("/data/reserve");
}

describe("a state topic", () => {
  const STATE = {
    isStateTopic: true,
    deleteRetentionMs: 0,
    minCleanableDirtyRatio: 0.5,
    segmentBytes: 100 * 1024 * 1024,
  };
  const cleaningsCount = (): number =>
    memory.logs.filter(({ message }) => message === "log cleaned").length;

  function write(kilobytes: number, keyOf: (index: number) => string = () => "k"): void {
    for (let index = 0; index < kilobytes; index++)
      append([{ key: keyOf(index), value: "x".repeat(1_000) }]);
  }

  function writeTombstones(): void {
    for (let index = 0; index < 200; index++)
      append([{ key: `${index}`.padEnd(1_000), value: null }]);
  }

  function writeMarkers(): void {
    const marker = { producerId: 7, producerEpoch: 0, coordinatorEpoch: 0, committed: true };
    for (let index = 0; index < 2_000; index++) {
      const batch = buildMarker(marker, memory.ports.clock.wallMs(), memory.ports.codecs.crc32c);
      log.append([placeBatch(batch, { baseOffset: log.logEndOffset, leaderEpoch: 0 })]);
    }
  }

  test("shrinks to its live records long before its segment is full, unlike other topics", async () => {
    await start({ ...STATE, isStateTopic: false });
    write(200);
    await cleaned();
    expect(log.segmentsCount).toBe(1);
    log.configure({ ...COMPACTED, ...STATE });
    for (let round = 0; round < 3; round++) {
      await cleaned();
      expect(await readDense(log)).toHaveLength(2);
      expect(log.segmentsCount).toBe(2);
      write(200);
    }
  });

  test("is cleaned under an unconfirmed clock only if no reader needs time for its tombstones", async () => {
    Object.assign(memory.ports.clock, { isUnconfirmed: true });
    await start({ ...STATE, deleteRetentionMs: 86_400_000 });
    write(200);
    await cleaned();
    expect(cleaningsCount()).toBe(0);
    log.configure({ ...COMPACTED, ...STATE });
    await cleaned();
    expect(cleaningsCount()).toBe(1);
  });

  test("is rewritten only after it has doubled", async () => {
    await start(STATE);
    write(400, String);
    await cleaned();
    write(300);
    await cleaned();
    expect(cleaningsCount()).toBe(1);
    write(150);
    await cleaned();
    expect(cleaningsCount()).toBe(2);
  });

  test("is cleaned under appends that never pause, but not at every chance", async () => {
    await start(STATE);
    for (let step = 0; step < 70; step++) {
      write(10);
      await memory.ports.timers.sleep(500);
      log.saveHighWatermark(log.logEndOffset);
    }
    expect(cleaningsCount()).toBe(1);
  });

  test("rolls only once while it cannot be cleaned", async () => {
    await start(STATE);
    log.compaction.limit = () => 0;
    for (let round = 0; round < 3; round++) {
      write(200);
      await cleaned();
    }
    expect(log.segmentsCount).toBe(2);
  });

  test("does not wait for the cleaning of another topic", async () => {
    await start({ segmentBytes: 100_000 }, { bytesPerSecond: 10_000 });
    write(2_000);
    await cleaned();
    const other = log;
    log = await logs.open({ ...REPLICA, partition: 1 }, { ...COMPACTED, ...STATE });
    write(150);
    await cleaned();
    expect([other, log].map(({ compaction }) => compaction.cleanedOffset)).toEqual([0, 150]);
  });

  test("is not cleaned while it is replayed", async () => {
    await start(STATE);
    write(200);
    await log.compaction.pausedDuring(cleaned);
    expect(cleaningsCount()).toBe(0);
    await cleaned();
    expect(cleaningsCount()).toBe(1);
  });

  test.each([
    ["tombstones", writeTombstones],
    ["markers", writeMarkers],
  ])(
    "loses its %s without another append, once all replicas have cleaned",
    async (_, writeThem) => {
      await start(STATE);
      writeThem();
      await cleaned();
      expect(recordsOf(await readDense(log))).toHaveLength(log.logEndOffset);
      log.compaction.othersCleanedOffset = log.logEndOffset;
      await cleaned();
      expect(log.sizeBytes).toBeLessThan(200);
      expect(cleaningsCount()).toBe(2);
    },
  );

  test("loses tombstones from before a restart when delete.retention.ms has passed", async () => {
    const config = { ...STATE, deleteRetentionMs: 6 * BACKOFF_MS };
    await start(config);
    writeTombstones();
    await cleaned();
    memory.restart();
    await start(config);
    log.compaction.othersCleanedOffset = log.logEndOffset;
    await cleaned();
    expect(recordsOf(await readDense(log))).toHaveLength(200);
    await cleaned();
    expect(recordsOf(await readDense(log))).toEqual([]);
  });
});

describe("cleaning", () => {
  test("leaves the last value of each key, every offset in its place", async () => {
    await start();
    fill(40);
    const before = recordsOf(await readDense(log));
    const { logEndOffset, segmentsCount, sizeBytes } = log;
    await cleaned();
    const batches = await readDense(log);
    const after = recordsOf(batches);
    expect(log.logEndOffset).toBe(logEndOffset);
    expect(lastValues(after)).toEqual(lastValues(before));
    expect(after.length).toBeLessThan(30);
    expect(log.segmentsCount).toBeLessThan(segmentsCount / 5);
    expect(log.sizeBytes).toBeLessThan(sizeBytes / 5);
    const byOffset = new Map(before.map((record) => [record.offset, record]));
    for (const record of after) expect(record).toEqual(byOffset.get(record.offset));
  });

  test("survives restarts, crashes and verification", async () => {
    await start();
    fill(40);
    await cleaned();
    const before = (await readDense(log)).map(({ bytes }) => [...bytes]);
    for (const how of ["clean", "crash", "power loss"] as const) {
      if (how === "clean") await logs.close({ cleanShutdownEpoch: 1 });
      memory.restart(how === "clean" ? "crash" : how);
      await start();
      expect(logs.lostReplicas).toEqual([]);
      expect((await readDense(log)).map(({ bytes }) => [...bytes])).toEqual(before);
    }
    await logs.close({ cleanShutdownEpoch: 1 });
    for await (const findings of verifyDirectory(memory.ports, "/data")) {
      expect(findings.defects).toEqual([]);
      expect(findings.sizeBytes).toBe(before.reduce((sum, bytes) => sum + bytes.length, 0));
    }
  });

  test("may be told to rest longer than a timer can wait", async () => {
    await start({}, { backoffMs: Number.MAX_SAFE_INTEGER });
    // Of another machine: this one's timers end with its process.
    const { world, network } = memory;
    await createMemoryPorts({ name: "node-2", world, network }).ports.timers.sleep(1_000);
    expect(memory.fatals).toEqual([]);
  });

  test("leaves the reserve of the disk alone, and says so once", async () => {
    await dirtyAtRestart();
    const reserveBytes = usableBytes() - 50_000;
    let leastBytes = usableBytes();
    memory.ports.timers.every(10, () => {
      leastBytes = Math.min(leastBytes, usableBytes());
    });
    await start({ segmentBytes: 100_000 }, { bytesPerSecond: 100_000 }, reserveBytes);
    await memory.ports.timers.sleep(4 * BACKOFF_MS);
    expect(leastBytes).toBeGreaterThanOrEqual(reserveBytes);
    const told = memory.logs.filter(({ message }) => message.includes("not enough disk space"));
    expect(told).toHaveLength(1);
  });

  test.each([
    { cleanupPolicy: "compact", valueBytes: 2_000_000, hurries: true },
    { cleanupPolicy: "compact", valueBytes: 2_000, hurries: false },
    { cleanupPolicy: "delete", valueBytes: 2_000_000, hurries: false },
  ] as const)(
    "hurries only if it is outrun: $valueBytes bytes to a log of policy $cleanupPolicy",
    async ({ cleanupPolicy, valueBytes, hurries }) => {
      const open = vi.spyOn(memory.ports.cleaners, "open");
      await start({}, { bytesPerSecond: 1_000 });
      const config = { ...TOPIC_CONFIG, cleanupPolicy: [cleanupPolicy] };
      const other = await logs.open({ ...REPLICA, partition: 1 }, config);
      const records = [{ key: "k", value: "x".repeat(valueBytes) }];
      other.append([keyedBatch(records, { baseOffset: 0 })]);
      fill(200);
      await cleaned();
      const isUrgent = open.mock.lastCall?.[2];
      expect(isUrgent?.()).toBe(false);
      other.append([keyedBatch(records, { baseOffset: 1 })]);
      expect(isUrgent?.()).toBe(hurries);
    },
  );

  test("makes room on a full disk", async () => {
    await dirtyAtRestart();
    const freeBytes = usableBytes();
    await start({ segmentBytes: 100_000 }, {}, freeBytes + 1_000);
    expect(() => fill(1)).toThrow(expect.objectContaining({ code: "DISK_FULL" }));
    await memory.ports.timers.sleep(4 * BACKOFF_MS);
    expect(usableBytes()).toBeGreaterThan(freeBytes + 50_000);
  });

  test("gives up where others take the room that it needs, and waits until there is some", async () => {
    await dirtyAtRestart();
    const roomBytes = 400_000;
    const reserveBytes = (usableBytes() - roomBytes) / 1.25;
    await start({ segmentBytes: 100_000 }, { bytesPerSecond: 20_000 }, reserveBytes);
    await memory.ports.timers.sleep(3_000);
    await memory.ports.files.replace("/data/others", new Uint8Array(roomBytes));
    const freeBytes = usableBytes();
    await memory.ports.timers.sleep(4 * BACKOFF_MS);
    const fields = { code: "DISK_FULL" };
    const given = {
      message: "log compaction was aborted",
      fields: expect.objectContaining(fields),
    };
    const isGiven = expect.objectContaining(given);
    expect(memory.logs.filter((line) => isGiven.asymmetricMatch(line))).toHaveLength(1);
    expect(usableBytes()).toBeGreaterThanOrEqual(freeBytes);
    await memory.ports.files.remove("/data/others");
    await memory.ports.timers.sleep(10 * BACKOFF_MS);
    expect(usableBytes()).toBeGreaterThan(freeBytes + roomBytes);
  });

  test("does not touch what is not committed, nor the active segment", async () => {
    await start();
    fill(20);
    await log.flush();
    log.saveHighWatermark(30);
    await memory.ports.timers.sleep(4 * BACKOFF_MS);
    const batches = await readDense(log);
    expect(batches.some(({ header }) => isCompacted(header))).toBe(true);
    for (const { header } of batches) {
      if (isCompacted(header)) expect(lastOffset(header)).toBeLessThan(30);
    }
  });

  test("keeps what a producer's state and a leader epoch rest on", async () => {
    await start();
    for (let index = 0; index < 60; index++) {
      const leaderEpoch = Math.floor(index / 7);
      append([{ key: "one", value: "x".repeat(40) }], {
        leaderEpoch,
        producerId: index % 3,
        baseSequence: Math.floor(index / 3),
      });
    }
    append([{ key: "other", value: "x".repeat(900) }], { leaderEpoch: 9 });
    append([{ key: "other", value: "x".repeat(900) }], { leaderEpoch: 9 });
    const producers = log.producers.entries();
    const epochs = [...log.epochs.starts];
    await cleaned();
    expect(log.sizeBytes).toBeLessThan(6_000);
    // Rebuilt from the log alone: what was remembered of it is gone.
    await logs.close({ cleanShutdownEpoch: 1 });
    memory.node.disk.remove("/data/broker");
    memory.restart("crash");
    await start();
    expect(log.producers.entries()).toEqual(producers);
    expect(log.epochs.starts).toEqual(epochs);
  });

  test("keeps a tombstone for delete.retention.ms after the first cleaning, and for the other replicas", async () => {
    await start({ deleteRetentionMs: 3_600_000 });
    append([{ key: "gone", value: "x" }]);
    append([
      { key: "gone", value: null },
      { key: "stays", value: "y" },
    ]);
    fill(20);
    await cleaned();
    const gone = async () => recordsOf(await readDense(log)).filter(({ key }) => key === "gone");
    expect(await gone()).toEqual([{ offset: 1, key: "gone", value: null, timestamp: 1_001 }]);
    const horizon = (await readDense(log)).map(({ header }) => deleteHorizonOf(header));
    expect(horizon.filter((ms) => ms !== undefined)).toHaveLength(1);
    fill(20);
    await cleaned();
    expect(await gone()).toHaveLength(1);
    await memory.ports.timers.sleep(3_600_000);
    fill(20);
    await cleaned();
    expect(await gone()).toHaveLength(1);
    log.compaction.othersCleanedOffset = 2;
    fill(20);
    await cleaned();
    expect(await gone()).toEqual([]);
    const stays = recordsOf(await readDense(log)).filter(({ key }) => key === "stays");
    expect(stays).toEqual([{ offset: 2, key: "stays", value: "y", timestamp: 1_002 }]);
  });

  test("waits for min.cleanable.dirty.ratio, and less long with max.compaction.lag.ms", async () => {
    await start({ minCleanableDirtyRatio: 1 });
    const nowMs = memory.ports.clock.wallMs();
    for (let index = 0; index < 40; index++) {
      append([{ key: "k", value: "x".repeat(60), timestamp: nowMs }]);
    }
    await cleaned();
    expect(recordsOf(await readDense(log))).toHaveLength(40);
    log.configure({ ...COMPACTED, minCleanableDirtyRatio: 1, maxCompactionLagMs: 600_000 });
    await cleaned();
    expect(recordsOf(await readDense(log))).toHaveLength(40);
    await memory.ports.timers.sleep(600_000);
    await cleaned();
    // The active segment was rolled, too.
    expect(recordsOf(await readDense(log))).toHaveLength(1);
  });

  test("leaves records alone for min.compaction.lag.ms", async () => {
    await start({ minCompactionLagMs: 3_600_000 });
    const nowMs = memory.ports.clock.wallMs();
    for (let index = 0; index < 40; index++) {
      append([{ key: "k", value: "x".repeat(60), timestamp: nowMs }]);
    }
    await cleaned();
    expect(recordsOf(await readDense(log))).toHaveLength(40);
    await memory.ports.timers.sleep(3_600_000);
    await cleaned();
    expect(recordsOf(await readDense(log)).length).toBeLessThan(15);
  });

  test("cleans in several passes where the keys do not fit its memory", async () => {
    await start({ segmentBytes: 20_000 }, { bufferBytes: 64 * 1024 });
    for (let round = 0; round < 2; round++) {
      for (let key = 0; key < 4_000; key += 10) {
        append(
          Array.from({ length: 10 }, (_, index) => ({ key: `k${key + index}`, value: `${round}` })),
        );
      }
    }
    const before = lastValues(recordsOf(await readDense(log)));
    await log.flush();
    log.saveHighWatermark(log.logEndOffset);
    const timersCount = memory.node.incarnation?.timersCount ?? 0;
    await memory.ports.timers.sleep(BACKOFF_MS + 5_000);
    expect(memory.node.incarnation?.timersCount).toBeLessThanOrEqual(timersCount + 2);
    await cleaned();
    const after = recordsOf(await readDense(log));
    expect(lastValues(after)).toEqual(before);
    expect(after.length).toBeLessThan(4_900);
  });

  test("compact,delete drops old segments as well", async () => {
    await start({ cleanupPolicy: ["compact", "delete"], retentionBytes: 3_000, retentionMs: -1 });
    for (let key = 0; key < 60; key++) append([{ key: `k${key}`, value: "x".repeat(60) }]);
    await cleaned();
    await log.applyRetention(memory.ports.clock.wallMs(), log.logEndOffset);
    expect(log.sizeBytes).toBeLessThan(4_500);
    expect(log.logStartOffset).toBeGreaterThan(20);
    await readDense(log);
  });

  test("does not make new records without timestamps as old as those that they are merged with", async () => {
    const [segmentMs, retentionMs] = [60_000, 600_000];
    const cleanupPolicy = ["compact", "delete"] as const;
    await start({ cleanupPolicy, retentionMs, segmentBytes: 100_000, segmentMs });
    for (const key of ["old", "new", "active"]) {
      append([{ key, value: "", timestamp: -1 }]);
      await memory.ports.timers.sleep(key === "old" ? 560_000 : segmentMs);
    }
    await cleaned();
    expect(log.segmentsCount).toBe(2);
    await log.applyRetention(memory.ports.clock.wallMs(), log.logEndOffset);
    const keys = recordsOf(await readDense(log)).map(({ key }) => key);
    expect(keys).toEqual(["old", "new", "active"]);
  });

  test("drops records without key", async () => {
    await start({ cleanupPolicy: ["delete"] });
    fill(10);
    append([{ key: null, value: "no key" }]);
    fill(10);
    log.configure(COMPACTED);
    await cleaned();
    const records = recordsOf(await readDense(log));
    expect(records.some(({ key }) => key === null)).toBe(false);
    expect(memory.logs.some(({ message }) => message.includes("without key"))).toBe(true);
  });

  test("cleans a log that starts within a batch of many keys", async () => {
    await start({ cleanupPolicy: ["compact", "delete"], retentionMs: -1, segmentBytes: 3_000 });
    const keys = Array.from({ length: 40 }, (_, index) => `k${index}`);
    append(keys.map((key) => ({ key, value: "x".repeat(60) })));
    append([{ key: "other", value: "x".repeat(2_900) }]);
    append([{ key: "other", value: "x".repeat(2_900) }]);
    await log.flush();
    log.saveHighWatermark(log.logEndOffset);
    await log.raiseLogStart(39);
    await memory.ports.timers.sleep(4 * BACKOFF_MS);
    expect(memory.logs.filter(({ level }) => level === "error")).toEqual([]);
    expect(memory.logs.some(({ message }) => message === "log cleaned")).toBe(true);
  });

  test("puts a log aside that it cannot read, says so, and cleans the others", async () => {
    await start({ cleanupPolicy: ["delete"] });
    const garbage = keyedBatch([{ key: "k", value: "x" }], { baseOffset: 0 });
    // Says that it is compressed, which nobody checks where keys do not matter.
    garbage.bytes[22] = 1;
    writeInt32(garbage.bytes, 17, memory.ports.codecs.crc32c(garbage.bytes.subarray(21)));
    log.append(splitBatches(garbage.bytes));
    fill(20);
    const bad = log;
    bad.configure(COMPACTED);
    await cleaned();
    log = await logs.open({ ...REPLICA, partition: 1 }, COMPACTED);
    fill(20);
    await cleaned();
    expect(recordsOf(await readDense(log)).length).toBeLessThan(30);
    expect(bad.failure).toBeUndefined();
    expect(bad.segmentsCount).toBeGreaterThan(10);
    const errors = memory.logs.filter(({ level }) => level === "error");
    expect(errors).toMatchObject([{ fields: { partition: 0, code: "CORRUPT_MESSAGE" } }]);
    const uncleanable = "kafka_log_logcleanermanager_uncleanable_partitions_count";
    expect(memory.meter.collect().get(`${uncleanable}{logDirectory="/data"}`)).toBe(1);
  });

  test("does not write again what it leaves as it is", async () => {
    await start({ segmentBytes: 2_000 });
    for (let key = 0; key < 60; key++) append([{ key: `old${key}`, value: "x".repeat(60) }]);
    await cleaned();
    const written = () =>
      memory.logs
        .filter(({ message }) => message === "log cleaned")
        .map(({ fields }) => (fields as { bytesWritten: number }).bytesWritten)
        .reduce((sum, bytes) => sum + bytes, 0);
    expect(written()).toBe(0);
    fill(30);
    await cleaned();
    expect(written()).toBeGreaterThan(0);
    expect(written()).toBeLessThan(4_000);
    expect(
      recordsOf(await readDense(log)).filter(({ key }) => key?.startsWith("old")),
    ).toHaveLength(60);
  });

  test("a topic that is compacted later, or no longer, is treated so at once", async () => {
    await start({ cleanupPolicy: ["delete"] });
    fill(20);
    await cleaned();
    expect(recordsOf(await readDense(log))).toHaveLength(100);
    log.configure(COMPACTED);
    await cleaned();
    const left = recordsOf(await readDense(log)).length;
    expect(left).toBeLessThan(30);
    log.configure({ ...COMPACTED, cleanupPolicy: ["delete"] });
    fill(20);
    await cleaned();
    expect(recordsOf(await readDense(log))).toHaveLength(left + 100);
  });

  test("timestamps are found among what is left", async () => {
    await start();
    fill(30);
    await cleaned();
    const records = recordsOf(await readDense(log));
    for (const at of [0, 1_003, 1_050, 1_130, 1_149]) {
      const expected = records.find(({ timestamp }) => timestamp >= at);
      const found = await log.offsetForTimestamp(at, log.logEndOffset);
      expect(found?.offset).toBe(expected?.offset);
    }
    const max = await log.offsetOfMaxTimestamp(log.logEndOffset);
    expect(max?.offset).toBe(149);
  });

  /** One who wrote first and never again, among others: only the log says what it sent. */
  function fillAround(quiet: number): void {
    for (let round = 0; round < 3; round++) {
      append([{ key: "mine", value: "x" }], { producerId: quiet, baseSequence: round });
      fill(1);
    }
    fill(40);
  }

  /** What a start folds from the log alone. */
  async function quietAfterRestart(quiet: number): Promise<number | undefined> {
    memory.restart();
    await start();
    const batches = await readDense(log);
    return batches.filter(({ header }) => header.producerId === quiet).length;
  }

  test("reads again what it remembered of producers and finds damaged", async () => {
    await start();
    fillAround(7);
    await cleaned();
    await logs.close({ cleanShutdownEpoch: 1 });
    memory.restart();
    const states = memory.node.disk.store("/data/broker", false);
    const remembered = states.get(utf8(`p/${REPLICA.topicId}-0`))!;
    remembered[remembered.length - 1]! ^= 1;
    await start();
    fill(40);
    await cleaned();
    expect(await quietAfterRestart(7)).toBe(3);
  });

  test("a log that is put aside takes along how far it was cleaned, at the second try too", async () => {
    await start();
    fillAround(7);
    await cleaned();
    await logs.close({ cleanShutdownEpoch: 1 });
    memory.restart();
    await start();
    const whole = await readDense(log);
    const failed = new Promise((resolve) => {
      log.onFailure = resolve;
    });
    const segment = memory.node.disk.store(`${PATH}/${segmentName(0)}`, false);
    segment.get(batchKey(lastOffset(whole[0]!.header)))![BATCH_HEADER_BYTES - 1]! ^= 1;
    await expect(log.read(0, { maxBytes: 1, upTo: 1 })).rejects.toThrow();
    await failed;
    // It is moved aside once it is known what there is to forget, whose first read is this one.
    memory.node.disk.arm("read-error", { path: "/data/broker" });
    await expect(logs.open(REPLICA, COMPACTED, () => true)).rejects.toThrow();
    log = await logs.open(REPLICA, COMPACTED, () => true);
    expect(log.logEndOffset).toBe(0);
    // As a follower copies it from a leader that has cleaned it too.
    for (const batch of whole) log.append([batch]);
    fill(40);
    await cleaned();
    expect(await quietAfterRestart(7)).toBe(3);
  });

  test("a log that lost its tail forgets that it was cleaned further", async () => {
    await start();
    fill(40);
    await cleaned();
    memory.restart();
    memory.node.disk.remove(PATH);
    await start();
    expect(log.logEndOffset).toBe(0);
    fill(40);
    await cleaned();
    expect(recordsOf(await readDense(log)).length).toBeLessThan(30);
  });

  test("a truncation ends a cleaning, and what is appended then is dirty", async () => {
    await start();
    fill(40);
    await log.flush();
    log.saveHighWatermark(log.logEndOffset);
    await memory.ports.timers.sleep(BACKOFF_MS + 1);
    await log.truncateTo(20);
    expect(log.logEndOffset).toBeLessThanOrEqual(20);
    fill(40);
    const before = lastValues(recordsOf(await readDense(log)));
    await cleaned();
    const after = recordsOf(await readDense(log));
    expect(lastValues(after)).toEqual(before);
    expect(after.length).toBeLessThan(30);
  });
});
