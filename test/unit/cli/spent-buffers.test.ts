import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { PACKAGE_ROOT } from "../../../src/adapters/system/package-root.ts";

it("scavenges after buffers have passed, and leaves V8's flags as they were", () => {
  const file = pathToFileURL(join(PACKAGE_ROOT, "src/cli/records/spent-buffers.ts"));
  const program = `
    import { cachedDataVersionTag, GCProfiler } from "node:v8";
    import { freeSpentBuffers } from "${file}";
    const tag = cachedDataVersionTag();
    const collections = (bytes) => {
      freeSpentBuffers();
      Buffer.alloc(bytes);
      const profiler = new GCProfiler();
      profiler.start();
      freeSpentBuffers();
      return profiler.stop().statistics.map(({ gcType }) => gcType);
    };
    console.log(JSON.stringify([collections(1e6), collections(20e6), cachedDataVersionTag() === tag]));`;
  const output = execFileSync(process.execPath, ["--input-type=module", "--eval", program]);
  expect(JSON.parse(String(output))).toEqual([[], ["Scavenge"], true]);
});
