/**
 * A journal file on the operating system's disk. A new one is filled with zeros, so that an append
 * changes no metadata, and it is opened with O_DSYNC, so that an append is one system call.
 */

import { constants, write } from "node:fs";
import { type FileHandle, rm } from "node:fs/promises";
import { dirname } from "node:path";
import type { JournalFile } from "../../ports/files.ts";
import { rename } from "./busy-files.ts";
import { storageError, syncDirectory } from "./durable-directory.ts";
import { open } from "./open-file.ts";
import { WRITES_SYNC } from "./write-all.ts";

/**
 * Linux caches a file in pieces as large as the writes that made it, and each sync walks the whole
 * piece that changed. After one large write, small appends take about twice the CPU time.
 */
const ZEROS_BYTES = 16 * 1024;

export async function createJournalFile(
  path: string,
  sizeBytes: number,
  usedPath?: string,
): Promise<JournalFile> {
  const { O_DSYNC, O_WRONLY } = constants;
  let handle: FileHandle | undefined;
  try {
    await (usedPath === undefined ? writeZeros(path, sizeBytes) : rename(usedPath, path));
    handle = await open(path, O_WRONLY | (WRITES_SYNC ? O_DSYNC : 0));
    // Records beyond the size might never be overwritten.
    if (usedPath !== undefined) await handle.truncate(sizeBytes);
    await handle.sync();
    await syncDirectory(dirname(path));
    return new NodeJournalFile(path, handle);
  } catch (thrown) {
    await handle?.close().catch(() => undefined);
    // The partial file may be using the last free space of a full disk.
    await rm(path, { force: true }).catch(() => undefined);
    throw storageError(thrown, `cannot create ${path}`);
  }
}

async function writeZeros(path: string, sizeBytes: number): Promise<void> {
  const zeros = new Uint8Array(ZEROS_BYTES);
  const handle = await open(path, "w");
  const writes: Promise<void>[] = [];
  for (let at = 0; at < sizeBytes; at += ZEROS_BYTES) {
    writes.push(writeAll(handle, zeros.subarray(0, sizeBytes - at), at));
  }
  await Promise.allSettled(writes);
  await handle.close();
  await Promise.all(writes);
}

class NodeJournalFile implements JournalFile {
  readonly #path: string;
  readonly #handle: FileHandle;
  #position = 0;

  constructor(path: string, handle: FileHandle) {
    this.#path = path;
    this.#handle = handle;
  }

  async append(bytes: Uint8Array): Promise<void> {
    try {
      await writeAll(this.#handle, bytes, this.#position);
      if (!WRITES_SYNC) await this.#handle.datasync();
      this.#position += bytes.length;
    } catch (thrown) {
      throw storageError(thrown, `cannot write ${this.#path}`);
    }
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}

/** Uses the callback API, which costs less CPU per call than `FileHandle.write`. */
function writeAll({ fd }: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const writeFrom = (at: number): void =>
      write(fd, bytes, at, bytes.length - at, position + at, (error, writtenBytes) => {
        if (error !== null) reject(error);
        else if (at + writtenBytes < bytes.length) writeFrom(at + writtenBytes);
        else resolve();
      });
    writeFrom(0);
  });
}
