/** A consumer with a manual assignment, whose batches are awaited with a timeout. */
import type { Assignment, Consumer, MessageBatch } from "../../../../client/index.ts";
import type { Timers } from "../../../../ports/clock.ts";
import type { Gateway } from "../gateway.ts";
import type { ReadShare } from "./read-memory.ts";
import { FETCH_SIZES, type SourceOptions } from "./source-options.ts";

export type RawBatch = MessageBatch<Buffer | null, Buffer | null>;

export const BATCH_LIMITS = { maxMessages: 1_000, maxBytes: 256 * 1024 };

export class BatchSource {
  readonly consumer: Consumer;
  readonly share: ReadShare;
  readonly #timers: Timers;
  readonly #signal: AbortSignal;
  #iteration = new AbortController();
  #batches: AsyncIterator<RawBatch> | undefined;
  #waiting = false;
  #arrived: { readonly batch: RawBatch } | { readonly error: unknown } | undefined;
  #wake: () => void = () => {};
  #wasOvertaken = false;

  constructor(gateway: Gateway, options: SourceOptions) {
    const { isolation, share, signal } = options;
    this.share = share;
    this.#timers = gateway.ports.timers;
    this.#signal = signal;
    this.consumer = gateway.newConsumer(options, {
      ...FETCH_SIZES,
      isolationLevel: isolation,
    });
    this.consumer.on("gap", () => {
      this.#wasOvertaken = true;
    });
    signal.addEventListener("abort", this.#stop, { once: true });
    share.signal.addEventListener("abort", this.#stop, { once: true });
  }

  /** Replaces the assignment. Batches of the previous one are dropped. */
  assign(assignments: readonly Assignment[]): void {
    this.#stop();
    this.#iteration = new AbortController();
    if (this.#signal.aborted || this.share.signal.aborted) this.#stop();
    this.share.dropBuffers();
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
    this.share.signal.throwIfAborted();
    if (arrived === undefined && !this.share.isBusy) this.share.dropBuffers();
    if (arrived !== undefined && "error" in arrived) throw arrived.error;
    return arrived?.batch;
  }

  /** Whether the consumer has passed deleted records since the last call. What it delivered then has a hole. */
  async takeOvertaken(): Promise<boolean> {
    // The consumer reports a gap one turn after it has moved its position.
    await this.#timers.yield();
    const wasOvertaken = this.#wasOvertaken;
    this.#wasOvertaken = false;
    return wasOvertaken;
  }

  async close(): Promise<void> {
    this.#signal.removeEventListener("abort", this.#stop);
    this.share.signal.removeEventListener("abort", this.#stop);
    this.#stop();
    await this.consumer.close({ timeoutMs: 0 });
    this.share.dropBuffers();
  }

  readonly #stop = (): void => this.#iteration.abort();

  #request(): void {
    const batches = this.#batches;
    if (this.#waiting || batches === undefined) return;
    this.#waiting = true;
    const settle = (arrived: { batch: RawBatch } | { error: unknown } | undefined): void => {
      if (batches !== this.#batches) return;
      // Otherwise the end of the iteration would move the positions back.
      if (arrived !== undefined && "batch" in arrived) this.consumer.acknowledge(arrived.batch);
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
