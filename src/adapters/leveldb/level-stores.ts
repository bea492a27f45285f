/**
 * LevelDB behind the key-value port. The adapter adds the guarantees that LevelDB lacks:
 *
 * - Overlapping writes run on several threads in any order, so each write waits for the previous
 *   one.
 * - After a failed write LevelDB may silently lose later ones, so they are all rejected.
 * - Using a closed database crashes the process, so no call reaches native code once closing has
 *   begun.
 * - A sync covers only the newest write-ahead log, so older logs with unsynced writes are synced
 *   here.
 * - Opening ignores I/O errors and deletes what it could not read, which `level-recovery.ts` prevents.
 * - An iterator skips the blocks that it cannot read, so closing it reports them.
 * - Files grow with uptime and with each opening, which `rotating-store.ts` and `table-merge.ts` bound.
 *
 * An append-only store keeps its large values in a separate file (`value-file.ts`).
 */
import { readdir, unlink } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { EMPTY_BYTES, plainBytes } from "../../core/base/bytes.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type {
  Entry,
  EntryIterator,
  KeyRange,
  KeyValueStore,
  KeyValueStores,
  NextOptions,
  StoreIndex,
  StoreOptions,
  WriteOperation,
} from "../../ports/key-value-store.ts";
import { isMissing, makeDurableDirectory, syncDirectory } from "../disk/durable-directory.ts";
import { open } from "../disk/open-file.ts";
import { IdleWriteBuffer } from "./idle-write-buffer.ts";
import { openAppender } from "./level-appender.ts";
import { levelError } from "./level-errors.ts";
import { fileName } from "./level-format.ts";
import { Level } from "./level-package.ts";
import { levelPath, WINDOWS_PATH_CHARACTERS } from "./level-path.ts";
import { LevelRecovery, numbersOf } from "./level-recovery.ts";
import { keepUp } from "./level-upkeep.ts";
import { type Opening, RotatingStore } from "./rotating-store.ts";
import { mergeTables } from "./table-merge.ts";
import { EXTERNAL_VALUE_BYTES, isPointer, pointedBytes, ValueFile } from "./value-file.ts";
import { INDEX_ENTRIES_COUNT, indexable, type StoredEntry, ValueIndex } from "./value-index.ts";

const WRITE_BUFFER_BYTES = 4 * 1024 * 1024;
/** Fewer, larger tables: batches come in key order, so that tables are moved, never merged. */
const MAX_FILE_BYTES = 64 * 1024 * 1024;
/** The limit for one database. A broker has hundreds of databases. */
const OPEN_FILES = 64;
/** Only `get` fills this cache. Iterators rely on the page cache. */
const CACHE_BYTES = 512 * 1024;
/** The most that an iterator reads ahead, plus one entry. */
const ITERATOR_BYTES = 256 * 1024;
const RECOVERY_ATTEMPTS_COUNT = 2;
/** See `writeTo`. */
const CHAINED_VALUE_BYTES = 8 * 1024;

type LevelDatabase = Level<Uint8Array, Uint8Array>;
type LevelIterator = ReturnType<typeof iterate>;
type ProtectedIterator = { _nextv(size: number): Promise<unknown> };

export const levelStores: KeyValueStores = {
  open: openRotatingStore,
  mergeTables,
  openAppender,
  pathCharactersMax: process.platform === "win32" ? WINDOWS_PATH_CHARACTERS : undefined,
};

/**
 * Opens a database that holds nothing and serves as a lock. Its files are not inspected, because
 * another process may be changing them.
 */
export function openEmptyStore(path: string, options: StoreOptions): Promise<KeyValueStore> {
  return openStore(path, options, LevelRecovery.skip);
}

async function openRotatingStore(path: string, options: StoreOptions = {}): Promise<KeyValueStore> {
  const prepare = () => LevelRecovery.prepare(path, (manifest) => keepUp(path, manifest, options));
  const prepareAgain = async (): Promise<LevelRecovery> => {
    const recovery = await prepare();
    // No crash explains the loss, and the store's user still relies on those writes.
    if (recovery.hasBadLog) throw new Error("its write-ahead log was damaged while it was open");
    return recovery;
  };
  const reopen = () => openStore(path, { ...options, createIfMissing: false }, prepareAgain);
  return new RotatingStore(
    path,
    await openStore(path, options, prepare),
    reopen,
    options.rotationBytes,
  );
}

