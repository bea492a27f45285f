/** The database of an index. Each value has a CRC-32C, because LevelDB does not verify what it reads. */
import { readUint32, utf8, writeInt32 } from "../../core/base/bytes.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { IndexWrite } from "../../core/schedule/index-draft.ts";
import { allocate, encode } from "../../core/schedule/slab.ts";
import type { Crc32c } from "../../ports/codecs.ts";
import type {
  Entry,
  KeyRange,
  KeyValueStore,
  WriteOperation,
} from "../../ports/key-value-store.ts";

const PAGE_BYTES = 256 * 1024;
const FIRST_PAGE_COUNT = 16;
const PAGE_COUNT = 1_024;

export class IndexStore {
  readonly #store: KeyValueStore;
  readonly #crc32c: Crc32c;
  readonly #onFailure: (thrown: unknown) => void;
  readonly #calls = new Set<Promise<unknown>>();
  #closed = false;

  constructor(store: KeyValueStore, crc32c: Crc32c, onFailure: (thrown: unknown) => void) {
    this.#store = store;
    this.#crc32c = crc32c;
    this.#onFailure = onFailure;
  }

  get(key: string | Uint8Array): Promise<Uint8Array | undefined> {
    return this.#call(async () => {
      const value = await this.#store.get(typeof key === "string" ? utf8(key) : key);
      return value && this.#verified(value);
    });
  }

  /** One read for each key would fill the thread pool, where the log's syncs wait too. */
  getMany(names: readonly string[]): Promise<readonly (Uint8Array | undefined)[]> {
    const store = this.#store;
    const keys = names.map((name) => encode(name));
    return this.#call(async () => {
      const values = await (store.getMany?.(keys) ??
        Promise.all(keys.map((key) => store.get(key))));
      return values.map((value) => value && this.#verified(value));
    });
  }

  operationOf([key, body]: IndexWrite): WriteOperation {
    if (body === undefined) return { type: "delete", key };
    const value = allocate(4 + body.length);
    value.set(body, 4);
    writeInt32(value, 0, this.#crc32c(body));
    return { type: "put", key, value };
  }

  /** Takes the results of `operationOf`. Not synced: what a power loss takes is read from the log again. */
  write(operations: readonly WriteOperation[]): Promise<void> {
    return this.#call(() => this.#store.write(operations, { sync: false }));
  }

  /** Visits a snapshot in order, until `visit` returns false. Most scans are short, so pages grow. */
  scan(range: KeyRange, visit: (entry: Entry) => boolean): Promise<void> {
    return this.#call(async () => {
      const iterator = this.#store.iterate(range);
      try {
        for (let count = FIRST_PAGE_COUNT; ; count = Math.min(count * 4, PAGE_COUNT)) {
          const page = await iterator.next(count, PAGE_BYTES);
          const goesOn = page.every(({ key, value }) =>
            visit({ key, value: this.#verified(value) }),
          );
          if (page.length === 0 || !goesOn) return;
        }
      } finally {
        await iterator.close();
      }
    });
  }

  async close(): Promise<void> {
    this.#closed = true;
    await Promise.allSettled(this.#calls);
    await this.#store.close();
  }

  async #call<Result>(run: () => Promise<Result>): Promise<Result> {
    if (this.#closed) throw new OttlaError("CLOSED", "the index of scheduled records is closed");
    const call = run();
    this.#calls.add(call);
    try {
      return await call;
    } catch (thrown) {
      this.#onFailure(thrown);
      throw thrown;
    } finally {
      this.#calls.delete(call);
    }
  }

  #verified(value: Uint8Array): Uint8Array {
    const body = value.subarray(4);
    if (value.length >= 4 && this.#crc32c(body) >>> 0 === readUint32(value, 0)) return body;
    throw new OttlaError(
      "CORRUPT_MESSAGE",
      "a value in the index of scheduled records fails its CRC",
    );
  }
}
