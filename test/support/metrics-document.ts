/** docs/metrics.md, made from the catalogue. */
import { CONNECTOR_METRICS } from "../../src/core/model/connector-metrics.ts";
import { LIMITS } from "../../src/core/model/limits.ts";
import { CATALOGUE, type KnownMetric, NODE_METRICS, type OwnMetric } from "./metric-catalogue.ts";

interface Section {
  readonly title: string;
  readonly intro?: string;
  readonly holds: (name: string) => boolean;
}

const begins =
  (...prefixes: readonly string[]) =>
  (name: string): boolean =>
    prefixes.some((prefix) => name.startsWith(prefix));

/** In order: a metric stands in the first that holds it. */
const SECTIONS: readonly Section[] = [
  {
    title: "Cluster, topics and partitions",
    intro:
      "A partition's leader exports its series, so sums across brokers are correct. `kafka_brokers` is each broker's own view: take the maximum, not the sum.",
    holds: begins("kafka_brokers", "kafka_broker_info", "kafka_topic_", "kafka_cluster_partition_"),
  },
  {
    title: "Consumer groups",
    intro: "Only the group's coordinator exports these.",
    holds: begins(
      "kafka_consumergroup_",
      "ottla_consumergroup_",
      "kafka_server_group_coordinator_",
    ),
  },
  {
    title: "Share groups",
    intro:
      "A broker counts the partitions that it leads, and reports problems and losses for the groups that it coordinates. These can be summed over brokers.",
    holds: begins("ottla_share_"),
  },
  {
    title: "Scheduled records",
    intro:
      "A broker counts the partitions of `__scheduled` that it leads. Sum over brokers, but take the maximum of the overdue time.",
    holds: begins("ottla_scheduled_", "ottla_deduplication_"),
  },
  {
    title: "Transactions",
    intro: "Only a transaction's coordinator exports these, so they can be summed over brokers.",
    holds: begins("ottla_transaction"),
  },
  {
    title: "Object store",
    intro:
      "A partition's leader exports its uploads, and the active controller the deletions. Unlike the traffic metrics, these have no broker total.",
    holds: begins("kafka_server_brokertopicmetrics_remote", "ottla_remote_", "ottla_backup"),
  },
  {
    title: "Mirrors",
    intro: "The active controller exports these for each running or stopped [mirror](mirrors.md).",
    holds: begins("ottla_mirror_"),
  },
  {
    title: "Traffic",
    intro:
      'An empty `topic` label marks the broker total, as in Kafka. Filter `topic!=""` or `topic=""`; a sum over both counts twice.',
    holds: begins(
      "kafka_server_brokertopicmetrics_",
      "ottla_follower_",
      "ottla_preferred_read_replica_",
    ),
  },
  {
    title: "Replicas of a broker, and replication",

    holds: begins(
      "kafka_server_replica",
      "kafka_server_delayedoperationpurgatory_",
      "ottla_replica_",
      "ottla_partition_",
      "ottla_broker_saturated",
      "ottla_produce_",
      "ottla_producer_",
    ),
  },
  {
    title: "Controller and metadata quorum",
    intro:
      "Only the active controller exports cluster-wide metrics (`offlinepartitionscount`, `globaltopiccount`, ...).",
    holds: begins(
      "kafka_controller_",
      "ottla_controller_",
      "kafka_server_raft",
      "kafka_server_broker_metadata_",
      "kafka_server_metadataloader_",
      "ottla_raft_",
      "ottla_clock_",
    ),
  },
  {
    title: "Requests and connections",

    holds: begins(
      "kafka_network_",
      "ottla_authorization_",
      "ottla_quota_",
      "ottla_http_",
      "ottla_registry_",
      "ottla_request_",
      "ottla_memory_pool_",
      "ottla_connections_",
      "ottla_logins_",
      "ottla_tls_",
      "kafka_server_socket",
      "kafka_server_kafkarequest",
    ),
  },
  {
    title: "Storage",

    holds: begins("kafka_log_", "ottla_log_", "ottla_storage_", "kafka_server_kafkaserver_linux_"),
  },
  {
    title: "The broker itself",

    holds: begins("kafka_server_kafkaserver_", "ottla_build_"),
  },
];

