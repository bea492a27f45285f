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
  /** Keyed by a group's overrides, so that all groups without any share one entry. */
  readonly #effective = new Map<ConfigSources["group"], GroupConfig>();
  #configs: MetadataImage["configs"] | undefined;

  constructor(broker: ConfiguredBroker) {
    this.#broker = broker;
  }

  /** Returns the same object until a configuration changes. */
  of(image: MetadataImage, groupId: string): GroupConfig {
    if (this.#configs !== image.configs) {
      this.#effective.clear();
      this.#configs = image.configs;
    }
    const overrides = image.configs.get(configResource("group", groupId));
    let config = this.#effective.get(overrides);
    if (config === undefined) {
      config = effectiveGroupConfig(groupSources(image, groupId, this.#broker));
      this.#effective.set(overrides, config);
    }
    return config;
  }
}
