import { readdir, readFile, stat } from "node:fs/promises";
import { dirname } from "node:path";
import type { FileLock, Files, Inodes, JournalFile, SlotFile } from "../../ports/files.ts";
import { briefFiles } from "./brief-files.ts";
import { remove, rename as renameFile } from "./busy-files.ts";
import { LOCK_NAME, lockDirectory } from "./directory-lock.ts";
import {
  isMissing,
  makeDurableDirectory,
  storageError,
  syncDirectory,
} from "./durable-directory.ts";
import { spaceOf } from "./file-system-space.ts";
import { holdSpace } from "./held-space.ts";
import { createJournalFile } from "./journal-file.ts";
import { DRAFT_NAME, replaceFile } from "./replace-file.ts";
import { openSlotFile } from "./slot-file.ts";

/**
 * The operating system's files. Changes that a power loss could undo are synced before they
 * resolve.
 */
class NodeFiles implements Files {
  /** Replacements in one directory run one at a time, because they share its temporary file. */
  readonly #replacing = new Map<string, Promise<void>>();

  async read(path: string): Promise<Uint8Array | undefined> {
    try {
      const content = await briefFiles.run(() => readFile(path));
      return new Uint8Array(content.buffer, content.byteOffset, content.length);
    } catch (thrown) {
      if (isMissing(thrown)) return undefined;
      throw storageError(thrown, `cannot read ${path}`);
    }
  }

  async replace(path: string, content: Uint8Array): Promise<void> {
    const directory = dirname(path);
    const before = this.#replacing.get(directory) ?? Promise.resolve();
    const replacement = before.then(() => replaceFile(path, content));
    const settled = replacement.catch(() => undefined);
    this.#replacing.set(directory, settled);
    try {
      await replacement;
    } finally {
      if (this.#replacing.get(directory) === settled) this.#replacing.delete(directory);
    }
  }

  async list(path: string): Promise<readonly string[]> {
    try {
      const names = await readdir(path);
      return names.filter((name) => name !== LOCK_NAME && name !== DRAFT_NAME).sort();
    } catch (thrown) {
      if (isMissing(thrown)) return [];
      throw storageError(thrown, `cannot list ${path}`);
    }
  }

  async makeDirectory(path: string): Promise<void> {
    try {
      await makeDurableDirectory(path);
    } catch (thrown) {
      throw storageError(thrown, `cannot make the directory ${path}`);
    }
  }

  async rename(from: string, to: string): Promise<void> {
    try {
      await renameFile(from, to);
      await syncDirectory(dirname(to));
      if (dirname(from) !== dirname(to)) await syncDirectory(dirname(from));
    } catch (thrown) {
      throw storageError(thrown, `cannot rename ${from} to ${to}`);
    }
  }

  async syncDirectory(path: string): Promise<void> {
    try {
      await syncDirectory(path);
    } catch (thrown) {
      if (!isMissing(thrown)) throw storageError(thrown, `cannot sync ${path}`);
    }
  }

  async remove(path: string): Promise<void> {
    try {
      await remove(path);
    } catch (thrown) {
      throw storageError(thrown, `cannot remove ${path}`);
    }
  }

  async sizeBytes(path: string): Promise<number> {
    try {
      return await sizeOf(path);
    } catch (thrown) {
      throw storageError(thrown, `cannot read the size of ${path}`);
    }
  }

  async freeBytes(path: string): Promise<number> {
    try {
      return (await spaceOf(path)).freeBytes;
    } catch (thrown) {
      throw storageError(thrown, `cannot read the free space of ${path}`);
    }
  }

  async totalBytes(path: string): Promise<number> {
    try {
      return (await spaceOf(path)).totalBytes;
    } catch (thrown) {
      throw storageError(thrown, `cannot read the size of the file system of ${path}`);
    }
  }

  async inodes(path: string): Promise<Inodes | undefined> {
    try {
      const { inodesCount: totalCount, freeInodesCount: freeCount } = await spaceOf(path);
      // Btrfs reports no inodes at all, and some network file systems more free ones than they have.
      return totalCount > 0 && freeCount <= totalCount ? { freeCount, totalCount } : undefined;
    } catch (thrown) {
      throw storageError(thrown, `cannot read the free inodes of ${path}`);
    }
  }

  holdSpace(path: string, sizeBytes: number): Promise<void> {
    return holdSpace(path, sizeBytes);
  }

  lock(path: string): Promise<FileLock> {
    return lockDirectory(path);
  }

  openSlotFile(path: string): Promise<SlotFile> {
    return openSlotFile(path);
  }

  createJournalFile(path: string, sizeBytes: number, usedPath?: string): Promise<JournalFile> {
    return createJournalFile(path, sizeBytes, usedPath);
  }
}

export const nodeFiles: Files = new NodeFiles();

/** A file that disappears during the walk counts as 0, because LevelDB removes files on its own. */
async function sizeOf(path: string): Promise<number> {
  try {
    const about = await stat(path);
    if (!about.isDirectory()) return about.size;
    let sum = 0;
    for (const name of await readdir(path)) sum += await sizeOf(`${path}/${name}`);
    return sum;
  } catch (thrown) {
    if (isMissing(thrown)) return 0;
    throw thrown;
  }
}
