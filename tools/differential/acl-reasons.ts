/** Why an answer may differ from Kafka's in the run with ACLs. These are tried before `REASONS`. */
import type { Reason } from "./table.ts";

export const ACL_REASONS: readonly Reason[] = [
  {
    api: "AddPartitionsToTxn",
    path: /^(errorCode|resultsByTransaction.*)$/,
    because:
      "Kafka keeps versions 4 and 5 for its brokers, and demands only ClusterAction. Some clients send them too, so Ottla checks the transactional id and the topics, as in earlier versions",
  },
  {
    api: "TxnOffsetCommit",
    label: /^allowed: missing topic$/,
    path: /errorCode$/,
    ottla: /^49$/,
    kafka: /^3$/,
    because:
      "Both authorize the request. Ottla then reports the wrong producer, and Kafka the unknown topic name",
  },
  {
    api: "DescribeUserScramCredentials",
    path: /^results\[\]\.user$/,
    kafka: /^""$/,
    because: "A refusal repeats the name that was asked for. Kafka leaves it empty",
  },
  {
    api: "AlterPartitionReassignments",
    label: /^(denied|describer|topics-only):/,
    path: /^responses\[[^\]]+\]$/,
    ottla: /^absent$/,
    because: "Both refuse the whole request. Kafka repeats the error for each partition",
  },
  {
    api: "DescribeLogDirs",
    label: /^all-but-topics:/,
    path: /topics\[[^\]]+\]$/,
    ottla: /^absent$/,
    because: "Ottla lists only the topics that the user may describe",
  },
  {
    api: "AlterConfigs",
    label: /^(all-but-topics|allowed): brokers/,
    path: /errorCode$/,
    kafka: /^40$/,
    because:
      "Both authorize the request. Kafka then refuses to remove its cluster-wide min.insync.replicas",
  },
  {
    api: "CreateTopics",
    label: /: validate$/,
    path: /topicId$/,
    because: "Both authorize the request. Ottla gives no id to a topic that is only validated",
  },
  {
    api: "CreateTopics",
    path: /configs\[file\.delete\.delay\.ms\]/,
    because: "The launcher shortens this delay in Kafka",
  },
];
