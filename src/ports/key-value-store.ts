/**
 * An ordered key-value store: LevelDB, or the simulator's model of it. Keys are compared as
 * unsigned bytes.
 *
 * Every implementation guarantees the following, and the conformance suite checks it:
 * - A `write` is atomic: after a crash, all of it or none of it is there.
 * - `sync: true` resolves only when this write and all earlier ones to the store survive a power
 *   loss.
 * - `sync: false` survives a process crash, but not a machine crash.
 * - The outcome of a rejected write is *unknown*: it may be there after reopening. The caller must
 *   close and reopen the store, because LevelDB silently loses later writes after a full disk.
 * - The caller must not change the arguments of `write` until it settles. The store does not touch
 *   them afterwards.
 * - Once `close` has begun, every call rejects with CLOSED.
 */
import type { FilePlace } from "../core/base/file-range.ts";

export type WriteOperation =
  | {
      readonly type: "put";
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      /** Further parts of the value, which the caller need not copy together. */
      readonly rest?: readonly Uint8Array[];
    }
  | { readonly type: "delete"; readonly key: Uint8Array };

export interface KeyRange {
  /** First key of the range, inclusive; absent: from the first key. */
  readonly gte?: Uint8Array;
  /** End of the range, exclusive; absent: to the last key. */
  readonly lt?: Uint8Array;
  /** Default false: ascending. */
  readonly reverse?: boolean;
  /** The maximum number of entries to return. Default: unlimited. */
  readonly limit?: number;
}

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** With `wantsPlaces`, if a file holds the value as it is. */
  readonly place?: FilePlace;
}

/** Returns a buffer of this size, with any content. */
export type Allocate = (sizeBytes: number) => Uint8Array;

export interface NextOptions {
  readonly wantsPlaces?: boolean | undefined;
  /**
   * The caller has no use for a value larger than `maxBytes`. The result may then be empty before
   * the end, which saves reading that value. Default false.
   */
  readonly mayStop?: boolean;
  /** The caller has no use for values of 4 KiB or more. The store may return them empty. Default false. */
  readonly omitsLarge?: boolean;
  /** The store may read values into these buffers. It does not touch them after the call. */
  readonly allocate?: Allocate | undefined;
}

/** Iterates over a snapshot. It must be closed before its store. */
export interface EntryIterator {
  /** Up to `limit` next entries whose sizes sum to about `maxBytes`; empty at the end. */
  next(limit: number, maxBytes: number, options?: NextOptions): Promise<readonly Entry[]>;
  /** Rejects if a read error made the iterator skip entries. Its results are then incomplete. */
  close(): Promise<void>;
}

/**
 * The keys of a run of entries, and the places of their values. It holds a file only briefly, and works
 * after its store has closed. Once the store's directory is replaced, a read fails or returns wrong bytes.
 */
export interface StoreIndex {
  readonly lastKey: Uint8Array;
  readonly memoryBytes: number;
  iterate(range: { readonly gte: Uint8Array }): EntryIterator;
}

export interface KeyValueStore {
  /**
   * The disk has lost a write although it kept a later one, or has lost the write-ahead log. If every
   * write was synced, no power loss explains that. True at every opening until a synced write.
   */
  readonly hasLostWrites?: boolean;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  /** Like `get` for each key, in a store that can do that in one call. */
  getMany?(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]>;
  write(operations: readonly WriteOperation[], options: { readonly sync: boolean }): Promise<void>;
  iterate(range: KeyRange): EntryIterator;
  /**
   * Indexes some of the entries from `gte` on, without a gap. Undefined if the first value can be
   * read only through the open store.
   */
  index?(gte: Uint8Array): Promise<StoreIndex | undefined>;
  close(): Promise<void>;
}

/**
 * Writes to an append-only store with the same guarantees, but holds no file and almost no memory. It
 * can index only the newest entries.
 */
export interface StoreAppender extends Pick<KeyValueStore, "write" | "index" | "close"> {
  /** The store should be opened before it gets more writes. */
  readonly isFull?: boolean;
}

export interface StoreOptions {
  /** Bytes of writes held in memory before they become a table. Default 4 MiB. */
  readonly writeBufferBytes?: number;
  /** How much LevelDB's manifest and info log may grow before it starts new ones. Default 256 KiB. */
  readonly rotationBytes?: number | undefined;
  /** Default true. */
  readonly createIfMissing?: boolean;
  /**
   * The store only grows and is then deleted as a whole, so it need not reclaim the space of
   * deleted or overwritten values. A power loss may damage the values of writes without `sync`, so
   * readers must verify them. Default false.
   */
  readonly appendOnly?: boolean;
}

export interface MergedTables {
  /** How many files fewer the store has. 0 if nothing more is worth merging. */
  readonly freedCount: number;
  /** The error of each table that was left as it is. */
  readonly unreadable: readonly string[];
}

export interface KeyValueStores {
  /** How many segments a broker keeps open. Default 1,000. */
  readonly openCountMax?: number | undefined;
  /** The length that a store's path should stay within. Default: no limit. */
  readonly pathCharactersMax?: number | undefined;
  /**
   * Opens the store in directory `path`. Rejects with DIRECTORY_LOCKED if another process has it,
   * DIRECTORY_DAMAGED if the store says that it is corrupt, DISK_FULL, or KAFKA_STORAGE_ERROR. An
   * I/O error during the opening loses nothing.
   */
  open(path: string, options?: StoreOptions): Promise<KeyValueStore>;
  /**
   * Undefined if the store must be opened instead. Never rejects. It takes no lock, so the caller must
   * keep the store closed until the appender is. It creates a store only if asked to, and only in an
   * empty directory that exists.
   */
  openAppender?(
    path: string,
    options?: Pick<StoreOptions, "createIfMissing">,
  ): Promise<StoreAppender | undefined>;
  /**
   * Merges some of the small files of an append-only store. Its entries stay the same, also after a
   * crash or a rejection. It takes no lock, so the caller must keep the store closed meanwhile.
   */
  readonly mergeTables?: ((path: string) => Promise<MergedTables>) | undefined;
}
