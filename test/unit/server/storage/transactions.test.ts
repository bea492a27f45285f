import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { text, utf8 } from "../../../../src/core/base/bytes.ts";
import type { WriteOperation } from "../../../../src/ports/key-value-store.ts";
import type { LevelPartitionLog } from "../../../../src/server/storage/log/level-partition-log.ts";
import type { PartitionLog, ReplicaName } from "../../../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { TOPIC_CONFIG } from "../../../support/storage.ts";
import { batchesOf } from "../../../support/transaction-batches.ts";

const REPLICA: ReplicaName = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
/** About three batches per segment. Each roll stores a checkpoint. */
const CONFIG = { ...TOPIC_CONFIG, segmentBytes: 250 };

let memory: MemoryPorts;
let logs: LevelLogs;
let log: PartitionLog;

async function open(): Promise<void> {
  logs = await LevelLogs.open(memory.ports, { brokerId: 1, logDirs: ["/data"] });
  await logs.recover();
  log = await logs.open(REPLICA, CONFIG);
}

async function restart(how: "clean" | "power loss"): Promise<void> {
  if (how === "clean") await logs.close({ cleanShutdownEpoch: 1 });
  memory.restart("power loss");
  await open();
}

async function append(script: string): Promise<void> {
  log.append(batchesOf(script, log.logEndOffset));
  await log.flush();
}

function aborted(): number[][] {
  return log.aborted.entries.map((each) => [each.producerId, each.firstOffset, each.markerOffset]);
}

/** Closes the logs, changes the stored aborts, and reopens. Returns how many were stored. */
async function editAborts(edit: (keys: Uint8Array[]) => WriteOperation[]): Promise<number> {
  await logs.close({ cleanShutdownEpoch: 1 });
  const store = await memory.ports.stores.open("/data/broker", {
    writeBufferBytes: 65_536,
    createIfMissing: false,
  });
  const iterator = store.iterate({ gte: utf8("a/"), lt: utf8("a0") });
  const keys: Uint8Array[] = [];
  for (let more = true; more;) {
    const entries = await iterator.next(100, 65_536);
    keys.push(...entries.map(({ key }) => key));
    more = entries.length > 0;
  }
  await iterator.close();
  const operations = edit(keys);
  if (operations.length > 0) await store.write(operations, { sync: true });
  await store.close();
  await open();
  return keys.length;
}

beforeEach(async () => {
  memory = createMemoryPorts();
  await open();
});
afterEach(() => memory.dispose());

describe("the last stable offset", () => {
  test.each(["clean", "power loss"] as const)(
    "waits for the marker to be replicated, also after a restart: %s",
    async (how) => {
      await append("- 1 2 c1 - a2 3 -");
      const stable = () => [0, 1, 2, 3, 4, 5, 6, 7, 8].map((end) => log.lastStableOffset(end));
      expect(stable()).toEqual([0, 1, 1, 1, 2, 2, 6, 6, 6]);
      await restart(how);
      expect(stable()).toEqual([0, 1, 1, 1, 2, 2, 6, 6, 6]);
    },
  );

  test("retention passes an open transaction, which then holds it at the log start", async () => {
    await append("1 - - - - - -");
    await log.applyRetention(Number.MAX_SAFE_INTEGER, 7);
    await append("- -");
    await restart("power loss");
    expect([log.logStartOffset, log.lastStableOffset(9)]).toEqual([7, 7]);
    await append("a1");
    expect([log.decidedEnd(9), log.decidedEnd(10)]).toEqual([0, 10]);
    expect(log.lastStableOffset(10)).toBe(10);
  });

  test("a reset keeps the open transactions that it is given", async () => {
    await append("1 2 a2");
    await log.resetTo(20, log.producers.idleSince(20));
    await append("-");
    await restart("power loss");
    expect([log.lastStableOffset(21), aborted()]).toEqual([20, []]);
  });
});

