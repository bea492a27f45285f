import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { levelStores } from "../../../../src/adapters/leveldb/level-stores.ts";

const CHILD = `
import { readdirSync, readlinkSync } from "node:fs";
import { closeInheritedFiles } from ${JSON.stringify(resolve("dist/adapters/leveldb/inherited-files.js"))};
const held = () => readdirSync("/proc/self/fd").filter((name) => {
  try { return readlinkSync("/proc/self/fd/" + name).startsWith(process.argv[1]); } catch { return false; }
}).length;
const before = held();
closeInheritedFiles();
console.log(JSON.stringify([before > 0, held()]));`;

test.runIf(process.platform === "linux")(
  "a child closes the files of an open database",
  async () => {
    const path = mkdtempSync(`${tmpdir()}/ottla-inherited-`);
    const store = await levelStores.open(path);
    onTestFinished(() => store.close().then(() => rmSync(path, { recursive: true })));
    const output = execFileSync(process.execPath, ["--input-type=module", "-e", CHILD, path]);
    expect(JSON.parse(String(output))).toEqual([true, 0]);
  },
);
