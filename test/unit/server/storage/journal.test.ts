import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { concatBytes, utf8 } from "../../../../src/core/base/bytes.ts";
import { Prng } from "../../../../src/core/base/prng.ts";
import type { TopicConfig } from "../../../../src/core/config/topic-config.ts";
import type { Batch } from "../../../../src/core/record/batch.ts";
import { encodeChecked } from "../../../../src/server/storage/directory/checked-value.ts";
import { DurableMarks } from "../../../../src/server/storage/directory/durable-marks.ts";
import {
  JOURNAL_FORMAT,
  REUSED_JOURNAL_FORMAT,
} from "../../../../src/server/storage/directory/formats.ts";
import { parseFileName } from "../../../../src/server/storage/journal/file-names.ts";
import { decodeFrames, encodeFrame } from "../../../../src/server/storage/journal/frames.ts";
import { SpareFiles } from "../../../../src/server/storage/journal/spare-files.ts";
import type { PartitionLog, ReplicaName } from "../../../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import {
  compareReplicas,
  findDamage,
  verifyDirectory,
} from "../../../../src/server/storage/verify/verify.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import {
  appendRecords,
  baseOffsets,
  makeBatch,
  readAll,
  TOPIC_CONFIG,
} from "../../../support/storage.ts";

const JOURNAL = "/data/journal";
/** Long enough for the marks to be written, and for a full journal to be emptied. */
const TICKS_MS = 2_500;

let memory: MemoryPorts;
let format: number;
beforeEach(() => {
  format = REUSED_JOURNAL_FORMAT;
  memory = createMemoryPorts();
});
afterEach(() => memory.dispose());

function replica(partition = 0): ReplicaName {
  return { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition };
}

async function start(journalMaxBytes?: number, directory = "/data"): Promise<LevelLogs> {
  const options = { brokerId: 1, logDirs: [directory], journalMaxBytes };
  const logs = await LevelLogs.open(memory.ports, options);
  await logs.raiseFormat(format);
  await logs.recover();
  return logs;
}

function restart(journalMaxBytes?: number): Promise<LevelLogs> {
  memory.restart("power loss");
  return start(journalMaxBytes);
}

async function written(
  logs: LevelLogs,
  count: number,
  { partition = 0, ...config }: Partial<TopicConfig> & { partition?: number } = {},
): Promise<PartitionLog> {
  const log = await logs.open(replica(partition), { ...TOPIC_CONFIG, ...config });
  appendRecords(log, count);
  await log.flush();
  return log;
}

async function offsetsOf(logs: LevelLogs, partition = 0): Promise<number[]> {
  return baseOffsets(await readAll(await logs.open(replica(partition), TOPIC_CONFIG)));
}

function segmentsCount(): number {
  return [...memory.node.disk.below("/data/logs")].filter(([, { type }]) => type === "store")
    .length;
}

function journalFiles(): { content: Uint8Array; stale?: Uint8Array | undefined }[] {
  return [...memory.node.disk.below(JOURNAL)].flatMap(([, node]) =>
    node.type === "file" ? [node] : [],
  );
}

const generation = (): number => parseFileName(memory.node.disk.list(JOURNAL)[0]!)!.generation;

function upTo(end: number): number[] {
  return Array.from({ length: end }, (_, index) => index);
}

describe("frames", () => {
  const entry = { replica: "a-0", journalId: 2 ** 48 - 1, batch: makeBatch({ baseOffset: 7 }) };
  const frame = encodeFrame([entry, { ...entry, replica: "b-10" }], crc32c);

  test("decode to their entries, up to the zeros that follow", () => {
    const { entries, intactBytes } = decodeFrames(Uint8Array.of(...frame, ...Array(99)), crc32c);
    expect(entries).toEqual([entry, { ...entry, replica: "b-10" }]);
    expect(intactBytes).toBe(frame.length);
  });

  test("a frame that is cut or has a flipped bit anywhere ends the file", () => {
    for (let at = 0; at < frame.length; at++) {
      const flipped = frame.with(at, frame[at]! ^ 0x80);
      for (const rest of [frame.subarray(0, at), Uint8Array.of(...flipped, ...frame)]) {
        expect(decodeFrames(Uint8Array.of(...frame, ...rest), crc32c).entries).toHaveLength(2);
      }
    }
  });
});

