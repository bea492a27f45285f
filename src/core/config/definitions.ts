/**
 * The configuration keys: every broker, topic and group key of Kafka 4.4, with Kafka's names, types and
 * ranges, and a few of Ottla's own. Every key is validated, stored and described. `effect` says whether
 * Ottla also acts on it.
 *
 * The tables are text, one line a key, columns separated by `|`:
 * name, type, default (`~` none), allowed values (`*` any; literals, `low..high`, `low..`, separated
 * by commas; `i:` before them ignores case; `non-empty`), update mode (of a topic or group key: the
 * broker keys that give its default), effect, documentation.
 *
 * If Kafka allows more than Ottla can do, `=>` and the supported values follow the allowed ones. A number
 * outside their range acts as its nearest end, and another literal as the first of them.
 */
import { assert } from "../base/assert.ts";
import { OttlaError } from "../model/errors.ts";
import { LIMITS } from "../model/limits.ts";
import { DEFAULT_DIFFERENCES } from "./keys/default-differences.ts";
import { GROUP_CONFIGS } from "./keys/group.ts";
import { BROKER_CONFIGS_GROUPS } from "./keys/groups.ts";
import { BROKER_CONFIGS_HTTP } from "./keys/http.ts";
import { BROKER_CONFIGS_LOG } from "./keys/log.ts";
import { BROKER_CONFIGS_OTTLA } from "./keys/ottla.ts";
import { BROKER_CONFIGS_OTTLA_SECURITY, BROKER_CONFIGS_SECURITY } from "./keys/security.ts";
import { BROKER_CONFIGS_SERVER } from "./keys/server.ts";
import { TOPIC_CONFIGS } from "./keys/topic.ts";
import { refuseProtection } from "./protection.ts";
import { quoteValue } from "./secrets.ts";
import { splitList } from "./split-list.ts";

export { splitList };

export type ConfigScope = "topic" | "broker" | "group";
export type ConfigType =
  "int" | "long" | "short" | "double" | "boolean" | "string" | "list" | "class" | "password";
/** `cluster-wide` may be set for one broker as well; `read-only` needs a restart. */
export type UpdateMode = "read-only" | "per-broker" | "cluster-wide";

/** A broker key that gives a topic or group key its default, with the factor of its coarser unit. */
export interface ConfigSynonym {
  readonly key: string;
  readonly factor: number;
}

export interface ConfigDefinition {
  readonly name: string;
  readonly type: ConfigType;
  /** Ottla's default, or null if there is none. */
  readonly defaultValue: string | null;
  readonly kafkaDefault: string | null;
  /** As in the table. */
  readonly allowed: string;
  /** Undefined if every allowed value acts as it is. */
  readonly supported: string | undefined;
  readonly update: UpdateMode;
  /** For topic and group keys, in order of precedence. */
  readonly synonyms: readonly ConfigSynonym[];
  /** False if the key is validated, stored and described, but otherwise ignored. */
  readonly effect: boolean;
  readonly documentation: string;
}

/** Keys with these prefixes belong to a plug-in or to one listener, and are not in the table. */
const OPEN_PREFIXES = ["listener.name.", "config.providers.", "rlmm.config.", "rsm.config."];

const TYPES: ReadonlySet<string> = new Set<ConfigType>([
  "int",
  "long",
  "short",
  "double",
  "boolean",
  "string",
  "list",
  "class",
  "password",
]);
const INTEGER_BOUNDS: Readonly<Record<"short" | "int" | "long", bigint>> = {
  short: 2n ** 15n,
  int: 2n ** 31n,
  long: 2n ** 63n,
};

export const BROKER_CONFIG_KEYS: ReadonlyMap<string, ConfigDefinition> = parseTables("broker", [
  BROKER_CONFIGS_OTTLA,
  BROKER_CONFIGS_HTTP,
  BROKER_CONFIGS_SERVER,
  BROKER_CONFIGS_LOG,
  BROKER_CONFIGS_GROUPS,
  BROKER_CONFIGS_SECURITY,
  BROKER_CONFIGS_OTTLA_SECURITY,
]);
export const TOPIC_CONFIG_KEYS: ReadonlyMap<string, ConfigDefinition> = parseTables("topic", [
  TOPIC_CONFIGS,
]);
export const GROUP_CONFIG_KEYS: ReadonlyMap<string, ConfigDefinition> = parseTables("group", [
  GROUP_CONFIGS,
]);

export function configKeys(scope: ConfigScope): ReadonlyMap<string, ConfigDefinition> {
  if (scope === "group") return GROUP_CONFIG_KEYS;
  return scope === "topic" ? TOPIC_CONFIG_KEYS : BROKER_CONFIG_KEYS;
}