const PREAMBLE = `# Metrics

Every broker serves these metrics at \`/metrics\` on its HTTP listener, in the Prometheus text format. They
use the names of kafka_exporter, kafka-lag-exporter and jmx_exporter where those have one. Labels follow the name in
parentheses. Unless marked otherwise, a name that ends in \`_total\` is a counter, and any other is a gauge.

Dashboards for kafka_exporter work unchanged, because the [scrape configuration](operations.md#monitoring) gives
cluster-wide series the cluster's name as their \`instance\`.

## How many series

| For | Series |
|---|---|
| each replica | 4 |
| each partition, on its leader | 10, 2 for each follower, and 3 if it has transactions |
| each topic with traffic | 10 |
| each group, on its coordinator | 5, 2 for each topic, 3 for each partition with an offset |
| each kind of request | 27 |
| each listener | 3 |
| everything else | about 290 |

A broker exports at most ${LIMITS.partitionSeriesCount.toLocaleString("en")} series for partitions and replicas, and ${LIMITS.groupSeriesCount.toLocaleString("en")} for groups. The only client-supplied
label values are the names of existing topics and groups. A scrape does not block requests.
`;

const ABSENT = `## Kafka metrics that Ottla does not export

| Kafka's | Why |
|---|---|
| \`kafka_network_requestmetrics_{requestqueue,local,remote,responsequeue,responsesend}timems\` | no queues between threads; \`ottla_log_flush_duration_seconds\` and \`ottla_replica_lag_seconds\` say where a Produce waits |
| \`kafka_network_requestchannel_requestqueuesize\`, \`responsequeuesize\` | no queues; watch \`nodejs_eventloop_lag_seconds\` instead |
| \`version\` of \`kafka_network_requestmetrics_requests_total\` | requests are counted by type, across listeners and versions |
| \`kafka_controller_kafkacontroller_metadataerrorcount\` | a broker that cannot apply metadata exits |
| \`kafka_server_quota_*\` | \`ottla_quota_exceeded_total\` counts throttled requests |
| \`kafka_server_transaction_coordinator_metrics_*\` | the load time is in the log line "transactions were loaded" |
| \`jvm_*\` | \`process_*\` and \`nodejs_*\` |
`;

export function renderMetricsDocument(): string {
  const parts = [PREAMBLE];
  const left = new Set(CATALOGUE);
  for (const { holds, intro, title } of SECTIONS) {
    const rows = [...left].filter(({ name }) => holds(name));
    for (const row of rows) left.delete(row);
    parts.push([`## ${title}`, intro, table(rows)].filter(Boolean).join("\n\n"));
  }
  if (left.size > 0) {
    throw new Error(
      `no section of docs/metrics.md holds ${[...left].map(({ name }) => name).join()}`,
    );
  }
  parts.push(
    `## Node and the process\n\nThese are prom-client's standard metrics. Event loop delays cover the time since the last scrape, so two\nPrometheus servers each see only part of them.\n\n${NODE_METRICS.map((each) => `- ${titleOf(each)}\n`).join("")}`,
  );
  const ofConnectors = Object.entries(CONNECTOR_METRICS).map(([name, row]) => ({ name, ...row }));
  parts.push(
    `## Connectors\n\nBrokers do not export these. Each [\`ottla connect\`](connect-operations.md#metrics-and-alerts) serves them for its own copies, and leaves out a figure that it does not know.\n\n${table(ofConnectors)}`,
  );
  parts.push(ABSENT);
  return parts.join("\n");
}

function titleOf({ labels, name, type }: KnownMetric): string {
  const shown = labels.map((label) => `\`${label}\``).join(", ");
  const implied = name.endsWith("_total") ? "counter" : "gauge";
  return `\`${name}\`${shown && ` (${shown})`}${type === implied ? "" : `, ${type}`}`;
}

function table(rows: readonly OwnMetric[]): string {
  const lines = rows.map((row) => `| ${titleOf(row)} | ${row.help.replaceAll("|", "\\|")} |`);
  return `| Metric | Description |\n|---|---|\n${lines.join("\n")}\n`;
}