describe("writing", () => {
  test("50 partitions share a write, and neither it nor a restart opens a segment", async () => {
    let logs = await start();
    const all = await Promise.all(upTo(50).map((partition) => written(logs, 1, { partition })));
    const before = journalFiles()[0]!.content.length;
    for (const log of all) appendRecords(log, 1);
    await Promise.all(all.map((log) => log.flush()));
    const added = journalFiles()[0]!.content.subarray(before);
    expect(decodeFrames(added, crc32c, generation()).entries).toHaveLength(50);
    expect(decodeFrames(added.subarray(0, -1), crc32c, generation()).entries).toHaveLength(0);
    logs = await restart();
    for (const partition of upTo(50)) expect(await offsetsOf(logs, partition)).toEqual([0, 1]);
    expect(segmentsCount()).toBe(0);
  });

  test.each([
    ["syncs a full file again if the marks are older", 0, true],
    ["leaves a full file as it is if the marks cover it", TICKS_MS, false],
  ])("a start %s", async (_name, waitMs, isRewritten) => {
    const maxBytes = 64 * 1024;
    await written(await start(maxBytes), 60);
    const [name] = memory.node.disk.list(JOURNAL);
    expect(journalFiles()[0]!.content.length).toBeGreaterThan(maxBytes / 16);
    await memory.ports.timers.sleep(waitMs);
    memory.restart("power loss");
    const replace = vi.spyOn(memory.ports.files, "replace");
    await start(maxBytes);
    expect(replace.mock.calls.some(([path]) => path === `${JOURNAL}/${name}`)).toBe(isRewritten);
    expect(await offsetsOf(await restart(maxBytes))).toEqual(upTo(60));
  });

  test("thousands of batches take several rounds", async () => {
    const logs = await start();
    const all = await Promise.all(upTo(6).map((partition) => written(logs, 1, { partition })));
    for (const log of all) appendRecords(log, 300);
    await all[0]!.flush();
    expect(all[5]!.durableEndOffset).toBe(1);
    await all[5]!.flush();
    expect(await offsetsOf(await restart(), 5)).toEqual(upTo(301));
  });

  test("there is no journal below format 3, with a limit of 0, or without fsync", async () => {
    const old = await LevelLogs.open(memory.ports, { brokerId: 1, logDirs: ["/data"] });
    await old.raiseFormat(JOURNAL_FORMAT - 1);
    await written(old, 1);
    await written(await restart(0), 1);
    await written(await restart(), 1, { flushMessages: 1_000 });
    expect(memory.node.disk.list(JOURNAL)).toEqual([]);
    expect(await offsetsOf(await restart())).toEqual([0, 1, 2]);
  });

  test("a large batch goes to the segment and takes the journaled ones along", async () => {
    const log = await written(await start(), 2);
    log.append([makeBatch({ baseOffset: 2, valueBytes: 100_000 })]);
    await log.flush();
    expect(journalFiles()[0]!.content.length).toBeLessThan(1_000);
    memory.node.disk.loseFile(`${JOURNAL}/${memory.node.disk.list(JOURNAL)[0]}`);
    expect(await offsetsOf(await restart())).toEqual([0, 1, 2]);
  });

  test("the journal stays within its limit, and opens no database", async () => {
    const logs = await start(20_000);
    for (const partition of upTo(20)) {
      // Fifteen logs fill three quarters of the journal.
      if (partition <= 15) expect(segmentsCount()).toBe(0);
      await written(logs, 1, { partition });
    }
    await memory.ports.timers.sleep(TICKS_MS);
    expect(segmentsCount()).toBeGreaterThan(0);
    expect(logs.openDatabasesCount()).toBe(1);
    for (const partition of upTo(300)) await written(logs, 1, { partition: partition % 30 });
    expect(memory.node.disk.sizeBytes(JOURNAL)).toBeLessThan(21_000);
  });

  test("a log moves its batches to the segment once it has 384 in the journal", async () => {
    const logs = await start();
    const log = await written(logs, 384);
    expect(segmentsCount()).toBe(0);
    appendRecords(log, 1);
    await log.flush();
    await memory.ports.timers.sleep(100);
    expect(segmentsCount()).toBe(1);
    expect(await offsetsOf(await restart())).toEqual(upTo(385));
  });

  /** A log whose first 384 batches are on their way to a segment, until `resume` or `fail`. */
  async function storing() {
    const logs = await start();
    const log = await written(logs, 384);
    const { stores } = memory.ports;
    const open = stores.openAppender.bind(stores);
    const gate = { resume: () => {}, fail: (_error: Error) => {} };
    const opened = new Promise<void>((resume, fail) => Object.assign(gate, { resume, fail }));
    stores.openAppender = (...given) => opened.then(() => open(...given));
    for (const _ of upTo(10)) {
      appendRecords(log, 1);
      await log.flush();
    }
    await memory.ports.timers.sleep(100);
    return { logs, log, ...gate };
  }

  test.each([0, 1, 2, 4, 8, 16, 100])(
    "appends go on during that, and survive a power loss %i ms later",
    async (ms) => {
      const { log, resume } = await storing();
      expect(log.durableEndOffset).toBe(394);
      resume();
      await memory.ports.timers.sleep(ms);
      expect(await offsetsOf(await restart())).toEqual(upTo(394));
    },
  );

  test("a large batch, a truncation and closing each wait for it", async () => {
    const large = makeBatch({ baseOffset: 394, valueBytes: 100_000 });
    const actions: [number, (log: PartitionLog, logs: LevelLogs) => Promise<unknown>][] = [
      [395, (log) => Promise.resolve(log.append([large])).then(() => log.flush())],
      [100, (log) => log.truncateTo(100)],
      [394, (_, logs) => logs.close({ cleanShutdownEpoch: 1 })],
    ];
    for (const [end, action] of actions) {
      memory.dispose();
      memory = createMemoryPorts();
      const { logs, log, resume } = await storing();
      const done = action(log, logs);
      await memory.ports.timers.sleep(100);
      resume();
      await done;
      expect(await offsetsOf(await restart())).toEqual(upTo(end));
    }
  });

  test("its failure takes the log offline, and loses nothing", async () => {
    const { log, fail } = await storing();
    fail(new Error("input/output error"));
    await memory.ports.timers.sleep(10);
    expect(() => appendRecords(log, 1)).toThrow("offline");
    expect(await offsetsOf(await restart())).toEqual(upTo(394));
  });

  test("a batch leaves the journal after half an hour", async () => {
    await written(await start(), 1);
    await memory.ports.timers.sleep(31 * 60_000);
    expect(memory.node.disk.list(JOURNAL)).toEqual([]);
    expect(segmentsCount()).toBe(1);
  });

  test("journaled records are found by timestamp", async () => {
    await written(await start(), 200);
    const log = await (await restart()).open(replica(), TOPIC_CONFIG);
    expect(await log.offsetForTimestamp(150, 200)).toMatchObject({ offset: 150 });
    expect(await log.offsetOfMaxTimestamp(200)).toMatchObject({ offset: 199 });
  });
});

