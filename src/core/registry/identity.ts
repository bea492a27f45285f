/** When two schemas are the same, and how metadata and rules are combined. */

import { isObject } from "../base/is-object.ts";
import type { Annotations, Config, Content, Hash, JsonObject } from "./types.ts";

/** Sorts keys and drops empty members, which clients spell in different ways. */
function canonical(value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(canonical);
  if (!isObject(value)) return value === null || value === false ? undefined : value;
  const entries = Object.keys(value)
    .sort((left, right) => (left < right ? -1 : 1))
    .map((key) => [key, canonical(value[key])])
    .filter(([, member]) => member !== undefined);
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** Returns undefined for metadata or a rule set that says nothing. */
export function unlessEmpty(value: unknown): JsonObject | undefined {
  return isObject(value) && canonical(value) !== undefined ? value : undefined;
}

export function annotationsText({ metadata, ruleSet }: Annotations): string {
  return JSON.stringify(canonical({ metadata, ruleSet })) ?? "";
}

/** Equal for equal contents. The GUID cannot serve: MD5 has collisions, and it omits the type. */
export function fingerprintOf(content: Content, hash: Hash): string {
  const references = content.references.map(({ name, subject, version }) => [
    name,
    subject,
    version,
  ]);
  const rest = JSON.stringify([content.type, references, annotationsText(content)]);
  return hash("sha256", [rest, content.schema]);
}

/**
 * The annotations of a new version: the config's defaults, then its own or else those of the
 * previous version, then the config's overrides.
 */
export function annotate(
  own: Annotations,
  previous: Annotations | undefined,
  config: Config,
): Annotations {
  const metadata = own.metadata ?? previous?.metadata;
  const ruleSet = own.ruleSet ?? previous?.ruleSet;
  return {
    metadata: unlessEmpty(
      [config.defaultMetadata, metadata, config.overrideMetadata].reduce(merge),
    ),
    ruleSet: unlessEmpty([config.defaultRuleSet, ruleSet, config.overrideRuleSet].reduce(merge)),
  };
}

/** Tags and properties are merged by key, and rules by name. */
function merge(
  under: JsonObject | undefined,
  over: JsonObject | undefined,
): JsonObject | undefined {
  if (under === undefined || over === undefined) return over ?? under;
  const merged = new Map(Object.entries(under));
  for (const [key, value] of Object.entries(over)) {
    const old = merged.get(key);
    if (isObject(old) && isObject(value)) merged.set(key, { ...old, ...value });
    else if (Array.isArray(old) && Array.isArray(value)) {
      const names = new Set(value.map(nameOf));
      merged.set(key, [...old.filter((item) => !names.has(nameOf(item))), ...value]);
    } else merged.set(key, value ?? old);
  }
  return Object.fromEntries(merged);
}

function nameOf(item: unknown): unknown {
  return isObject(item) ? item["name"] : item;
}

/** Confluent's registry keeps a version's number in this property. */
export const VERSION_PROPERTY = "confluent:version";

/** Sets a metadata property, or removes it if `value` is undefined. */
export function withProperty(annotations: Annotations, name: string, value?: string): Annotations {
  const { metadata, ruleSet } = annotations;
  return { metadata: merge(metadata, { properties: { [name]: value } }), ruleSet };
}

export function propertyOf({ metadata }: Annotations, name: string): unknown {
  const properties = metadata?.["properties"];
  return isObject(properties) && Object.hasOwn(properties, name) ? properties[name] : undefined;
}
