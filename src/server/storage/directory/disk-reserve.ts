/**
 * Disk space that a directory holds in a file, so that no other program can take it. Deleting a
 * topic needs a few writes, and so does starting a broker. The file shrinks only when such a write
 * needs the space, and in small steps, because the program that filled the disk may take whatever
 * is left over. Inodes are held and released along with it.
 */
import { toOttlaError } from "../../../core/model/errors.ts";
import type { Ports } from "../../../ports/ports.ts";
import { Serial } from "../serial.ts";
import { InodeReserve } from "./inode-reserve.ts";

export const RESERVE_NAME = "reserve";

const MIB = 1024 * 1024;
/** The reserve starts small and grows with time, so that a short-lived broker writes little. */
const FIRST_BYTES = 8 * MIB;
const GROWTH_BYTES = MIB;
/** Enough for LevelDB to rewrite the metadata log and the replica states. */
export const RESERVE_BYTES_MAX = 64 * MIB;
/** The reserve grows only if this much stays free. */
const SLACK_BYTES = 16 * MIB;
/** A write that keeps failing gets larger steps, because it may be a large one. */
const FIRST_STEP_BYTES = 32 * 1024;
const STEP_FACTOR = 1.25;
const METADATA_BYTES_MIN = 4 * MIB;

/** Partition logs may use up to three quarters of the reserve. The rest is kept for metadata. */
export type ReserveUse = "metadata" | "logs";

export class DiskReserve {
  readonly directory: string;
  readonly #ports: Pick<Ports, "files" | "logger">;
  readonly #path: string;
  readonly #serial = new Serial();
  readonly #inodes: InodeReserve;
  #heldBytes = 0;
  #peakBytes = 0;
  #hasWarned = false;

  constructor(ports: Pick<Ports, "files" | "logger">, directory: string) {
    this.#ports = ports;
    this.directory = directory;
    this.#path = `${directory}/${RESERVE_NAME}`;
    this.#inodes = new InodeReserve(ports.files, directory);
  }

  /** The file's size when it was last measured. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Reads the file's size. */
  async measure(): Promise<number> {
    return this.#note(await this.#ports.files.sizeBytes(this.#path));
  }

  /** Holds a little more if there is space. The directory must be locked. Never rejects. */
  async grow(): Promise<void> {
    const { files } = this.#ports;
    const growing = this.#serial.run(async () => {
      const heldBytes = await this.measure();
      if (heldBytes >= RESERVE_BYTES_MAX) return;
      const wanted = Math.min(RESERVE_BYTES_MAX, Math.max(FIRST_BYTES, heldBytes + GROWTH_BYTES));
      if ((await files.freeBytes(this.directory)) < wanted - heldBytes + SLACK_BYTES) return;
      await this.#resize(wanted);
      this.#hasWarned = false;
    });
    // A failing drive is reported by the writes that matter.
    await Promise.allSettled([growing, this.#serial.run(() => this.#inodes.grow())]);
  }

  /**
   * Runs `work`, and runs it again with more free space each time that it rejects with DISK_FULL.
   * Rejects with that error once the share of `use` is spent.
   */
  async spend<Result>(use: ReserveUse, work: () => Promise<Result>): Promise<Result> {
    for (let stepBytes = FIRST_STEP_BYTES; ; stepBytes = Math.ceil(stepBytes * STEP_FACTOR)) {
      try {
        return await work();
      } catch (error) {
        if (toOttlaError(error).code !== "DISK_FULL") throw error;
        const released = this.#serial.run(async () => {
          if (await this.#inodes.release({ forMetadata: use === "metadata" })) {
            this.#warn("inodes");
            return true;
          }
          const bytes = Math.min(stepBytes, await this.#shareOf(use));
          if (bytes > 0) await this.#release(bytes);
          return bytes > 0;
        });
        if (!(await released.catch(() => false))) throw error;
      }
    }
  }

  /**
   * Makes `bytes` free, for a log's writes, which cannot be repeated. Returns false, and releases
   * nothing, if the share of the logs is too small.
   */
  makeRoom(bytes: number): Promise<boolean> {
    return this.#serial.run(async () => {
      const lackingBytes = bytes - (await this.#ports.files.freeBytes(this.directory));
      if (lackingBytes <= 0) return true;
      if (lackingBytes > (await this.#shareOf("logs"))) return false;
      await this.#release(lackingBytes);
      return true;
    });
  }

  async #shareOf(use: ReserveUse): Promise<number> {
    const heldBytes = await this.measure();
    if (use === "metadata") return heldBytes;
    return heldBytes - Math.max(METADATA_BYTES_MIN, Math.floor(this.#peakBytes / 4));
  }

  async #release(bytes: number): Promise<void> {
    await this.#resize(this.heldBytes - bytes);
    this.#warn("space");
  }

  #warn(lacking: "space" | "inodes"): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#ports.logger.warn(`the disk has no free ${lacking}: the broker is using its reserve`, {
      directory: this.directory,
      reserveBytes: this.heldBytes,
      action: "Delete topics or records, or free space otherwise, before the reserve runs out.",
    });
  }

  async #resize(sizeBytes: number): Promise<void> {
    await this.#ports.files.holdSpace(this.#path, sizeBytes);
    this.#note(sizeBytes);
  }

  #note(heldBytes: number): number {
    this.#heldBytes = heldBytes;
    this.#peakBytes = Math.max(this.#peakBytes, heldBytes);
    return heldBytes;
  }
}
