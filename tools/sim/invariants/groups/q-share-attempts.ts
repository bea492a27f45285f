/** Q8 and Q9 for one record: what its deliveries may say, given what members did with earlier ones. */
import type { AcquiredRange } from "../../../../src/core/share-partition/acknowledgements.ts";

export class Attempts {
  /** Each member's latest delivery. Two leaders may deliver a record at the same time. */
  readonly #latest = new Map<string, { hasRun: boolean; isReleased: boolean }>();
  readonly #all: { readonly hasRun: boolean; readonly isReleased: boolean }[] = [];

  /** Returns the invariant that the delivery breaks, if any. */
  deliver(memberId: string, isWorker: boolean, range: AcquiredRange): string | undefined {
    const runs = this.#all.filter(({ hasRun }) => hasRun);
    const delivery = { hasRun: !isWorker, isReleased: false };
    this.#latest.set(memberId, delivery);
    this.#all.push(delivery);
    if (range.deliveryCount > runs.length + 1) return "Q8 an attempt is spent only by running";
    const isInnocent = runs.every(({ isReleased }) => isReleased);
    return range.isolated && isInnocent
      ? "Q9 only a record whose member died is isolated"
      : undefined;
  }

  latestOf(memberId: string): { hasRun: boolean; isReleased: boolean } | undefined {
    return this.#latest.get(memberId);
  }
}