async function openStore(
  path: string,
  options: StoreOptions,
  prepare: (path: string) => Promise<LevelRecovery>,
): Promise<LevelStore> {
  try {
    for (let attempt = 1; ; attempt++) {
      const store = await openOnce(path, options, await prepare(path));
      if (typeof store !== "string") return store;
      if (attempt < RECOVERY_ATTEMPTS_COUNT) continue;
      throw new Error(`LevelDB could not read its write-ahead log, which is kept: ${store}`);
    }
  } catch (thrown) {
    throw levelError(thrown, `cannot open ${path}`);
  }
}

/** Returns the store, or the error that LevelDB ignored during its recovery. */
async function openOnce(
  path: string,
  options: StoreOptions,
  recovery: LevelRecovery,
): Promise<LevelStore | string> {
  // LevelDB takes any error on `CURRENT` for its absence, and would replace the database.
  const isNew = recovery.isNew && (options.createIfMissing ?? true);
  if (isNew) await makeDurableDirectory(path);
  const { location, release } = await levelPath(path);
  const level = new Level<Uint8Array, Uint8Array>(location, {
    keyEncoding: "view",
    valueEncoding: "view",
    compression: false,
    cacheSize: CACHE_BYTES,
    maxFileSize: MAX_FILE_BYTES,
    maxOpenFiles: OPEN_FILES,
    writeBufferSize: options.writeBufferBytes ?? WRITE_BUFFER_BYTES,
    createIfMissing: isNew,
  });
  let store: LevelStore | undefined;
  try {
    await level.open();
    const ignored = await recovery.confirm(level);
    if (ignored !== undefined) return ignored;
    // Nothing reads the previous opening's info log, which takes an inode and may be large.
    if (!isNew) await unlink(`${path}/LOG.old`).catch(() => undefined);
    // LevelDB has renamed `CURRENT` and deleted the old manifest, and syncs neither change.
    await syncDirectory(path);
    const appendOnly = options.appendOnly ?? false;
    store = new LevelStore(level, await ValueFile.open(path), { path, appendOnly, recovery });
    return store;
  } catch (thrown) {
    if (levelError(thrown, path).code === "DIRECTORY_LOCKED") await recovery.release();
    throw thrown;
  } finally {
    // Otherwise the directory would stay locked.
    if (store === undefined) await level.close().finally(release);
    else level.once("closed", release);
  }
}

/**
 * When its write buffer is full, LevelDB starts a new write-ahead log and closes the old one
 * without syncing it. Until a background thread has made a durable table of those writes, only the
 * old log holds them, and syncing the new log does not cover them. A missing log is safe to skip:
 * it was removed after its table became durable.
 */
async function syncOlderLogs(path: string): Promise<void> {
  for (const number of numbersOf(await readdir(path)).slice(0, -1)) {
    try {
      const handle = await open(`${path}/${fileName(number, "log")}`, "r+");
      try {
        await handle.datasync();
      } finally {
        await handle.close();
      }
    } catch (thrown) {
      if (!isMissing(thrown)) throw thrown;
    }
  }
}

/**
 * On macOS, LevelDB's fsync leaves the data in the drive's cache. Node's sync uses F_FULLFSYNC there,
 * which makes the drive write out everything that it has cached.
 */
async function flushDriveCache(path: string): Promise<void> {
  if (process.platform === "darwin") await syncDirectory(path);
}

interface OpenedStore {
  readonly path: string;
  readonly appendOnly: boolean;
  readonly recovery: LevelRecovery;
}

class LevelStore implements Opening {
  writtenBytes = 0;
  readonly #level: LevelDatabase;
  readonly #path: string;
  readonly #appendOnly: boolean;
  readonly #values: ValueFile;
  readonly #recovery: LevelRecovery;
  readonly #iterators = new Set<LevelEntryIterator>();
  /** Native calls in progress. `close` waits for them. */
  readonly #running = new Set<Promise<unknown>>();
  readonly #buffer = new IdleWriteBuffer(() => this.#emptyBuffer());
  #lastWrite: Promise<void> = Promise.resolve();
  #failure: OttlaError | undefined;
  /** Some completed writes are not covered by a sync yet. */
  #hasUnsynced = false;
  #closing: Promise<void> | undefined;

