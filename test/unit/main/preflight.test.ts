import { execFileSync } from "node:child_process";
import { chmod, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { checkMachine, type Machine, MEMORY_LEAST_BYTES } from "../../../src/main/preflight.ts";

const MIB = 1024 * 1024;
/** Root's own temporary directory may be closed to other users. */
const PARENT = process.getuid?.() === 0 ? "/tmp" : tmpdir();
let directory: string;

beforeEach(async () => {
  directory = await mkdtemp(join(PARENT, "ottla-preflight-"));
});

afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

function machine(given: { readonly memoryBytes?: number; readonly freeBytes?: number }): Machine {
  const { memoryBytes = Number.POSITIVE_INFINITY, freeBytes = 1024 * MIB } = given;
  return {
    memoryBytes,
    openFilesLimit: 1_024,
    userId: process.getuid?.(),
    freeBytes: async () => freeBytes,
  };
}

/** The error of the check, or null. Root may write anywhere, so a child process first gives that up. */
async function refusalOfPlainUser(): Promise<unknown> {
  await chmod(directory, 0o777);
  const script = `
    import { checkMachine } from "${new URL("../../../dist/main/preflight.js", import.meta.url)}";
    if (process.getuid?.() === 0) process.setuid(65534);
    const machine = { memoryBytes: Infinity, userId: process.getuid?.(), freeBytes: async () => 2 ** 30 };
    await checkMachine({ logDirs: [process.argv[1]] }, machine).then(
      () => console.log("null"),
      ({ code, field, message }) => console.log(JSON.stringify({ code, field, message })),
    );`;
  const words = ["--input-type=module", "--eval", script, directory];
  return JSON.parse(execFileSync(process.execPath, words, { encoding: "utf8" }));
}

describe("checkMachine", () => {
  it("takes a directory that is there, and one that is still to be made", async () => {
    const logDirs = [directory, join(directory, "a", "b")];
    await checkMachine({ logDirs }, machine({ memoryBytes: MEMORY_LEAST_BYTES }));
  });

  it("wants memory", async () => {
    await expect(
      checkMachine({ logDirs: [directory] }, machine({ memoryBytes: 100 * MIB })),
    ).rejects.toMatchObject({
      code: "NOT_ENOUGH_MEMORY",
      message: "this broker may use 100 MiB of memory; it needs 384 MiB",
    });
  });

  it("wants room: more for a new directory than for one with data", async () => {
    const config = { logDirs: [directory] };
    const tight = machine({ freeBytes: 100 * MIB });
    await expect(checkMachine(config, tight)).rejects.toMatchObject({
      code: "DISK_FULL",
      message: `log.dirs: ${directory} has 100 MiB free; a broker without data needs at least 256 MiB`,
    });
    await writeFile(join(directory, "meta.json"), "{}");
    await checkMachine(config, tight);
    const full = machine({ freeBytes: 0 });
    await expect(checkMachine(config, full)).rejects.toMatchObject({ code: "DISK_FULL" });
    await writeFile(join(directory, "reserve"), new Uint8Array(MIB));
    await checkMachine(config, full);
  });

  it.runIf(process.platform !== "win32")("takes the root of a file system", async () => {
    await mkdir(join(directory, "lost+found"), { mode: 0 });
    expect(await refusalOfPlainUser()).toBeNull();
  });

  it.runIf(process.platform !== "win32")("names what belongs to somebody else", async () => {
    await mkdir(join(directory, "raft"));
    await chmod(join(directory, "raft"), 0o555);
    expect(await refusalOfPlainUser()).toMatchObject({
      code: "DIRECTORY_DENIED",
      field: "log.dirs",
      message: expect.stringContaining(join(directory, "raft")),
    });
  });
});
