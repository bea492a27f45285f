import { constants } from "node:fs";
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { createJournalFile } from "../../../../src/adapters/disk/journal-file.ts";

/** Each write takes at most `writeBytes`, and fails once `freeBytes` are used up. */
const disk = vi.hoisted(() => ({ writeBytes: 0, freeBytes: 0, fd: -1 }));

vi.mock("node:fs", async (original) => {
  const fs = await original<typeof import("node:fs")>();
  const write = (
    fd: number,
    bytes: Uint8Array,
    at: number,
    length: number,
    position: number,
    done: (error: Error | null, writtenBytes: number) => void,
  ): void => {
    const size = Math.min(length, disk.writeBytes, disk.freeBytes);
    disk.fd = fd;
    disk.freeBytes -= size;
    if (size > 0) fs.write(fd, bytes, at, size, position, done);
    else done(Object.assign(new Error("no space left on device"), { code: "ENOSPC" }), 0);
  };
  return { ...fs, write };
});

let directory: string;
let path: string;
beforeEach(async () => {
  Object.assign(disk, { writeBytes: 3, freeBytes: 1_000 });
  directory = await mkdtemp(`${tmpdir()}/ottla-journal-`);
  path = `${directory}/0`;
});
afterEach(() => rm(directory, { recursive: true }));

test("short writes are continued, within the zeros and past them", async () => {
  const file = await createJournalFile(path, 8);
  await file.append(Uint8Array.of(1, 2, 3, 4, 5));
  expect([...(await readFile(path))]).toEqual([1, 2, 3, 4, 5, 0, 0, 0]);
  await file.append(Uint8Array.of(0, 6, 7, 8, 9, 10).subarray(1));
  await file.close();
  expect([...(await readFile(path))]).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
});

test.runIf(process.platform === "linux")("writes use a descriptor with O_DSYNC", async () => {
  const file = await createJournalFile(path, 1);
  await file.append(Uint8Array.of(1));
  const flags = /flags:\s*(\d+)/.exec(await readFile(`/proc/self/fdinfo/${disk.fd}`, "utf8"))![1]!;
  await file.close();
  expect(Number.parseInt(flags, 8) & constants.O_DSYNC).toBe(constants.O_DSYNC);
});

test("a used file is renamed, cut to its size and overwritten without zeros", async () => {
  const used = await createJournalFile(path, 4);
  await used.append(Uint8Array.of(1, 2, 3, 4, 5));
  await used.close();
  const file = await createJournalFile(`${directory}/1`, 4, path);
  await file.append(Uint8Array.of(9));
  await file.close();
  expect(await readdir(directory)).toEqual(["1"]);
  expect([...(await readFile(`${directory}/1`))]).toEqual([9, 2, 3, 4]);
});

test("a file that does not fit is removed", async () => {
  disk.freeBytes = 5;
  await expect(createJournalFile(path, 8)).rejects.toMatchObject({ code: "DISK_FULL" });
  expect(await readdir(directory)).toEqual([]);
});

test("an append that is written in part fails, and earlier bytes stay", async () => {
  const file = await createJournalFile(path, 2);
  await file.append(Uint8Array.of(1, 2));
  disk.freeBytes = 1;
  await expect(file.append(Uint8Array.of(3, 4))).rejects.toMatchObject({ code: "DISK_FULL" });
  await file.close();
  expect([...(await readFile(path))]).toEqual([1, 2, 3]);
});
