/** One client's series in a prom-client registry that other clients may share. */
import { OttlaError } from "../../core/model/errors.ts";
import {
  type AllEvents,
  type ClientIdentity,
  type ClientKind,
  type EventName,
  errorType,
} from "./events.ts";
import type { MetricsOptions, MetricsRegistry, PromClient } from "./options.ts";
import type { ClientStatus, ConsumerStatus, ProducerStatus } from "./status.ts";

type Labels = Readonly<Record<string, string | number>>;
type Status = ClientStatus & Partial<ProducerStatus & ConsumerStatus & JobsStatus>;

interface JobsStatus {
  readonly runningJobs: number;
  readonly oldestRunningMs: number;
}

interface Definition {
  readonly type: "Counter" | "Gauge" | "Histogram";
  readonly help: string;
  readonly labels?: readonly string[];
  /** Default: all clients have the metric. */
  readonly client?: ClientKind;
  /** A gauge's series, read at each scrape. */
  readonly read?: (status: Status) => readonly (readonly [number | null | undefined, Labels?])[];
}

export const CLIENT_METRICS = {
  ottla_client_healthy: {
    type: "Gauge",
    help: "1 if the client's status is healthy, otherwise 0.",
    read: ({ healthy }) => [[Number(healthy)]],
  },
  ottla_client_last_contact_timestamp_seconds: {
    type: "Gauge",
    help: "When a broker last answered the client.",
    read: ({ lastContactAt }) => [[lastContactAt === null ? null : lastContactAt / 1_000]],
  },
  ottla_client_connections: {
    type: "Gauge",
    help: "Brokers that the client is connected to.",
    read: ({ brokers }) => [[brokers.filter(({ connected }) => connected).length]],
  },
  ottla_client_errors_total: {
    type: "Counter",
    help: "Error events.",
    labels: ["operation", "error"],
  },
  ottla_client_produced_records_total: {
    type: "Counter",
    help: "Acknowledged records.",
    labels: ["topic"],
    client: "producer",
  },
  ottla_client_produce_duration_seconds: {
    type: "Histogram",
    help: "Time from a batch's first record to its acknowledgement.",
    labels: ["topic"],
    client: "producer",
  },
  ottla_client_buffered_bytes: {
    type: "Gauge",
    help: "The used part of the producer's buffer memory.",
    client: "producer",
    read: ({ bufferedBytes }) => [[bufferedBytes]],
  },
  ottla_client_transactions_total: {
    type: "Counter",
    help: "Transactions, by outcome: committed, aborted, fenced or unknown.",
    labels: ["outcome"],
    client: "producer",
  },
  ottla_client_transaction_duration_seconds: {
    type: "Histogram",
    help: "Time from the start of a transaction to its outcome.",
    client: "producer",
  },
  ottla_client_fetched_records_total: {
    type: "Counter",
    help: "Records in the batches that the consumer received.",
    labels: ["topic"],
    client: "consumer",
  },
  ottla_client_missed_offsets_total: {
    type: "Counter",
    help: "Offsets that were deleted before the consumer read them.",
    labels: ["topic"],
    client: "consumer",
  },
  ottla_client_acknowledged_records_total: {
    type: "Counter",
    help: "Confirmed outcomes of a queue consumer's records: accept, release or reject.",
    labels: ["topic", "outcome"],
    client: "consumer",
  },
  ottla_client_running_jobs: {
    type: "Gauge",
    help: "Jobs that a queue consumer is working on.",
    client: "consumer",
    read: ({ runningJobs }) => [[runningJobs]],
  },
  ottla_client_oldest_running_job_seconds: {
    type: "Gauge",
    help: "How long a queue consumer's oldest job has run.",
    client: "consumer",
    read: ({ oldestRunningMs }) => [[oldestRunningMs && oldestRunningMs / 1_000]],
  },
  ottla_client_lag_records: {
    type: "Gauge",
    help: "The partition's high watermark minus the consumer's position.",
    labels: ["topic", "partition"],
    client: "consumer",
    read: ({ partitions = [] }) =>
      partitions.map(({ lag, partition, topic }) => [lag, { topic, partition }]),
  },
  ottla_client_rebalances_total: {
    type: "Counter",
    help: "Times that partitions were assigned, revoked or lost.",
    labels: ["group", "type"],
    client: "consumer",
  },
  ottla_client_commits_total: {
    type: "Counter",
    help: "Successful offset commits.",
    labels: ["group"],
    client: "consumer",
  },
} as const satisfies Readonly<Record<string, Definition>>;

type MetricName = keyof typeof CLIENT_METRICS;
const DEFINITIONS = Object.entries(CLIENT_METRICS) as [MetricName, Definition][];
const BUCKETS_SECONDS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10, 30];

/**
 * The clients that share a metric are stored on the metric, under a global symbol, because a process
 * may load the SDK twice: as an ES module and as CommonJS.
 */
const CLIENTS = Symbol.for("ottla.client.metrics");

interface Member {
  readonly labels: Labels;
  readonly status: () => Status;
}

interface Metric {
  readonly [CLIENTS]: Set<Member>;
  inc(labels: Labels, value: number): void;
  observe(labels: Labels, value: number): void;
  set(labels: Labels, value: number): void;
  remove(labels: Labels): void;
  reset(): void;
}

interface Series {
  readonly metric: Metric;
  readonly labels: Labels;
}

function registryOf({ promClient, registry }: MetricsOptions): MetricsRegistry {
  return registry ?? promClient.register;
}

