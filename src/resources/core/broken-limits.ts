/** Tests a whole plan against the topic limits. The controller can validate only one request at a time. */
import { configNumber, resolveConfig } from "../../core/config/values.ts";
import { isInternalTopic } from "../../core/model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../../core/model/schemas-topic.ts";
import {
  retentionOf,
  type TopicFacts,
  type TopicLimit,
  violationsOf,
} from "../../core/model/topic-limits.ts";
import { about, type Changes, type Current, type Entry, type Step, type Topic } from "./model.ts";

export interface Brokers {
  readonly brokersCount: number;
  readonly properties: ReadonlyMap<string, string>;
}

/**
 * `limits` are those in force while the plan changes its topics. Without `brokers`, which
 * supply the defaults, it tests only deletions and totals.
 */
export function brokenLimits(
  steps: readonly Step[],
  current: Current,
  limits: readonly (TopicLimit & TopicFacts)[],
  brokers: Brokers | undefined,
): string[] {
  const sizeOf = (name: string): number => current.topics.get(name)?.partitionsCount ?? 0;
  const totals = new Map<TopicLimit, number>();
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
        const earlier = {
          ...before,
          partitionsCount: totals.get(limit) ?? limit.partitionsCount ?? 0,
        };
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
      const { size, ...facts } = factsOf(item, current, brokers);
      return test(entry, item.name, size, facts);
    }
    if (action !== "configure-topic" || brokers === undefined) return [];
    const own = current.settings.topic.get(item.name)?.own;
    return test(
      entry,
      item.name,
      sizeOf(item.name),
      retention(brokers, item.name, { ...own, ...item.changes }),
      retention(brokers, item.name, own),
    );
  });
}

/** Warnings about the files' topics that break a limit which the run tightens after them. */
export function toleratedViolations(
  topics: readonly Topic[],
  current: Current,
  limits: readonly (Entry & TopicLimit)[],
  brokers: Brokers,
): string[] {
  const sizes = new Map(
    [...current.topics].map(([name, { partitionsCount }]) => [name, partitionsCount]),
  );
  const covers = ({ prefix }: TopicLimit, name: string): boolean =>
    name.startsWith(prefix) && name !== SCHEMAS_TOPIC && !isInternalTopic(name);
  const warnings: string[] = [];
  const test = (entry: Entry, limit: TopicLimit, facts: TopicFacts): void => {
    for (const { message, rule } of violationsOf(limit, facts))
      warnings.push(about(entry, `${message}; a tighter limit binds only later changes`, rule));
  };
  for (const topic of topics) {
    if (current.topics.get(topic.name)?.isMirror) continue;
    const { size, ...facts } = topic.absent ? { size: 0 } : factsOf(topic, current, brokers);
    sizes.set(topic.name, size);
    for (const limit of limits) if (covers(limit, topic.name)) test(topic, limit, facts);
  }
  for (const limit of limits) {
    let partitionsCount = 0;
    for (const [name, size] of sizes) if (covers(limit, name)) partitionsCount += size;
    test(limit, limit, { partitionsCount });
  }
  return warnings;
}

/** A topic after its entry is applied. */
function factsOf(topic: Topic, current: Current, brokers: Brokers): TopicFacts & { size: number } {
  const found = current.topics.get(topic.name);
  const usual = (key: string): number => configNumber("broker", key, brokers);
  return {
    size: topic.partitions ?? found?.partitionsCount ?? usual("num.partitions"),
    replicationFactor: found
      ? found.replicationFactor
      : (topic.replicationFactor ??
        Math.min(usual("default.replication.factor"), brokers.brokersCount)),
    ...retention(brokers, topic.name, topic.configs),
  };
}

function retention(brokers: Brokers, name: string, own: Changes<string> = {}): TopicFacts {
  const value = (key: string): string =>
    own[key] ?? resolveConfig("topic", key, brokers).value ?? "";
  return { retentionMs: retentionOf(name, value("cleanup.policy"), Number(value("retention.ms"))) };
}
