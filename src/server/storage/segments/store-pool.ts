/**
 * The segment databases of one broker. They are opened on first use and closed when idle, and their
 * write buffers share one budget. A database is never closed while in use, nor used once closing
 * has begun, because the native store could crash the process.
 *
 * A closed database is written, and its newest entries are read, through an appender. Thousands of
 * partitions would otherwise close each other's databases all the time.
 */
import { assert } from "../../../core/base/assert.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { Clock } from "../../../ports/clock.ts";
import type {
  KeyValueStore,
  KeyValueStores,
  MergedTables,
  StoreAppender,
  StoreIndex,
  WriteOperation,
} from "../../../ports/key-value-store.ts";
import type { Logger } from "../../../ports/logger.ts";
import { Semaphore } from "../../concurrency/semaphore.ts";
import type { PendingOperations } from "../pending-operations.ts";

/**
 * The budget for all write buffers. Each database may hold two: the current one and one being
 * flushed.
 */
const WRITE_BUFFERS_BYTES = 128 * 1024 * 1024;
const WRITE_BUFFER_BYTES_MAX = 4 * 1024 * 1024;
const WRITE_BUFFER_BYTES_MIN = 256 * 1024;
/** Above this limit, the least recently used database is closed. */
const OPEN_STORES_COUNT = 1_000;
/**
 * Only an unused database can be closed, so unlimited opening would exceed `OPEN_STORES_COUNT` and
 * the limit on open files. It would also fill the thread pool's queue, which the metadata log shares.
 */
const OPENING_AT_ONCE_COUNT = 16;
const IDLE_ACTIVE_MS = 60_000;
const IDLE_SEALED_MS = 10_000;

export interface StoreUse {
  /** The segment is appended to; a sealed one needs no write buffer and is closed earlier. */
  readonly active: boolean;
  /** If false, a missing database is an error. A reader must never create an empty one. */
  readonly create: boolean;
  /**
   * Called just before opening; returns true if the segment has left the log. LevelDB would create
   * the missing directory, which would then look like a segment.
   */
  readonly isGone?: () => boolean;
}

interface PooledStore {
  readonly opening: Promise<KeyValueStore | StoreAppender>;
  /** Set if the database may be closed. */
  appender: Pick<StoreAppender, "isFull"> | undefined;
  usersCount: number;
  lastUsedMs: number;
  active: boolean;
  /** Set once closing has begun. */
  closing: Promise<void> | undefined;
  onUnused: () => void;
}

export interface StorePoolPorts {
  readonly stores: KeyValueStores;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class StorePool {
  readonly #ports: StorePoolPorts;
  readonly #pending: PendingOperations;
  /** In order of last use. */
  readonly #stores = new Map<string, PooledStore>();
  /** Paths that may not be used until their promise settles. */
  readonly #gates = new Map<string, Promise<void>>();
  /** Paths whose tables are being merged. Both using and closing wait for that. */
  readonly #merges = new Map<string, Promise<unknown>>();
  readonly #openings = new Semaphore(OPENING_AT_ONCE_COUNT);
  /** How many of `#stores` are appenders, or have not begun to open. */
  #unopenedCount = 0;
  /** How many databases are closing to make space. */
  #evictingCount = 0;

  constructor(ports: StorePoolPorts, pending: PendingOperations) {
    this.#ports = ports;
    this.#pending = pending;
  }

  get openCount(): number {
    return this.#stores.size - this.#unopenedCount;
  }

  /**
   * Runs `work` with the database at `path`, which stays open until it settles. Rejects with CLOSED
   * if the segment is gone. Long work calls `progressed`, or it looks like a stuck disk.
   */
  use<Result>(
    path: string,
    use: StoreUse,
    work: (store: KeyValueStore, progressed: () => void) => Promise<Result>,
  ): Promise<Result> {
    return this.#use(path, use, false, work);
  }

  /** Writes to an active segment. */
  append(
    path: string,
    operations: readonly WriteOperation[],
    { sync, create }: { readonly sync: boolean; readonly create: boolean },
  ): Promise<void> {
    return this.#use(path, { active: true, create }, true, (store) =>
      store.write(operations, { sync }),
    );
  }

  /** See `StoreAppender`. Undefined while the database is open, because it can then be read. */
  async closedIndex(path: string, use: StoreUse, gte: Uint8Array): Promise<StoreIndex | undefined> {
    const pooled = this.#stores.get(path);
    if (pooled !== undefined && pooled.appender === undefined) return undefined;
    return await this.#use(path, use, true, async (store) => store.index?.(gte));
  }

