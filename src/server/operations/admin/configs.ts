/** Effective configuration values, and their description. */

import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import type { ConfigScope } from "../../../core/config/definitions.ts";
import { DEAD_LETTER_TOPIC } from "../../../core/config/group-config.ts";
import { levelOfKey } from "../../../core/config/keys/levels.ts";
import { describeOpenKeys } from "../../../core/config/open-keys.ts";
import { allowsTiering } from "../../../core/config/remote/remote-config.ts";
import { isStateTopic, withCoordinatorDefaults } from "../../../core/config/state-topics.ts";
import type { TopicConfig } from "../../../core/config/topic-config.ts";
import {
  type ConfigSources,
  configBoolean,
  configNumber,
  describeConfigs as describe,
  effectiveTopicConfig,
} from "../../../core/config/values.ts";
import { unsupportedSettings } from "../../../core/config/warnings.ts";
import { checkGroupResource } from "../../../core/metadata/decide/group-settings.ts";
import { groupSources } from "../../../core/metadata/group-configs.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { settingsFrom } from "../../../core/metadata/origins.ts";
import { REMOTE_STORAGE_ENABLE, tieringOf } from "../../../core/metadata/remote-settings.ts";
import { defaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { BrokerId } from "../../../core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../../../core/model/internal-topics.ts";
import { scheduledTopicConfig } from "../../../core/schedule/scheduled-topic.ts";
import type { Logger } from "../../../ports/logger.ts";
import type { LogCleanerConfig } from "../../storage/cleaner/log-cleaner.ts";
import { itemError } from "../partitions.ts";
import type { DescribeConfigsOne, DescribedConfigs } from "./admin-api.ts";

const NO_PROPERTIES: ReadonlyMap<string, string> = new Map();

export class Configs {
  readonly #config: BrokerConfig;
  readonly #image: () => MetadataImage;
  /** Caches each topic's effective configuration until the image's overrides change. */
  readonly #effective = new Map<string, TopicConfig>();
  #of: MetadataImage["configs"] | undefined;
  readonly #logger: Logger | undefined;
  /** Dynamic settings that were checked for unsupported keys. A change makes a new map. */
  readonly #checked = new WeakSet<ReadonlyMap<string, string>>();

  constructor(config: BrokerConfig, image: () => MetadataImage, logger?: Logger) {
    this.#logger = logger;
    this.#config = config;
    this.#image = image;
  }

  onMetadata(image: MetadataImage): void {
    if (this.#of === image.configs) return;
    this.#effective.clear();
    this.#of = image.configs;
    this.#reportUnsupported(image);
  }

  /** Returns the same object until a configuration changes. */
  topic(image: MetadataImage, name: string): TopicConfig {
    this.onMetadata(image);
    if (name === SCHEDULED_TOPIC) {
      return scheduledTopicConfig(this.#resolve(image, name));
    }
    const known = this.#effective.get(name);
    if (known !== undefined) return known;
    const tiering = tieringOf(image, name, this.#config);
    const effective = { tiering, ...this.#resolve(image, name) };
    this.#forgetDeletedTopics(image);
    this.#effective.set(name, effective);
    return effective;
  }

  #resolve(image: MetadataImage, name: string): TopicConfig {
    const config = effectiveTopicConfig(this.#topicSources(image, name));
    return { ...config, isStateTopic: isStateTopic(name) };
  }

  /** Deleting a topic without overrides leaves `image.configs` as it is, and so the cache. */
  #forgetDeletedTopics({ topicIds }: MetadataImage): void {
    const { size } = this.#effective;
    // Waiting until half of the entries are stale keeps the cost per topic constant.
    if (size === 0 || size < 2 * topicIds.size) return;
    for (const name of this.#effective.keys()) {
      if (!topicIds.has(name)) this.#effective.delete(name);
    }
  }

  /** The cleaner's current settings. */
  logCleaner(): LogCleanerConfig {
    const { configs } = this.#image();
    const { nodeId, properties } = this.#config;
    const sources: ConfigSources = {
      broker: configs.get(`broker:${nodeId}`),
      allBrokers: configs.get("broker:"),
      properties,
    };
    const number = (key: string): number => configNumber("broker", key, sources);
    return {
      enabled: configBoolean("broker", "log.cleaner.enable", sources),
      cleaningsAtOnceCount: number("log.cleaner.threads"),
      backoffMs: number("log.cleaner.backoff.ms"),
      bufferBytes: number("log.cleaner.dedupe.buffer.size"),
      loadFactor: number("log.cleaner.io.buffer.load.factor"),
      bytesPerSecond: Math.max(1, number("log.cleaner.io.max.bytes.per.second")),
    };
  }

  /**
   * A broker's current throttle rate. The static properties of other brokers are not known here.
   */
  replicationRate(side: "leader" | "follower", brokerId: BrokerId): number {
    const { configs } = this.#image();
    const { nodeId, properties } = this.#config;
    return configNumber("broker", `${side}.replication.throttled.rate`, {
      broker: configs.get(`broker:${brokerId}`),
      allBrokers: configs.get("broker:"),
      properties: brokerId === nodeId ? properties : NO_PROPERTIES,
    });
  }

  describe(resources: readonly DescribeConfigsOne[]): readonly DescribedConfigs[] {
    const { metadataVersion } = this.#image();
    return resources.map(({ resource, name, overrides }) => {
      try {
        const all =
          resource === "topic"
            ? this.#describeTopic(name, overrides)
            : resource === "group"
              ? this.#describeGroup(name)
              : this.#describeBroker(name);
        // A tool that writes back what it has read must not get a default that it cannot store.
        const entries = all.filter(
          ({ key, source }) => source !== "DEFAULT_CONFIG" || levelOfKey(key) <= metadataVersion,
        );
        return { resource, name, error: undefined, entries };
      } catch (thrown) {
        return { resource, name, error: itemError(toOttlaError(thrown)), entries: [] };
      }
    });
  }

  #reportUnsupported({ configs }: MetadataImage): void {
    for (const [resource, settings] of configs) {
      if (this.#checked.has(settings)) continue;
      this.#checked.add(settings);
      const scope = resource.slice(0, resource.indexOf(":")) as ConfigScope;
      for (const { message, fields } of unsupportedSettings(scope, settings)) {
        this.#logger?.warn(message, { resource, ...fields });
      }
    }
  }

  #describeTopic(
    name: string,
    overrides: DescribeConfigsOne["overrides"],
  ): DescribedConfigs["entries"] {
    const image = this.#image();
    if (overrides !== undefined) {
      return describe("topic", { ...this.#topicSources(image, name), topic: overrides });
    }
    const topicId = image.topicIds.get(name);
    if (topicId === undefined) {
      throw new OttlaError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${name} is not known`);
    }
    const inherited = settingsFrom(image, topicId, "inherited");
    const local = settingsFrom(image, topicId, "local");
    return describe("topic", this.#topicSources(image, name)).map((found) => {
      const canActivate =
        found.key === REMOTE_STORAGE_ENABLE &&
        !found.hasEffect &&
        allowsTiering(this.#config.properties);
      const entry = canActivate ? { canActivate, ...found } : found;
      if (entry.key in local) return { origin: "local", ...entry };
      return entry.key in inherited ? { origin: "inherited", ...entry } : entry;
    });
  }

  #describeGroup(groupId: string): DescribedConfigs["entries"] {
    const image = this.#image();
    if (image.metadataVersion === 0) {
      throw new OttlaError("BROKER_NOT_AVAILABLE", "the broker has not loaded the metadata yet");
    }
    checkGroupResource(groupId);
    return describe("group", groupSources(image, groupId, this.#config)).map((entry) =>
      entry.key === DEAD_LETTER_TOPIC && !entry.isSet
        ? { ...entry, value: defaultLetterTopic(groupId), isSet: true }
        : entry,
    );
  }

  /** The name "" stands for the cluster-wide defaults. */
  #describeBroker(name: string): DescribedConfigs["entries"] {
    const { configs } = this.#image();
    const { nodeId, properties } = this.#config;
    const allBrokers = configs.get("broker:");
    if (name === "") return describeBroker({ allBrokers, properties: new Map() });
    if (name !== String(nodeId)) {
      throw new OttlaError(
        "INVALID_REQUEST",
        `broker ${nodeId} cannot describe the configuration of broker ${name}; send the request to that broker`,
        { field: "name" },
      );
    }
    return describeBroker({ broker: configs.get(`broker:${name}`), allBrokers, properties });
  }

  #topicSources(image: MetadataImage, name: string): ConfigSources {
    return withCoordinatorDefaults(name, {
      topic: image.configs.get(`topic:${name}`),
      broker: image.configs.get(`broker:${this.#config.nodeId}`),
      allBrokers: image.configs.get("broker:"),
      properties: this.#config.properties,
    });
  }
}

function describeBroker(sources: ConfigSources): DescribedConfigs["entries"] {
  return [...describe("broker", sources), ...describeOpenKeys(sources)];
}
