/** The metrics of `ottla monitor`. */
import { Counter, Gauge, Histogram } from "prom-client";
import { MONITOR_METRICS, type MonitorMetricName } from "../../core/model/monitor-metrics.ts";
import { Exporter } from "./exporter.ts";

const BUCKETS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

export class MonitorExporter extends Exporter<MonitorMetricName> {
  readonly probes = new Counter(this.options("ottla_monitor_probes_total"));
  readonly lost = new Counter(this.options("ottla_monitor_records_lost_total"));
  readonly duplicated = new Counter(this.options("ottla_monitor_records_duplicated_total"));
  readonly available = new Gauge(this.options("ottla_monitor_broker_available"));
  readonly topicReady = new Gauge(this.options("ottla_monitor_topic_ready"));
  readonly produceLatency = new Histogram({
    ...this.options("ottla_monitor_produce_latency_seconds"),
    buckets: BUCKETS,
  });
  readonly endToEndLatency = new Histogram({
    ...this.options("ottla_monitor_end_to_end_latency_seconds"),
    buckets: BUCKETS,
  });

  constructor() {
    super(MONITOR_METRICS);
  }
}
