/** Tests a whole plan against the topic limits. The controller can validate only one request at a time. */
import { configNumber, resolveConfig } from "../../core/config/values.ts";
import {
  retentionOf,
  type TopicFacts,
  type TopicLimit,
  violationsOf,
} from "../../core/model/topic-limits.ts";
import { about, type Changes, type Current, type Entry, type Step } from "./model.ts";

export interface Brokers {
  readonly brokersCount: number;
  readonly properties: ReadonlyMap<string, string>;
}

/**
 * `limits` are those after the plan, and a new one has no `partitionsCount`. Without `brokers`, which
 * supply the defaults, it tests only deletions and totals.
 */
export function brokenLimits(
  steps: readonly Step[],
  current: Current,
  limits: readonly (TopicLimit & TopicFacts)[],
  brokers: Brokers | undefined,
): string[] {
  const { brokersCount = 0, properties = new Map<string, string>() } = brokers ?? {};
  const sizeOf = (name: string): number => current.topics.get(name)?.partitions.length ?? 0;
  const totals = new Map<TopicLimit, number>();
  const totalOf = (limit: TopicLimit & TopicFacts): number =>
    totals.get(limit) ??
    limit.partitionsCount ??
    [...current.topics.keys()].reduce(
      (sum, name) => (name.startsWith(limit.prefix) ? sum + sizeOf(name) : sum),
      0,
    );
  const retention = (name: string, own: Changes<string> = {}): TopicFacts => {
    const value = (key: string): string =>
      own[key] ?? resolveConfig("topic", key, { properties }).value ?? "";
    return {
      retentionMs: retentionOf(name, value("cleanup.policy"), Number(value("retention.ms"))),
    };
  };
  const test = (
    entry: Entry,
    name: string,
    size: number,
    after: TopicFacts,
    before: TopicFacts = {},
  ): string[] =>
    limits
      .filter(({ prefix }) => name.startsWith(prefix))
      .flatMap((limit) => {
        const earlier = { ...before, partitionsCount: totalOf(limit) };
        const partitionsCount = earlier.partitionsCount + size - sizeOf(name);
        totals.set(limit, partitionsCount);
        return violationsOf(limit, { ...after, partitionsCount }, earlier);
      })
      .map(({ message }) => about(entry, message));
  return steps.flatMap(({ action, entry, item }) => {
    if (action === "delete-topic") return test(entry, item.name, 0, { isDeleted: true });
    if (action === "add-partitions") return test(entry, item.topic, item.partitions, {});
    if (action === "create-topic") {
      if (brokers === undefined) return test(entry, item.name, item.partitions ?? 1, {});
      const usual = configNumber("broker", "default.replication.factor", { properties });
      const { configs, name, replicationFactor = Math.min(usual, brokersCount) } = item;
      const size = item.partitions ?? configNumber("broker", "num.partitions", { properties });
      return test(entry, name, size, { replicationFactor, ...retention(name, configs) });
    }
    if (action !== "configure-topic" || brokers === undefined) return [];
    const own = current.settings.topic.get(item.name)?.own;
    return test(
      entry,
      item.name,
      sizeOf(item.name),
      retention(item.name, { ...own, ...item.changes }),
      retention(item.name, own),
    );
  });
}