describe("the aborted index", () => {
  test("outlives the checkpoints that stored it", async () => {
    await append(`1 2 a1 ${"- ".repeat(40)}a2`);
    await restart("power loss");
    expect(aborted()).toEqual([
      [1, 0, 2],
      [2, 1, 43],
    ]);
    expect(log.aborted.overlapping(1, 2).map(({ producerId }) => producerId)).toEqual([1, 2]);
  });

  test("a truncation removes its entries and reopens their transactions", async () => {
    await append("1 a1 2 - - a2 - - - -");
    await log.truncateTo(4);
    expect([aborted(), log.lastStableOffset(4)]).toEqual([[[1, 0, 1]], 2]);
    await append("- c2 - - - -");
    expect(await editAborts(() => [])).toBe(1);
    expect(aborted()).toEqual([[1, 0, 1]]);
  });

  test.each([0, 1, 2])("is rebuilt if entry %i is lost or damaged", async (index) => {
    await append("1 a1 2 a2 - - 3 a3 - - - -");
    const expected = aborted();
    await editAborts((keys) => [{ type: "delete", key: keys[index] as Uint8Array }]);
    expect(aborted()).toEqual(expected);
    const value = utf8("damaged value");
    expect(
      await editAborts((keys) => [{ type: "put", key: keys[index] as Uint8Array, value }]),
    ).toBe(3);
    expect(aborted()).toEqual(expected);
  });

  test("entries go when the log start passes their markers, but not from a reader's copy", async () => {
    await append("1 a1 2 - - a2 - - - -");
    const before = log.aborted;
    await log.raiseLogStart(4);
    expect(before.entries).toHaveLength(2);
    expect(await editAborts(() => [])).toBe(1);
    expect(aborted()).toEqual([[2, 2, 5]]);
    await logs.delete(REPLICA);
    expect(await editAborts(() => [])).toBe(0);
  });

  test("many entries load from pages, and are deleted in steps across a restart", async () => {
    log.configure({ ...CONFIG, segmentBytes: 2 ** 30 });
    await append("1 a1 ".repeat(18_000).trim());
    const expected = aborted().slice(0, 17_000).join();
    await log.truncateTo(34_000);
    // A page covers this value, so nothing reads or rebuilds it.
    await editAborts((keys) => [{ type: "delete", key: keys[5] as Uint8Array }]);
    expect(await editAborts(() => [])).toBe(16_999);
    expect(aborted().join()).toBe(expected);
    await log.raiseLogStart(33_998);
    expect(await editAborts(() => [])).toBeGreaterThan(1);
    for (let step = 0; step < 2; step++) await (log as LevelPartitionLog).settleIfIdle();
    expect([await editAborts(() => []), aborted()]).toEqual([1, [[1, 33_998, 33_999]]]);
  });

  test("agrees with the batches through appends, truncations and restarts", async () => {
    let seed = 25;
    const draw = (count: number): number => {
      seed = (seed * 48_271) % 0x7fff_ffff;
      return seed % count;
    };
    const words: string[] = [];
    for (let step = 0; step < 150; step++) {
      const action = draw(10);
      if (action === 0) await restart(draw(2) === 0 ? "clean" : "power loss");
      else if (action === 1) {
        words.length = Math.max(0, words.length - draw(12));
        await log.truncateTo(words.length);
      } else {
        const more = [0, 1, 2].map(() => `${["", "", "a", "c"][draw(4)]}${draw(3)}`);
        words.push(...more);
        await append(more.join(" "));
      }
      const opened = new Map<string | undefined, number>();
      const expected: number[][] = [];
      for (const [offset, word] of words.entries()) {
        const id = word.at(-1);
        const first = opened.get(id);
        if (word.length === 1) opened.set(id, first ?? offset);
        else opened.delete(id);
        if (word.startsWith("a") && first !== undefined) expected.push([Number(id), first, offset]);
      }
      expect(aborted()).toEqual(expected);
      expect(log.lastStableOffset(words.length)).toBe(Math.min(words.length, ...opened.values()));
    }
  });
});

test("meta.json is raised before the first transactional batch is durable", async () => {
  const version = async (): Promise<unknown> =>
    JSON.parse(text((await memory.ports.files.read("/data/meta.json")) as Uint8Array)).version;
  await append("- -");
  expect(await version()).toBe(1);
  await append("1");
  await restart("power loss");
  expect([await version(), log.logEndOffset]).toEqual([2, 3]);
});
