/** Resolves the effective configuration of groups from a metadata image. */
import { effectiveGroupConfig, type GroupConfig, withLetterTopic } from "../config/group-config.ts";
import type { ConfigSources } from "../config/values.ts";
import type { BrokerId } from "../model/ids.ts";
import { derived } from "./derived.ts";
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
export const configuredGroups = derived(["configs"], ({ configs }): readonly string[] => {
  const prefix = configResource("group", "");
  return [...configs.keys()]
    .filter((id) => id.startsWith(prefix))
    .map((id) => id.slice(prefix.length));
});

/** All groups without overrides share one entry. Clients choose the ids, so those are no keys. */
type Cached = Map<ConfigSources["group"], GroupConfig>;

/** A cache that is cheap enough to ask on every request. */
export class GroupConfigs {
  readonly #broker: ConfiguredBroker;
  /** Weak, so that a cache that is rarely asked keeps no old image's settings alive. */
  readonly #effective = new WeakMap<MetadataImage["configs"], Cached>();

  constructor(broker: ConfiguredBroker) {
    this.#broker = broker;
  }

  of(image: MetadataImage, groupId: string): GroupConfig {
    let cached = this.#effective.get(image.configs);
    if (cached === undefined) {
      cached = new Map();
      this.#effective.set(image.configs, cached);
    }
    const overrides = image.configs.get(configResource("group", groupId));
    let config = cached.get(overrides);
    if (config === undefined) {
      config = effectiveGroupConfig(groupSources(image, groupId, this.#broker));
      cached.set(overrides, config);
    }
    return withLetterTopic(config, groupId);
  }
}
