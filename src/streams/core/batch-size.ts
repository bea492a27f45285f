/**
 * Decides where a batch ends. A commit waits for the batch, so a task with async steps takes only a
 * few rounds of calls. A round has at most `concurrency` calls, and one for each key.
 */
import { text } from "../../core/base/bytes.ts";

const MAX_RECORDS = 1_000;
const MAX_BYTES = 4 << 20;
const MAX_ROUNDS = 16;
const TARGET_MS = 500;

interface Sized {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
}

export class BatchSize {
  readonly #concurrency: number;
  #rounds = 1;

  /** `concurrency` is Infinity for a task without async steps. */
  constructor(concurrency: number) {
    this.#concurrency = concurrency;
  }

  /** Returns a function that says whether the next record still fits. The first always does. */
  open(): (record: Sized) => boolean {
    let records = Math.min(MAX_RECORDS, this.#rounds * this.#concurrency);
    let bytes = 0;
    const calls = new Map<string, number>();
    return ({ key, value }) => {
      if (records-- === 0 || bytes >= MAX_BYTES) return false;
      bytes += value?.length ?? 0;
      if (key === null || this.#concurrency === Infinity) return true;
      const id = text(key);
      const count = (calls.get(id) ?? 0) + 1;
      calls.set(id, count);
      return count <= this.#rounds;
    };
  }

  finished(elapsedMs: number): void {
    const fitting = Math.floor((this.#rounds * TARGET_MS) / Math.max(1, elapsedMs));
    this.#rounds = Math.max(1, Math.min(fitting, 2 * this.#rounds, MAX_ROUNDS));
  }
}
