/** Runs the broker's budget for producer states, and reports what it evicts and refuses. */
import type { ProducerBudget } from "../../../core/replica/producer-budget.ts";
import type { Ports } from "../../../ports/ports.ts";

const WARNING_INTERVAL_MS = 60_000;

export class ProducerTrimmer {
  readonly #ports: Ports;
  readonly #budget: ProducerBudget;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(ports: Ports, budget: ProducerBudget) {
    this.#ports = ports;
    this.#budget = budget;
  }

  tick(): void {
    const { clock, logger, meter } = this.#ports;
    const budget = this.#budget;
    budget.trim(clock.wallMs());
    const { idle, early, refused } = budget.takeCounts();
    meter.count("ottla_producer_state_evictions_total", { kind: "idle" }, idle);
    meter.count("ottla_producer_state_evictions_total", { kind: "early" }, early);
    meter.count("ottla_producer_state_refusals_total", {}, refused);
    if (early + refused === 0 || clock.monotonicMs() < this.#warnedMs + WARNING_INTERVAL_MS) return;
    this.#warnedMs = clock.monotonicMs();
    logger.warn("too many producers; reuse producers, or raise max.producer.states", {
      states: budget.count,
      limit: budget.limits.maxCount,
      refusedBatches: refused,
      evictedEarly: early,
    });
  }
}
