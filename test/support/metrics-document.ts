/** docs/metrics.md, made from the catalogue. */
import { LIMITS } from "../../src/core/model/limits.ts";
import { CATALOGUE, type KnownMetric, NODE_METRICS } from "./metric-catalogue.ts";

interface Section {
  readonly title: string;
  readonly intro: string;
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
      "kafka_exporter's names. A partition's leader exports its series. A topic's series come from the leader of its first online partition. No series is exported twice, so sums across brokers are correct. `kafka_brokers` is each broker's own view: take the maximum, not the sum.",
    holds: begins("kafka_brokers", "kafka_broker_info", "kafka_topic_", "kafka_cluster_partition_"),
  },
  {
    title: "Consumer groups",
    intro:
      "Only the group's coordinator exports these. The names follow kafka_exporter, and kafka-lag-exporter for consumer lag in seconds.",
    holds: begins(
      "kafka_consumergroup_",
      "ottla_consumergroup_",
      "kafka_server_group_coordinator_",
    ),
  },
  {
    title: "Share groups",
    intro: "A broker counts the partitions that it leads, so these can be summed over brokers.",
    holds: begins("ottla_share_"),
  },
  {
    title: "Scheduled records",
    intro:
      "A broker counts the partitions of `__scheduled` that it leads. Sum over brokers, but take the maximum of the overdue time.",
    holds: begins("ottla_scheduled_"),
  },
  {
    title: "Transactions",
    intro: "Only a transaction's coordinator exports these, so they can be summed over brokers.",
    holds: begins("ottla_transaction"),
  },
  {
    title: "Object store",
    intro:
      "Backups and tiered storage; only with `remote.log.storage.url`. A partition's leader exports its uploads, and the active controller the deletions. Unlike the traffic metrics, these have no broker total.",
    holds: begins("kafka_server_brokertopicmetrics_remote", "ottla_remote_", "ottla_backup"),
  },
  {
    title: "Traffic",
    intro:
      'One series per topic, plus the broker total with an empty `topic` label, as in Kafka. Filter `topic!=""` or `topic=""`; a sum over both counts twice. A deleted topic disappears at the next scrape.',
    holds: begins(
      "kafka_server_brokertopicmetrics_",
      "ottla_follower_",
      "ottla_preferred_read_replica_",
    ),
  },
  {
    title: "Replicas of a broker, and replication",
    intro: "jmx_exporter's names. The leader also exports each follower's lag.",
    holds: begins(
      "kafka_server_replica",
      "kafka_server_delayedoperationpurgatory_",
      "ottla_replica_",
      "ottla_partition_",
      "ottla_produce_",
    ),
  },
  {
    title: "Controller and metadata quorum",
    intro:
      "Only the active controller exports cluster-wide metrics (`offlinepartitionscount`, `globaltopiccount`, ...). The other brokers report that they are not active.",
    holds: begins(
      "kafka_controller_",
      "ottla_controller_",
      "kafka_server_raft",
      "kafka_server_broker_metadata_",
      "kafka_server_metadataloader_",
      "ottla_raft_",
    ),
  },
  {
    title: "Requests and connections",
    intro:
      "One event loop handles all requests, so there are no queue times between threads. Its idle ratio is exported under both of Kafka's idle metrics.",
    holds: begins(
      "kafka_network_",
      "ottla_authorization_",
      "ottla_quota_",
      "ottla_http_",
      "ottla_registry_",
      "ottla_request_",
      "ottla_connections_",
      "ottla_logins_",
      "ottla_tls_",
      "kafka_server_socket",
      "kafka_server_kafkarequest",
    ),
  },
  {
    title: "Storage",
    intro: "Logs, the disk below them, and the log cleaner.",
    holds: begins("kafka_log_", "ottla_log_", "ottla_storage_", "kafka_server_kafkaserver_linux_"),
  },
  {
    title: "The broker itself",
    intro: "State and build.",
    holds: begins("kafka_server_kafkaserver_", "ottla_build_"),
  },
];

const PREAMBLE = `# Metrics

Every broker serves these metrics at \`/metrics\` on its HTTP listener, in the Prometheus text format. They
use the names of kafka_exporter and jmx_exporter where those have one. All other names start with
\`ottla_\`. Histograms measure durations in seconds. This page is generated from the broker's metric definitions.

[Operations](operations.md#monitoring) describes the scrape configuration and the dashboards, and the
[runbook](runbook.md) covers each alert. Dashboards for kafka_exporter work unchanged, because the scrape
configuration gives cluster-wide series one \`instance\` label: the cluster's name.

## How many series

| What | Series | Bound |
|---|---|---|
| each replica | 4 | \`partitionSeriesCount\` |
| each partition, on its leader | 10, 2 for each follower, and 3 if it has transactions | \`partitionSeriesCount\` |
| each topic with traffic | 10 | existing topics |
| each group, on its coordinator | 5, 2 for each topic, 3 for each partition with an offset | \`groupSeriesCount\` |
| each kind of request | 27 | the supported request types |
| each listener | 3 | \`listeners\` |
| everything else | about 250 | fixed |

\`partitionSeriesCount\` is ${LIMITS.partitionSeriesCount.toLocaleString("en")} and \`groupSeriesCount\` ${LIMITS.groupSeriesCount.toLocaleString("en")}, per broker. Series beyond these limits
are dropped and counted in \`ottla_partition_series_dropped\` and \`ottla_consumergroup_series_dropped\`. The
only client-supplied label values are the names of existing topics and groups.

## Cost of a scrape

A scrape yields to the event loop every 2 ms or 250 replicas, so it does not block requests. A broker that
leads 1,000 partitions with two followers each exports about 19,400 lines. Counters are updated per batch
and per request, never per record.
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
    parts.push(`## ${title}\n\n${intro}\n\n${table(rows)}`);
  }
  if (left.size > 0) {
    throw new Error(
      `no section of docs/metrics.md holds ${[...left].map(({ name }) => name).join()}`,
    );
  }
  parts.push(
    `## Node and the process\n\nThese are prom-client's standard metrics. Event loop delays cover the time since the last scrape, so two\nPrometheus servers each see only part of them.\n\n${table(NODE_METRICS)}`,
  );
  parts.push(ABSENT);
  return parts.join("\n");
}

function table(rows: readonly KnownMetric[]): string {
  const lines = rows.map(({ help, labels, name, type }) => {
    const shown = labels.map((label) => `\`${label}\``).join(", ");
    return `| \`${name}\` | ${type} | ${shown} | ${help.replaceAll("|", "\\|")} |`;
  });
  return `| Metric | Type | Labels | Description |\n|---|---|---|---|\n${lines.join("\n")}\n`;
}
