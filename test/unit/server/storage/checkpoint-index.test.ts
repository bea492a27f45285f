import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { text } from "../../../../src/core/base/bytes.ts";
import { OttlaError } from "../../../../src/core/model/errors.ts";
import type { KeyValueStores } from "../../../../src/ports/key-value-store.ts";
import {
  ReplicaStates,
  type StateChange,
} from "../../../../src/server/storage/directory/replica-states.ts";
import {
  type Checkpoint,
  emptySegmentSummary,
} from "../../../../src/server/storage/log/checkpoint.ts";
import { PendingOperations } from "../../../../src/server/storage/pending-operations.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";

let memory: MemoryPorts;
let readsCount: number;
beforeEach(async () => {
  memory = createMemoryPorts();
  await memory.ports.files.makeDirectory("/data");
});
afterEach(() => memory.dispose());

/** Counts the reads after the start. `unreadable` is the prefix of a scan that fails. */
async function open(unreadable?: string): Promise<ReplicaStates> {
  const { clock, codecs } = memory.ports;
  const stores: KeyValueStores = {
    async open(path, options) {
      const store = await memory.ports.stores.open(path, options);
      const [get, iterate] = [store.get.bind(store), store.iterate.bind(store)];
      vi.spyOn(store, "get").mockImplementation((key) => {
        readsCount++;
        return get(key);
      });
      vi.spyOn(store, "iterate").mockImplementation((range) => {
        readsCount++;
        if (range.gte !== undefined && text(range.gte) === unreadable) {
          throw new OttlaError("KAFKA_STORAGE_ERROR", "a block is unreadable");
        }
        return iterate(range);
      });
      return store;
    },
  };
  const pending = new PendingOperations(clock);
  const options = { stores, crc32c: codecs.crc32c, pending, createIfMissing: true };
  const states = await ReplicaStates.open({ ...options, path: "/data/broker" });
  readsCount = 0;
  return states;
}

function checkpointAt(offset: number, segmentBase = 0): Checkpoint {
  return { offset, segment: emptySegmentSummary(segmentBase), epochs: [], producers: [] };
}

function storing(replica: string, checkpoint: Checkpoint): StateChange {
  return { type: "checkpoint", replica, checkpoint };
}

async function restartWithCheckpoints(unreadable?: string): Promise<ReplicaStates> {
  const states = await open();
  await states.commit([
    storing("t-1", checkpointAt(10)),
    storing("t-1", checkpointAt(9)),
    storing("t-10", checkpointAt(5)),
  ]);
  await states.close();
  return open(unreadable);
}

test("the offsets and the last checkpoint of a replica take no read after the start", async () => {
  const states = await restartWithCheckpoints();
  expect(await states.checkpointOffsets("t-1")).toEqual([9, 10]);
  expect(await states.checkpointOffsets("t-2")).toEqual([]);
  expect(await states.checkpoint("t-1", 10)).toEqual(checkpointAt(10));
  expect(await states.checkpoint("t-10", 5)).toEqual(checkpointAt(5));
  expect(readsCount).toBe(0);
});

test("an earlier checkpoint is read from disk", async () => {
  const states = await restartWithCheckpoints();
  expect(await states.checkpoint("t-1", 9)).toEqual(checkpointAt(9));
  expect(await states.checkpoint("t-1", 10)).toEqual(checkpointAt(10));
});

test("a checkpoint that is replaced or dropped after the start is not returned", async () => {
  const states = await restartWithCheckpoints();
  await states.commit([
    storing("t-10", checkpointAt(5, 5)),
    { type: "drop-checkpoint", replica: "t-1", offset: 10 },
    storing("t-1", checkpointAt(2)),
  ]);
  expect(await states.checkpoint("t-10", 5)).toEqual(checkpointAt(5, 5));
  expect(await states.checkpointOffsets("t-10")).toEqual([5]);
  expect(await states.checkpoint("t-1", 9)).toEqual(checkpointAt(9));
  expect(await states.checkpoint("t-1", 10)).toBeUndefined();
  expect(await states.checkpointOffsets("t-1")).toEqual([2, 9]);
});

test("a deleted replica has no checkpoints", async () => {
  const states = await restartWithCheckpoints();
  await states.forget("t-1", () => Promise.resolve());
  expect(await states.checkpointOffsets("t-1")).toEqual([]);
  expect(await states.checkpoint("t-1", 10)).toBeUndefined();
  expect(await states.checkpointOffsets("t-10")).toEqual([5]);
});

test("if the scan at the start fails, each replica reads its own checkpoints", async () => {
  const states = await restartWithCheckpoints("c/");
  expect(await states.checkpointOffsets("t-1")).toEqual([9, 10]);
  expect(await states.checkpoint("t-1", 10)).toEqual(checkpointAt(10));
  expect(readsCount).toBe(2);
});
