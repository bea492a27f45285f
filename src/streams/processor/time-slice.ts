/** Bounds the application's code that runs outside any batch, to find the times of records. */
import { abortable } from "../../client/abort.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Timer } from "../../ports/clock.ts";
import type { InputRecord, ProcessorOptions } from "../plan.ts";
import { recordName } from "./failures.ts";

const SLICE_MS = 100;

export class TimeSlice {
  readonly signal: AbortSignal;
  readonly #options: ProcessorOptions;
  readonly #timeoutMs: number;
  readonly #startMs: number;
  #record: InputRecord | undefined;

  constructor(options: ProcessorOptions, limit: NonNullable<ProcessorOptions["addLimit"]>) {
    this.signal = limit.signal;
    this.#options = options;
    this.#timeoutMs = limit.timeoutMs;
    this.#startMs = options.clock.monotonicMs();
  }

  /** The first record is always admitted. */
  admits(record: InputRecord): boolean {
    if (this.#record && this.#options.clock.monotonicMs() - this.#startMs >= SLICE_MS) return false;
    this.#record = record;
    return true;
  }

  async watch<Result>(work: Promise<Result>): Promise<Result> {
    let timer: Timer | undefined;
    const overdue = new Promise<never>((_, reject) => {
      timer = this.#options.timers.after(this.#timeoutMs, () => {
        const message = `the codecs did not decode ${recordName(this.#record!)} within ${this.#timeoutMs} ms; make them faster, or raise transactionTimeoutMs`;
        reject(new OttlaError("REQUEST_TIMED_OUT", message));
      });
    });
    try {
      return await abortable(Promise.race([work, overdue]), this.signal);
    } finally {
      timer?.cancel();
    }
  }
}