describe("reuse", () => {
  const LIMIT = 32_000;
  const staleCount = (): number => journalFiles().filter(({ stale }) => stale).length;
  async function churn(logs: LevelLogs, count = 300): Promise<void> {
    for (const index of upTo(count)) await written(logs, 1, { partition: index % 2 });
  }

  test("a warm journal creates and removes no file, and repeats no generation", async () => {
    const logs = await start(LIMIT);
    await churn(logs, 600);
    const create = vi.spyOn(memory.ports.files, "createJournalFile");
    const remove = vi.spyOn(memory.ports.files, "remove");
    await churn(logs);
    const { calls } = create.mock;
    expect(calls.length).toBeGreaterThan(10);
    expect(calls.filter(([, , usedPath]) => usedPath === undefined)).toEqual([]);
    expect(remove).not.toHaveBeenCalled();
    expect(new Set(calls.map(([path]) => parseFileName(path)?.generation)).size).toBe(calls.length);
  });

  test("keeps no image that a burst has enlarged", async () => {
    const spares = new SpareFiles(memory.ports, JOURNAL, 100);
    for (const size of [125, 201]) {
      const { path, file } = spares.take();
      await file;
      spares.add({ path, image: new Uint8Array(size), oldestMs: 0 });
    }
    expect([spares.takeImage().length, spares.takeImage().length]).toEqual([125, 0]);
    await spares.close();
  });

  test("begins with format 11", async () => {
    format = REUSED_JOURNAL_FORMAT - 1;
    const logs = await start(LIMIT);
    await churn(logs);
    expect(staleCount()).toBe(0);
    expect(memory.node.disk.list(JOURNAL).join("")).toMatch(/^\d+$/);
    await logs.raiseFormat(REUSED_JOURNAL_FORMAT);
    await churn(logs);
    expect(staleCount()).toBeGreaterThan(0);
    for await (const found of verifyDirectory(memory.restart("crash"), "/data")) {
      expect(found).toMatchObject({ logEndOffset: 300, defects: [] });
    }
    expect(await offsetsOf(await restart())).toEqual(upTo(300));
  });

  test("changes no batch that a reader holds", async () => {
    const logs = await start(LIMIT);
    const read = await readAll(await written(logs, 1));
    const before = read.map(({ bytes }) => bytes.slice());
    await churn(logs);
    expect(read.map(({ bytes }) => bytes)).toEqual(before);
  });

  test("stale frames are gone half an hour after they were written", async () => {
    const logs = await start(LIMIT);
    await churn(logs);
    await memory.ports.timers.sleep(20 * 60_000);
    await churn(logs, 20);
    await memory.ports.timers.sleep(11 * 60_000);
    const open = journalFiles().filter(({ content, stale }) => content.length > 0 && stale);
    expect(open.filter(({ content, stale }) => content.length < stale!.length)).toEqual([]);
    await memory.ports.timers.sleep(20 * 60_000);
    expect(staleCount()).toBe(0);
  });

  test("a full disk gets the space of the waiting files", async () => {
    await churn(await start(LIMIT));
    const waiting = () => journalFiles().filter(({ content, stale }) => stale && !content.length);
    await memory.ports.timers.sleep(TICKS_MS);
    expect(waiting()).not.toEqual([]);
    memory.node.disk.full = true;
    await memory.ports.timers.sleep(TICKS_MS);
    expect(waiting()).toEqual([]);
  });

  test("logs make space without opening their databases, and a crash leaves none to verify", async () => {
    const logs = await start(2 ** 21);
    const all = await Promise.all(upTo(8).map((one) => logs.open(replica(one), TOPIC_CONFIG)));
    const open = vi.spyOn(memory.ports.stores, "open");
    for (const _ of upTo(40)) {
      for (const log of all) appendRecords(log, 1, { valueBytes: 16_000 });
      await Promise.all(all.map((log) => log.flush()));
      await memory.ports.timers.sleep(100);
    }
    expect(segmentsCount()).toBe(8);
    for (const partition of upTo(8)) expect(await offsetsOf(logs, partition)).toEqual(upTo(40));
    expect(open).not.toHaveBeenCalled();
    memory.restart("power loss");
    const again = await LevelLogs.open(memory.ports, { brokerId: 1, logDirs: ["/data"] });
    expect((await again.recover()).verified).toBe(0);
    for (const partition of upTo(8)) expect(await offsetsOf(again, partition)).toEqual(upTo(40));
  });
});

