import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { IdleWriteBuffer } from "../../src/adapters/leveldb/idle-write-buffer.ts";
import { levelStores } from "../../src/adapters/leveldb/level-stores.ts";
import { copyOf, walNames } from "./level-files.ts";

const MEBIBYTE = 1024 * 1024;

let root = "";

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "ottla-idle-"));
});

afterEach(async () => {
  vi.useRealTimers();
  await rm(root, { recursive: true, force: true });
});

test("a database that falls idle makes a table of its write buffer, and goes on", async () => {
  const directory = `${root}/store`;
  const store = await levelStores.open(directory);
  const [first] = await walNames(directory);
  const puts = Array.from({ length: 201 }, (_, index) => ({
    type: "put" as const,
    key: Uint8Array.of(index),
    value: new Uint8Array(6_000).fill(index),
  }));
  await store.write(puts.slice(0, -1), { sync: false });
  // LevelDB removes a log together with the memory that held its writes.
  await expect.poll(() => walNames(directory)).not.toContain(first);
  await store.write(puts.slice(-1), { sync: true });

  const crashed = await levelStores.open(await copyOf(directory, `${root}/crashed`));
  for (const { key, value } of puts) {
    expect(Buffer.compare((await crashed.get(key)) ?? Uint8Array.of(), value)).toBe(0);
  }
  await Promise.all([store.close(), crashed.close()]);
});

test("a write buffer is left alone while it is small or written to", async () => {
  vi.useFakeTimers();
  const empty = vi.fn(() => Promise.resolve());
  const buffer = new IdleWriteBuffer(empty);
  buffer.noteWritten(MEBIBYTE - 1);
  await vi.advanceTimersByTimeAsync(60_000);
  for (let second = 0; second < 60; second++) {
    buffer.noteWritten(1);
    await vi.advanceTimersByTimeAsync(1_000);
  }
  expect(empty).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(empty).toHaveBeenCalledOnce();
});

test("write buffers that fall idle together are emptied one at a time", async () => {
  vi.useFakeTimers();
  const underWay: (() => void)[] = [];
  const empty = () => new Promise<void>((resolve) => underWay.push(resolve));
  for (let count = 0; count < 3; count++) new IdleWriteBuffer(empty).noteWritten(MEBIBYTE);
  for (let count = 0; count < 3; count++) {
    await vi.advanceTimersByTimeAsync(60_000);
    expect(underWay).toHaveLength(1);
    underWay.pop()?.();
  }
});
