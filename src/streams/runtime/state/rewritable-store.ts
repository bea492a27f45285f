/**
 * A store that can be replaced by a copy of its current entries while it is in use. LevelDB's own
 * compaction cannot erase: it may leave an old value in its last level, and keys in its manifest and log.
 */
import { ChangeSignal } from "../../../client/change-signal.ts";
import { text, utf8 } from "../../../core/base/bytes.ts";
import type {
  Entry,
  EntryIterator,
  KeyRange,
  KeyValueStore,
  WriteOperation,
} from "../../../ports/key-value-store.ts";

/** Its value is when the copy began, in ms since the Unix epoch. It sorts between a checkpoint and the rows. */
const COPIED_KEY = Uint8Array.of(0, 0);
/** A write waits for at most one page. */
const PAGE = { entries: 1_000, bytes: 1024 * 1024 } as const;

export interface CopyPlace {
  /** Opens an empty store. */
  create(): Promise<KeyValueStore>;
  /** Puts the copy in the store's place and opens it. Both are closed. */
  replace(): Promise<KeyValueStore>;
  /** Deletes the copy, or the store that it has replaced. */
  removeSpare(): Promise<void>;
}

export class RewritableStore implements KeyValueStore {
  /** Whether its files may have old values. */
  isDirty = true;
  readonly #place: CopyPlace;
  readonly #unused = new ChangeSignal();
  #store: KeyValueStore;
  /** While it is being filled, it gets every write too. */
  #copy: { readonly store: KeyValueStore; failure?: unknown } | undefined;
  #copiedMs: number | undefined;
  /** Writes, pages of the copy and the replacement take turns. */
  #lastTurn: Promise<unknown> = Promise.resolve();
  #rewriting: Promise<unknown> = Promise.resolve();
  #replacing: Promise<void> | undefined;
  #readersCount = 0;
  #failure: unknown;
  #isClosed = false;

  constructor(store: KeyValueStore, place: CopyPlace) {
    this.#store = store;
    this.#place = place;
  }

  get hasLostWrites(): boolean {
    return this.#store.hasLostWrites === true;
  }

  get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#read((store) => store.get(key));
  }

  getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    return this.#read(
      (store) => store.getMany?.(keys) ?? Promise.all(keys.map((key) => store.get(key))),
    );
  }

  iterate(range: KeyRange): EntryIterator {
    const begun = Promise.withResolvers<EntryIterator>();
    const ended = Promise.withResolvers<void>();
    this.#read((store) => {
      begun.resolve(store.iterate(range));
      return ended.promise;
    }).catch(begun.reject);
    // `next` reports the error.
    const settled = begun.promise.catch(() => undefined);
    return {
      next: async (...call) => (await begun.promise).next(...call),
      close: () => settled.then((iterator) => iterator?.close()).finally(ended.resolve),
    };
  }

  write(operations: readonly WriteOperation[], options: { readonly sync: boolean }): Promise<void> {
    return this.#inTurn(async () => {
      this.isDirty = true;
      await this.#store.write(operations, options).catch((thrown) => this.#fail(thrown));
      const copy = this.#copy;
      if (copy === undefined || copy.failure !== undefined) return;
      await copy.store.write(operations, { sync: false }).catch((thrown: unknown) => {
        copy.failure = thrown;
      });
    });
  }

  /** Its files have no value that was overwritten before this time. 0 if it was never rewritten. */
  async copiedMs(): Promise<number> {
    this.#copiedMs ??= Number(text((await this.get(COPIED_KEY)) ?? utf8("0"))) || 0;
    return this.#copiedMs;
  }

  /** Calls must not overlap. `close` ends it early. A failure of the copy leaves the store as it is. */
  rewrite(wallMs: number): Promise<void> {
    if (this.#isClosed || this.hasLostWrites) return Promise.resolve();
    const rewriting = this.#rewrite(wallMs);
    this.#rewriting = rewriting.catch(() => undefined);
    return rewriting;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#rewriting;
    await this.#lastTurn;
    await this.#store.close();
  }

  async #rewrite(wallMs: number): Promise<void> {
    const copy: { store: KeyValueStore; failure?: unknown } = { store: await this.#place.create() };
    const put = async (entries: readonly Entry[], sync: boolean): Promise<void> => {
      if (copy.failure !== undefined) throw copy.failure;
      const operations = entries.map(({ key, value }) => ({ type: "put" as const, key, value }));
      await copy.store.write(operations, { sync });
    };
    try {
      await this.#inTurn(async () => {
        this.#copy = copy;
        this.isDirty = false;
      });
      for (let gte: Uint8Array | undefined = Uint8Array.of(0); gte !== undefined;) {
        if (this.#isClosed) return;
        const from: Uint8Array = gte;
        gte = await this.#inTurn(async () => {
          const iterator = this.#store.iterate({ gte: from });
          const page = await iterator
            .next(PAGE.entries, PAGE.bytes)
            .finally(() => iterator.close());
          if (page.length === 0) return undefined;
          await put(page, false);
          return Buffer.concat([page.at(-1)!.key, Uint8Array.of(0)]);
        });
      }
      await this.#inTurn(async () => {
        await put([{ key: COPIED_KEY, value: utf8(String(wallMs)) }], true);
        await copy.store.close();
        this.#copy = undefined;
        this.#replacing = this.#replace();
        await this.#replacing;
        this.#replacing = undefined;
        if (this.#failure !== undefined) throw this.#failure;
        this.#copiedMs = wallMs;
      });
    } finally {
      if (this.#copy !== undefined) {
        this.#copy = undefined;
        this.isDirty = true;
      }
      await copy.store.close().catch(() => undefined);
      await this.#place.removeSpare();
    }
  }

  async #replace(): Promise<void> {
    while (this.#readersCount > 0) await this.#unused.next;
    try {
      await this.#store.close();
      this.#store = await this.#place.replace();
    } catch (thrown) {
      this.#failure = thrown;
    }
  }

  async #read<Result>(call: (store: KeyValueStore) => Promise<Result>): Promise<Result> {
    while (this.#replacing !== undefined) await this.#replacing;
    if (this.#failure !== undefined) throw this.#failure;
    this.#readersCount++;
    try {
      return await call(this.#store);
    } finally {
      if (--this.#readersCount === 0 && this.#replacing !== undefined) this.#unused.notify();
    }
  }

  #inTurn<Result>(call: () => Promise<Result>): Promise<Result> {
    const turn = this.#lastTurn.then(() =>
      this.#failure === undefined ? call() : Promise.reject(this.#failure),
    );
    this.#lastTurn = turn.catch(() => undefined);
    return turn;
  }

  #fail(thrown: unknown): never {
    this.#failure = thrown;
    throw thrown;
  }
}