  async #use<Store extends StoreAppender, Result>(
    path: string,
    use: StoreUse,
    mayAppend: boolean,
    work: (store: Store, progressed: () => void) => Promise<Result>,
  ): Promise<Result> {
    let pooled = this.#stores.get(path);
    for (;;) {
      if (pooled?.appender !== undefined && (!mayAppend || pooled.appender.isFull === true)) {
        pooled.closing ??= this.#finish(path, pooled);
      }
      const busy = this.#gates.get(path) ?? this.#merges.get(path) ?? pooled?.closing;
      if (busy === undefined) break;
      await busy;
      pooled = this.#stores.get(path);
    }
    if (use.isGone?.() === true) throw new OttlaError("CLOSED", `${path} is gone`);
    if (pooled === undefined) pooled = this.#open(path, use, mayAppend);
    pooled.usersCount++;
    pooled.active = use.active;
    try {
      const store = (await pooled.opening) as Store;
      try {
        return await this.#pending.watchSteps((progressed) => work(store, progressed));
      } catch (error) {
        // Whichever operation failed, this handle must not be written to again. After a failed
        // write LevelDB accepts later writes, even synced ones, and loses them on reopening.
        if (toOttlaError(error).code !== "CORRUPT_MESSAGE") {
          pooled.closing ??= this.#finish(path, pooled);
        }
        throw error;
      }
    } finally {
      pooled.usersCount--;
      pooled.lastUsedMs = this.#ports.clock.monotonicMs();
      if (this.#stores.get(path) === pooled && pooled.closing === undefined) {
        this.#stores.delete(path);
        this.#stores.set(path, pooled);
      }
      if (pooled.usersCount === 0) pooled.onUnused();
      // Databases that were all in use may have exceeded the limit.
      this.#enforceOpenLimit();
    }
  }

  /** Closes the database if it is open, once its users are done. Never rejects. */
  async close(path: string): Promise<void> {
    const merge = this.#merges.get(path);
    if (merge !== undefined) await merge;
    const pooled = this.#stores.get(path);
    if (pooled === undefined) return;
    pooled.closing ??= this.#finish(path, pooled);
    await pooled.closing;
  }

  /** Runs `work` while the databases at `paths` are closed. Their users wait until it ends. */
  async withClosed(paths: readonly string[], work: () => Promise<void>): Promise<void> {
    let open = (): void => undefined;
    const gate = new Promise<void>((resolve) => {
      open = resolve;
    });
    for (const path of paths) {
      assert(!this.#gates.has(path), `${path} is held closed by one caller at a time`);
      this.#gates.set(path, gate);
    }
    try {
      await Promise.all(paths.map((path) => this.close(path)));
      await work();
    } finally {
      for (const path of paths) this.#gates.delete(path);
      open();
    }
  }

  /** Closes the database for one step of merging. Undefined if the segment is leaving its log. */
  async mergeTables(path: string, isGone: () => boolean): Promise<MergedTables | undefined> {
    assert(!this.#merges.has(path), `${path} is merged by one caller at a time`);
    if (isGone() || this.#gates.has(path)) return undefined;
    const merge = this.close(path)
      .then(() => (isGone() ? undefined : this.#ports.stores.mergeTables?.(path)))
      .finally(() => this.#merges.delete(path));
    this.#merges.set(
      path,
      merge.catch(() => undefined),
    );
    return await merge;
  }

  /** Closes the databases that have not been used recently. An active segment keeps its appender. */
  async closeIdle(): Promise<void> {
    const nowMs = this.#ports.clock.monotonicMs();
    const closing: Promise<void>[] = [];
    for (const [path, pooled] of this.#stores) {
      if (pooled.usersCount > 0 || pooled.closing !== undefined) continue;
      if (pooled.active && pooled.appender !== undefined) continue;
      const idleMs = pooled.active ? IDLE_ACTIVE_MS : IDLE_SEALED_MS;
      if (nowMs - pooled.lastUsedMs >= idleMs) closing.push(this.close(path));
    }
    await Promise.all(closing);
  }

  async closeAll(): Promise<void> {
    await Promise.all([...this.#stores.keys()].map((path) => this.close(path)));
  }

  #open(path: string, use: StoreUse, mayAppend: boolean): PooledStore {
    const share = Math.floor(WRITE_BUFFERS_BYTES / (this.openCount + 1));
    const writeBufferBytes = use.active
      ? Math.min(WRITE_BUFFER_BYTES_MAX, Math.max(WRITE_BUFFER_BYTES_MIN, share))
      : WRITE_BUFFER_BYTES_MIN;
    const { stores } = this.#ports;
    const openStore = (): Promise<KeyValueStore> => {
      this.#unopenedCount--;
      this.#enforceOpenLimit();
      return stores.open(path, { writeBufferBytes, createIfMissing: use.create, appendOnly: true });
    };
    const openAppender = async (): Promise<StoreAppender> => {
      const appender = await stores.openAppender?.(path, { createIfMissing: use.create });
      pooled.appender = appender;
      return appender ?? openStore();
    };
    this.#unopenedCount++;
    const opening = this.#openings.run(() =>
      this.#pending.watch<StoreAppender>(mayAppend ? openAppender() : openStore()),
    );
    const pooled: PooledStore = {
      opening,
      appender: mayAppend ? {} : undefined,
      usersCount: 0,
      lastUsedMs: this.#ports.clock.monotonicMs(),
      active: use.active,
      closing: undefined,
      onUnused: () => undefined,
    };
    this.#stores.set(path, pooled);
    opening.catch(() => {
      if (this.#stores.get(path) === pooled) this.#stores.delete(path);
    });
    return pooled;
  }

  get #freeCount(): number {
    const mostCount = this.#ports.stores.openCountMax ?? OPEN_STORES_COUNT;
    return mostCount - this.openCount + this.#evictingCount;
  }

  #enforceOpenLimit(): void {
    if (this.#freeCount >= 0) return;
    for (const [path, pooled] of this.#stores) {
      if (pooled.usersCount > 0 || pooled.closing !== undefined || pooled.appender) continue;
      this.#evictingCount++;
      pooled.closing = this.#finish(path, pooled).finally(() => this.#evictingCount--);
      return;
    }
  }

  async #finish(path: string, pooled: PooledStore): Promise<void> {
    if (pooled.usersCount > 0) {
      await new Promise<void>((resolve) => {
        pooled.onUnused = resolve;
      });
    }
    try {
      const store = await pooled.opening;
      await this.#pending.watch(store.close());
    } catch (error) {
      // A failed store may also fail to close. Reopening it shows whether it is usable.
      this.#ports.logger.warn("a database could not be closed", { path, error: String(error) });
    } finally {
      if (pooled.appender !== undefined) this.#unopenedCount--;
      if (this.#stores.get(path) === pooled) this.#stores.delete(path);
    }
  }
}
