import { expect, test } from "vitest";
import { text, utf8 } from "../../../src/core/base/bytes.ts";
import { compareText } from "../../../src/core/base/text.ts";
import type { KeyValueStore } from "../../../src/ports/key-value-store.ts";
import type { PowerLossShape } from "../../../src/simulation/world/disk/power-loss.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../tools/support/memory-ports.ts";

// Each fault of the disk does what its name says, and what is promised of stores holds under it.

const PATH = "/data/store";

function machine(seed = 1): MemoryPorts {
  return createMemoryPorts({ auto: false, seed });
}

function open(memory: MemoryPorts, path = PATH): Promise<KeyValueStore> {
  return memory.world.settle(memory.ports.stores.open(path));
}

function put(memory: MemoryPorts, store: KeyValueStore, key: string, sync = true): Promise<void> {
  const value = utf8(`${key}!`);
  return memory.world.settle(store.write([{ type: "put", key: utf8(key), value }], { sync }));
}

async function get(memory: MemoryPorts, store: KeyValueStore, key: string): Promise<string> {
  const value = await memory.world.settle(store.get(utf8(key)));
  return value === undefined ? "nothing" : text(value);
}

async function keys(memory: MemoryPorts, store: KeyValueStore): Promise<string[]> {
  const iterator = store.iterate({});
  const entries = await memory.world.settle(iterator.next(1_000, 1_000_000));
  await memory.world.settle(iterator.close());
  return entries.map(({ key }) => text(key));
}

test("what a loss of power leaves has the shape that was asked for", async () => {
  const found = new Map<PowerLossShape, Set<string>>();
  for (const shape of ["kept", "suffix", "torn", "hole", "zeroed", "missing"] as const) {
    const seen = new Set<string>();
    found.set(shape, seen);
    for (let seed = 1; seed <= 30; seed++) {
      const memory = machine(seed);
      memory.node.disk.powerLossShape = shape;
      const store = await open(memory);
      await put(memory, store, "synced");
      const filler = new Uint8Array(20_000);
      for (const name of ["a", "b", "c", "d", "e", "f"]) {
        const operation = { type: "put", key: utf8(name), value: filler } as const;
        await memory.world.settle(store.write([operation], { sync: false }));
      }
      memory.restart("power loss");
      const reopened = await open(memory);
      const left = await keys(memory, reopened);
      expect(left).toContain("synced");
      const unsynced = left.filter((key) => key !== "synced").join("");
      seen.add(unsynced);
      // Like the real adapter, the store reports a hole until its next synced write.
      await put(memory, reopened, "later", false);
      expect(reopened.hasLostWrites).toBe(!"abcdef".startsWith(unsynced));
      await put(memory, reopened, "later");
      expect(reopened.hasLostWrites).toBe(false);
    }
  }
  expect(found.get("kept")).toEqual(new Set(["abcdef"]));
  expect(found.get("missing")).toEqual(new Set([""]));
  expect(found.get("torn")).toEqual(new Set(["abcde"]));
  expect([...(found.get("suffix") ?? [])].every((left) => "abcdef".startsWith(left))).toBe(true);
  expect((found.get("suffix") ?? new Set()).size).toBeGreaterThan(3);
  // In the middle, with what follows still there.
  for (const shape of ["hole", "zeroed"] as const) {
    expect([...(found.get(shape) ?? [])].some((left) => /^a?b?.*f$/.test(left))).toBe(true);
    expect(found.get(shape)).not.toContain("abcdef");
  }
});

test("of a store that is only appended to, a loss of power may damage large values, never synced ones", async () => {
  const value = new Uint8Array(1_000).fill(7);
  for (const appendOnly of [false, true]) {
    const found = new Set<string>();
    for (let seed = 1; seed <= 40; seed++) {
      const memory = machine(seed);
      memory.node.disk.powerLossShape = "kept";
      const { world, ports } = memory;
      const store = await world.settle(ports.stores.open(PATH, { appendOnly }));
      for (const [key, sync] of [
        ["synced", true],
        ["written", false],
      ] as const) {
        await world.settle(store.write([{ type: "put", key: utf8(key), value }], { sync }));
      }
      memory.restart("power loss");
      const again = await open(memory);
      expect(await world.settle(again.get(utf8("synced")))).toEqual(value);
      const left = (await world.settle(again.get(utf8("written")))) as Uint8Array;
      const isWhole = left.length === value.length && left.every((byte) => byte === 7);
      found.add(isWhole ? "whole" : left.length < value.length ? "cut off" : "zeros");
    }
    expect(found).toEqual(new Set(appendOnly ? ["whole", "cut off", "zeros"] : ["whole"]));
  }
});

