export const CONNECT_METRICS_PORT = 9692;

const labels = ["connector", "type"] as const;

/** The metrics of `ottla connect`. Brokers do not export them. */
export const CONNECTOR_METRICS = {
  ottla_connector_state: {
    type: "gauge",
    labels: [...labels, "state"],
    help: "1 for the copy's state, and 0 for the other states.",
  },
  ottla_connector_records_total: { type: "counter", labels, help: "Records that were committed." },
  ottla_connector_refused_records_total: {
    type: "counter",
    labels,
    help: "A sink's dead letters, or the rows of an outbox that could not be sent.",
  },
  ottla_connector_errors_total: { type: "counter", labels, help: "Attempts that failed." },
  ottla_connector_warnings: { type: "gauge", labels, help: "Warnings that currently hold." },
  ottla_connector_lag_seconds: {
    type: "gauge",
    labels,
    help: "Age of the oldest change that a source has yet to commit.",
  },
  ottla_connector_lag_records: {
    type: "gauge",
    labels,
    help: "Offsets that a copy of a sink has yet to store, in its own partitions.",
  },
  ottla_connector_slot_bytes: {
    type: "gauge",
    labels,
    help: "WAL that PostgreSQL keeps for a source's replication slot.",
  },
  ottla_connector_snapshot_rows: {
    type: "gauge",
    labels: [...labels, "table"],
    help: "Rows that a running snapshot has read of its current table.",
  },
  ottla_connector_snapshot_estimated_rows: {
    type: "gauge",
    labels: [...labels, "table"],
    help: "PostgreSQL's estimate of that table's rows.",
  },
} as const;

export type ConnectorMetricName = keyof typeof CONNECTOR_METRICS;
