/**
 * Ensures that this broker's metadata is no older than a request. It asks the controller for the
 * commit index and waits until that is applied (a follower read, section 6.4 of Ongaro's thesis).
 * Used for the few responses that do harm if a deposed leader gives them.
 */
import type { LogIndex } from "../../core/model/ids.ts";
import type { Timers } from "../../ports/clock.ts";

export interface MetadataBarrierOptions {
  readonly appliedIndex: () => LogIndex;
  /** As `ControllerSession.readIndex`. */
  readonly readIndex: (timeoutMs: number) => Promise<LogIndex | undefined>;
}

/**
 * The timeout for the controller's reply, and again for the entries. It is short because the
 * client's other partitions wait too.
 */
const WAIT_MS = 500;

export class MetadataBarrier {
  readonly #timers: Timers;
  readonly #options: MetadataBarrierOptions;
  #last: Promise<unknown> = Promise.resolve();
  /**
   * The next round, which all new callers share. At most one call to the controller is in flight.
   */
  #next: Promise<boolean> | undefined;
  #onApplied: (() => void) | undefined;

  constructor(timers: Timers, options: MetadataBarrierOptions) {
    this.#timers = timers;
    this.#options = options;
  }

  /** Resolves true once everything committed before this call is applied, or false within 2 s. */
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
