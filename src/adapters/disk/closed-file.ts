/** A file that is appended to, and is open only during an append. */
import fs, { constants } from "node:fs";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { briefFiles } from "./brief-files.ts";
import { storageError, syncDirectory } from "./durable-directory.ts";
import { WRITES_SYNC, writeAll } from "./write-all.ts";

/** These cost less CPU per call than the methods of `FileHandle`. */
const [open, close, datasync] = [promisify(fs.open), promisify(fs.close), promisify(fs.fdatasync)];

export class ClosedFile {
  readonly path: string;
  /** Without an append that is in progress. */
  sizeBytes: number;
  #exists: boolean;
  /** It also stands for the writes of earlier users of the file. */
  #mayHaveUnsynced: boolean;

  /** Without a size, the first append creates the file. */
  constructor(path: string, sizeBytes: number | undefined) {
    this.path = path;
    this.sizeBytes = sizeBytes ?? 0;
    this.#exists = sizeBytes !== undefined;
    this.#mayHaveUnsynced = this.#exists;
  }

  /**
   * With `sync`, it resolves once the whole file survives a power loss. Calls must not overlap, nor
   * follow a rejection.
   */
  async append(parts: readonly Uint8Array[], sync: boolean): Promise<void> {
    if (parts.length === 0 && !(sync && this.#mayHaveUnsynced)) return;
    try {
      const sizeBytes = await briefFiles.run(() => this.#write(parts, sync));
      if (!this.#exists) await syncDirectory(dirname(this.path));
      this.sizeBytes = sizeBytes;
      this.#exists = true;
      this.#mayHaveUnsynced = !sync;
    } catch (thrown) {
      throw storageError(thrown, `cannot write ${this.path}`);
    }
  }

  /** Each call to the thread pool costs about as much CPU as the write itself, so it makes few. */
  async #write(parts: readonly Uint8Array[], sync: boolean): Promise<number> {
    const { O_CREAT, O_DSYNC, O_WRONLY } = constants;
    const isSyncWrite = sync && WRITES_SYNC && !this.#mayHaveUnsynced;
    const flags = O_WRONLY | (isSyncWrite ? O_DSYNC : 0) | (this.#exists ? 0 : O_CREAT);
    const fd = await open(this.path, flags);
    let isSynced = false;
    try {
      const sizeBytes = await writeAll(fd, parts, this.sizeBytes);
      if (sync && !isSyncWrite) await datasync(fd);
      isSynced = sync;
      return sizeBytes;
    } finally {
      // Closing waits for the disk only if a network file system has unsynced writes.
      if (isSynced) fs.closeSync(fd);
      else await close(fd);
    }
  }
}
