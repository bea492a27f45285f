/** Proposals that wait until their entry is committed and applied. */
import { OttlaError } from "../../core/model/errors.ts";
import type { LogIndex, Term } from "../../core/model/ids.ts";

interface Waiter {
  readonly term: Term;
  readonly proposedMs: number;
  readonly resolve: (index: LogIndex) => void;
  readonly reject: (error: OttlaError) => void;
}

export class RaftProposals {
  readonly #waiting = new Map<LogIndex, Waiter>();

  get size(): number {
    return this.#waiting.size;
  }

  wait(index: LogIndex, term: Term, proposedMs: number): Promise<LogIndex> {
    return new Promise((resolve, reject) => {
      this.#waiting.set(index, { term, proposedMs, resolve, reject });
    });
  }

  /**
   * Settles the proposal at `index`. An entry of another term means that the proposal was
   * overwritten after a leader change. Returns the time of the proposal if it was made on this node
   * and committed.
   */
  applied(index: LogIndex, term: Term): number | undefined {
    const waiter = this.#waiting.get(index);
    if (waiter === undefined) return undefined;
    this.#waiting.delete(index);
    if (waiter.term === term) {
      waiter.resolve(index);
      return waiter.proposedMs;
    }
    waiter.reject(new OttlaError("NOT_CONTROLLER", `Entry ${index} was replaced`));
    return undefined;
  }

  rejectAll(error: OttlaError): void {
    const waiting = [...this.#waiting.values()];
    this.#waiting.clear();
    for (const waiter of waiting) waiter.reject(error);
  }
}
