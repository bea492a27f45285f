/** Which share groups have metric series of their own on this broker. */
import type { Meter } from "../../../ports/meter.ts";

const EXHAUSTED = "ottla_share_queue_exhausted_total";
const NAMED_GROUPS = 1_000;

export class QueueSeries {
  readonly #meter: Meter;
  readonly #named = new Set<string>();
  /** Groups with exhausted jobs that no scrape has shown yet. An alert depends on them. */
  readonly #unscraped = new Set<string>();

  constructor(meter: Meter) {
    this.#meter = meter;
  }

  /** Groups beyond the limit share the empty label. */
  labelOf(groupId: string): string {
    if (this.#named.size < NAMED_GROUPS) this.#named.add(groupId);
    return this.#named.has(groupId) ? groupId : "";
  }

  countExhausted(groupId: string, amount: number): void {
    const group = this.labelOf(groupId);
    if (amount > 0) this.#unscraped.add(group);
    this.#meter.count(EXHAUSTED, { group }, amount);
  }

  /** Removes the series of all other groups, once a scrape has shown their last value. */
  retain(groupIds: ReadonlySet<string>): void {
    for (const group of this.#named) {
      if (groupIds.has(group) || this.#unscraped.has(group)) continue;
      this.#named.delete(group);
      this.#meter.forget(EXHAUSTED, { group });
    }
  }

  onScrape(): void {
    this.#unscraped.clear();
  }
}
