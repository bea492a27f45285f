import { execFile } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { PACKAGE_ROOT } from "../../../../src/adapters/system/package-root.ts";

const THREADS = pathToFileURL(
  join(PACKAGE_ROOT, "dist", "adapters", "workers", "cleaner-threads.js"),
);

/** In a process of its own: V8 forgets only once, and a test runner has long made it. */
const SCRIPT = `import(${JSON.stringify(THREADS)}).then(async ({ cleanerThreads }) => {
  const first = (bytes) => bytes[0];
  const hashKey = new Uint8Array(16);
  %PrepareFunctionForOptimization(first);
  first(hashKey);
  %OptimizeFunctionOnNextCall(first);
  first(hashKey);
  const compiled = %GetOptimizationStatus(first);
  const options = { bytes: 65536, loadFactor: 0.9, entriesCountMax: 10, hashKey };
  const over = new AbortController();
  await cleanerThreads.open(options, over.signal, () => true).map([], 0);
  over.abort();
  console.log(%GetOptimizationStatus(first) === compiled ? "kept" : "thrown away");
})`;

test("a cleaning leaves the broker's compiled code as it is", async () => {
  const words = ["--allow-natives-syntax", "--eval", SCRIPT];
  const { stdout } = await promisify(execFile)(process.execPath, words, { timeout: 60_000 });
  expect(stdout).toBe("kept\n");
});

test("small cleanings share a thread, which does not keep the process alive; a large one ends its thread", async () => {
  const script = `import(${JSON.stringify(THREADS)}).then(async ({ cleanerThreads }) => {
    let threadsCount = 0;
    process.on("worker", () => threadsCount++);
    const counts = [];
    for (const entriesCountMax of [10, 10, 1_000_000, 10]) {
      const options = { bytes: 2 ** 27, loadFactor: 0.9, entriesCountMax, hashKey: new Uint8Array(16) };
      const over = new AbortController();
      await cleanerThreads.open(options, over.signal, () => true).map([], 0);
      over.abort();
      counts.push(threadsCount);
    }
    console.log(counts.join(), process.getActiveResourcesInfo().filter((name) => /Port|Timeout/.test(name)));
  })`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--eval", script], {
    timeout: 60_000,
  });
  expect(stdout).toBe("1,1,1,2 []\n");
});
