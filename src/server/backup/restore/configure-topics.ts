/** Works out the settings that the topics will have in the target, and what differs from the source. */

import { allowsTiering } from "../../../core/config/remote/remote-config.ts";
import type { TopicConfig } from "../../../core/config/topic-config.ts";
import type { ConfigSources } from "../../../core/config/values.ts";
import { MIN_INSYNC_REPLICAS } from "../../../core/metadata/image-configs.ts";
import { asksForTiering } from "../../../core/metadata/remote-settings.ts";
import type { RestoredConfig, StartedTopic } from "../../../core/metadata/restores.ts";
import { isInternalTopic } from "../../../core/model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../../../core/model/schemas-topic.ts";
import { grouped } from "./core/notes.ts";
import type { PlannedTopic, Point } from "./core/plan.ts";
import {
  afterRestore,
  checkChanges,
  configIn,
  dependsOnLevel,
  inheritedValue,
  pinsOf,
  RETENTION_KEYS,
  type Settings,
  storableAt,
} from "./core/topic-settings.ts";
import type { RestoreTarget } from "./target.ts";

export interface ConfigureOptions {
  readonly point: Point;
  readonly topics: readonly PlannedTopic[];
  /** The target's answer to a validation of the topics. */
  readonly checked: ReadonlyMap<string, StartedTopic>;
  readonly clusterConfigs: readonly RestoredConfig[];
  /** `--config` */
  readonly changes: Settings;
  readonly isSingle: boolean;
}

export interface Configured {
  readonly topics: readonly PlannedTopic[];
  /** The target's brokers after the restore. Empty if the caller may not describe them. */
  readonly brokers: readonly ConfigSources[];
  readonly effective: ReadonlyMap<string, TopicConfig>;
  /** The topics that an interrupted run created without the changes. */
  readonly outdated: readonly string[];
  readonly notes: readonly string[];
}

export async function configureTopics(
  target: RestoreTarget,
  options: ConfigureOptions,
): Promise<Configured> {
  const { checked, clusterConfigs, isSingle, point } = options;
  const existing = [...checked.values()]
    .filter(({ topicId }) => topicId !== "")
    .map(({ name }) => name);
  const described = await target.describeSettings(existing);
  const brokers = described.brokers.map((broker) => afterRestore(broker, clusterConfigs));
  const canTier = brokers.every(({ properties }) => allowsTiering(properties));
  const effective = new Map<string, TopicConfig>();
  const outdated: string[] = [];
  const notes: [string, string][] = [];
  const pins = options.topics.map((topic) => {
    const { replicationFactor } = checked.get(topic.name)!;
    return pinsOf(point, topic, { brokers, replicationFactor });
  });
  const metadataVersion = pins.some(dependsOnLevel) ? await target.metadataVersion() : 0;
  const topics = options.topics.map((topic, index) => {
    const { name } = topic;
    const { replicationFactor, topicId } = checked.get(name)!;
    const isOfUsers = isSingle || !(name === SCHEMAS_TOPIC || isInternalTopic(name));
    const changes = isOfUsers ? options.changes : {};
    const { pinned, refused } = storableAt(pins[index]!, metadataVersion);
    const own = described.topics.get(name) ?? { ...pinned, ...topic.configs };
    checkChanges({ ...topic, configs: own }, changes, brokers[0]);
    const configs = { ...own, ...changes };
    const config = configIn(brokers, configs);
    effective.set(name, config);
    if (topicId !== "" && Object.keys(changes).some((key) => own[key] !== changes[key]))
      outdated.push(name);

    const kept = Object.entries(pinned).filter(
      ([key, value]) => configs[key] === value && !(key in changes),
    );
    const isLowered = replicationFactor < topic.replicationFactor;
    const minIsr = Math.min(config.minInsyncReplicas, replicationFactor);
    const sourceMinIsr = Number(
      configs[MIN_INSYNC_REPLICAS] ?? inheritedValue(point, topic, MIN_INSYNC_REPLICAS),
    );
    const isUnknown = (key: string): boolean =>
      !(key in configs) && inheritedValue(point, topic, key) === undefined;
    const sentences = [
      isLowered && "the replication factor is lowered to the number of brokers",
      isLowered &&
        minIsr < sourceMinIsr &&
        `the effective min.insync.replicas is lowered to ${minIsr}`,
      topic.backups.includes(undefined) && "topics without records in the point are created empty",
      kept.length > 0 &&
        `the source's defaults ${kept.map((pair) => pair.join("=")).join(", ")} become settings of`,
      ...refused.map((problem) => `the target's default applies, because the source's ${problem}`),
      isOfUsers &&
        RETENTION_KEYS.some(isUnknown) &&
        `the point lacks the defaults from the source's properties files, so unless you add --config, ${describeRetention(config)} apply to`,
      isOfUsers &&
        brokers.length === 0 &&
        "you may not describe the target's settings, so its defaults were not compared with those of",
      !canTier &&
        asksForTiering(new Map(Object.entries(configs))) &&
        "the target has no tiered storage, so its disks keep all records of",
    ];
    for (const sentence of sentences) if (sentence) notes.push([sentence, name]);
    return { ...topic, configs };
  });
  return { topics, brokers, effective, outdated, notes: grouped(notes) };
}

function describeRetention({ cleanupPolicy, retentionBytes, retentionMs }: TopicConfig): string {
  return `cleanup.policy=${cleanupPolicy.join()}, retention.ms=${retentionMs} and retention.bytes=${retentionBytes}`;
}
