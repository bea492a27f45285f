/**
 * The segment databases of one broker. They are opened on first use and closed when idle, and their
 * write buffers share one budget. A database is never closed while in use, nor used once closing
 * has begun, because the native store could crash the process.
 */
import { assert } from "../../../core/base/assert.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { Clock } from "../../../ports/clock.ts";
import type { KeyValueStore, KeyValueStores } from "../../../ports/key-value-store.ts";
import type { Logger } from "../../../ports/logger.ts";
import { Semaphore } from "../../scheduling/semaphore.ts";
import type { PendingOperations } from "../pending-operations.ts";

/**
 * The budget for all write buffers. Each database may hold two: the current one and one being
 * flushed.
 */
const WRITE_BUFFERS_BYTES = 128 * 1024 * 1024;
const WRITE_BUFFER_BYTES_MAX = 4 * 1024 * 1024;
const WRITE_BUFFER_BYTES_MIN = 256 * 1024;
/** At this limit, the least recently used database is closed before another is opened. */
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
   * A large write. Its batches bypass the write buffer, so the database costs little memory and may
   * stay open beyond `OPEN_STORES_COUNT`.
   */
  readonly isBulk?: boolean;
  /**
   * Called just before opening; returns true if the segment has left the log. LevelDB would create
   * the missing directory, which would then look like a segment.
   */
  readonly isGone?: () => boolean;
}

interface PooledStore {
  readonly opening: Promise<KeyValueStore>;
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
  readonly #openings = new Semaphore(OPENING_AT_ONCE_COUNT);
  /** How many of `#stores` have not begun to open. */
  #waitingCount = 0;

  constructor(ports: StorePoolPorts, pending: PendingOperations) {
    this.#ports = ports;
    this.#pending = pending;
  }

  get openCount(): number {
    return this.#stores.size - this.#waitingCount;
  }

  /** Whether the database is open or about to be. */
  has(path: string): boolean {
    const pooled = this.#stores.get(path);
    return pooled !== undefined && pooled.closing === undefined;
  }

  /**
   * Runs `work` with the database at `path`, which stays open until it settles. Rejects with CLOSED
   * if the segment is gone. Long work calls `progressed`, or it looks like a stuck disk.
   */
  async use<Result>(
    path: string,
    use: StoreUse,
    work: (store: KeyValueStore, progressed: () => void) => Promise<Result>,
  ): Promise<Result> {
    let pooled = this.#stores.get(path);
    for (;;) {
      const busy = this.#gates.get(path) ?? pooled?.closing;
      if (busy === undefined) break;
      await busy;
      pooled = this.#stores.get(path);
    }
    if (use.isGone?.() === true) throw new OttlaError("CLOSED", `${path} is gone`);
    if (pooled === undefined) pooled = this.#open(path, use);
    pooled.usersCount++;
    pooled.active = use.active;
    try {
      const store = await pooled.opening;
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
    }
  }

  /** Closes the database if it is open, once its users are done. Never rejects. */
  async close(path: string): Promise<void> {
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

  /** Closes the databases that have not been used recently. */
  async closeIdle(): Promise<void> {
    const nowMs = this.#ports.clock.monotonicMs();
    const closing: Promise<void>[] = [];
    for (const [path, pooled] of this.#stores) {
      if (pooled.usersCount > 0 || pooled.closing !== undefined) continue;
      const idleMs = pooled.active ? IDLE_ACTIVE_MS : IDLE_SEALED_MS;
      if (nowMs - pooled.lastUsedMs >= idleMs) closing.push(this.close(path));
    }
    await Promise.all(closing);
  }

  async closeAll(): Promise<void> {
    await Promise.all([...this.#stores.keys()].map((path) => this.close(path)));
  }

  #open(path: string, use: StoreUse): PooledStore {
    const share = Math.floor(WRITE_BUFFERS_BYTES / (this.#stores.size + 1));
    const writeBufferBytes = use.active
      ? Math.min(WRITE_BUFFER_BYTES_MAX, Math.max(WRITE_BUFFER_BYTES_MIN, share))
      : WRITE_BUFFER_BYTES_MIN;
    this.#waitingCount++;
    const opening = this.#openings.run(() => {
      this.#waitingCount--;
      this.#enforceOpenLimit(use);
      return this.#pending.watch(
        this.#ports.stores.open(path, {
          writeBufferBytes,
          createIfMissing: use.create,
          appendOnly: true,
        }),
      );
    });
    const pooled: PooledStore = {
      opening,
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

  #enforceOpenLimit({ isBulk = false }: StoreUse): void {
    const extraCount = isBulk ? (this.#ports.stores.extraOpenCount ?? 0) : 0;
    if (this.openCount < OPEN_STORES_COUNT + extraCount) return;
    for (const [path, pooled] of this.#stores) {
      if (pooled.usersCount > 0 || pooled.closing !== undefined) continue;
      pooled.closing = this.#finish(path, pooled);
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
      if (this.#stores.get(path) === pooled) this.#stores.delete(path);
    }
  }
}
