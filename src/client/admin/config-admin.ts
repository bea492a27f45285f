/** The messages of the Admin's calls that read and change settings. */

import type { ConfigEntryMessage, UnaryCalls } from "../cluster/messages.ts";
import { CONFIG_OPERATION, CONFIG_RESOURCE_TYPE } from "./enums.ts";
import { throwItem } from "./item-errors.ts";
import type {
  AlteredConfigs,
  ConfigAlteration,
  ConfigEntry,
  ConfigResource,
  ResourceConfig,
} from "./types.ts";

type AlterationMessage = UnaryCalls["IncrementalAlterConfigs"]["request"]["resources"][number];

export function describedConfigs(
  response: UnaryCalls["DescribeConfigs"]["response"],
): ResourceConfig[] {
  for (const { error, resource } of response.resources) throwItem(error, resource?.name ?? "");
  return response.resources.map(({ entries, resource }) => ({
    type: resource?.type === CONFIG_RESOURCE_TYPE.broker ? "broker" : "topic",
    name: resource?.name ?? "",
    entries: entries.map(configEntry),
  }));
}

export function alterationMessage(alteration: ConfigAlteration): AlterationMessage {
  return {
    resource: resourceMessage(alteration),
    operations: alteration.changes.map(({ key, operation, value }) => ({
      key,
      operation: CONFIG_OPERATION[operation],
      value: value === undefined ? "" : String(value),
    })),
  };
}

export function alteredConfigs(
  asked: readonly AlterationMessage[],
  { resources }: UnaryCalls["IncrementalAlterConfigs"]["response"],
): AlteredConfigs[] {
  for (const { error, resource } of resources) throwItem(error, resource?.name ?? "");
  return resources.map(({ unchangedKeys, warnings }, index) => {
    const keys = asked[index]?.operations.map(({ key }) => key) ?? [];
    return { changedKeys: keys.filter((key) => !unchangedKeys.includes(key)), warnings };
  });
}

/** Null restores a default. */
export function groupOperations(
  configs: Readonly<Record<string, string | number | boolean | null>>,
): AlterationMessage["operations"] {
  return Object.entries(configs).map(([key, value]) => ({
    key,
    operation: CONFIG_OPERATION[value === null ? "delete" : "set"],
    value: String(value ?? ""),
  }));
}

export function configEntry(entry: ConfigEntryMessage): ConfigEntry {
  const { documentation, hasEffect, key, readOnly, source, type, value } = entry;
  return { key, value, source, readOnly, type, documentation, hasEffect };
}

export function resourceMessage({
  name,
  type,
}: ConfigResource): NonNullable<AlterationMessage["resource"]> {
  return { type: CONFIG_RESOURCE_TYPE[type], name };
}
