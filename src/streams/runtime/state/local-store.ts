/**
 * A topic copy in LevelDB. The key 0x00 holds the checkpoint as JSON, and each row's key follows the
 * byte 0x01. Every value ends with a checksum of itself and its key, because LevelDB verifies none.
 */
import { closedError } from "../../../client/errors.ts";
import { readInt32, text, utf8, writeInt32 } from "../../../core/base/bytes.ts";
import { murmur2 } from "../../../core/base/murmur2.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type {
  Entry,
  KeyRange,
  KeyValueStore,
  WriteOperation,
} from "../../../ports/key-value-store.ts";
import type { ScanRange } from "../../plan.ts";
import type { Checkpoint } from "../core/checkpoint.ts";
import type { StateDirectory } from "./state-directory.ts";
import type { Row, TopicCopy } from "./topic-copy.ts";

const CHECKPOINT_KEY = Uint8Array.of(0);
const ROW = 1;
const CHECKSUM_BYTES = 4;
const SCAN_BYTES = 1024 * 1024;
/** LevelDB's binding keeps room for one read's rows until a full garbage collection. */
const SCAN_ROWS = 256;

export class LocalStore implements TopicCopy {
  checkpoint: Checkpoint | undefined;
  failure: Error | undefined;
  readonly #directory: StateDirectory;
  readonly #name: string;
  readonly #topic: string | undefined;
  readonly #onFailure: () => void;
  #store: KeyValueStore | undefined;

  /** The store keeps the limit for erasure of `topic`. */
  constructor(directory: StateDirectory, name: string, onFailure: () => void, topic?: string) {
    this.#topic = topic;
    this.#directory = directory;
    this.#name = name;
    this.#onFailure = onFailure;
  }

  async open(): Promise<void> {
    if (this.#store !== undefined) return;
    this.#store = await this.#directory
      .open(this.#name, this.#topic)
      .catch((thrown) => this.#fail(thrown));
    await this.#use(async (store) => {
      if (store.hasLostWrites === true) throw this.#damaged("has lost writes");
      const stored = await store.get(CHECKPOINT_KEY);
      this.checkpoint = stored && JSON.parse(text(this.#verified(CHECKPOINT_KEY, stored)));
      if (stored === undefined && (await this.hasRows())) throw this.#damaged("has no checkpoint");
    });
  }

  async clear(): Promise<void> {
    await this.release();
    await this.#directory.remove(this.#name).catch((thrown) => this.#fail(thrown));
    this.failure = undefined;
    await this.open();
  }

  write(rows: readonly Row[], checkpoint: Checkpoint): Promise<void> {
    this.checkpoint = checkpoint;
    const operations: WriteOperation[] = [];
    for (const { key, value } of rows) {
      if (key === null) continue;
      operations.push(
        value === null ? { type: "delete", key: rowKey(key) } : put(rowKey(key), value),
      );
    }
    operations.push(put(CHECKPOINT_KEY, utf8(JSON.stringify(checkpoint))));
    // Without the sync, a power loss could keep this checkpoint and lose earlier rows.
    return this.#use((store) => store.write(operations, { sync: true }));
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const stored = keys.map(rowKey);
    return this.#use(async (store) => {
      const values = await (store.getMany?.(stored) ??
        Promise.all(stored.map((key) => store.get(key))));
      return values.map((value, at) => value && this.#verified(stored[at] as Uint8Array, value));
    });
  }

  scan({ gte, limit, lt }: ScanRange): Promise<Entry[]> {
    return this.#scan({ gte: rowKey(gte), lt: rowKey(lt) }, limit);
  }

  /** All rows, in order. */
  async *pages(limit: number): AsyncGenerator<Entry[]> {
    let rows = await this.#scan({ gte: Uint8Array.of(ROW) }, limit);
    for (let last = rows.at(-1); last !== undefined; last = rows.at(-1)) {
      yield rows;
      rows = await this.#scan({ gte: Buffer.concat([rowKey(last.key), Uint8Array.of(0)]) }, limit);
    }
  }

  async hasRows(): Promise<boolean> {
    return (await this.#scan({ gte: Uint8Array.of(ROW) }, 1)).length > 0;
  }

  /** A store that has failed is deleted, so that its next user does not trust it. */
  async close(): Promise<void> {
    const wasOpen = this.#store !== undefined;
    await this.release();
    if (this.failure !== undefined) await this.#directory.remove(this.#name).catch(() => undefined);
    else if (wasOpen) this.#directory.onClosed(this.#name);
  }

  /** Closes the store and keeps its files, even after a failure. */
  async release(): Promise<void> {
    const store = this.#store;
    this.#store = undefined;
    // Every write was synced, so a failure to close loses nothing.
    await store?.close().catch(() => undefined);
  }

  #scan(range: KeyRange, limit: number): Promise<Entry[]> {
    return this.#use(async (store) => {
      const rows: Entry[] = [];
      const iterator = store.iterate(range);
      try {
        while (rows.length < limit) {
          const entries = await iterator.next(Math.min(limit - rows.length, SCAN_ROWS), SCAN_BYTES);
          if (entries.length === 0) break;
          for (const { key, value } of entries) {
            rows.push({ key: key.subarray(1), value: this.#verified(key, value) });
          }
        }
      } finally {
        await iterator.close();
      }
      return rows;
    });
  }

  async #use<Result>(call: (store: KeyValueStore) => Promise<Result>): Promise<Result> {
    const store = this.#store;
    if (this.failure !== undefined) throw this.failure;
    if (store === undefined) throw closedError(`store ${this.#name}`);
    try {
      return await call(store);
    } catch (thrown) {
      if (store !== this.#store) throw thrown;
      return this.#fail(thrown);
    }
  }

  #fail(thrown: unknown): never {
    this.failure ??= toOttlaError(thrown);
    this.#onFailure();
    throw this.failure;
  }

  #verified(key: Uint8Array, stored: Uint8Array): Uint8Array {
    const length = stored.length - CHECKSUM_BYTES;
    const isIntact = length >= 0 && readInt32(stored, length) === checksum(key, stored, length);
    if (!isIntact) throw this.#damaged("has a row with a wrong checksum");
    return stored.subarray(0, length);
  }

  #damaged(problem: string): OttlaError {
    return new OttlaError("DIRECTORY_DAMAGED", `the local store ${this.#name} ${problem}`);
  }
}

function rowKey(key: Uint8Array): Uint8Array {
  const stored = Buffer.allocUnsafe(1 + key.length);
  stored[0] = ROW;
  stored.set(key, 1);
  return stored;
}

function put(key: Uint8Array, value: Uint8Array): WriteOperation {
  const stored = Buffer.allocUnsafe(value.length + CHECKSUM_BYTES);
  stored.set(value);
  writeInt32(stored, value.length, checksum(key, value, value.length));
  return { type: "put", key, value: stored };
}

/** Most rows have a few dozen bytes, so this avoids the native calls of CRC-32C. */
function checksum(key: Uint8Array, value: Uint8Array, length: number): number {
  return Math.imul(murmur2(key), 31) ^ murmur2(value, length);
}
