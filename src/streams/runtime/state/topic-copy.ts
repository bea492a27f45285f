/** The latest value of each key of a changelog partition, or of a global table's topic. */
import { bufferOf } from "../../../adapters/system/buffer-of.ts";
import type { Checkpoint } from "../core/checkpoint.ts";

/** A null value deletes the row. A record without a key is no row. */
export interface Row {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
}

export interface TopicCopy {
  /** Includes writes that are still in progress. Undefined for an empty copy. */
  readonly checkpoint: Checkpoint | undefined;
  /** The first storage error. Every call but `clear` and `close` then rejects. */
  readonly failure: Error | undefined;
  /** Idempotent. */
  open(): Promise<void>;
  /** Leaves the copy open and empty. */
  clear(): Promise<void>;
  /** Stores both or neither. Writes take effect in the order of the calls. */
  write(rows: readonly Row[], checkpoint: Checkpoint): Promise<void>;
  getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]>;
  close(): Promise<void>;
}

export class MemoryCopy implements TopicCopy {
  checkpoint: Checkpoint | undefined;
  readonly failure = undefined;
  /** Latin-1 strings are smaller than buffers, and keep no fetched batch alive. */
  readonly #rows = new Map<string, string>();

  async open(): Promise<void> {}

  async clear(): Promise<void> {
    this.#rows.clear();
    this.checkpoint = undefined;
  }

  async write(rows: readonly Row[], checkpoint: Checkpoint): Promise<void> {
    for (const { key, value } of rows) {
      if (key === null) continue;
      if (value === null) this.#rows.delete(latin1(key));
      else this.#rows.set(latin1(key), latin1(value));
    }
    this.checkpoint = checkpoint;
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return keys.map((key) => {
      const value = this.#rows.get(latin1(key));
      return value === undefined ? undefined : Buffer.from(value, "latin1");
    });
  }

  close(): Promise<void> {
    return this.clear();
  }
}

function latin1(bytes: Uint8Array): string {
  return bufferOf(bytes).toString("latin1");
}
