import { rm } from "node:fs/promises";
import { dirname } from "node:path";
import { briefFiles } from "./brief-files.ts";
import { rename } from "./busy-files.ts";
import { storageError, syncDirectory } from "./durable-directory.ts";
import { open } from "./open-file.ts";

/** A directory has one temporary file, so crashes leave at most one behind. */
export const DRAFT_NAME = ".draft~";

/** See `Files.replace`. Calls for one directory must not overlap. */
export async function replaceFile(path: string, content: Uint8Array): Promise<void> {
  const draft = `${dirname(path)}/${DRAFT_NAME}`;
  try {
    await briefFiles.run(async () => {
      const handle = await open(draft, "w");
      try {
        await handle.writeFile(content);
        await handle.sync();
      } finally {
        await handle.close();
      }
    });
    await rename(draft, path);
    await syncDirectory(dirname(path));
  } catch (thrown) {
    // The partial file may be using the last free space of a full disk.
    await rm(draft, { force: true }).catch(() => undefined);
    throw storageError(thrown, `cannot replace ${path}`);
  }
}