test("what an opening found in its journal is durable from then on", async () => {
  const memory = machine();
  memory.node.disk.powerLossShape = "missing";
  await put(memory, await open(memory), "a", false);
  memory.restart("crash");
  await put(memory, await open(memory), "b", false);
  memory.restart("power loss");
  expect(await keys(memory, await open(memory))).toEqual(["a"]);
});

test("a lying disk loses what was synced, too, and only with the power", async () => {
  const memory = machine();
  memory.node.disk.lying = true;
  memory.node.disk.powerLossShape = "missing";
  const store = await open(memory);
  await put(memory, store, "a");
  memory.restart("crash");
  const again = await open(memory);
  expect(await get(memory, again, "a")).toBe("a!");
  await put(memory, again, "b");
  memory.restart("power loss");
  expect(await keys(memory, await open(memory))).toEqual([]);
});

test("after a full disk writes are lost at reopening, unless memory became a table meanwhile", async () => {
  for (const rotated of [false, true]) {
    const memory = machine();
    const store = await open(memory);
    memory.node.disk.full = true;
    await expect(put(memory, store, "refused")).rejects.toMatchObject({ code: "DISK_FULL" });
    memory.node.disk.full = false;
    await put(memory, store, "after");
    if (rotated) {
      const value = new Uint8Array(5 * 1024 * 1024);
      await memory.world.settle(
        store.write([{ type: "put", key: utf8("large"), value }], { sync: false }),
      );
    }
    await memory.world.settle(store.close());
    const again = await open(memory);
    expect(await get(memory, again, "after")).toBe(rotated ? "after!" : "nothing");
  }
});

test("faults are armed for the n-th operation, for some, for ever, and for a path", async () => {
  const memory = machine();
  const { disk } = memory.node;
  const outcomes = async (path: string, count: number): Promise<string> => {
    let out = "";
    for (let index = 0; index < count; index++) {
      const store = await open(memory, path);
      await put(memory, store, `${index}`).then(
        () => {
          out += "+";
        },
        () => {
          out += "-";
        },
      );
      await memory.world.settle(store.close());
    }
    return out;
  };
  disk.arm("write-error", { nth: 3, path: "one" });
  expect(await outcomes("/data/two", 5)).toBe("+++++");
  expect(await outcomes("/data/one", 5)).toBe("++-++");
  disk.arm("sync-error", { nth: 2, times: 2 });
  expect(await outcomes("/data/one", 5)).toBe("+--++");
  const sticky = disk.arm("write-error", { times: Number.POSITIVE_INFINITY });
  expect(await outcomes("/data/one", 4)).toBe("----");
  sticky();
  expect(await outcomes("/data/one", 2)).toBe("++");
  expect(disk.faultsCount).toBe(7);
});

test("a write that failed is there at reopening or not, as was asked for", async () => {
  for (const fault of ["write-error", "sync-error"] as const) {
    for (const visible of [true, false]) {
      const memory = machine();
      memory.node.disk.arm(fault, { visible });
      const store = await open(memory);
      await expect(put(memory, store, "a")).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
      await memory.world.settle(store.close());
      expect(await get(memory, await open(memory), "a")).toBe(visible ? "a!" : "nothing");
    }
  }
});

test("after a failed sync no write is taken until the store was opened again", async () => {
  const memory = machine();
  const store = await open(memory);
  memory.node.disk.arm("sync-error");
  await expect(put(memory, store, "a")).rejects.toThrow(/sync failed/);
  await expect(put(memory, store, "b", false)).rejects.toThrow(/an earlier sync failed/);
  await memory.world.settle(store.close());
  await put(memory, await open(memory), "c");
});

test("a hung disk settles nothing until it goes on, then all in order; the rest of the machine runs", async () => {
  const memory = machine();
  const { world, node } = memory;
  const store = await open(memory);
  node.disk.hang(Number.POSITIVE_INFINITY);
  const order: string[] = [];
  let beats = 0;
  memory.ports.timers.every(250, () => beats++);
  for (const name of ["a", "b", "c"]) {
    const operation = { type: "put", key: utf8("k"), value: utf8(name) } as const;
    void store.write([operation], { sync: name === "b" }).then(() => order.push(name));
  }
  void store.get(utf8("k")).then(() => order.push("read"));
  void memory.ports.files.replace("/data/file", utf8("x")).then(() => order.push("file"));
  await world.runFor(60_000);
  expect(order).toEqual([]);
  expect(beats).toBeGreaterThan(200);
  node.disk.disarm();
  await world.runFor(10);
  expect([...order].sort(compareText)).toEqual(["a", "b", "c", "file", "read"]);
  expect(order.filter((name) => name.length === 1)).toEqual(["a", "b", "c"]);
  expect(await get(memory, store, "k")).toBe("c");
});

