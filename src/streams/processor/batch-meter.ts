/** Measures the running batch, and lets timers and heartbeats run during a long one. */
import { abortedError } from "../../client/errors.ts";
import type { Pace } from "../../client/pace.ts";
import type { Event } from "../core/batch.ts";
import { type BatchCost, OversizedBatch } from "../core/batch-size.ts";
import type { InputRecord, OutputRecord, ProcessorOptions } from "../plan.ts";
import type { RowMeter } from "./buffered-rows.ts";
import { lengthOf } from "./endpoints.ts";
import { recordName } from "./failures.ts";
import type { Step } from "./graph.ts";

const EVENT_BYTES = 64;
/** Each update holds its own copy of a key's state until the batch ends. */
const MAX_UPDATE_BYTES = 32 << 20;

/** Whether any step reads the updates of this step's store. */
export function keepsUpdates({ outputs, store }: Step): boolean {
  return store === undefined || outputs.some(({ label }) => label !== "final");
}

export class BatchMeter implements RowMeter {
  dueLimit = Infinity;
  readonly #options: ProcessorOptions;
  readonly #pace: Pace;
  readonly #stepMs = new Map<Step, number>();
  #input = "";
  #isDivisible = false;
  #step: Step | undefined;
  #keepsUpdates = false;
  #startMs = 0;
  #stepStartMs = 0;
  #updateBytes = 0;
  #eventBytes = 0;
  #dueRows = 0;
  #hasMoreDue = false;

  constructor(options: ProcessorOptions, pace: Pace) {
    this.#options = options;
    this.#pace = pace;
  }

  start(records: readonly InputRecord[], dueLimit: number): void {
    const more = records.length > 1 ? ` and ${records.length - 1} more` : "";
    this.#input = records[0] ? recordName(records[0]) + more : "a closed window or a timer";
    this.#isDivisible = records.length > 1 && this.#options.batchSize !== undefined;
    this.dueLimit = dueLimit;
    this.#startMs = this.#options.clock.monotonicMs();
    this.#updateBytes = this.#eventBytes = this.#dueRows = 0;
    this.#hasMoreDue = false;
    this.#stepMs.clear();
  }

  enter(step: Step): void {
    this.#step = step;
    this.#keepsUpdates = keepsUpdates(step);
    this.#stepStartMs = this.#options.clock.monotonicMs();
  }

  leave(emitted: readonly Event[]): void {
    this.#timeStep();
    this.#eventBytes += emitted.length * EVENT_BYTES;
    if (this.#step!.sink !== undefined) {
      for (const { value } of emitted) this.#eventBytes += lengthOf(value as OutputRecord);
    }
    this.#step = undefined;
  }

  onRange(rows: number, hasMore: boolean): void {
    this.#dueRows = Math.max(this.#dueRows, rows);
    this.#hasMoreDue ||= hasMore;
  }

  onWrite(bytes: number): void {
    if (this.#keepsUpdates) this.#updateBytes += bytes;
  }

  /** Each result of a join can hold its own copy of the row that it was joined with. */
  onDecode(bytes: number): void {
    const label = this.#step?.label;
    if (label === "join" || label === "leftJoin") this.#updateBytes += bytes;
  }

  /** The `check` of `drive`. */
  check(signal: AbortSignal): Promise<void> | undefined {
    if (this.#isDivisible && this.#updateBytes > MAX_UPDATE_BYTES) throw new OversizedBatch();
    return this.#pace.isSpent() ? this.#pause(signal) : undefined;
  }

  cost(): BatchCost {
    return {
      elapsedMs: this.#options.clock.monotonicMs() - this.#startMs,
      asyncMs: [...this.#stepMs].reduce((sum, [step, ms]) => sum + (step.concurrency ? ms : 0), 0),
      bytes: this.#updateBytes + this.#eventBytes,
      dueRows: this.#dueRows,
      hasMoreDue: this.#hasMoreDue,
    };
  }

  describe(): string {
    this.#timeStep();
    const [step] = [...this.#stepMs].sort(([, one], [, other]) => other - one)[0] ?? [];
    if (step === undefined) return this.#input;
    const name = (step.store ?? step.source ?? step.sink)?.name;
    return `${this.#input}, mostly in the step ${step.label}${name === undefined ? "" : ` "${name}"`}`;
  }

  #timeStep(): void {
    if (this.#step === undefined) return;
    this.#stepMs.set(this.#step, this.#options.clock.monotonicMs() - this.#stepStartMs);
  }

  async #pause(signal: AbortSignal): Promise<void> {
    await this.#pace.next();
    if (signal.aborted) throw abortedError(signal);
  }
}