describe("recovery", () => {
  test("a graceful shutdown drains the journal", async () => {
    const logs = await start();
    await written(logs, 3);
    await logs.close({ cleanShutdownEpoch: 1 });
    expect(memory.node.disk.list(JOURNAL)).toEqual([]);
    expect(await offsetsOf(await restart())).toEqual([0, 1, 2]);
  });

  test("damage that the drain finds in a clean segment is reported at the next start", async () => {
    const first = await start();
    await written(first, 3);
    await first.close({ cleanShutdownEpoch: 1 });
    const segment = [...memory.node.disk.below("/data/logs")].find(
      ([, { type }]) => type === "store",
    );
    memory.node.disk.damageStore(segment![0]);
    const second = await restart();
    await written(second, 1);
    await second.close({ cleanShutdownEpoch: 2 });
    expect((await restart()).lostReplicas).toMatchObject([{ partition: 0 }]);
  });

  test("a journal that is turned off is still read, and then emptied", async () => {
    await written(await start(), 3);
    expect(await offsetsOf(await restart(0))).toEqual([0, 1, 2]);
    await memory.ports.timers.sleep(TICKS_MS);
    expect(memory.node.disk.list(JOURNAL)).toEqual([]);
  });

  test("a replica that is deleted and created again does not get its old batches", async () => {
    const logs = await start();
    await written(logs, 3);
    await logs.delete(replica());
    await written(logs, 1);
    expect(await offsetsOf(await restart())).toEqual([0]);
  });

  test("a frame whose sync failed is made durable before it counts", async () => {
    const log = await written(await start(), 1);
    memory.node.disk.arm("sync-error", { path: "/journal/", visible: true });
    appendRecords(log, 1);
    await expect(log.flush()).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    memory.restart("crash");
    expect(await offsetsOf(await start())).toEqual([0, 1]);
    expect(journalFiles()[0]).not.toHaveProperty("syncedBytes");
  });

  test("damage is a lost tail, and the batches behind it never rejoin the log", async () => {
    await written(await start(), 2);
    const before = await restart();
    await written(before, 2);
    await written(before, 2, { partition: 1 });
    await memory.ports.timers.sleep(TICKS_MS);
    journalFiles()[0]!.content[20]! ^= 1;
    const logs = await restart();
    expect(logs.lostReplicas).toMatchObject([{ partition: 0 }]);
    await written(logs, 2);
    expect(await offsetsOf(await restart())).toEqual([0, 1]);
  });

  test.each([0, 1, 2])(
    "deleted segment %i outlasts a crash, and hides no journaled batch",
    async (base) => {
      const logs = await start();
      const log = await logs.open(replica(), { ...TOPIC_CONFIG, segmentBytes: 1 });
      // Batches of this size go straight to their segments.
      appendRecords(log, 3, { valueBytes: 70_000 });
      await log.flush();
      appendRecords(log, 1);
      await log.flush();
      const { files } = memory.ports;
      const rename = files.rename.bind(files);
      vi.spyOn(files, "rename").mockImplementation((from, to) =>
        from.endsWith(`00${base}`) ? new Promise(() => {}) : rename(from, to),
      );
      await log.raiseLogStart(3);
      await memory.ports.timers.sleep(100);
      expect(segmentsCount()).toBe(1);
      expect(await offsetsOf(await restart())).toEqual([3]);
      expect(await offsetsOf(await restart())).toEqual([3]);
    },
  );

  test("the offline checks read a killed broker's journal", async () => {
    for (const [directory, size] of [
      ["/data", undefined],
      ["/other", 0],
    ] as const) {
      const log = await written(await start(size, directory), 3);
      await log.raiseLogStart(1);
      appendRecords(log, 2);
      await memory.ports.timers.sleep(TICKS_MS);
    }
    const ports = memory.restart("crash");
    const findings = [];
    for await (const found of verifyDirectory(ports, "/data")) findings.push(found);
    expect(findings).toMatchObject([
      { logEndOffset: 5, batchesCount: 5, durableMark: 5, clean: false, defects: [] },
    ]);
    const { compared } = await compareReplicas(ports, "/data", "/other");
    expect(compared).toMatchObject([{ from: 1, upTo: 5, difference: undefined }]);
  });
});