test("a hang ends by itself; what was begun when it ends waits behind what waited", async () => {
  const memory = machine();
  const store = await open(memory);
  memory.node.disk.hang(1_000);
  const settledMs: number[] = [];
  for (let index = 0; index < 200; index++) {
    const operation = { type: "put", key: utf8("k"), value: utf8(`${index}`) } as const;
    void store.write([operation], { sync: false }).then(() => settledMs.push(index));
    await memory.world.runFor(8);
  }
  await memory.world.runFor(100);
  expect(settledMs).toEqual(Array.from({ length: 200 }, (_, index) => index));
});

test("a stall of compaction holds writes of all stores, and neither reads nor files", async () => {
  const memory = machine();
  const one = await open(memory, "/data/one");
  const two = await open(memory, "/data/two");
  await put(memory, one, "a");
  memory.node.disk.stallStores(5_000);
  const settled: string[] = [];
  for (const store of [one, two]) {
    const write = store.write([{ type: "delete", key: utf8("a") }], { sync: true });
    void write.then(() => settled.push("write"));
  }
  expect(await get(memory, one, "a")).toBe("a!");
  await memory.world.settle(memory.ports.files.replace("/data/file", utf8("x")), 1_000);
  expect(settled).toEqual([]);
  await memory.world.runFor(5_000);
  expect(settled).toEqual(["write", "write"]);
});

test("a process that dies while its disk hangs leaves a disk that works", async () => {
  const memory = machine();
  const store = await open(memory);
  memory.node.disk.hang(500);
  void store.write([{ type: "put", key: utf8("a"), value: utf8("a!") }], { sync: true });
  await memory.world.runFor(100);
  memory.restart("crash");
  const again = await open(memory);
  await put(memory, again, "b");
  expect(await get(memory, again, "b")).toBe("b!");
  expect(memory.world.queuedBytes).toBe(0);
});

test("opening fails or is slow as asked, and damage stays until the store is removed", async () => {
  const memory = machine();
  const { world, node, ports } = memory;
  const { disk } = node;
  await world.settle((await open(memory)).close());
  for (const [fault, code] of [
    ["open-error", "KAFKA_STORAGE_ERROR"],
    ["open-locked", "DIRECTORY_LOCKED"],
    ["open-damaged", "DIRECTORY_DAMAGED"],
  ] as const) {
    disk.arm(fault);
    await expect(open(memory)).rejects.toMatchObject({ code });
  }
  disk.arm("slow-open", { delayMs: 30_000 });
  const before = world.nowMs;
  const store = await open(memory);
  expect(world.nowMs - before).toBeGreaterThan(30_000);
  await world.settle(store.close());
  disk.arm("slow-open", { delayMs: 30_000 });
  const opening = open(memory);
  disk.disarm();
  const healedMs = world.nowMs;
  await world.settle((await opening).close());
  expect(world.nowMs - healedMs).toBeLessThan(1_000);
  expect(disk.damageStore(PATH)).toEqual({ path: PATH });
  for (let times = 0; times < 2; times++) {
    await expect(open(memory)).rejects.toMatchObject({ code: "DIRECTORY_DAMAGED" });
  }
  await world.settle(ports.files.remove(PATH));
  await open(memory);
});

test("reads are wrong once and right again: a bit, an old version, an early end, a damaged entry", async () => {
  const memory = machine();
  const { disk } = memory.node;
  const store = await open(memory);
  await put(memory, store, "a");
  await memory.world.settle(
    store.write([{ type: "put", key: utf8("a"), value: utf8("new") }], { sync: true }),
  );
  await put(memory, store, "b");
  disk.arm("flipped-read");
  expect(await get(memory, store, "a")).not.toBe("new");
  expect(await get(memory, store, "a")).toBe("new");
  disk.arm("stale-read");
  expect(await get(memory, store, "a")).toBe("a!");
  expect(await get(memory, store, "a")).toBe("new");
  disk.arm("stale-read");
  expect(await get(memory, store, "b")).toBe("nothing");
  disk.arm("short-iterator");
  expect(await keys(memory, store)).toEqual([]);
  expect(await keys(memory, store)).toEqual(["a", "b"]);
  disk.arm("damaged-iterator", { nth: 2 });
  const iterator = store.iterate({});
  const entries = await memory.world.settle(iterator.next(10, 1_000));
  expect(entries.map(({ key }) => text(key))).toEqual(["a", "b"]);
  expect(entries.map(({ value }) => text(value)).indexOf("new")).toBe(0);
  expect(text((entries[1] as { value: Uint8Array }).value)).not.toBe("b!");
  expect(await get(memory, store, "b")).toBe("b!");
});

