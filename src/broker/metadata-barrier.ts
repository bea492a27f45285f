/**
 * Makes sure that this broker's metadata is no older than a question: the controller is asked how far
 * the metadata log is committed, and that much is waited for (a follower's read in Ongaro's thesis, 6.4).
 * For the few answers that do harm if a fallen leader gives them.
 */
import type { LogIndex } from "../model/ids.ts";
import type { Timers } from "../ports/clock.ts";

export interface MetadataBarrierOptions {
  readonly appliedIndex: () => LogIndex;
  /** As `ControllerSession.readIndex`. */
  readonly readIndex: (timeoutMs: number) => Promise<LogIndex | undefined>;
}

/** For the controller's answer, and again for the entries. Short: a client's other partitions wait too. */
const WAIT_MS = 500;

export class MetadataBarrier {
  readonly #timers: Timers;
  readonly #options: MetadataBarrierOptions;
  #last: Promise<unknown> = Promise.resolve();
  /** Not begun yet, so that it still serves whoever comes: one call is under way however many ask. */
  #next: Promise<boolean> | undefined;
  #onApplied: (() => void) | undefined;

  constructor(timers: Timers, options: MetadataBarrierOptions) {
    this.#timers = timers;
    this.#options = options;
  }

  /** True once all is applied that was committed before this call; false, within 2 s, if nobody can tell. */
  pass(): Promise<boolean> {
    this.#next ??= this.#last.then(() => {
      this.#next = undefined;
      return this.#catchUp();
    });
    this.#last = this.#next;
    return this.#next;
  }

  onMetadata(): void {
    this.#onApplied?.();
  }

  async #catchUp(): Promise<boolean> {
    const index = await this.#options.readIndex(WAIT_MS);
    return index !== undefined && (await this.#applied(index));
  }

  #applied(index: LogIndex): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (isApplied: boolean): void => {
        timer.cancel();
        this.#onApplied = undefined;
        resolve(isApplied);
      };
      const timer = this.#timers.after(WAIT_MS, () => end(false));
      this.#onApplied = () => {
        if (this.#options.appliedIndex() >= index) end(true);
      };
      this.#onApplied();
    });
  }
}
