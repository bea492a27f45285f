import { CLUSTER, type Dashboard, GROUP, lines, row, stat, TOPIC, table } from "./panels.ts";

const C = 'cluster="$cluster"';
const G = `${C}, consumergroup=~"$consumergroup"`;
const GT = `${G}, topic=~"$topic"`;
/** The metrics named after kafka-lag-exporter use the label `group` instead. */
const LATE = `${C}, group=~"$consumergroup"`;
const RATE = "[$__rate_interval]";

export const CONSUMERS_DASHBOARD: Dashboard = {
  uid: "ottla-consumers",
  file: "consumers.json",
  title: "Ottla / Consumers and lag",
  description: "Consumer and share groups, their lag and progress, and transactions.",
  variables: [CLUSTER, GROUP, TOPIC],
  panels: [
    row("At a glance"),
    stat("Groups", `count(kafka_consumergroup_members{${G}})`, { width: 4 }),
    stat("Members", `sum(kafka_consumergroup_members{${G}})`, { width: 4 }),
    stat("Total lag", `sum(kafka_consumergroup_lag{${GT}})`, { width: 4 }),
    stat("Maximum time lag", `max(kafka_consumergroup_group_max_lag_seconds{${LATE}})`, {
      width: 4,
      unit: "s",
      thresholds: [
        { from: null, color: "green" },
        { from: 60, color: "orange" },
        { from: 300, color: "red" },
      ],
    }),
    stat(
      "Rebalancing groups",
      `count(ottla_consumergroup_state{${G}, state=~"PreparingRebalance|CompletingRebalance|Assigning|Reconciling"}) or vector(0)`,
      { width: 4 },
    ),
    stat("Groups without members", `count(kafka_consumergroup_members{${G}} == 0) or vector(0)`, {
      width: 4,
    }),
    row("Lag"),
    lines(
      "Lag in records",
      [
        {
          expr: `sum by (consumergroup, topic) (kafka_consumergroup_lag{${GT}})`,
          legend: "{{consumergroup}} {{topic}}",
        },
      ],
      { width: 12 },
    ),
    lines(
      "Lag in seconds",
      [
        {
          expr: `max by (group, topic) (kafka_consumergroup_group_lag_seconds{${LATE}, topic=~"$topic"})`,
          legend: "{{group}} {{topic}}",
        },
      ],
      { width: 12, unit: "s", description: "Age of the oldest record that is not committed." },
    ),
    lines("Maximum partition lag", [
      { expr: `kafka_consumergroup_group_max_lag{${LATE}}`, legend: "{{group}}" },
    ]),
    lines("Lag by topic, from offset sums", [
      {
        expr: `kafka_consumergroup_lag_sum{${GT}}`,
        legend: "{{consumergroup}} {{topic}}",
      },
    ]),
    lines(
      "Produced and committed",
      [
        {
          expr: `sum by (topic) (rate(kafka_topic_partition_current_offset{${C}, topic=~"$topic"}${RATE}))`,
          legend: "{{topic}} produced",
        },
        {
          expr: `sum by (consumergroup, topic) (rate(kafka_consumergroup_current_offset_sum{${GT}}${RATE}))`,
          legend: "{{topic}} committed by {{consumergroup}}",
        },
      ],
      { unit: "cps" },
    ),
    row("Share groups"),
    lines(
      "Records by outcome",
      [
        {
          expr: `sum by (event) (rate(ottla_share_records_total{${C}}${RATE}))`,
          legend: "{{event}}",
        },
      ],
      {
        width: 12,
        unit: "cps",
        description: "Of all share groups. The lag of each group is in the Lag row.",
      },
    ),
    lines(
      "Locked records and pending dead letters",
      [
        { expr: `sum(ottla_share_locked_records{${C}})`, legend: "locked" },
        { expr: `sum(ottla_share_pending_dead_letters{${C}})`, legend: "pending dead letters" },
      ],
      { width: 6 },
    ),
    lines("Share sessions", [{ expr: `ottla_share_sessions{${C}}`, legend: "{{instance}}" }], {
      width: 6,
    }),
    lines(
      "Problems of queues",
      [
        {
          expr: `max by (group, reason) (ottla_share_queue_problem{${C}}) or vector(0)`,
          legend: "{{group}} {{reason}}",
        },
      ],
      { width: 12 },
    ),
    lines(
      "Lost jobs and dead letters",
      [
        {
          expr: `max by (group) (ottla_share_queue_lost_records{${C}}) or vector(0)`,
          legend: "{{group}} lost",
        },
        {
          expr: `max by (group) (ottla_share_queue_dead_letters{${C}}) or vector(0)`,
          legend: "{{group}} dead letters",
        },
      ],
      { width: 12 },
    ),
    row("Transactions"),
    lines(
      "Committed and aborted transactions",
      [
        { expr: `sum(rate(ottla_transaction_commits_total{${C}}${RATE}))`, legend: "committed" },
        {
          expr: `sum by (cause) (rate(ottla_transaction_aborts_total{${C}}${RATE}))`,
          legend: "aborted: {{cause}}",
        },
      ],
      { unit: "cps" },
    ),
    lines(
      "Open transactions",
      [
        { expr: `sum(ottla_transactions_open{${C}})`, legend: "open" },
        { expr: `sum(ottla_transaction_markers_pending{${C}})`, legend: "pending markers" },
      ],
      { description: "Markers stay pending while their partition cannot accept acks=all writes." },
    ),
    lines(
      "Transactional ids by coordinator",
      [{ expr: `ottla_transactional_ids{${C}}`, legend: "{{instance}}" }],
      { stacked: true },
    ),
    lines(
      "Oldest open transaction",
      [
        { expr: `max(ottla_transaction_oldest_open_seconds{${C}})`, legend: "at coordinators" },
        {
          expr: `max(ottla_partition_open_transaction_max_age_seconds{${C}})`,
          legend: "in partitions",
        },
      ],
      { unit: "s", description: "A transaction that is old only in a partition is hanging." },
    ),
    lines(
      "Open transaction age by topic",
      [
        {
          expr: `max by (topic) (ottla_partition_open_transaction_age_seconds{${C}, topic=~"$topic"})`,
          legend: "{{topic}}",
        },
      ],
      { unit: "s" },
    ),
    lines(
      "Last stable offset lag",
      [
        {
          expr: `sum by (topic) (kafka_cluster_partition_laststableoffsetlag{${C}, topic=~"$topic"})`,
          legend: "{{topic}}",
        },
      ],
      { description: "Offsets that open transactions withhold from read_committed consumers." },
    ),
    row("Groups in detail"),
    lines("Members per group", [
      { expr: `kafka_consumergroup_members{${G}}`, legend: "{{consumergroup}}" },
    ]),
    lines(
      "Generation",
      [{ expr: `ottla_consumergroup_generation{${G}}`, legend: "{{consumergroup}}" }],
      { description: "Increases with each rebalance." },
    ),
    lines(
      "Groups by state",
      [
        {
          expr: `sum by (state) (kafka_server_group_coordinator_metrics_consumer_group_count{${C}})`,
          legend: "{{state}}",
        },
      ],
      { stacked: true },
    ),
    lines(
      "Groups by coordinator",
      [
        {
          expr: `sum by (instance, protocol) (kafka_server_group_coordinator_metrics_group_count{${C}})`,
          legend: "{{instance}} {{protocol}}",
        },
      ],
      { stacked: true },
    ),
    lines(
      "Commits",
      [
        {
          expr: `sum by (instance) (rate(kafka_server_group_coordinator_metrics_offset_commit_count{${C}}${RATE}))`,
          legend: "{{instance}}",
        },
      ],
      { unit: "cps" },
    ),
    lines(
      "Rebalances",
      [
        {
          expr: `sum by (instance) (rate(kafka_server_group_coordinator_metrics_group_completed_rebalance_count{${C}}${RATE}))`,
          legend: "{{instance}}",
        },
      ],
      { unit: "cps" },
    ),
    table(
      "Partition details",
      [
        {
          expr: `sum by (consumergroup, topic, partition) (kafka_consumergroup_current_offset{${GT}})`,
        },
        { expr: `sum by (consumergroup, topic, partition) (kafka_consumergroup_lag{${GT}})` },
      ],
      { description: "Committed offset and lag." },
    ),
  ],
};
