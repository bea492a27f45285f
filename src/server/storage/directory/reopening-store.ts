/**
 * A store for metadata that outlasts a full disk. LevelDB must be reopened after a failed write, so
 * this reopens it with space from the reserve and repeats the write. Puts and deletes give the same
 * result if the first attempt was stored after all.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import type {
  EntryIterator,
  KeyRange,
  KeyValueStore,
  WriteOperation,
} from "../../../ports/key-value-store.ts";
import { Serial } from "../serial.ts";
import type { DiskReserve } from "./disk-reserve.ts";

export class ReopeningStore implements KeyValueStore {
  readonly #reserve: DiskReserve;
  readonly #open: () => Promise<KeyValueStore>;
  readonly #writes = new Serial();
  /** Reads in progress. A reopening waits for them, so no reader may wait for a write. */
  readonly #reads = new Set<Promise<void>>();
  #store: KeyValueStore;
  /** Set from a write's first failure until it settles. New reads wait for it. */
  #repeating: Promise<void> | undefined;
  #failure: unknown;
  #closing: Promise<void> | undefined;

  constructor(store: KeyValueStore, reserve: DiskReserve, open: () => Promise<KeyValueStore>) {
    this.#store = store;
    this.#reserve = reserve;
    this.#open = open;
  }

  get hasLostWrites(): boolean {
    return this.#store.hasLostWrites === true;
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    const { result, end } = await this.#beginRead((store) => store.get(key));
    return await result.finally(end);
  }

  iterate(range: KeyRange): EntryIterator {
    const begun = this.#beginRead((store) => store.iterate(range));
    // `next` reports the error.
    const settled = begun.catch(() => undefined);
    return {
      next: async (...call) => (await begun).result.next(...call),
      close: async () => {
        const read = await settled;
        await read?.result.close().finally(read.end);
      },
    };
  }

  write(operations: readonly WriteOperation[], options: { readonly sync: boolean }): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(closed());
    return this.#writes.run(async () => {
      if (this.#failure !== undefined) throw this.#failure;
      let isFirst = true;
      const written: Promise<void> = this.#reserve.spend("metadata", async () => {
        if (!isFirst) {
          this.#repeating ??= written.catch(() => undefined);
          await this.#reopen();
        }
        isFirst = false;
        await this.#store.write(operations, options);
      });
      try {
        await written;
      } catch (error) {
        this.#failure = error;
        throw error;
      } finally {
        this.#repeating = undefined;
      }
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#writes.run(() => this.#store.close());
    return this.#closing;
  }

  async #reopen(): Promise<void> {
    await Promise.all(this.#reads);
    // A store that failed may also fail to close. Opening it shows whether it is usable.
    await this.#store.close().catch(() => undefined);
    this.#store = await this.#open();
  }

  async #beginRead<Result>(
    begin: (store: KeyValueStore) => Result,
  ): Promise<{ readonly result: Result; readonly end: () => void }> {
    while (this.#repeating !== undefined) await this.#repeating;
    if (this.#closing !== undefined) throw closed();
    const result = begin(this.#store);
    let end = (): void => undefined;
    const read = new Promise<void>((resolve) => {
      end = () => {
        this.#reads.delete(read);
        resolve();
      };
    });
    this.#reads.add(read);
    return { result, end };
  }
}

function closed(): OttlaError {
  return new OttlaError("CLOSED", "the store is closed");
}
