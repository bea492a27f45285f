/** The file of a directory store's object while it is written. One call runs at a time. */
import { type FileHandle, rm } from "node:fs/promises";
import { open } from "../disk/open-file.ts";
import { sizeOf } from "./store-calls.ts";

/** Syncing a large object in steps keeps the fsyncs of logs on the same disk short. */
export const SYNC_BYTES = 4 * 2 ** 20;
/** A mount sends its cached bytes at a sync, so rare syncs would turn paced writes into bursts. */
const SYNC_MS = 200;

export class TemporaryFile {
  readonly path: string;
  #file: Promise<FileHandle> | undefined;
  #unsyncedBytes = 0;
  #syncedMs = performance.now();

  constructor(path: string) {
    this.path = path;
  }

  async append(parts: Uint8Array[]): Promise<void> {
    const file = await this.#open();
    const { bytesWritten } = await file.writev(parts);
    if (bytesWritten !== sizeOf(parts))
      throw new Error("the write was cut short: is the disk full?");
    this.#unsyncedBytes += bytesWritten;
    if (this.#unsyncedBytes < SYNC_BYTES && performance.now() - this.#syncedMs < SYNC_MS) return;
    await file.datasync();
    this.#unsyncedBytes = 0;
    this.#syncedMs = performance.now();
  }

  async finish(): Promise<void> {
    const file = await this.#open();
    await file.sync();
    await file.close();
  }

  /** It may be called while another call hangs. */
  async discard(): Promise<void> {
    try {
      await (await this.#file)?.close();
    } finally {
      await rm(this.path, { force: true });
    }
  }

  #open(): Promise<FileHandle> {
    this.#file ??= open(this.path, "wx");
    return this.#file;
  }
}