/** Throws INVALID_ARGUMENT if the application has a metric of its own with one of the names. */
export function checkMetricNames(options: MetricsOptions): void {
  for (const [name] of DEFINITIONS) {
    const found = registryOf(options).getSingleMetric(name) as object | undefined;
    if (found === undefined || CLIENTS in found) continue;
    const message = `the metrics registry already has another metric named ${name}`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "metrics.registry" });
  }
}

function create(
  promClient: PromClient,
  registry: MetricsRegistry,
  name: MetricName,
  { help, labels = [], read, type }: Definition,
): Metric {
  const clients = new Set<Member>();
  function collect(this: Metric): void {
    this.reset();
    for (const client of clients) {
      for (const [value, more] of read?.(client.status()) ?? []) {
        if (typeof value === "number") this.set({ ...client.labels, ...more }, value);
      }
    }
  }
  const configuration = {
    name,
    help,
    labelNames: ["client", "client_id", ...labels],
    registers: [registry],
    ...(type === "Gauge" ? { collect } : {}),
    ...(type === "Histogram" ? { buckets: BUCKETS_SECONDS } : {}),
  };
  const metric = new promClient[type](configuration as never);
  return Object.assign(metric, { [CLIENTS]: clients }) as Metric;
}

/** Returns the lowest free name, such as `producer-1`, so that short-lived clients reuse series. */
function freeName(kind: ClientKind, metrics: Iterable<Metric>): string {
  const clients = [...metrics].flatMap((metric) => [...metric[CLIENTS]]);
  const taken = new Set(clients.map(({ labels: { client } }) => client));
  let number = 1;
  while (taken.has(`${kind}-${number}`)) number++;
  return `${kind}-${number}`;
}

export class ClientMetrics {
  readonly #registry: MetricsRegistry;
  readonly #member: Member;
  readonly #metrics = new Map<MetricName, Metric>();
  /** The counter and histogram series that this client has written, by their topic or "". */
  readonly #series = new Map<string, Map<string, Series>>();

  constructor(options: MetricsOptions, identity: ClientIdentity, status: () => Status) {
    const registry = registryOf(options);
    this.#registry = registry;
    for (const [name, definition] of DEFINITIONS) {
      if ((definition.client ?? identity.client) !== identity.client) continue;
      const found = registry.getSingleMetric(name) as Metric | undefined;
      this.#metrics.set(name, found ?? create(options.promClient, registry, name, definition));
    }
    const client = freeName(identity.client, this.#metrics.values());
    this.#member = { labels: { client, client_id: identity.clientId }, status };
    for (const metric of this.#metrics.values()) metric[CLIENTS].add(this.#member);
  }

  onEvent(event: AllEvents[EventName]): void {
    if ("operation" in event) {
      const labels = { operation: event.operation, error: errorType(event.error) };
      this.#record("ottla_client_errors_total", labels, 1);
    } else if ("type" in event) {
      this.#record("ottla_client_rebalances_total", { group: event.groupId, type: event.type }, 1);
    } else if ("offsets" in event) {
      this.#record("ottla_client_commits_total", { group: event.groupId }, 1);
    } else if ("toOffset" in event) {
      const { fromOffset, toOffset, topic } = event;
      this.#record("ottla_client_missed_offsets_total", { topic }, toOffset - fromOffset);
    } else if ("outcome" in event) {
      this.#record("ottla_client_transactions_total", { outcome: event.outcome }, 1);
      this.#record("ottla_client_transaction_duration_seconds", {}, event.durationMs / 1_000);
    }
  }

  onProduced(topic: string, recordsCount: number, durationMs: number): void {
    this.#record("ottla_client_produced_records_total", { topic }, recordsCount);
    this.#record("ottla_client_produce_duration_seconds", { topic }, durationMs / 1_000);
  }

  onFetched(topic: string, recordsCount: number): void {
    this.#record("ottla_client_fetched_records_total", { topic }, recordsCount);
  }

  onAcknowledged(topic: string, outcome: string): void {
    this.#record("ottla_client_acknowledged_records_total", { topic, outcome }, 1);
  }

  forgetTopic(topic: string): void {
    for (const { labels, metric } of this.#series.get(topic)?.values() ?? []) metric.remove(labels);
    this.#series.delete(topic);
  }

  /** Removes this client's series, and unregisters the metrics that no other client has. */
  close(): void {
    for (const topic of this.#series.keys()) this.forgetTopic(topic);
    for (const [name, metric] of this.#metrics) {
      metric[CLIENTS].delete(this.#member);
      // The application may have cleared the registry, and a newer client may own the name.
      if (metric[CLIENTS].size > 0 || this.#registry.getSingleMetric(name) !== metric) continue;
      this.#registry.removeSingleMetric(name);
    }
    this.#metrics.clear();
  }

  #record(name: MetricName, own: Labels, value: number): void {
    const metric = this.#metrics.get(name);
    if (metric === undefined) return;
    const key = `${name}\n${Object.values(own).join("\n")}`;
    const { topic = "" } = own;
    const ofTopic = this.#series.get(`${topic}`) ?? new Map<string, Series>();
    const series = ofTopic.get(key) ?? { metric, labels: { ...this.#member.labels, ...own } };
    this.#series.set(`${topic}`, ofTopic.set(key, series));
    if (CLIENT_METRICS[name].type === "Histogram") metric.observe(series.labels, value);
    else metric.inc(series.labels, value);
  }
}