describe.each([3, 11])(
  "format %i: damage that the durable marks are too old to show",
  (version) => {
    beforeEach(() => {
      format = version;
    });

    const asStale = (frame: Uint8Array): Uint8Array =>
      encodeFrame(decodeFrames(frame, crc32c, generation()).entries, crc32c, generation() + 1);

    /** Writes one frame for each partition in `order`, and returns the frames. No mark is written. */
    async function framesOf(...order: number[]): Promise<Uint8Array[]> {
      const logs = await start();
      const frames: Uint8Array[] = [];
      for (const partition of order) {
        const before = journalFiles()[0]?.content.length ?? 0;
        await written(logs, 1, { partition });
        frames.push(journalFiles()[0]!.content.slice(before));
      }
      expect(await memory.ports.files.read("/data/marks")).toBeUndefined();
      return frames;
    }

    /** Also checks that `ottla cluster recover` finds as many losses as the broker. */
    async function restartWith(...parts: Uint8Array[]): Promise<LevelLogs> {
      journalFiles()[0]!.content = concatBytes([...parts, new Uint8Array(500)]);
      const damage = await findDamage(memory.restart("power loss"), "/data");
      const logs = await start();
      expect(logs.lostReplicas).toHaveLength(damage.size);
      return logs;
    }

    const flipped = (frame: Uint8Array, at = -2): Uint8Array =>
      frame.with(at, frame.at(at)! ^ 0xff);
    const lostOf = (logs: LevelLogs): number[] =>
      logs.lostReplicas.map((one) => one.partition).sort();

    test("a gap in a replica's entries is a lost tail until the replica has caught up", async () => {
      const [a, b, c, d] = await framesOf(0, 0, 1, 0);
      expect(lostOf(await restartWith(a!, flipped(b!), c!, d!))).toEqual([0]);
      const logs = await restart();
      expect(lostOf(logs)).toEqual([0]);
      expect([await offsetsOf(logs), await offsetsOf(logs, 1)]).toEqual([[0], [0]]);
      await written(logs, 2);
      expect(lostOf(await restart())).toEqual([]);
    });

    test("a gap is a loss although no bad frame is left", async () => {
      const [a, , c] = await framesOf(0, 0, 0);
      expect(lostOf(await restartWith(a!, c!))).toEqual([0]);
    });

    test("a replica whose last entry is damaged is lost, and the others are not", async () => {
      const [a, b, c, d] = await framesOf(0, 1, 1, 2);
      journalFiles()[0]!.content = concatBytes([a!, b!, flipped(c!), d!]);
      const defects = [];
      for await (const found of verifyDirectory(memory.restart("crash"), "/data")) {
        defects.push(found.defects.length);
      }
      expect(defects).toEqual([0, 1, 0]);
      expect((await findDamage(memory.ports, "/data")).size).toBe(1);
      // This start ends before it verifies a log.
      await LevelLogs.open(memory.ports, { brokerId: 1, logDirs: ["/data"] });
      expect(lostOf(await restart())).toEqual([1]);
    });

    test("the same holds for a log that has written to its segment since its mark", async () => {
      const logs = await start();
      const log = await logs.open(replica(), TOPIC_CONFIG);
      log.append([makeBatch({ baseOffset: 0, valueBytes: 100_000 })]);
      await log.flush();
      await written(logs, 1);
      await written(logs, 1, { partition: 1 });
      expect(lostOf(await restartWith(flipped(journalFiles()[0]!.content, 0)))).toEqual([0]);
    });

    test("a damaged byte anywhere in a frame is noticed", async () => {
      for (let at = 0, size = 1; at < size; at++) {
        memory.dispose();
        memory = createMemoryPorts();
        const [a, b, c] = await framesOf(0, 0, 1);
        size = b!.length;
        const logs = await restartWith(a!, flipped(b!, at), c!);
        expect(lostOf(logs), `byte ${at}`).toEqual([0]);
        expect(await offsetsOf(logs, 1)).toEqual([0]);
      }
    });

    test("an illegible frame counts against every replica without a later entry", async () => {
      const [a, b, c] = await framesOf(0, 1, 2);
      expect(lostOf(await restartWith(a!, b!.fill(0), c!))).toEqual([0, 1]);
    });

    test("a stale frame in place of a lost one does not shift the blame", async () => {
      const [a, , c] = await framesOf(0, 1, 2);
      expect(lostOf(await restartWith(a!, asStale(a!), c!))).toEqual([0, 1]);
    });

    test("marks that are newer than an illegible frame name the replica", async () => {
      const [a, b, c] = await framesOf(0, 1, 2);
      await memory.ports.timers.sleep(TICKS_MS);
      expect(lostOf(await restartWith(a!, b!.fill(0), c!))).toEqual([1]);
    });

    test.each<[string, (last: Uint8Array, first: Uint8Array) => Uint8Array[]]>([
      ["lacks its end", (last) => [last.subarray(0, 60)]],
      ["has another generation", (last) => [asStale(last)]],
      ["holds a frame of another generation", (last) => [last.subarray(0, 100), asStale(last)]],
      ["lacks its beginning", (last) => [last.fill(0, 0, 8)]],
      ["is followed by a stale frame", (last, first) => [last.subarray(0, 60), first]],
      [
        "is followed by a frame of an earlier journal id",
        (last) => {
          const [entry] = decodeFrames(last, crc32c, generation()).entries;
          return [
            last.subarray(0, 60),
            encodeFrame([{ ...entry!, journalId: 1 }], crc32c, generation()),
          ];
        },
      ],
    ])("a last frame that %s is no loss", async (_, torn) => {
      const [a, b, c] = await framesOf(0, 1, 1);
      const logs = await restartWith(a!, b!, ...torn(c!, a!));
      expect(lostOf(logs)).toEqual([]);
      expect([await offsetsOf(logs), await offsetsOf(logs, 1)]).toEqual([[0], [0]]);
    });
  },
);