  constructor(
    level: LevelDatabase,
    values: ValueFile,
    { path, appendOnly, recovery }: OpenedStore,
  ) {
    this.#level = level;
    this.#values = values;
    this.#path = path;
    this.#appendOnly = appendOnly;
    this.#recovery = recovery;
  }

  get hasLostWrites(): boolean {
    return this.#recovery.hasLostWrites;
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    this.#checkOpen();
    try {
      return await this.#run(this.#get(key));
    } catch (thrown) {
      throw levelError(thrown, `cannot read ${this.#path}`);
    }
  }

  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    this.#checkOpen();
    try {
      return await this.#run(this.#getMany(keys));
    } catch (thrown) {
      throw levelError(thrown, `cannot read ${this.#path}`);
    }
  }

  write(operations: readonly WriteOperation[], options: { readonly sync: boolean }): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(this.#closed());
    const before = this.#lastWrite;
    const write = this.#run(this.#write(before, operations, options.sync));
    this.#lastWrite = write.catch(() => undefined);
    return write;
  }

  iterate(range: KeyRange): LevelEntryIterator {
    this.#checkOpen();
    const iterator = new LevelEntryIterator(this.#level, range, {
      path: this.#path,
      values: this.#values,
      onClose: () => this.#iterators.delete(iterator),
    });
    this.#iterators.add(iterator);
    return iterator;
  }

  async index(gte: Uint8Array): Promise<StoreIndex | undefined> {
    const iterator = this.iterate({ gte });
    try {
      const entries = await this.#run(iterator.indexable());
      return entries.length === 0 ? undefined : new ValueIndex(entries, this.#values.detached());
    } finally {
      await iterator.close();
    }
  }

  async whenUnused(timeoutMs: number): Promise<boolean> {
    await Promise.allSettled(this.#running);
    const deadlineMs = performance.now() + timeoutMs;
    while (this.#iterators.size > 0 && performance.now() < deadlineMs) await sleep(1);
    return this.#iterators.size === 0 && this.#failure === undefined;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #get(key: Uint8Array): Promise<Uint8Array | undefined> {
    const value = await this.#level.get(key);
    if (value === undefined) return undefined;
    return isPointer(value)
      ? (await this.#values.read([{ key, value }]))[0]?.value
      : plainBytes(value);
  }

  async #getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const values: (Uint8Array | undefined)[] = [];
    for (const [at, value] of (await this.#level.getMany([...keys])).entries()) {
      if (value !== undefined && isPointer(value))
        values.push((await this.#values.read([{ key: keys[at] as Uint8Array, value }]))[0]?.value);
      else values.push(value && plainBytes(value));
    }
    return values;
  }

  async #write(
    before: Promise<void>,
    operations: readonly WriteOperation[],
    sync: boolean,
  ): Promise<void> {
    await before;
    if (this.#failure !== undefined) throw this.#failure;
    try {
      const placed = await this.#values.store(operations, this.#appendOnly);
      // The value file is synced first, so that LevelDB never points to a value that a power loss
      // could erase.
      if (sync) await this.#values.sync();
      await writeTo(this.#level, placed, sync);
      if (sync && this.#hasUnsynced) await syncOlderLogs(this.#path);
      if (sync) await flushDriveCache(this.#path);
      if (sync && this.hasLostWrites) await this.#recovery.acknowledge();
      this.#hasUnsynced = !sync;
      const bytes = valueBytes(placed);
      this.#buffer.noteWritten(bytes);
      this.writtenBytes += placed.reduce((sum, { key }) => sum + key.length, bytes);
    } catch (thrown) {
      this.#failure = levelError(thrown, `cannot write ${this.#path}`);
      throw this.#failure;
    }
  }

  /**
   * A compaction first flushes the write buffer to a table, and for an empty key range it does
   * nothing else. If it fails, the write-ahead log still has everything, and the next write reports
   * the error.
   */
  async #emptyBuffer(): Promise<void> {
    if (this.#closing !== undefined || this.#failure !== undefined) return;
    await this.#run(this.#level.compactRange(EMPTY_BYTES, EMPTY_BYTES)).catch(() => undefined);
  }

  async #close(): Promise<void> {
    await Promise.allSettled(this.#running);
    await Promise.allSettled([...this.#iterators].map((iterator) => iterator.close()));
    try {
      await Promise.all([this.#values.close(), this.#level.close()]);
    } catch (thrown) {
      throw levelError(thrown, `cannot close ${this.#path}`);
    }
  }

  async #run<Value>(call: Promise<Value>): Promise<Value> {
    this.#running.add(call);
    try {
      return await call;
    } finally {
      this.#running.delete(call);
    }
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) throw this.#closed();
  }

  #closed(): OttlaError {
    return new OttlaError("CLOSED", `${this.#path} is closed`);
  }
}

interface IteratorSource {
  readonly path: string;
  readonly values: ValueFile;
  readonly onClose: () => void;
}

class LevelEntryIterator implements EntryIterator {
  readonly #abort = new AbortController();
  readonly #iterator: LevelIterator;
  readonly #source: IteratorSource;
  /** Entries read from LevelDB. Those from index `#from` on are not returned yet. */
  #ahead: readonly [Uint8Array, Uint8Array][] = [];
  #from = 0;
  #askCount = READ_AHEAD_COUNT_MIN;
  /** The first key and the size of the last chunk read, which LevelDB's iterator still holds. */
  #heldKey: Uint8Array | undefined;
  #heldBytes = 0;
  #hasEnded = false;
  /** LevelDB reports a block that it could not read only when the iterator ends. */
  #mayHaveSkipped = false;
  #running: Promise<unknown> = Promise.resolve();
  #closing: Promise<void> | undefined;

  constructor(level: LevelDatabase, range: KeyRange, source: IteratorSource) {
    this.#iterator = iterate(level, range, this.#abort.signal);
    this.#source = source;
  }

  async next(limit: number, maxBytes: number, options?: NextOptions): Promise<readonly Entry[]> {
    if (this.#closing !== undefined) {
      throw new OttlaError("CLOSED", `an iterator of ${this.#source.path} is closed`);
    }
    // Calls run one at a time, because LevelDB's iterator is busy until it has replied.
    const call = this.#running.then(() => this.#next(limit, maxBytes, options));
    this.#running = call.catch(() => undefined);
    return await call;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** In place of `next`: the first entries as they are stored, if they begin with a pointer. */
  async indexable(): Promise<readonly StoredEntry[]> {
    await this.#readAhead(1);
    const [first] = this.#ahead;
    if (first === undefined || !isPointer(first[1])) return [];
    this.#askCount = INDEX_ENTRIES_COUNT;
    await this.#readAhead(INDEX_ENTRIES_COUNT);
    return indexable([first, ...this.#ahead]);
  }

  async #next(
    limit: number,
    maxBytes: number,
    options: NextOptions = {},
  ): Promise<readonly Entry[]> {
    const out: Entry[] = [];
    let hasPointer = false;
    let bytes = 0;
    while (out.length < limit && bytes < maxBytes) {
      if (this.#from === this.#ahead.length) {
        if ((await this.#readAhead(limit - out.length)) === 0) break;
        continue;
      }
      const [key, held] = this.#ahead[this.#from] as [Uint8Array, Uint8Array];
      const isOmitted =
        options.omitsLarge && isPointer(held) && pointedBytes(held) >= EXTERNAL_VALUE_BYTES;
      const stored = isOmitted ? EMPTY_BYTES : held;
      if (isPointer(stored)) {
        const size = pointedBytes(stored);
        // A value that exceeds the limit is left for the next call, which may never come.
        if (bytes + size > maxBytes && (options.mayStop || out.length > 0)) break;
        hasPointer = true;
        bytes += key.length + size;
      } else bytes += key.length + stored.length;
      this.#from++;
      out.push({ key: plainBytes(key), value: plainBytes(stored) });
    }
    if (!hasPointer) return out;
    try {
      return await this.#source.values.read(out, options);
    } catch (thrown) {
      throw levelError(thrown, `cannot read ${this.#source.path}`);
    }
  }

  async #readAhead(count: number): Promise<number> {
    const asked = Math.min(count, this.#askCount);
    try {
      this.#ahead = await this.#iterator.nextv(asked);
    } catch (thrown) {
      this.#mayHaveSkipped = false;
      throw levelError(thrown, `cannot read ${this.#source.path}`);
    }
    this.#from = 0;
    this.#askCount = Math.min(4 * this.#askCount, READ_AHEAD_COUNT_MAX);
    if (this.#ahead.length > 0) {
      this.#heldKey = this.#ahead[0]?.[0];
      this.#heldBytes = this.#ahead.reduce(
        (sum, [key, { length }]) => sum + key.length + length,
        0,
      );
      this.#hasEnded = this.#ahead.length < asked && this.#heldBytes <= ITERATOR_BYTES;
    }
    this.#mayHaveSkipped = this.#ahead.length > 0 && !this.#hasEnded;
    return this.#ahead.length;
  }

  async #close(): Promise<void> {
    await this.#running;
    this.#ahead = [];
    this.#from = 0;
    try {
      if (this.#mayHaveSkipped || this.#heldBytes >= HELD_BYTES) await this.#end();
    } finally {
      await this.#iterator.close().finally(this.#source.onClose);
    }
  }

  /**
   * Ends the iterator with a read after an abort, which loads nothing and returns LevelDB's status.
   * Only the library's protected method reads after an abort.
   *
   * The read also releases the iterator's copy of its last chunk. That would otherwise stay until V8
   * collects the wrapper, which happens late, because V8 sees a few bytes where there may be a
   * megabyte. An exhausted iterator reads only after a seek, so this seeks to its last position.
   */
  async #end(): Promise<void> {
    try {
      if (this.#hasEnded && this.#heldKey !== undefined) this.#iterator.seek(this.#heldKey);
      this.#abort.abort();
      await (this.#iterator as LevelIterator & ProtectedIterator)._nextv(1);
    } catch (thrown) {
      const isAbort = (thrown as { readonly code?: unknown }).code === "LEVEL_ABORTED";
      if (this.#mayHaveSkipped && !isAbort) {
        throw levelError(thrown, `cannot read ${this.#source.path}`);
      }
    }
  }
}

function iterate(level: LevelDatabase, { gte, lt, reverse, limit }: KeyRange, signal: AbortSignal) {
  return level.iterator<Uint8Array, Uint8Array>({
    ...(gte === undefined ? {} : { gte }),
    ...(lt === undefined ? {} : { lt }),
    reverse: reverse ?? false,
    limit: limit ?? -1,
    fillCache: false,
    highWaterMarkBytes: ITERATOR_BYTES,
    signal,
  });
}

function valueBytes(operations: readonly WriteOperation[]): number {
  return operations.reduce((sum, each) => sum + (each.type === "put" ? each.value.length : 0), 0);
}

/**
 * The library copies each operation of an array, and any options that do not name the encodings.
 * The copies cost the event loop more than the rest of the call. A chained batch copies only the
 * bytes, but keeps them until V8 collects its wrapper, so it is not used if the average value is large.
 */
async function writeTo(
  level: LevelDatabase,
  operations: readonly WriteOperation[],
  sync: boolean,
): Promise<void> {
  const [first] = operations;
  if (operations.length === 1 && first?.type === "put") {
    const options = { sync, keyEncoding: "view", valueEncoding: "view" };
    return level.put(first.key, first.value, options);
  }
  if (valueBytes(operations) >= operations.length * CHAINED_VALUE_BYTES) {
    return level.batch(operations.map(levelOperation), { sync });
  }
  const batch = level.batch();
  for (const operation of operations) {
    if (operation.type === "put") batch.put(operation.key, operation.value);
    else batch.del(operation.key);
  }
  return batch.write({ sync });
}

function levelOperation(operation: WriteOperation) {
  return operation.type === "put" ? operation : { type: "del" as const, key: operation.key };
}

/**
 * The initial and the largest number of entries per call. LevelDB reserves space for that many and
 * keeps it for as long as the iterator exists.
 */
const READ_AHEAD_COUNT_MIN = 32;
const READ_AHEAD_COUNT_MAX = 1_000;
/** A closed iterator is made to release its last chunk if the chunk is at least this large. */
const HELD_BYTES = 4_096;
