/** Preloaded into each broker. It answers SIGUSR2 with a file that holds its memory use. */
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isMainThread } from "node:worker_threads";
import { measureMemory, watchCollections } from "./memory.ts";

const directory = new URL(import.meta.url).searchParams.get("directory") as string;
const file = join(directory, `memory-${process.pid}.json`);

if (isMainThread) {
  watchCollections();
  process.on("SIGUSR2", () => {
    writeFileSync(`${file}.new`, JSON.stringify(measureMemory()));
    renameSync(`${file}.new`, file);
  });
}
