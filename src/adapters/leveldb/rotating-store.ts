/**
 * LevelDB appends to its manifest and to `LOG` with every table, and starts new ones only when it
 * opens. This store reopens its database between two writes once those files have grown enough.
 */
import { stat } from "node:fs/promises";
import { OttlaError } from "../../core/model/errors.ts";
import type {
  EntryIterator,
  KeyRange,
  KeyValueStore,
  StoreIndex,
  WriteOperation,
} from "../../ports/key-value-store.ts";
import { manifestName } from "./level-manifest.ts";

/** About 500 write buffers. */
const GROWTH_BYTES = 256 * 1024;
/** The files are measured each time that LevelDB has taken this much. */
const MEASURE_AFTER_BYTES = 512 * 1024;
/** An open iterator may be waiting for a call that is held back, so the wait for it must end. */
const READERS_TIMEOUT_MS = 100;

/** One opening of a database. */
export interface Opening extends Required<KeyValueStore> {
  /** What LevelDB has taken, without the values in the value file. */
  readonly writtenBytes: number;
  /** Waits for the calls so far. False if a write has failed, or an iterator outlasts the timeout. */
  whenUnused(timeoutMs: number): Promise<boolean>;
}

export class RotatingStore implements KeyValueStore {
  readonly #path: string;
  readonly #reopen: () => Promise<Opening>;
  readonly #growthBytes: number;
  #store: Opening;
  #measureAtBytes = MEASURE_AFTER_BYTES;
  /** Set by the first measurement, because the manifest of a large database starts large. */
  #limitBytes: number | undefined;
  #isDue = false;
  /** The calls that wait for a rotation, in order. Undefined unless one is in progress. */
  #held: (() => void)[] | undefined;
  /** Why the database could not be reopened. */
  #failure: unknown;
  #closing: Promise<void> | undefined;

  constructor(
    path: string,
    store: Opening,
    reopen: () => Promise<Opening>,
    growthBytes: number = GROWTH_BYTES,
  ) {
    this.#growthBytes = growthBytes;
    this.#path = path;
    this.#store = store;
    this.#reopen = reopen;
  }

  get hasLostWrites(): boolean {
    return this.#store.hasLostWrites;
  }

  get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#call(() => this.#store.get(key));
  }

  getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    return this.#call(() => this.#store.getMany(keys));
  }

  index(gte: Uint8Array): Promise<StoreIndex | undefined> {
    return this.#call(() => this.#store.index(gte));
  }

  iterate(range: KeyRange): EntryIterator {
    if (this.#held === undefined && this.#failure === undefined) return this.#store.iterate(range);
    const begun = this.#call(async () => this.#store.iterate(range));
    // `next` reports the error.
    const settled = begun.catch(() => undefined);
    return {
      next: async (...call) => (await begun).next(...call),
      close: async () => (await settled)?.close(),
    };
  }

  /** Only a write starts a rotation, because callers know how to recover from a failed write. */
  write(operations: readonly WriteOperation[], options: { readonly sync: boolean }): Promise<void> {
    if (this.#held === undefined && this.#closing === undefined) {
      if (this.#isDue) void this.#rotate();
      else if (this.#store.writtenBytes >= this.#measureAtBytes) void this.#measure();
    }
    return this.#call(() => this.#store.write(operations, options));
  }

  close(): Promise<void> {
    this.#closing ??= this.#inTurn(() => this.#store.close());
    return this.#closing;
  }

  #call<Result>(call: () => Promise<Result>): Promise<Result> {
    if (this.#closing !== undefined) {
      return Promise.reject(new OttlaError("CLOSED", `${this.#path} is closed`));
    }
    return this.#inTurn(() =>
      this.#failure === undefined ? call() : Promise.reject(this.#failure),
    );
  }

  #inTurn<Result>(call: () => Promise<Result>): Promise<Result> {
    const held = this.#held;
    return held === undefined ? call() : new Promise((resolve) => held.push(() => resolve(call())));
  }

  async #measure(): Promise<void> {
    this.#measureAtBytes = Number.POSITIVE_INFINITY;
    const bytes = await historyBytes(this.#path);
    this.#limitBytes ??= bytes + this.#growthBytes;
    this.#isDue = bytes >= this.#limitBytes;
    // If readers prevent this rotation, the next attempt is not at once.
    if (this.#isDue) this.#limitBytes = bytes + this.#growthBytes / 8;
    this.#measureAtBytes = this.#store.writtenBytes + MEASURE_AFTER_BYTES;
  }

  async #rotate(): Promise<void> {
    const held: (() => void)[] = [];
    this.#held = held;
    this.#isDue = false;
    try {
      if (!(await this.#store.whenUnused(READERS_TIMEOUT_MS))) return;
      await this.#store.close();
      this.#store = await this.#reopen();
      this.#measureAtBytes = MEASURE_AFTER_BYTES;
      this.#limitBytes = undefined;
    } catch (error) {
      this.#failure = error;
    } finally {
      this.#held = undefined;
      for (const call of held) call();
    }
  }
}

/** A file that cannot be measured counts as empty. On Windows, there may be no `LOG`. */
async function historyBytes(path: string): Promise<number> {
  const sizeOf = async (name: string): Promise<number> => (await stat(`${path}/${name}`)).size;
  const manifestBytes = await manifestName(path)
    .then(sizeOf)
    .catch(() => 0);
  return manifestBytes + (await sizeOf("LOG").catch(() => 0));
}
