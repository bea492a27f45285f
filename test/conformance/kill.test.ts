import { type ChildProcess, spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { nodeFiles } from "../../src/adapters/disk/node-files.ts";
import { levelStores } from "../../src/adapters/leveldb/level-stores.ts";
import { text, utf8 } from "../../src/core/base/bytes.ts";
import { buildChildren } from "./kill-children.ts";

// S1 of the real store: what had settled when the process was killed is there, whole, and so is the
// newest value of a slot file. The simulator's crash keeps exactly that.

let root = "";
let scripts = "";

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), "ottla-kill-"));
  scripts = await buildChildren(root);
});

afterAll(async () => {
  await rm(root, { recursive: true, force: true });
});

async function killedAfter(directory: string, lines: number): Promise<readonly string[]> {
  const child: ChildProcess = spawn(process.execPath, [join(scripts, "kill-child.js"), directory], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  let output = "";
  child.stdout?.setEncoding("utf8");
  child.stdout?.on("data", (chunk: string) => {
    output += chunk;
    if (output.split("\n").length > lines) child.kill("SIGKILL");
  });
  await new Promise((resolve) => {
    child.on("close", resolve);
  });
  // The last line may be torn.
  return output.slice(0, output.lastIndexOf("\n")).split("\n");
}

function last(lines: readonly string[], kind: string): number {
  const numbers = lines
    .filter((line) => line.startsWith(`${kind} `))
    .map((line) => Number(line.slice(kind.length + 1)));
  return Math.max(...numbers);
}

test.each([3, 60, 400, 1_500])(
  "what settled before a kill -9 after %i steps is there",
  async (steps) => {
    const directory = join(root, `run-${steps}`);
    await nodeFiles.makeDirectory(directory);
    const lines = await killedAfter(directory, steps);
    const settled = last(lines, "store");
    expect(settled).toBeGreaterThanOrEqual(1);
    const store = await levelStores.open(`${directory}/store`);
    for (let number = 0; number <= settled + 5; number++) {
      const name = String(number).padStart(8, "0");
      const value = await store.get(utf8(name));
      expect(await store.get(utf8(`twin-${name}`))).toEqual(value);
      if (number > settled) continue;
      expect(value && text(value)).toBe(`value of ${number} `.repeat(1 + (number % 50)));
    }
    await store.close();
    const slot = await nodeFiles.openSlotFile(`${directory}/slot`);
    const value = slot.read();
    expect(Number(value && text(value))).toBeGreaterThanOrEqual(last(lines, "slot"));
    await slot.close();
  },
);