/** For a key that is named in the source code, so a missing definition is a bug. */
export function knownConfig(scope: ConfigScope, key: string): ConfigDefinition {
  const definition = configKeys(scope).get(key);
  assert(definition !== undefined, `${scope} key ${key} is not in the table`);
  return definition;
}

/** Whether the key belongs to a listener or a plug-in, and so needs no definition. */
export function isOpenKey(scope: ConfigScope, key: string): boolean {
  return scope === "broker" && OPEN_PREFIXES.some((prefix) => key.startsWith(prefix));
}

/** The key that `listener.name.external.ssl.client.auth` sets for one listener is `ssl.client.auth`. */
export function listenerSettingOf(key: string): ConfigDefinition | undefined {
  const setting = /^listener\.name\.[^.]+\.(.*)$/s.exec(key)?.[1];
  return setting === undefined ? undefined : BROKER_CONFIG_KEYS.get(setting);
}

/** As in Kafka, a listener's or a plug-in's key of unknown type counts as a secret. */
export function openKeyType(key: string): ConfigType {
  return (BROKER_CONFIG_KEYS.get(key) ?? listenerSettingOf(key))?.type ?? "password";
}

/** Throws INVALID_CONFIG with the nearest known key. */
export function findConfig(scope: ConfigScope, key: string): ConfigDefinition {
  const definition = configKeys(scope).get(key);
  if (definition !== undefined) return definition;
  const nearest = nearestOf(key, configKeys(scope).keys());
  const hint = nearest === undefined ? "" : `; did you mean ${nearest}?`;
  const owner = (["broker", "topic", "group"] as const).find((one) => configKeys(one).has(key));
  const other = owner === undefined ? hint : `; it is a ${owner} key`;
  throw new OttlaError(
    "INVALID_CONFIG",
    `unknown ${scope} configuration key ${quote(key)}${other}`,
    { field: key },
  );
}

/** Throws INVALID_CONFIG naming key, value and what is allowed. */
export function validateConfigValue(scope: ConfigScope, key: string, value: string): void {
  if (scope === "broker") refuseProtection([[key, value]]);
  if (value.length > LIMITS.configValueCharacters) {
    throw new OttlaError(
      "INVALID_CONFIG",
      `${key} has ${value.length} characters; the limit is ${LIMITS.configValueCharacters}`,
      { field: key },
    );
  }
  if (isOpenKey(scope, key)) return;
  const definition = findConfig(scope, key);
  if (!accepts(definition, value)) {
    throw new OttlaError(
      "INVALID_CONFIG",
      `${key} is ${quote(value)}; expected ${describeAllowed(definition)}`,
      { field: key },
    );
  }
}

/** What a valid value acts as: the value itself, unless it is beyond what Ottla supports. */
export function actingValue(scope: ConfigScope, key: string, value: string): string {
  const supported = configKeys(scope).get(key)?.supported;
  if (supported === undefined) return value;
  const [low, high] = supported.split("..") as [string, string | undefined];
  if (high === undefined)
    return value.trim() === "" || inLiterals(supported, value.trim()) ? value : low.split(",")[0]!;
  if (inRanges(supported, Number(value))) return value;
  return Number(value) < Number(low) ? low : high;
}

/** Describes the allowed values, for an error message. */
export function describeAllowed(definition: ConfigDefinition): string {
  const { type, allowed } = definition;
  const kind = { list: "a comma-separated list", boolean: "true or false" }[type as string];
  const name = kind ?? (type === "int" ? "an int" : `a ${type}`);
  if (allowed === "*") return name;
  if (allowed === "non-empty") return `${name} that is not empty`;
  const alternatives = allowed.replace(/^i:/, "").split(",").map(describeAlternative);
  if (type === "string") return `one of ${alternatives.join(", ")}`;
  return `${name} of ${alternatives.join(" or ")}`;
}

function describeAlternative(alternative: string): string {
  const range = /^(.+?)\.\.(.*)$/.exec(alternative);
  if (range === null) return alternative;
  return range[2] === "" ? `at least ${range[1]}` : `${range[1]} to ${range[2]}`;
}