describe("a replica's directory that is moved to another log directory", () => {
  async function move(from: string, to: string): Promise<void> {
    const { files } = memory.restart("crash");
    const [name] = await files.list(`${from}/logs`);
    await files.makeDirectory(`${to}/logs`);
    await files.rename(`${from}/logs/${name}`, `${to}/logs/${name}`);
  }

  const startBoth = (journalMaxBytes?: number): Promise<LevelLogs> =>
    LevelLogs.open(memory.ports, { brokerId: 1, logDirs: ["/data", "/other"], journalMaxBytes });

  beforeEach(async () => {
    await start(undefined, "/other");
    await written(await restart(), 3);
  });

  test("is refused while the journal has its end, and moves once the journal is empty", async () => {
    await move("/data", "/other");
    await expect(startBoth()).rejects.toMatchObject({
      code: "DIRECTORY_DAMAGED",
      message: expect.stringContaining("its newest records are in /data/journal"),
    });
    await move("/other", "/data");
    expect(await offsetsOf(await startBoth(0))).toEqual([0, 1, 2]);
    await memory.ports.timers.sleep(TICKS_MS);
    await move("/data", "/other");
    expect(await offsetsOf(await startBoth())).toEqual([0, 1, 2]);
  });

  test("is accepted if its segments have everything that the journal has", async () => {
    const logs = await restart();
    const log = await logs.open(replica(), TOPIC_CONFIG);
    await written(logs, 1);
    // This batch shares the journal's file, and keeps it from being removed.
    await written(logs, 1, { partition: 1 });
    log.append([makeBatch({ baseOffset: 4, valueBytes: 100_000 })]);
    await memory.ports.timers.sleep(70_000);
    await move("/data", "/other");
    expect(await offsetsOf(await startBoth())).toEqual(upTo(5));
  });
});

