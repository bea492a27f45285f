/** A consumer with a manual assignment, whose batches are awaited with a timeout. */
import type { Caller } from "../broker/caller.ts";
import type {
  Assignment,
  Consumer,
  IsolationLevel,
  MessageBatch,
  RawRecord,
} from "../client/index.ts";
import type { Timers } from "../ports/clock.ts";
import type { Gateway } from "./gateway.ts";

export type RawBatch = MessageBatch<Buffer | null, Buffer | null>;

export interface SourceOptions {
  readonly caller: Caller;
  readonly isolation: IsolationLevel;
  /** Makes `next` reject with ABORTED. */
  readonly signal: AbortSignal;
}

/** Small, because a broker serves many readers and most want only a page. */
export const FETCH_SIZES = {
  prefetchBytes: 2 * 1024 * 1024,
  fetchMaxBytes: 512 * 1024,
  maxPartitionFetchBytes: 128 * 1024,
};
export const BATCH_LIMITS = { maxMessages: 1_000, maxBytes: 256 * 1024 };

export class BatchSource {
  readonly consumer: Consumer;
  readonly #timers: Timers;
  readonly #signal: AbortSignal;
  #iteration = new AbortController();
  #batches: AsyncIterator<RawBatch> | undefined;
  #waiting = false;
  #arrived: { readonly batch: RawBatch } | { readonly error: unknown } | undefined;
  #wake: () => void = () => {};

  constructor(gateway: Gateway, { caller, isolation, signal }: SourceOptions) {
    this.#timers = gateway.ports.timers;
    this.#signal = signal;
    this.consumer = gateway.newConsumer(caller, {
      ...FETCH_SIZES,
      isolationLevel: isolation,
      autoOffsetReset: "earliest",
    });
    signal.addEventListener("abort", this.#stop, { once: true });
  }

  /** Replaces the assignment. Batches of the previous one are dropped. */
  assign(assignments: readonly Assignment[]): void {
    this.#stop();
    this.#iteration = new AbortController();
    if (this.#signal.aborted) this.#stop();
    this.#waiting = false;
    this.#arrived = undefined;
    // The iteration reports the errors of the assignment.
    void this.consumer.assign(assignments);
    this.#batches = this.consumer.batches({ ...BATCH_LIMITS, signal: this.#iteration.signal });
  }

  /**
   * Returns undefined if no batch arrives within `waitMs`. The consumer's positions then lie
   * directly behind what was returned before.
   */
  async next(waitMs: number): Promise<RawBatch | undefined> {
    if (this.#arrived === undefined) {
      this.#request();
      await new Promise<void>((resolve) => {
        const timer = this.#timers.after(waitMs, resolve);
        this.#wake = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    const arrived = this.#arrived;
    this.#arrived = undefined;
    if (arrived !== undefined && "error" in arrived) throw arrived.error;
    return arrived?.batch;
  }

  async close(): Promise<void> {
    this.#signal.removeEventListener("abort", this.#stop);
    this.#stop();
    await this.consumer.close({ timeoutMs: 0 });
  }

  readonly #stop = (): void => this.#iteration.abort();

  #request(): void {
    const batches = this.#batches;
    if (this.#waiting || batches === undefined) return;
    this.#waiting = true;
    const settle = (arrived: { batch: RawBatch } | { error: unknown } | undefined): void => {
      if (batches !== this.#batches) return;
      this.#waiting = false;
      this.#arrived = arrived;
      this.#wake();
    };
    batches.next().then(
      (result) => settle(result.done ? undefined : { batch: result.value }),
      (error: unknown) => settle({ error }),
    );
  }
}

/** Roughly the memory that a record takes. */
export function bytesOf({ headers, key, value }: RawRecord): number {
  let bytes = 100 + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += 50 + header.key.length + (header.value?.length ?? 0);
  return bytes;
}
