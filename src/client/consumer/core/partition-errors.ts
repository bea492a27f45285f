/**
 * Partition errors that have not been thrown to the application yet. The error of a partition that
 * the group is still assigning is withheld, because a rebalance callback may seek and so clear it.
 */
import type { OttlaError } from "../../../core/model/errors.ts";
import type { PartitionState } from "./partition-state.ts";

export class PartitionErrors {
  #pending: { readonly state: PartitionState; readonly error: OttlaError }[] = [];

  /** Counts withheld errors too. */
  get isEmpty(): boolean {
    return this.#pending.length === 0;
  }

  get hasThrowable(): boolean {
    return this.#pending.some(({ state }) => !state.held);
  }

  add(state: PartitionState, error: OttlaError): void {
    this.#pending.push({ state, error });
  }

  /** Removes and returns the oldest error that is not withheld. */
  take(): OttlaError | undefined {
    const index = this.#pending.findIndex(({ state }) => !state.held);
    return index < 0 ? undefined : this.#pending.splice(index, 1)[0]?.error;
  }

  /** Drops a partition's errors. They are obsolete after a seek or once it is unassigned. */
  drop(state: PartitionState): void {
    if (this.isEmpty) return;
    this.#pending = this.#pending.filter((each) => each.state !== state);
  }

  clear(): void {
    this.#pending = [];
  }
}