test.each(upTo(12))(
  "seed %i: four logs keep their durable batches through crashes",
  async (seed) => {
    const prng = new Prng(seed + 1);
    const config = { ...TOPIC_CONFIG, segmentBytes: prng.pick([2_000, 1_000_000]) };
    const size = () => prng.pick([0, 10_000, 100_000, 2 ** 26]);
    /** By partition: the batches that were appended and not removed since. */
    const appended: Batch[][] = [[], [], [], []];
    const identities = (batches: readonly Batch[]) =>
      batches.map(({ header }) => [header.baseOffset, header.leaderEpoch, header.crc]);
    if (seed % 2 === 0) format = JOURNAL_FORMAT;
    let logs = await start(size());
    for (let step = 0; step < 250; step++) {
      if (step === 150) await logs.raiseFormat(REUSED_JOURNAL_FORMAT);
      const partition = prng.below(appended.length);
      const batches = appended[partition]!;
      const log = await logs.open(replica(partition), config);
      const drawn = prng.below(100);
      if (drawn < 70) {
        const valueBytes = prng.chance(1, 30) ? 70_000 : prng.between(1, 300);
        batches.push(makeBatch({ baseOffset: batches.length, leaderEpoch: step, valueBytes }));
        log.append(batches.slice(-1));
      } else if (drawn < 84) await memory.ports.timers.sleep(prng.pick([0, 1, 3, 1_200]));
      else if (drawn < 90) {
        batches.length = Math.max(0, batches.length - prng.between(1, 4));
        await log.truncateTo(batches.length);
      } else if (drawn < 93) {
        batches.length = 0;
        await logs.delete(replica(partition));
      } else {
        const openAll = () => Promise.all(appended.map((_, at) => logs.open(replica(at), config)));
        const before = await openAll();
        const durableEnds = before.map(({ durableEndOffset }) => durableEndOffset);
        memory.restart(prng.pick(["crash", "power loss"] as const));
        logs = await start(size());
        expect(logs.lostReplicas).toEqual([]);
        for (const [at, found] of (await openAll()).entries()) {
          expect(found.logEndOffset).toBeGreaterThanOrEqual(durableEnds[at]!);
          expect(found.logEndOffset).toBeLessThanOrEqual(appended[at]!.length);
          appended[at]!.length = found.logEndOffset;
          expect(identities(await readAll(found))).toEqual(identities(appended[at]!));
        }
      }
    }
    expect(memory.fatals).toEqual([]);
  },
);