function accepts(definition: ConfigDefinition, value: string): boolean {
  const { type, allowed } = definition;
  switch (type) {
    case "boolean":
      return /^(true|false)$/i.test(value.trim());
    case "short":
    case "int":
    case "long": {
      const trimmed = value.trim();
      if (!/^[+-]?\d{1,20}$/.test(trimmed)) return false;
      const integer = BigInt(trimmed.replace("+", ""));
      const bound = INTEGER_BOUNDS[type];
      return integer >= -bound && integer < bound && inRanges(allowed, Number(integer));
    }
    case "double":
      return (
        /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(value.trim()) &&
        inRanges(allowed, Number(value))
      );
    case "list":
      return splitList(value).every((part) => inLiterals(allowed, part));
    case "string":
    case "class":
    case "password":
      return inLiterals(allowed, value.trim());
  }
}

function inRanges(allowed: string, value: number): boolean {
  if (allowed === "*") return true;
  return allowed.split(",").some((alternative) => {
    const [low, high] = alternative.split("..") as [string, string | undefined];
    if (high === undefined) return value === Number(low);
    return value >= Number(low) && (high === "" || value <= Number(high));
  });
}

function inLiterals(allowed: string, value: string): boolean {
  if (allowed === "*") return true;
  if (allowed === "non-empty") return value !== "";
  if (allowed.startsWith("i:")) {
    return allowed.slice(2).toLowerCase().split(",").includes(value.toLowerCase());
  }
  return allowed.split(",").includes(value);
}

function quote(value: string): string {
  return quoteValue(value, 100);
}

/** The candidate with the smallest edit distance, if it is close enough to be a typo. */
export function nearestOf(word: string, candidates: Iterable<string>): string | undefined {
  let best: string | undefined;
  let bestDistance = Math.max(2, Math.floor(Math.min(word.length, 60) / 3)) + 1;
  if (word.length > 100) return undefined;
  for (const candidate of candidates) {
    if (Math.abs(candidate.length - word.length) >= bestDistance) continue;
    const distance = editDistance(word, candidate);
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

/** Levenshtein distance, computed one row at a time. */
function editDistance(left: string, right: string): number {
  let row = Array.from({ length: right.length + 1 }, (_, index) => index);
  for (let i = 1; i <= left.length; i++) {
    const next = [i];
    for (let j = 1; j <= right.length; j++) {
      const substitution = (row[j - 1] as number) + (left[i - 1] === right[j - 1] ? 0 : 1);
      next.push(Math.min(substitution, (row[j] as number) + 1, (next[j - 1] as number) + 1));
    }
    row = next;
  }
  return row[right.length] as number;
}

function parseTables(
  scope: ConfigScope,
  tables: readonly string[],
): ReadonlyMap<string, ConfigDefinition> {
  const keys = new Map<string, ConfigDefinition>();
  for (const table of tables) {
    for (const line of table.trim().split("\n")) {
      const definition = parseLine(scope, line);
      assert(!keys.has(definition.name), `${scope} key ${definition.name} is defined twice`);
      keys.set(definition.name, definition);
    }
  }
  return keys;
}

function parseLine(scope: ConfigScope, line: string): ConfigDefinition {
  const columns = line.split("|").map((column) => column.trim());
  assert(columns.length === 7, `a line of the ${scope} table has 7 columns: ${line}`);
  const [name, type, written, values, fifth, effect, documentation] = columns as [
    string,
    string,
    string,
    string,
    string,
    string,
    string,
  ];
  assert(TYPES.has(type), `${name}: unknown type ${type}`);
  assert(effect === "yes" || effect === "no", `${name}: effect is yes or no`);
  const [allowed, supported] = values.split(" => ") as [string, string | undefined];
  const kafkaDefault = written === "~" ? null : written;
  const synonyms = scope === "broker" ? [] : parseSynonyms(fifth);
  const difference = DEFAULT_DIFFERENCES[synonyms[0]?.key ?? name];
  const definition: ConfigDefinition = {
    name,
    type: type as ConfigType,
    defaultValue: difference === undefined ? kafkaDefault : difference.value,
    kafkaDefault,
    allowed,
    supported,
    update: scope === "broker" ? (fifth as UpdateMode) : "cluster-wide",
    synonyms,
    effect: effect === "yes",
    documentation:
      difference === undefined
        ? documentation
        : `${documentation} Kafka's default is ${kafkaDefault ?? "none"}. Ottla's differs because ${difference.reason}`,
  };
  assert(
    definition.defaultValue === null || accepts(definition, definition.defaultValue),
    `${name}: its default is not allowed`,
  );
  return definition;
}

function parseSynonyms(column: string): readonly ConfigSynonym[] {
  if (column === "") return [];
  return column.split(" ").map((word) => {
    const [key, factor] = word.split("*") as [string, string | undefined];
    return { key, factor: factor === undefined ? 1 : Number(factor) };
  });
}
