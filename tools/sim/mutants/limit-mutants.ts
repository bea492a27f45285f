/** Mutants of topic limits and of `controller_mutation_rate`. */
import type { Mutant } from "./mutant.ts";

export const LIMIT_MUTANTS: readonly Mutant[] = [
  {
    name: "limit-counts-each-topic-of-a-request-alone",
    file: "src/core/metadata/decide/topics/limit-check.ts",
    find: "if (total !== undefined) this.#partitionsCounts.set(limit, total);",
    replace: "",
    scenario: "topic-limits",
    seeds: "cluster",
  },
  {
    name: "limit-ignores-added-partitions",
    file: "src/core/metadata/decide/topics/create-partitions.ts",
    find: "limits.addPartitions(topic.name, newCount);",
    replace: "",
    scenario: "topic-limits",
    seeds: "cluster",
  },
  {
    name: "limit-takes-unlimited-retention-as-short",
    file: "src/core/model/topic-limits.ts",
    find: "retentionMs < 0 ? Infinity : retentionMs",
    replace: "retentionMs",
    scenario: "topic-limits",
    seeds: "cluster",
  },
  {
    name: "limit-ignores-changed-settings",
    file: "src/core/metadata/decide/alter-configs.ts",
    find: "limits.configure(own, context.properties);",
    replace: "",
    scenario: "topic-limits",
    seeds: "cluster",
  },
  {
    name: "protected-topic-is-deleted",
    file: "src/core/metadata/decide/topics/delete-topics.ts",
    find: "limits.delete(topic.name);",
    replace: "",
    scenario: "topic-limits",
    seeds: "cluster",
  },
  {
    name: "snapshot-lacks-limits",
    file: "src/core/metadata/security-delta.ts",
    find: "[...image.topicLimits.keys()]",
    replace: "[]",
    scenario: "topic-limits",
    seeds: "cluster",
  },
  {
    name: "refused-mutation-is-charged",
    file: "src/server/controller/mutation-meter.ts",
    find: "client.isStrict ? 0 : partitionsCount",
    replace: "partitionsCount",
    scenario: "mutation-rate",
    seeds: "cluster",
  },
  {
    name: "old-client-is-refused-above-its-quota",
    file: "src/server/controller/mutation-meter.ts",
    find: "if (!client.isStrict) return;",
    replace: "",
    scenario: "mutation-rate",
    seeds: "cluster",
  },
];
