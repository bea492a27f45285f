/**
 * LevelDB keeps writes in memory until its write buffer is full, which wastes megabytes for each
 * database that has gone idle. After this much idle time the buffer is flushed to a table. Closing
 * the database would free it too, but the next write would have to wait for it to reopen.
 */

const IDLE_MS = 2_000;
/** A smaller buffer is not worth a table of its own. */
const BYTES_MIN = 1024 * 1024;

/**
 * Flushes run one at a time. LevelDB has one thread for tables, and each waiting flush blocks a
 * pool thread that synced writes need.
 */
let lastFlush: Promise<void> = Promise.resolve();

export class IdleWriteBuffer {
  readonly #empty: () => Promise<void>;
  /** Bytes written since the last flush from here. LevelDB may have flushed by itself since. */
  #bytes = 0;
  #timer: NodeJS.Timeout | undefined;

  /** `empty` flushes the buffer to a table and never rejects. */
  constructor(empty: () => Promise<void>) {
    this.#empty = empty;
  }

  noteWritten(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes < BYTES_MIN) return;
    if (this.#timer === undefined) this.#timer = setTimeout(() => this.#onIdle(), IDLE_MS).unref();
    else this.#timer.refresh();
  }

  #onIdle(): void {
    this.#timer = undefined;
    this.#bytes = 0;
    lastFlush = lastFlush.then(this.#empty);
  }
}