test("readers of the same journaled batches share one copy, until the log is truncated", async () => {
  const log = await written(await start(), 4);
  const read = async (from: number, upTo: number) => log.read(from, { maxBytes: 1e6, upTo });
  const [first] = await read(0, 2);
  expect((await read(0, 2))[0]?.bytes.buffer).toBe(first?.bytes.buffer);
  expect(baseOffsets(await read(0, 1))).toEqual([0]);
  const [old] = await read(3, 4);
  expect(old?.header.baseOffset).toBe(3);
  await log.truncateTo(3);
  appendRecords(log, 1);
  await log.flush();
  expect((await read(3, 4))[0]?.bytes.buffer === old?.bytes.buffer).toBe(false);
});

/** Waits until the durable mark on disk has reached `end`. */
async function untilMarked(end: number): Promise<void> {
  const { files, timers } = memory.ports;
  const read = () => DurableMarks.open({ files, crc32c, path: "/data/marks" });
  while ((await read()).get(`${replica().topicId}-0`).end < end) await timers.sleep(100);
}

test("a crash before a segment's database exists is no damage", async () => {
  await written(await start(), 3);
  await untilMarked(3);
  const { files } = memory.restart("crash");
  await files.makeDirectory(`/data/logs/${await files.list("/data/logs")}/${"0".repeat(20)}`);
  expect(await findDamage(memory.ports, "/data")).toEqual(new Map());
  expect((await verifyDirectory(memory.ports, "/data").next()).value?.defects).toEqual([]);
});

describe("the offline check does not rely on old marks", () => {
  const damage = async () => [...(await findDamage(memory.restart("crash"), "/data")).values()];
  const segment = () => `/data/logs/${memory.node.disk.list("/data/logs")}/${"0".repeat(20)}`;

  test("if the last segment is damaged", async () => {
    await written(await start(), 3, { flushMessages: 1_000 });
    memory.node.disk.store(segment(), false).damaged = true;
    expect(await damage()).toEqual([expect.stringContaining("manifest is damaged")]);
  });

  test("if another replica shows that the journal has lost its end", async () => {
    const logs = await start();
    await written(logs, 3);
    await untilMarked(3);
    await written(logs, 1, { partition: 1 });
    memory.node.disk.remove(JOURNAL);
    expect(await damage()).toHaveLength(2);
  });
});

test("the journal does not replace a compacted segment in the offline check", async () => {
  await written(await start(), 3);
  await untilMarked(3);
  const ports = memory.restart("crash");
  const key = utf8(`s/${replica().topicId}-0/cleaned`);
  const states = memory.node.disk.store("/data/broker", false);
  states.perform([{ type: "put", key, value: encodeChecked(2, crc32c) }], true);
  expect((await findDamage(ports, "/data")).size).toBe(1);
});
