/** Node's default metrics, with an event loop monitor that seldom wakes an idle process. */
import { collectDefaultMetrics, type Gauge, type Registry } from "prom-client";

/** The library's default of 10 ms would cause most of the wake-ups of an idle broker. */
const SAMPLE_PERIOD_MS = 100;
const INTERVALS = ["min", "max", "mean", "p50", "p90", "p99"] as const;

export function collectNodeMetrics(registry: Registry): void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: SAMPLE_PERIOD_MS });
  for (const statistic of INTERVALS) {
    const gauge = registry.getSingleMetric(`nodejs_eventloop_lag_${statistic}_seconds`) as Gauge;
    const set = gauge.set.bind(gauge);
    // The library reports the time between two samples. The delay is what exceeds the period.
    gauge.set = ((labels: Record<string, string>, seconds: number) =>
      set(labels, Math.max(0, seconds - SAMPLE_PERIOD_MS / 1_000))) as Gauge["set"];
  }
}
