/** Inodes that a directory holds as empty files, as `DiskReserve` holds bytes. Calls must not overlap. */
import type { Files } from "../../../ports/files.ts";

const HELD_COUNT = 128;
/** What partition logs must leave for metadata. */
const METADATA_COUNT = HELD_COUNT / 4;
/** Enough to open a database. With fewer free, a lack of inodes may be why a write failed. */
const STEP_COUNT = 8;

export class InodeReserve {
  readonly #files: Files;
  readonly #path: string;
  #isWhole = false;

  constructor(files: Files, directory: string) {
    this.#files = files;
    this.#path = `${directory}/reserve-inodes`;
  }

  /** Takes its inodes, if the file system has a limit and as many stay free. */
  async grow(): Promise<void> {
    if (this.#isWhole) return;
    const inodes = await this.#files.inodes?.(this.#path);
    if (inodes === undefined || inodes.freeCount < 2 * HELD_COUNT) return;
    await this.#files.makeDirectory(this.#path);
    const held = new Set(await this.#files.list(this.#path));
    for (let index = 0; index < HELD_COUNT; index++) {
      if (!held.has(`${index}`)) await this.#files.holdSpace(`${this.#path}/${index}`, 0);
    }
    this.#isWhole = true;
  }

  /** Frees a few inodes if the file system lacks them. Returns whether it did. */
  async release({ forMetadata }: { readonly forMetadata: boolean }): Promise<boolean> {
    const inodes = await this.#files.inodes?.(this.#path);
    if (inodes === undefined || inodes.freeCount >= STEP_COUNT) return false;
    this.#isWhole = false;
    const share = (await this.#files.list(this.#path)).slice(forMetadata ? 0 : METADATA_COUNT);
    for (const name of share.slice(0, STEP_COUNT))
      await this.#files.remove(`${this.#path}/${name}`);
    return share.length > 0;
  }
}
