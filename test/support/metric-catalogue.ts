/** Every metric that a broker exports: the catalogue's, and what the metrics library adds of Node. */
import { CONNECTOR_METRICS } from "../../src/core/model/connector-metrics.ts";
import { COUNTERS, GAUGES, HISTOGRAMS } from "../../src/core/model/metrics.ts";
import { MONITOR_METRICS } from "../../src/core/model/monitor-metrics.ts";

export type MetricType = "counter" | "gauge" | "histogram";

export interface KnownMetric {
  readonly name: string;
  readonly type: MetricType;
  readonly labels: readonly string[];
}

export interface OwnMetric extends KnownMetric {
  readonly help: string;
}

/** The library's, whose names and labels are its own; a test holds this table against it. */
export const NODE_METRICS: readonly KnownMetric[] = [
  node("process_cpu_user_seconds_total", "counter"),
  node("process_cpu_system_seconds_total", "counter"),
  node("process_cpu_seconds_total", "counter"),
  node("process_start_time_seconds", "gauge"),
  node("process_resident_memory_bytes", "gauge"),
  node("process_virtual_memory_bytes", "gauge"),
  node("process_heap_bytes", "gauge"),
  node("process_open_fds", "gauge"),
  node("process_max_fds", "gauge"),
  node("nodejs_eventloop_lag_seconds", "gauge"),
  node("nodejs_eventloop_lag_min_seconds", "gauge"),
  node("nodejs_eventloop_lag_max_seconds", "gauge"),
  node("nodejs_eventloop_lag_mean_seconds", "gauge"),
  node("nodejs_eventloop_lag_stddev_seconds", "gauge"),
  node("nodejs_eventloop_lag_p50_seconds", "gauge"),
  node("nodejs_eventloop_lag_p90_seconds", "gauge"),
  node("nodejs_eventloop_lag_p99_seconds", "gauge"),
  node("nodejs_active_resources", "gauge", ["type"]),
  node("nodejs_active_resources_total", "gauge"),
  node("nodejs_active_handles", "gauge", ["type"]),
  node("nodejs_active_handles_total", "gauge"),
  node("nodejs_active_requests", "gauge", ["type"]),
  node("nodejs_active_requests_total", "gauge"),
  node("nodejs_heap_size_total_bytes", "gauge"),
  node("nodejs_heap_size_used_bytes", "gauge"),
  node("nodejs_external_memory_bytes", "gauge"),
  node("nodejs_heap_space_size_total_bytes", "gauge", ["space"]),
  node("nodejs_heap_space_size_used_bytes", "gauge", ["space"]),
  node("nodejs_heap_space_size_available_bytes", "gauge", ["space"]),
  node("nodejs_version_info", "gauge", ["version", "major", "minor", "patch"]),
  node("nodejs_gc_duration_seconds", "histogram", ["kind"]),
];

export const CATALOGUE: readonly OwnMetric[] = [
  ...rows("counter", COUNTERS),
  ...rows("gauge", GAUGES),
  ...rows("histogram", HISTOGRAMS),
];

/** What a scrape adds to every series: Prometheus itself, and `deploy/prometheus/prometheus.yml`. */
export const TARGET_LABELS: readonly string[] = ["instance", "job", "cluster"];

/** Labels by the name of each series, as it is stored: a histogram is three. */
export function seriesLabels(): ReadonlyMap<string, readonly string[]> {
  const found = new Map<string, readonly string[]>([["up", []]]);
  const commands = Object.entries({ ...MONITOR_METRICS, ...CONNECTOR_METRICS }).map(
    ([name, metric]) => ({ name, ...metric }),
  );
  for (const { labels, name, type } of [...CATALOGUE, ...NODE_METRICS, ...commands]) {
    if (type !== "histogram") found.set(name, labels);
    else {
      found.set(`${name}_bucket`, [...labels, "le"]);
      found.set(`${name}_sum`, labels);
      found.set(`${name}_count`, labels);
    }
  }
  return found;
}

/** Samples of a scrape, by the name that Prometheus stores; each with its labels' names. */
export function samplesOf(text: string): ReadonlyMap<string, readonly string[]> {
  const found = new Map<string, readonly string[]>();
  for (const line of text.split("\n")) {
    const match = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? \S+$/.exec(line);
    if (match === null) continue;
    const labels = [...(match[2] ?? "").matchAll(/([a-zA-Z_]\w*)="(?:[^"\\]|\\.)*"/g)];
    found.set(
      match[1] as string,
      labels.map(([, label]) => label as string),
    );
  }
  return found;
}

function rows(
  type: MetricType,
  table: Readonly<Record<string, { readonly help: string; readonly labels: readonly string[] }>>,
): readonly OwnMetric[] {
  return Object.entries(table).map(([name, { help, labels }]) => ({ name, type, labels, help }));
}

function node(name: string, type: MetricType, labels: readonly string[] = []): KnownMetric {
  return { name, type, labels };
}