test("damage at rest is silent and stays: a flipped bit, a rotten slot, a lost file", async () => {
  const memory = machine();
  const { world, node, ports } = memory;
  const { disk } = node;
  const store = await open(memory);
  await put(memory, store, "a");
  let told = 0;
  disk.onStoreChange = () => told++;
  const damage = disk.flipStoredBit(PATH);
  expect(damage?.key).toEqual(utf8("a"));
  expect(told).toBe(0);
  const wrong = await get(memory, store, "a");
  expect(wrong).not.toBe("a!");
  expect(await get(memory, store, "a")).toBe(wrong);

  let slot = await world.settle(ports.files.openSlotFile("/data/slot"));
  await world.settle(slot.write(utf8("one")));
  await world.settle(slot.write(utf8("two")));
  await world.settle(slot.close());
  disk.rotSlot("/data/slot", false);
  slot = await world.settle(ports.files.openSlotFile("/data/slot"));
  expect(slot.read()).toEqual(utf8("one"));
  await world.settle(slot.close());
  disk.rotSlot("/data/slot", true);
  await expect(world.settle(ports.files.openSlotFile("/data/slot"))).rejects.toMatchObject({
    code: "DIRECTORY_DAMAGED",
  });

  await world.settle(ports.files.replace("/data/file", utf8("x")));
  expect(disk.loseFile("/data/file")).toEqual({ path: "/data/file" });
  expect(await world.settle(ports.files.read("/data/file"))).toBeUndefined();
});

test("a slot whose sync failed holds the old value or the new one once it is opened again", async () => {
  const found = new Set<string>();
  for (const visible of [true, false]) {
    const { world, node, ports } = machine();
    const slot = await world.settle(ports.files.openSlotFile("/data/slot"));
    await world.settle(slot.write(utf8("old")));
    node.disk.arm("sync-error", { visible });
    await expect(world.settle(slot.write(utf8("new")))).rejects.toThrow(/sync failed/);
    expect(slot.read()).toEqual(utf8("old"));
    await world.settle(slot.close());
    const again = await world.settle(ports.files.openSlotFile("/data/slot"));
    found.add(text(again.read() as Uint8Array));
  }
  expect(found).toEqual(new Set(["old", "new"]));
});

test("a rename that nobody saw settle happened, did not, or happens and is undone by power", async () => {
  const courses = new Set<string>();
  for (let seed = 1; seed <= 60; seed++) {
    const memory = machine(seed);
    const { world, node } = memory;
    await world.settle(memory.ports.files.makeDirectory("/data/from"));
    await world.settle(memory.ports.files.replace("/data/from/file", utf8("x")));
    node.crashAt({ kind: "rename", stage: "issued" });
    void memory.ports.files.rename("/data/from", "/data/to");
    await world.runFor(10);
    memory.restart("crash");
    const afterCrash = await world.settle(memory.ports.files.list("/data"));
    memory.restart("power loss");
    const afterPower = await world.settle(memory.ports.files.list("/data"));
    const [name] = afterPower;
    const content = await world.settle(memory.ports.files.read(`/data/${name}/file`));
    expect(content).toEqual(utf8("x"));
    courses.add(`${afterCrash.join()} ${afterPower.join()}`);
  }
  expect(courses).toEqual(new Set(["from from", "to to", "to from"]));
});

