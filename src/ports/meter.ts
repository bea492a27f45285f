import type { CounterName, GaugeName, HistogramName } from "../core/model/metrics.ts";

export type Labels = Readonly<Record<string, string | number>>;

export type SetGauge = (name: GaugeName, labels: Labels, value: number) => void;

/**
 * Records metrics. Their names, help texts, labels and buckets are defined in `core/model/metrics.ts`.
 */
export interface Meter {
  count(name: CounterName, labels: Labels, amount: number): void;
  /**
   * Removes a series whose subject no longer exists. The series restarts at 0 if it is used again.
   */
  forget(name: CounterName, labels: Labels): void;
  observe(name: HistogramName, labels: Labels, value: number): void;
  /**
   * Registers a callback that sets gauges at each scrape. Earlier gauge values are cleared first. A
   * slow or asynchronous callback returns a promise, and the scrape includes what it sets until the
   * promise settles.
   */
  onCollect(collect: (set: SetGauge) => void | Promise<void>): void;
}
