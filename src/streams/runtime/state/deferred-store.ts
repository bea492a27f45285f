/**
 * Delays the local writes of committed rows, so that a row which changes in many commits is written once.
 * The changelog has them, so a crash only makes the next restoration longer. A scan cannot see them, so it
 * writes them first, and a store that is being scanned defers nothing.
 */
import type { Timer, Timers } from "../../../ports/clock.ts";
import type { Entry } from "../../../ports/key-value-store.ts";
import type { Binary } from "../../core/rows.ts";
import type { ScanRange, StateChange } from "../../plan.ts";
import { binaryOf } from "../../processor/formats.ts";
import type { Checkpoint } from "../core/checkpoint.ts";
import type { LocalStore } from "./local-store.ts";

export const DEFER_MS = 3_000;
const DEFERRED_BYTES = 8 << 20;
/** The heap that a row takes besides its key and value. */
const ROW_BYTES = 300;

export class DeferredStore {
  readonly #local: Pick<LocalStore, "getMany" | "scan" | "write">;
  readonly #timers: Pick<Timers, "after">;
  #rows = new Map<Binary, StateChange>();
  #bytes = 0;
  #checkpoint: Checkpoint | undefined;
  #timer: Timer | undefined;
  #writing: Promise<unknown> = Promise.resolve();
  /** The last write of deferred rows, which reads must wait for. */
  #flushing: Promise<unknown> | undefined;
  #wasScanned = false;

  constructor(
    local: Pick<LocalStore, "getMany" | "scan" | "write">,
    timers: Pick<Timers, "after">,
  ) {
    this.#local = local;
    this.#timers = timers;
  }

  /** Takes the rows of one commit. Reads see them once the promise has resolved. */
  add(rows: readonly StateChange[], checkpoint: Checkpoint): Promise<unknown> {
    const wasScanned = this.#wasScanned;
    this.#wasScanned = false;
    if (wasScanned && this.#checkpoint === undefined) return this.#write(rows, checkpoint);
    for (const row of rows) {
      this.#bytes += sizeOf(row) - sizeOf(this.#rows.get(row.id));
      this.#rows.set(row.id, row);
    }
    this.#checkpoint = checkpoint;
    if (this.#bytes >= DEFERRED_BYTES) return this.flush();
    this.#timer ??= this.#timers.after(DEFER_MS, () => void this.flush());
    return this.#writing;
  }

  /** It never rejects, because the local store reports its own failure and then fails every read. */
  flush(): Promise<unknown> {
    if (this.#checkpoint === undefined) return this.#writing;
    this.#flushing = this.#write([...this.#rows.values()], this.#checkpoint);
    this.#timer?.cancel();
    this.#timer = this.#checkpoint = undefined;
    this.#rows = new Map();
    this.#bytes = 0;
    return this.#flushing;
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const deferred = this.#rows.size === 0 ? [] : keys.map((key) => this.#rows.get(binaryOf(key)));
    await this.#flushing;
    const values = await this.#local.getMany(keys);
    for (const [at, row] of deferred.entries()) if (row) values[at] = row.value ?? undefined;
    return values;
  }

  async scan(range: ScanRange): Promise<Entry[]> {
    this.#wasScanned = true;
    void this.flush();
    await this.#flushing;
    return await this.#local.scan(range);
  }

  #write(rows: readonly StateChange[], checkpoint: Checkpoint): Promise<unknown> {
    const written = this.#writing.then(() => this.#local.write(rows, checkpoint));
    this.#writing = written.catch(() => undefined);
    return this.#writing;
  }
}

function sizeOf(row: StateChange | undefined): number {
  return row === undefined ? 0 : ROW_BYTES + row.key.length + (row.value?.length ?? 0);
}
