/** Preloaded into each broker of the soak. It answers SIGUSR2 with a file that holds its memory use. */
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isMainThread } from "node:worker_threads";

const directory = new URL(import.meta.url).searchParams.get("directory") as string;
const file = join(directory, `memory-${process.pid}.json`);

if (isMainThread) {
  process.on("SIGUSR2", () => {
    // Buffers that one collection frees are subtracted only during the next.
    globalThis.gc?.();
    globalThis.gc?.();
    writeFileSync(`${file}.new`, JSON.stringify(process.memoryUsage()));
    renameSync(`${file}.new`, file);
  });
}
