/** Resolves the effective configuration of groups from a metadata image. */
import { effectiveGroupConfig, type GroupConfig } from "../config/group-config.ts";
import type { ConfigSources } from "../config/values.ts";
import type { BrokerId } from "../model/ids.ts";
import type { MetadataImage } from "./image.ts";
import { configResource } from "./image-configs.ts";

/** The calling broker. Without `nodeId`, dynamic values of single brokers do not apply. */
export interface ConfiguredBroker {
  readonly nodeId?: BrokerId | undefined;
  readonly properties: ReadonlyMap<string, string>;
}

export function groupSources(
  { configs }: MetadataImage,
  groupId: string,
  { nodeId, properties }: ConfiguredBroker,
): ConfigSources {
  return {
    group: configs.get(configResource("group", groupId)),
    broker: nodeId === undefined ? undefined : configs.get(configResource("broker", `${nodeId}`)),
    allBrokers: configs.get(configResource("broker", "")),
    properties,
  };
}

/** The ids of the groups that have overrides. Such a group need not exist. */
export function configuredGroups({ configs }: MetadataImage): string[] {
  const prefix = configResource("group", "");
  return [...configs.keys()]
    .filter((id) => id.startsWith(prefix))
    .map((id) => id.slice(prefix.length));
}

/** A cache that is cheap enough to ask on every request. */
export class GroupConfigs {
  readonly #broker: ConfiguredBroker;
  /**
   * Weak, so that a cache that is rarely asked keeps no old image's settings alive. The inner key is a
   * group's overrides, so that all groups without any share one entry.
   */
  readonly #effective = new WeakMap<
    MetadataImage["configs"],
    Map<ConfigSources["group"], GroupConfig>
  >();

  constructor(broker: ConfiguredBroker) {
    this.#broker = broker;
  }

  /** Returns the same object until a configuration changes. */
  of(image: MetadataImage, groupId: string): GroupConfig {
    let effective = this.#effective.get(image.configs);
    if (effective === undefined) {
      effective = new Map();
      this.#effective.set(image.configs, effective);
    }
    const overrides = image.configs.get(configResource("group", groupId));
    let config = effective.get(overrides);
    if (config === undefined) {
      config = effectiveGroupConfig(groupSources(image, groupId, this.#broker));
      effective.set(overrides, config);
    }
    return config;
  }
}
