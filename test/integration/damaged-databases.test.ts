/** What the logs make of damage to the files of real databases, before a durable mark covers it. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { nativeCodecs } from "../../src/adapters/codecs/native-codecs.ts";
import { nodeFiles } from "../../src/adapters/disk/node-files.ts";
import { levelStores } from "../../src/adapters/leveldb/level-stores.ts";
import { systemClock } from "../../src/adapters/system/system-clock.ts";
import { systemTimers } from "../../src/adapters/system/system-timers.ts";
import type { TopicConfig } from "../../src/core/config/topic-config.ts";
import type { Ports } from "../../src/ports/ports.ts";
import { JOURNAL_FORMAT } from "../../src/server/storage/directory/formats.ts";
import type { PartitionLog, ReplicaName } from "../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../src/server/storage/manager/level-logs.ts";
import { RaftLog } from "../../src/server/storage/raft/raft-log.ts";
import { createMemoryPorts, type MemoryPorts } from "../../tools/support/memory-ports.ts";
import { appendRecords, readAll, TOPIC_CONFIG } from "../support/storage.ts";

const REPLICA: ReplicaName = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
const SEGMENT = "copy/logs/events-0.AAAAAAAAAAAAAAAAAAAAAA/00000000000000000000";
const RELAXED = { flushMessages: 1_000_000 };

let root: string;
let memory: MemoryPorts;
let ports: Ports;
let opened: LevelLogs[];

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), "ottla-damaged-"));
  memory = createMemoryPorts();
  opened = [];
  ports = {
    ...memory.ports,
    clock: systemClock,
    // No tick runs, so no mark is written.
    timers: Object.assign(Object.create(systemTimers), { every: () => ({ cancel: () => {} }) }),
    stores: levelStores,
    files: nodeFiles,
    codecs: nativeCodecs,
  };
});

afterEach(async () => {
  for (const logs of opened) await logs.close({ cleanShutdownEpoch: undefined });
  memory.dispose();
  fs.rmSync(root, { recursive: true });
});

async function start(...directories: string[]): Promise<LevelLogs> {
  const logDirs = directories.map((name) => join(root, name));
  const logs = await LevelLogs.open(ports, { brokerId: 1, logDirs, freeSpaceReserveBytes: 0 });
  opened.push(logs);
  await logs.recover();
  return logs;
}

async function write(log: PartitionLog, count: number, valueBytes = 100): Promise<void> {
  for (let index = 0; index < count; index++) {
    appendRecords(log, 1, { valueBytes });
    await log.flush();
  }
}

/** Leaves in `copy` what a crash would leave of `data`. */
function crash(): void {
  fs.cpSync(join(root, "data"), join(root, "copy"), { recursive: true });
}

function fileIn(directory: string, pattern: RegExp): string {
  const names = fs.readdirSync(join(root, directory)).filter((name) => pattern.test(name));
  return join(root, directory, names.sort().at(-1)!);
}

function flip(file: string, position: (bytes: Buffer) => number): void {
  const bytes = fs.readFileSync(file);
  bytes[position(bytes)]! ^= 0xff;
  fs.writeFileSync(file, bytes);
}

const middle = ({ length }: Buffer): number => length >> 1;

describe.each([
  ["write-ahead log", /\.log$/, 100],
  ["value file", /^values$/, 100_000],
])("a bad byte in a segment's %s", (_, pattern, valueBytes) => {
  test.each<[string, Partial<TopicConfig>, Partial<TopicConfig>, number]>([
    ["is a loss if every write is synced", {}, {}, 1],
    ["may be a torn write in the relaxed profile", RELAXED, RELAXED, 0],
    ["may be a torn write after a change to the relaxed profile", {}, RELAXED, 0],
  ])("%s", async (_, first, second, lostCount) => {
    const log = await (await start("data")).open(REPLICA, { ...TOPIC_CONFIG, ...first });
    await write(log, 1, valueBytes);
    log.configure({ ...TOPIC_CONFIG, ...second });
    await write(log, 4, valueBytes);
    crash();
    flip(fileIn(SEGMENT, pattern), middle);
    for (let restart = 0; restart < 2; restart++) {
      const logs = await start("copy");
      expect(logs.lostReplicas).toHaveLength(lostCount);
      await logs.close({ cleanShutdownEpoch: undefined });
    }
  });
});

