/** The metrics of `ottla connect`. */
import { Counter, Gauge } from "prom-client";
import { CONNECTOR_METRICS, type ConnectorMetricName } from "../../core/model/connector-metrics.ts";
import {
  COPY_STATES,
  type ConnectorProgress,
  type ConnectorType,
} from "../../core/model/connectors.ts";
import { Exporter } from "./exporter.ts";

interface Copy {
  readonly name: string;
  readonly type: ConnectorType;
  readonly progress: ConnectorProgress;
}

export class ConnectorExporter extends Exporter<ConnectorMetricName> {
  readonly #metrics = new Map<string, Counter | Gauge>();

  constructor() {
    super(CONNECTOR_METRICS);
    for (const [name, { type }] of Object.entries(CONNECTOR_METRICS)) {
      const options = this.options(name as ConnectorMetricName);
      this.#metrics.set(name, type === "counter" ? new Counter(options) : new Gauge(options));
    }
  }

  /** Replaces all series. An unknown figure has none. */
  update(copies: readonly Copy[]): void {
    this.registry.resetMetrics();
    for (const { name: connector, progress, type } of copies) {
      const set = (name: ConnectorMetricName, value: number | null, labels = {}): void => {
        if (value !== null) this.#metrics.get(name)!.inc({ connector, type, ...labels }, value);
      };
      for (const state of COPY_STATES)
        set("ottla_connector_state", Number(state === progress.state), { state });
      set("ottla_connector_records_total", progress.recordsCount);
      set("ottla_connector_refused_records_total", progress.refusedCount);
      set("ottla_connector_errors_total", progress.errorsCount);
      set("ottla_connector_warnings", progress.warnings.length);
      set("ottla_connector_lag_seconds", progress.lagMs && progress.lagMs / 1_000);
      set("ottla_connector_lag_records", progress.lagRecords);
      set("ottla_connector_slot_bytes", progress.slotBytes);
      if (progress.snapshot === null) continue;
      const { estimatedRows, rows, table } = progress.snapshot;
      set("ottla_connector_snapshot_rows", rows, { table });
      set("ottla_connector_snapshot_estimated_rows", estimatedRows, { table });
    }
  }
}
