/** A broker's settings for the object store. `core/metadata/remote-settings.ts` has the dynamic ones. */
import { configNumber } from "../values.ts";
import { parseStoreUrl, STORE_URL, type StoreLocation } from "./store-url.ts";

const SYSTEM_ENABLE = "remote.log.storage.system.enable";

export interface RemoteConfig {
  readonly location: StoreLocation;
  /** `remote.log.object.bytes` */
  readonly objectBytes: number;
  /** `remote.log.manager.task.interval.ms` */
  readonly taskIntervalMs: number;
}

/** Undefined without a store. */
export function remoteConfig(properties: ReadonlyMap<string, string>): RemoteConfig | undefined {
  const url = properties.get(STORE_URL);
  if (url === undefined) return undefined;
  const number = (key: string): number => configNumber("broker", key, { properties });
  return {
    location: parseStoreUrl(url),
    objectBytes: number("remote.log.object.bytes"),
    taskIntervalMs: number("remote.log.manager.task.interval.ms"),
  };
}

export function hasStore(properties: ReadonlyMap<string, string>): boolean {
  return properties.has(STORE_URL);
}

/** The URL alone turns tiering on. An explicit `false` leaves the store to backups. */
export function allowsTiering(properties: ReadonlyMap<string, string>): boolean {
  return hasStore(properties) && properties.get(SYSTEM_ENABLE)?.toLowerCase() !== "false";
}

/** Kafka's tools read `remote.log.storage.system.enable` to learn whether a cluster can tier. */
export function withTieringDefault(
  properties: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  if (!hasStore(properties) || properties.has(SYSTEM_ENABLE)) return properties;
  return new Map([...properties, [SYSTEM_ENABLE, "true"]]);
}
