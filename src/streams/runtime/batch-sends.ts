/**
 * The unacknowledged results of one transaction. They appear only when it commits, and brokers pay for
 * each request, so the producer lets the results of several batches collect.
 */
import type { Producer } from "../../client/producer/producer.ts";

/** The producer's. It only matters for a transaction that stays open for longer. */
export const LINGER_MS = 1_000;
const LINGERING_BATCHES = 16;
/** Backpressure: processing waits while the results of more batches are unacknowledged. */
const IN_FLIGHT_BATCHES = 48;

export class BatchSends {
  readonly #producer: Pick<Producer, "flush">;
  readonly #batches: Promise<void>[] = [];
  #lingeringCount = 0;

  constructor(producer: Pick<Producer, "flush">) {
    this.#producer = producer;
  }

  /** The transaction reports the failures of these sends. */
  add(sends: readonly Promise<unknown>[]): void {
    if (sends.length === 0) return;
    // The acknowledgements hold an object for each record, which must not be kept.
    this.#batches.push(Promise.allSettled(sends).then(() => undefined));
    if (++this.#lingeringCount >= LINGERING_BATCHES) this.flush();
  }

  /** Undefined if the next batch may run at once. */
  room(): Promise<void> | undefined {
    return this.#batches.length > IN_FLIGHT_BATCHES ? this.#batches.shift() : undefined;
  }

  flush(): void {
    this.#lingeringCount = 0;
    this.#producer.flush().catch(() => undefined);
  }
}
