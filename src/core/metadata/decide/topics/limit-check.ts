/**
 * Enforces topic limits. A change is refused if its result breaks a rule and is further from that rule
 * than before. One instance serves one request, so that each item counts the accepted items before it.
 */
import { OttlaError } from "../../../model/errors.ts";
import {
  type TopicFacts,
  type TopicLimit,
  type TopicLimitRule,
  violationsOf,
} from "../../../model/topic-limits.ts";
import type { MetadataImage } from "../../image.ts";
import { configResource } from "../../image-configs.ts";
import {
  isBrokersTopic,
  limitsOf,
  longestRetention,
  replicationFactorOf,
  type Settings,
} from "../../limit-usage.ts";
import type { ConfigRecord, PartitionState } from "../../records.ts";

const ADVICE: Readonly<Record<TopicLimitRule, string>> = {
  maxPartitions: "use fewer partitions, or ask an administrator to raise the limit",
  minReplicationFactor: "use more replicas",
  maxRetentionMs:
    "set the topic's retention.ms within the limit, with delete in its cleanup.policy",
  deletionProtection:
    "an administrator can lift this with `ottla limit set PREFIX --no-deletion-protection`",
};

/** Each method throws POLICY_VIOLATION. Its `field` names the broken rule, unless several are broken. */
export class LimitCheck {
  readonly #image: MetadataImage;
  readonly #partitionsCounts = new Map<TopicLimit, number>();
  readonly #changedSettings = new Map<string, Settings>();

  constructor(image: MetadataImage) {
    this.#image = image;
  }

  create(
    name: string,
    size: { readonly partitionsCount: number; readonly replicationFactor: number },
    configs: readonly ConfigRecord[],
    properties: Settings,
  ): void {
    if (limitsOf(this.#image, name).length === 0) return;
    const retentionMs = this.#retention(name, properties, this.#settingsAfter(configs));
    const { partitionsCount, replicationFactor } = size;
    this.#check(name, { replicationFactor, retentionMs }, {}, partitionsCount);
  }

  addPartitions(name: string, addedCount: number): void {
    this.#check(name, {}, {}, addedCount);
  }

  reassign(name: string, state: PartitionState, replicationFactor: number): void {
    this.#check(name, { replicationFactor }, { replicationFactor: replicationFactorOf(state) });
  }

  delete(name: string): void {
    this.#check(name, { isDeleted: true }, {});
  }

  /** `changes` belong to one resource. A broker's settings reach every topic that inherits them. */
  configure(changes: readonly ConfigRecord[], properties: Settings): void {
    const change = changes.find(({ key }) => /^(log\.)?(retention|cleanup)\./.test(key));
    if (change === undefined || change.resource === "group") return;
    const changed = this.#settingsAfter(changes);
    for (const name of change.resource === "topic" ? [change.name] : this.#image.topicIds.keys()) {
      if (limitsOf(this.#image, name).length === 0) continue;
      const before = { retentionMs: longestRetention(this.#image, name, properties) };
      this.#check(name, { retentionMs: this.#retention(name, properties, changed) }, before);
    }
    for (const [id, settings] of changed) this.#changedSettings.set(id, settings);
  }

  #check(name: string, after: TopicFacts, before: TopicFacts, addedCount = 0): void {
    const limits = limitsOf(this.#image, name);
    const totals = limits.map((limit) =>
      addedCount > 0 ? this.#partitionsCount(limit) + addedCount : undefined,
    );
    const violations = limits.flatMap((limit, at) =>
      violationsOf(limit, { ...after, partitionsCount: totals[at] }, before),
    );
    const field = violations[0]?.rule;
    if (field !== undefined) {
      const reasons = violations.map(({ message, rule }) => `${message}; ${ADVICE[rule]}`);
      const details = violations.every(({ rule }) => rule === field) ? { field } : {};
      throw new OttlaError(
        "POLICY_VIOLATION",
        `topic ${name}: ${reasons.join(". Also, ")}`,
        details,
      );
    }
    for (const [at, limit] of limits.entries()) {
      const total = totals[at];
      if (total !== undefined) this.#partitionsCounts.set(limit, total);
    }
  }

  #partitionsCount(limit: TopicLimit): number {
    const known = this.#partitionsCounts.get(limit);
    if (known !== undefined) return known;
    let total = 0;
    for (const { name, partitions } of this.#image.topics.values()) {
      if (name.startsWith(limit.prefix) && !isBrokersTopic(name)) total += partitions.length;
    }
    this.#partitionsCounts.set(limit, total);
    return total;
  }

  #retention(name: string, properties: Settings, changed: ReadonlyMap<string, Settings>): number {
    return longestRetention(
      this.#image,
      name,
      properties,
      (id) => changed.get(id) ?? this.#settings(id),
    );
  }

  #settings(id: string): Settings | undefined {
    return this.#changedSettings.get(id) ?? this.#image.configs.get(id);
  }

  #settingsAfter(changes: readonly ConfigRecord[]): ReadonlyMap<string, Settings> {
    const changed = new Map<string, Map<string, string>>();
    for (const { key, name, resource, value } of changes) {
      const id = configResource(resource, name);
      const settings = changed.get(id) ?? new Map(this.#settings(id));
      if (value === null) settings.delete(key);
      else settings.set(key, value);
      changed.set(id, settings);
    }
    return changed;
  }
}
