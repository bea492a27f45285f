/** What a broker logs about a configuration that it accepts. No warning contains a secret. */

import type { BrokerConfig } from "./broker-config.ts";
import { actingValue, type ConfigScope, configKeys } from "./definitions.ts";
import { httpApisOf, isListenerApisKey } from "./http-config.ts";
import { consequenceOf } from "./keys/consequences.ts";
import { isLoopback } from "./quorum-bootstrap.ts";
import { hasStore } from "./remote/remote-config.ts";
import { hasOnlyRole } from "./roles.ts";
import { hasJoinedSecret, hideSecret, JOINED_ADVICE } from "./secrets.ts";
import { isListenerSecurityKey, isOpen, securityWarnings } from "./security/check-security.ts";
import { isSignOnUnused } from "./security/sign-on-config.ts";
import { plainValue } from "./units.ts";
import { configBoolean, configNumber } from "./values.ts";

export interface ConfigWarning {
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

export interface WarnedConfig {
  readonly config: BrokerConfig;
  readonly warnings: readonly ConfigWarning[];
}

export function configWarnings({
  listeners,
  logDirs,
  properties,
}: BrokerConfig): readonly ConfigWarning[] {
  const warnings = [
    ...unsupportedSettings("broker", properties),
    ...securityWarnings({ listeners, properties }),
    ...settingsWithoutStore(properties),
  ];
  const logDir = properties.get("log.dir");
  if (logDir !== undefined && properties.has("log.dirs") && !logDirs.includes(logDir)) {
    warnings.push({
      message: "log.dir is ignored because log.dirs is set",
      fields: { logDir, logDirs },
    });
  }
  const internal = listeners.find(({ protocol }) => protocol === "INTERNAL");
  if (hasOnlyRole(properties, "broker") && internal?.port === 0) {
    warnings.push({
      message: `other brokers replicate from this one over a free port; for a fixed port, add ${internal.name}://:9093 to listeners`,
      fields: { listener: internal.name },
    });
  }
  const servesClients = !hasOnlyRole(properties, "controller");
  if (servesClients && !listeners.some(({ protocol }) => protocol === "GRPC")) {
    warnings.push({
      message:
        "this broker has no gRPC listener; the ottla command and the Node client need one: add GRPC://:9192 to listeners",
      fields: { listeners: listeners.map(({ name }) => name) },
    });
  }
  for (const listener of listeners) {
    if (listener.protocol !== "HTTP" || isLoopback(listener.host)) continue;
    const apis = httpApisOf({ properties }, listener);
    if (apis.length === 0 || !isOpen({ listeners, properties }, listener)) continue;
    warnings.push({
      message: "every client that reaches this listener may use its HTTP APIs without a login",
      fields: { listener: listener.name, apis },
    });
  }
  if (servesClients && isSignOnUnused({ listeners, properties })) {
    warnings.push({
      message: "the console.oidc settings have no effect, because http.apis does not name console",
      fields: {},
    });
  }
  const joined = joinedSecrets(properties);
  return joined.length === 0 ? warnings : [...joined, ...warnings.map(withoutSecrets)];
}

function withoutSecrets(warning: ConfigWarning): ConfigWarning {
  const hide = (_: string, value: unknown): unknown =>
    typeof value === "string" ? hideSecret(value) : value;
  return JSON.parse(JSON.stringify(warning, hide)) as ConfigWarning;
}

function joinedSecrets(properties: ReadonlyMap<string, string>): readonly ConfigWarning[] {
  const settings = [...properties].flatMap(([key, value]) =>
    hasJoinedSecret(key, value) ? key : [],
  );
  if (settings.length === 0) return [];
  const message = `a value contains a secret setting; ${JOINED_ADVICE}`;
  const consequence = "That setting is ignored. Logs and clients may see the secret, so change it.";
  return [{ message, fields: { settings, consequence } }];
}

function settingsWithoutStore(properties: ReadonlyMap<string, string>): readonly ConfigWarning[] {
  const sources = { properties };
  const settings = [
    configBoolean("broker", "remote.log.storage.system.enable", sources)
      ? ["remote.log.storage.system.enable"]
      : [],
    configNumber("broker", "backup.interval.ms", sources) > 0 ? ["backup.interval.ms"] : [],
  ].flat();
  if (hasStore(properties) || settings.length === 0) return [];
  const consequence = "Nothing is backed up or tiered until remote.log.storage.url is set.";
  return [{ message: "there is no object store", fields: { settings, consequence } }];
}

/** One sentence for each valid value that acts as another, because it is beyond what Ottla supports. */
export function valueWarnings(
  scope: ConfigScope,
  settings: Iterable<readonly [key: string, value: string]>,
): string[] {
  return [...settings].flatMap(([key, value]) => {
    const acting = actingValue(scope, key, value);
    if (acting === value) return [];
    return `${key}=${hideSecret(value)} is beyond what Ottla supports, and acts as ${acting}`;
  });
}

/** For the values that an operator has just set, as they were written. Null restores a default. */
export function changeWarnings(
  scope: ConfigScope,
  given: ReadonlyMap<string, string | null>,
): string[] {
  return [...given].flatMap(([key, written]) => {
    const definition = configKeys(scope).get(key);
    if (written === null || definition === undefined) return [];
    const value = plainValue(scope, key, written).trim();
    if (!definition.effect)
      return value === definition.defaultValue ? [] : `${key} is stored, but has no effect`;
    if (key.endsWith("retention.ms") && /^[1-9]\d{0,2}$/.test(written.trim()))
      return `${key}=${value} means ${value} ms; for days, write ${value}d`;
    return valueWarnings(scope, [[key, value]]);
  });
}

/**
 * The `valueWarnings`, and one warning per consequence that names the ignored keys that differ from
 * their defaults.
 */
export function unsupportedSettings(
  scope: ConfigScope,
  settings: ReadonlyMap<string, string>,
): readonly ConfigWarning[] {
  const keysByConsequence = new Map<string, string[]>();
  for (const [key, value] of settings) {
    const definition = configKeys(scope).get(key);
    if (definition?.effect === true || isListenerApisKey(key) || isListenerSecurityKey(key))
      continue;
    if (value.trim().toLowerCase() === (definition?.kafkaDefault ?? "").toLowerCase()) continue;
    const consequence = consequenceOf(key);
    if (consequence === undefined) continue;
    keysByConsequence.set(consequence, [...(keysByConsequence.get(consequence) ?? []), key]);
  }
  const ignored = [...keysByConsequence].map(([consequence, keys]) => ({
    message: "unsupported settings are ignored",
    fields: { settings: keys, consequence },
  }));
  return [
    ...valueWarnings(scope, settings).map((message) => ({ message, fields: {} })),
    ...ignored,
  ];
}