test("a settled rename is durable; a removal is, once something beside it was synced", async () => {
  const courses = { renamed: new Set<string>(), removed: new Set<string>() };
  const syncedToo = new Set<string>();
  for (let seed = 1; seed <= 30; seed++) {
    for (const sync of [true, false]) {
      const memory = machine(seed);
      const { world, ports } = memory;
      await world.settle(ports.files.makeDirectory("/data/a"));
      await world.settle((await open(memory, "/data/b/store")).close());
      await world.settle(ports.files.rename("/data/a", "/data/renamed"));
      await world.settle(ports.files.remove("/data/b"));
      if (sync) await world.settle(ports.files.replace("/data/file", utf8("x")));
      memory.restart("power loss");
      const left = await world.settle(memory.ports.files.list("/data"));
      courses.renamed.add(left.includes("renamed") ? "there" : "undone");
      (sync ? syncedToo : courses.removed).add(left.includes("b") ? "undone" : "gone");
    }
  }
  expect(courses.renamed).toEqual(new Set(["there"]));
  expect(courses.removed).toEqual(new Set(["gone", "undone"]));
  expect(syncedToo).toEqual(new Set(["gone"]));
});

test("watchers see a removed store come back with the power", async () => {
  const courses = new Set<string>();
  for (let seed = 1; seed <= 20; seed++) {
    const memory = machine(seed);
    const { world, node } = memory;
    const store = await open(memory);
    const present = new Set<string>();
    node.disk.onStoreChange = (_path, key, _before, after) => {
      if (after === undefined) present.delete(text(key));
      else present.add(text(key));
    };
    node.disk.onStoreGone = () => present.clear();
    await put(memory, store, "a");
    await world.settle(store.close());
    await world.settle(memory.ports.files.remove(PATH));
    expect(present.size).toBe(0);
    memory.restart("power loss");
    expect([...present]).toEqual(await keys(memory, await open(memory)));
    courses.add([...present].join());
  }
  expect(courses).toEqual(new Set(["", "a"]));
});

test("a removal is cut short by a crash, and what is left of a store does not pretend to be whole", async () => {
  const left = new Set<string>();
  for (let seed = 1; seed <= 80; seed++) {
    const memory = machine(seed);
    const { world, node } = memory;
    for (const name of ["one", "two"]) {
      const store = await open(memory, `/data/dir/${name}`);
      await put(memory, store, name);
      await world.settle(store.close());
    }
    node.crashAt({ kind: "remove", stage: "issued" });
    void memory.ports.files.remove("/data/dir");
    await world.runFor(10);
    memory.restart("crash");
    const names = await world.settle(memory.ports.files.list("/data/dir"));
    for (const name of names) {
      const state = await open(memory, `/data/dir/${name}`).then(
        (store) => keys(memory, store),
        ({ code }: { code: string }) => [code],
      );
      expect([[name], ["DIRECTORY_DAMAGED"]]).toContainEqual(state);
    }
    left.add(names.join());
  }
  expect(left).toContain("");
  expect(left).toContain("one");
  expect(left).toContain("one,two");
});

test("latencies have the tail that was asked for", () => {
  const { node } = machine();
  node.disk.latency = { readMs: 1, writeMs: 1, syncMs: 1, tailOneIn: 10, tailMs: [1_000, 2_000] };
  const draws = Array.from({ length: 1_000 }, () => node.disk.delayMs("syncMs"));
  const slow = draws.filter((drawn) => drawn >= 1_000);
  expect(slow.length).toBeGreaterThan(50);
  expect(slow.length).toBeLessThan(200);
  expect(Math.max(...draws)).toBeLessThanOrEqual(2_000);
  expect(draws.filter((drawn) => drawn < 1_000).every((drawn) => drawn <= 1.8)).toBe(true);
});

test("what a crash leaves of a write that was just issued is drawn, of a completed one it is all", async () => {
  const found = new Map<string, Set<boolean>>();
  for (const stage of ["issued", "completed"] as const) {
    const seen = new Set<boolean>();
    found.set(stage, seen);
    for (let seed = 1; seed <= 20; seed++) {
      const memory = createMemoryPorts({ auto: false, seed });
      const { world, node } = memory;
      const store = await world.settle(memory.ports.stores.open("/data/store"));
      node.crashAt({ kind: "sync", stage, detail: "/data/store" });
      let settled = false;
      store.write([{ type: "put", key: utf8("k"), value: utf8("v") }], { sync: true }).then(
        () => {
          settled = true;
        },
        () => {},
      );
      await world.runFor(100);
      expect(settled).toBe(false);
      expect(node.incarnation).toBeUndefined();
      const again = await world.settle(memory.restart().stores.open("/data/store"));
      seen.add((await world.settle(again.get(utf8("k")))) !== undefined);
    }
  }
  expect(found.get("issued")).toEqual(new Set([true, false]));
  expect(found.get("completed")).toEqual(new Set([true]));
});
