/**
 * LevelDB keeps what was written in memory until its write buffer is full: megabytes for each database
 * that was busy and is no more. Those are written to a table early. To close the database would free
 * them too, but its next write would wait for it to be opened.
 */

const IDLE_MS = 2_000;
/** Less is not worth a table of its own. */
const BYTES_MIN = 1024 * 1024;

/** LevelDB has one thread for tables, and whoever waits for it holds one of those that sync writes. */
let lastInTurn: Promise<void> = Promise.resolve();

export class IdleWriteBuffer {
  readonly #empty: () => Promise<void>;
  /** Since it was last emptied from here; LevelDB may have done so itself meanwhile. */
  #bytes = 0;
  #timer: NodeJS.Timeout | undefined;

  /** `empty` makes a table of the buffer, and never rejects. */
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
    lastInTurn = lastInTurn.then(this.#empty);
  }
}
