import { execFile } from "node:child_process";
import { constants, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, describe, expect, it } from "vitest";
import { refusalOf } from "../../tools/chaos/command.ts";
import { losePower, ShimControl } from "../../tools/chaos/shim-control.ts";
import { compileShim } from "../../tools/chaos/site.ts";
import { eventually } from "../../tools/support/eventually.ts";

const { O_DSYNC, O_SYNC } = constants;
const root = mkdtempSync(join(tmpdir(), "ottla-shim-"));
const library = join(root, "chaos.so");
const canCompile = process.platform === "linux" && refusalOf(["cc", "--version"]) === undefined;

afterAll(() => rmSync(root, { recursive: true, force: true }));

/** `run` starts Node with the library. In its script, `open(name, flags)` creates a file in `data`. */
function preloaded() {
  if (!existsSync(library)) expect(compileShim(library)).toBeUndefined();
  const directory = mkdtempSync(join(root, "case-"));
  const data = join(directory, "data");
  mkdirSync(data);
  const shim = new ShimControl(directory);
  const prelude = `
    const { O_CREAT, O_WRONLY } = fs.constants;
    const open = (name, flags) => fs.openSync(name, O_CREAT | O_WRONLY | flags);`;
  const env = { LD_PRELOAD: library, CHAOS_DIR: directory };
  const run = (script: string) =>
    promisify(execFile)(process.execPath, ["-e", prelude + script], { cwd: data, env });
  return { data, run, shim, read: (name: string) => readFileSync(join(data, name), "utf8") };
}

describe.runIf(canCompile)("the preloaded library", () => {
  it.each([
    ["O_DSYNC", O_DSYNC],
    ["O_SYNC", O_SYNC],
  ])("keeps every kind of write with %s through a power loss", async (_, flag) => {
    const { data, read, run, shim } = preloaded();
    await run(`
      const parts = [Buffer.from("ab"), Buffer.from("cd")];
      fs.writeSync(open("write", ${flag}), "abcd");
      fs.writevSync(open("writev", ${flag}), parts);
      fs.writevSync(open("pwritev", ${flag}), parts, 0);

      const journal = open("journal", ${flag});
      fs.writeSync(journal, "....", 0);
      fs.fsyncSync(journal);
      fs.writeSync(journal, "beyond", 2);
      fs.writeSync(journal, "in", 0);

      // This file gets the number of the closed descriptor.
      fs.closeSync(journal);
      fs.writeSync(open("unsynced", 0), "abcd");`);
    losePower(data, shim.syncedBytes());
    const names = ["write", "writev", "pwritev", "journal", "unsynced"];
    expect(names.map(read)).toEqual(["abcd", "abcd", "abcd", "inbeyond", ""]);
  });

  it("fails synced writes with EIO, and no others", async () => {
    const { read, run, shim } = preloaded();
    shim.set("syncFails", 1);
    const script = `
      fs.writeSync(open("plain", 0), "abcd");
      fs.writeSync(open("journal", ${O_DSYNC}), "abcd", 0);`;
    await expect(run(script)).rejects.toThrow("EIO");
    expect([read("plain"), read("journal"), shim.get("syncsFailed")]).toEqual(["abcd", "", 1]);
  });

  it("holds a synced write until its delay is lifted", async () => {
    const { data, read, run, shim } = preloaded();
    shim.set("syncDelayUs", 3_600_000_000);
    const ended = run(`
      fs.write(open("journal", ${O_DSYNC}), "abcd", 0, () => {});
      setTimeout(() => open("later", 0), 100);`);
    await eventually("the script goes on", () => existsSync(join(data, "later")));
    const held = read("journal");
    shim.calm();
    await ended;
    expect([held, read("journal")]).toEqual(["", "abcd"]);
  });
});
