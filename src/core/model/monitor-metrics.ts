/** The metrics of `ottla monitor`. Brokers do not export them. */
export const MONITOR_METRICS = {
  ottla_monitor_probes_total: {
    type: "counter",
    labels: ["broker", "result"],
    help: "Probes by the partition's leader and result: ok, produce_failed or consume_failed.",
  },
  ottla_monitor_produce_latency_seconds: {
    type: "histogram",
    labels: ["broker"],
    help: "Time from sending a probe to its acknowledgement.",
  },
  ottla_monitor_end_to_end_latency_seconds: {
    type: "histogram",
    labels: ["broker"],
    help: "Time from sending a probe to reading it back.",
  },
  ottla_monitor_records_lost_total: {
    type: "counter",
    labels: [],
    help: "Acknowledged probes that are missing from the log.",
  },
  ottla_monitor_records_duplicated_total: {
    type: "counter",
    labels: [],
    help: "Probes that were read again at another offset.",
  },
  ottla_monitor_broker_available: {
    type: "gauge",
    labels: ["broker"],
    help: "1 if the broker leads a probe partition and its latest probe succeeded.",
  },
  ottla_monitor_topic_ready: {
    type: "gauge",
    labels: [],
    help: "1 if the latest check of the probe topic, and any change to it, succeeded.",
  },
} as const;

export type MonitorMetricName = keyof typeof MONITOR_METRICS;