test("a torn last write of a segment is no loss", async () => {
  await write(await (await start("data")).open(REPLICA, TOPIC_CONFIG), 5);
  crash();
  flip(fileIn(SEGMENT, /\.log$/), ({ length }) => length - 1);
  const logs = await start("copy");
  expect(logs.lostReplicas).toEqual([]);
  expect(await readAll(await logs.open(REPLICA, TOPIC_CONFIG))).toHaveLength(4);
});

test("a segment that ends before the next one begins is a loss, and the next one is kept", async () => {
  const config = { ...TOPIC_CONFIG, ...RELAXED, segmentBytes: 1_000 };
  await write(await (await start("data")).open(REPLICA, config), 8);
  crash();
  fs.rmSync(join(root, "copy/broker"), { recursive: true });
  fs.truncateSync(fileIn(SEGMENT, /\.log$/), 300);
  expect((await start("copy")).lostReplicas).toHaveLength(1);
  expect(fs.readdirSync(join(root, SEGMENT, ".."))).toHaveLength(2);
});

describe("replica states that are not whole", () => {
  test("do not repeat a truncation that had ended", async () => {
    const log = await (await start("data")).open(REPLICA, TOPIC_CONFIG);
    await write(log, 4);
    await log.truncateTo(2);
    await write(log, 3);
    crash();
    flip(fileIn("copy/broker", /\.log$/), (bytes) => bytes.indexOf('"cleanEnd":2'));
    const logs = await start("copy");
    expect(await readAll(await logs.open(REPLICA, TOPIC_CONFIG))).toHaveLength(5);
  });

  test("do not get the journal deleted", async () => {
    const first = await start("data");
    await first.raiseFormat(JOURNAL_FORMAT);
    await write(await first.open(REPLICA, TOPIC_CONFIG), 3);
    await first.open({ ...REPLICA, partition: 1 }, TOPIC_CONFIG);
    crash();
    const journal = fs.readFileSync(fileIn("copy/journal", /^\d+$/));
    flip(fileIn("copy/broker", /\.log$/), (bytes) => bytes.indexOf("journalId"));
    expect((await start("copy")).lostReplicas).toMatchObject([{ partition: 0 }]);
    expect(fs.readFileSync(fileIn("copy/journal", /\.kept$/)).equals(journal)).toBe(true);
  });

  test("take only their own directory offline if they cannot be opened", async () => {
    const first = await start("one", "two");
    await first.adoptCluster("AAAAAAAAAAAAAAAAAAAAAA");
    await first.close({ cleanShutdownEpoch: 1 });
    fs.rmSync(join(root, "two/broker/CURRENT"));
    await expect(start("two")).rejects.toMatchObject({
      code: "DIRECTORY_DAMAGED",
      message: expect.stringContaining(`move ${root}/two/broker away`),
    });
    expect((await start("one", "two")).offlineDirectories).toEqual([join(root, "two")]);
  });
});

test("a metadata log that lost a write before its end gets a new identity", async () => {
  const options = { dataDirectory: join(root, "data"), brokerId: 1, soleVoter: false };
  const { log } = await RaftLog.open(ports, options);
  const append = (index: number, term: number, bytes: number): Promise<void> =>
    log.write({
      hardState: { term, votedFor: undefined, commitIndex: 0 },
      snapshot: undefined,
      entries: [{ index, term, kind: "data", payload: new Uint8Array(bytes) }],
      messagesAfterAppend: [],
    });
  await append(1, 1, 10);
  // This write replaces the entry, and fills the rest of the block that LevelDB will drop.
  await append(1, 2, 40_000);
  await append(2, 2, 10);
  await log.close();
  flip(fileIn("data/raft", /\.log$/), () => 1_000);
  const after = await RaftLog.open(ports, options);
  await after.log.close();
  expect(after.persisted.entries).toEqual([]);
  expect(after.log.directoryId).not.toBe(log.directoryId);
});
