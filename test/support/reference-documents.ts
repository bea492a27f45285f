/** docs/configuration.md and docs/errors.md, made from the tables. */

import {
  BROKER_CONFIG_KEYS,
  type ConfigDefinition,
  describeAllowed,
  GROUP_CONFIG_KEYS,
  TOPIC_CONFIG_KEYS,
} from "../../src/core/config/definitions.ts";
import { consequenceOf } from "../../src/core/config/keys/consequences.ts";
import { DEFAULT_DIFFERENCES } from "../../src/core/config/keys/default-differences.ts";
import { PROTECTION_KEYS } from "../../src/core/config/protection.ts";
import { DORMANT_TIERING } from "../../src/core/config/values.ts";
import { ERRORS } from "../../src/core/model/errors.ts";

/** A broker setting belongs to the first subject that matches its name. */
const SUBJECTS: Readonly<Record<string, RegExp>> = {
  "Nodes and the quorum": /^(?:broker|cluster|controlled|controller|metadata|node|process)\./,
  "Listeners and requests":
    /^(?:advertised|connections\.max\.idle|console|fetch|http|inter\.broker\.listener|listener|max(?!\.decompressed|\.producer)|queued|request|socket)/,
  "Topics and records":
    /^(?:auto\.create|compress|default|delete|log\.message|max\.(?:decompressed|producer)|message|num|producer)/,
  "Backups and tiered storage": /^(?:backup|remote|log\.local|follower\.fetch\.last)\./,
  Compaction: /^log\.clean/,
  "Storage and retention": /^log\.|\.leveldb\.|\.log\.dirs\./,
  Replication: /^(?:auto\.(?:leader|repair)|follower|leader|min\.insync|replica|unclean)\./,
  "Groups and offsets": /^(?:errors|group|offsets?)\./,
  Transactions: /^(?:internal\.)?transaction/,
  TLS: /^(?:inter\.broker|security|ssl)\./,
  Logins: /^(?:admin|connections?|sasl)\./,
  "ACLs, audit and quotas": /^(?:allow|audit|authorizer|quota|super)\./,
};

export function renderConfigDocument(): string {
  const topics = [...TOPIC_CONFIG_KEYS.values()].filter(({ name }) => name !== DORMANT_TIERING);
  const groups = [...GROUP_CONFIG_KEYS.values()];
  const brokers = [...BROKER_CONFIG_KEYS.values()];
  const bounds = groups
    .filter(isUsed)
    .map(boundsOf)
    .filter((keys) => keys.length > 0);
  const inherited = [...topics, ...groups].flatMap(({ synonyms }) =>
    synonyms.map(({ key }) => key),
  );
  const listedAbove = new Set([...inherited, ...namesOf(bounds.flat())]);
  const refused = [...PROTECTION_KEYS].map(
    ([key, { feature, neutral }]) =>
      `| \`${key}\` | ${feature} | ${neutral === undefined ? "empty" : `\`${neutral}\``} |`,
  );
  return `# Configuration

Brokers recognize every setting of Kafka 4.4. The [topic](#topic-settings), [group](#group-settings) and
[broker](#broker-settings) settings below take effect. The others are [refused](#refused) or [ignored](#ignored).
[Deployment](deployment.md#settings) says how a broker gets its settings. [\`ottla config\`](command.md#settings),
\`kafka-configs\` and the SDK's \`Admin\` change them at run time. A default is followed by the allowed
values, if they are limited. Lists are separated by commas.

A setting in milliseconds takes a duration such as \`7d\` or \`1h30m\` (ms, s, m or min, h, d, w), and one in bytes a size such as
\`1GiB\` or \`500MB\` (B, kB, MB, GB, TB, KiB, MiB, GiB, TiB). A bare number is milliseconds or bytes, and \`6M\` or \`1G\` is
refused as ambiguous. The broker stores and returns the plain number. Kafka's requests take no units, and neither does a setting
in another unit, such as \`log.retention.hours\`.

These defaults differ from Kafka's, and their descriptions give the reason:
${listOf(namesOf([...brokers, ...groups].filter((each) => isUsed(each) && each.name in DEFAULT_DIFFERENCES)))}.

## Topic settings

A topic without its own value uses the
first of the listed broker keys that is set.

${tableOf(["Key", "Default", "Broker keys", "Description"], topics.filter(isUsed).map(inheritingRow))}
## Group settings

A group need not exist, and its settings stay when it is deleted, unless you [remove them too](queue-operations.md#delete-a-queue).
A group without its own value uses the listed broker
key. Naming a dead-letter topic needs Write on that topic.

${tableOf(["Key", "Default", "Broker key", "Description"], groups.filter(isUsed).map(inheritingRow))}
These broker keys bound the values that a group may choose:

${tableOf(["Minimum", "Default", "Maximum", "Default"], bounds.map(boundsRow))}
## Broker settings

Dynamic settings can be changed for one broker or for all. The others need a restart.
The defaults for [topics](#topic-settings) and [groups](#group-settings) are listed above.

${bySubject(brokers.filter((each) => isUsed(each) && !listedAbove.has(each.name)))}
## Values beyond Ottla's limits

For these keys, Kafka allows more values than the tables above list:
${listOf([...topics, ...groups, ...brokers].flatMap(({ name, supported }) => (supported ? name : [])))}.

Ottla accepts such a value and logs a warning. A number then acts as the nearest listed one, and an unknown replica
selector as \`LeaderSelector\`. For example, with \`max.message.bytes=50000000\` a topic takes batches of up to 15 MiB, and
refuses larger ones with \`MESSAGE_TOO_LARGE\`. A description shows the value as you set it.

Unlike Kafka, Ottla refuses 0 or less for \`broker.heartbeat.interval.ms\`, \`replica.lag.time.max.ms\` and
\`request.timeout.ms\`, and a \`broker.session.timeout.ms\` below two heartbeat intervals. A cluster could not work with them.
The controller warns if a broker's interval is too long for the controller's session timeout.

## Refused

These keys demand protection that Ottla does not provide. A broker refuses to start if one of them is set, also
with a \`listener.name.<name>.\` prefix.

| Key | Missing feature | Accepted value |
|---|---|---|
${refused.join("\n")}

## Ignored

When one of these topic, group or broker keys differs from its default, the broker logs its name and the consequence.

${ignoredOf([...topics, ...groups, ...brokers].filter(({ name }) => !PROTECTION_KEYS.has(name)))}`;
}

function subjectOf({ name }: ConfigDefinition): string {
  const [subject] = Object.entries(SUBJECTS).find(([, pattern]) => pattern.test(name)) ?? [];
  if (subject === undefined) throw new Error(`no subject of docs/configuration.md holds ${name}`);
  return subject;
}

function inheritingRow(definition: ConfigDefinition): string[] {
  const keys = definition.synonyms.flatMap(({ key }) => BROKER_CONFIG_KEYS.get(key) ?? []);
  const { documentation, name } = definition;
  return [listOf([name]), valuesOf(definition), keys.map(brokerKeyOf).join(", "), documentation];
}

/** The broker keys with the minimum and the maximum of a group key, if it has them. */
function boundsOf({ name }: ConfigDefinition): ConfigDefinition[] {
  return ["min", "max"].flatMap(
    (end) => BROKER_CONFIG_KEYS.get(`group.${name.replace(".", `.${end}.`)}`) ?? [],
  );
}

function boundsRow(keys: readonly ConfigDefinition[]): string[] {
  return keys.flatMap((each) => {
    const difference = /\. Kafka's default.*/.exec(each.documentation)?.[0] ?? "";
    return [brokerKeyOf(each), valuesOf(each) + difference];
  });
}

function brokerKeyOf({ name, update }: ConfigDefinition): string {
  return `\`${name}\`${update === "read-only" ? "" : " (dynamic)"}`;
}

function bySubject(definitions: readonly ConfigDefinition[]): string {
  const sorted = definitions.toSorted((left, right) => (left.name < right.name ? -1 : 1));
  const sections = Object.keys(SUBJECTS).map((subject) => {
    const own = sorted.filter((each) => subjectOf(each) === subject);
    const rows = own.map((each) => [brokerKeyOf(each), valuesOf(each), each.documentation]);
    return `### ${subject}\n\n${tableOf(["Key", "Default", "Description"], rows)}`;
  });
  return sections.join("\n");
}

function ignoredOf(definitions: readonly ConfigDefinition[]): string {
  const names = [...new Set(namesOf(definitions.filter((each) => !isUsed(each))))];
  const rows = [...new Set(names.map(consequenceOf))].flatMap((consequence) => {
    if (consequence === undefined) return [];
    const keys = names.filter((name) => consequenceOf(name) === consequence);
    return [`| ${cell(consequence)} | ${listOf(keys)} |`];
  });
  const harmless = names.filter((name) => consequenceOf(name) === undefined);
  const table = `| Consequence | Keys |\n|---|---|\n${rows.join("\n")}\n`;
  return `${table}\nHarmless, because they tune parts of Kafka that Ottla does not have: ${listOf(harmless)}.\n`;
}

export function renderErrorDocument(): string {
  const table = (isRetriable: boolean): string => {
    const rows = Object.entries(ERRORS)
      .filter(([, { retriable }]) => retriable === isRetriable)
      .sort(([left], [right]) => (left < right ? -1 : 1))
      .map(([code, { action, kafka }]) => {
        const number = kafka === -1 && code !== "UNKNOWN_SERVER_ERROR" ? "" : ` (${kafka})`;
        return [`\`${code}\`${number}`, action];
      });
    return tableOf(["Code", "What to do"], rows);
  };
  return `# Error codes

The SDK reports these codes as the \`code\` of an \`OttlaError\`, and the \`ottla\` command prints them. Kafka clients
receive the number. Codes without a number are specific to Ottla, and map to the closest Kafka error.

## Retriable

The same call may succeed later.

${table(true)}
## Not retriable

${table(false)}`;
}

function isUsed({ effect }: ConfigDefinition): boolean {
  return effect;
}

function namesOf(definitions: readonly ConfigDefinition[]): readonly string[] {
  return definitions.map(({ name }) => name);
}

function listOf(names: readonly string[]): string {
  return names.map((name) => `\`${name}\``).join(", ");
}

function tableOf(titles: readonly string[], rows: readonly string[][]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map(cell).join(" | ")} |\n`;
  return `${line(titles)}|${"---|".repeat(titles.length)}\n${rows.map(line).join("")}`;
}

/** The default, and the allowed values as error messages word them, without the name of the type. */
function valuesOf(definition: ConfigDefinition): string {
  const { defaultValue, supported, type } = definition;
  const allowed = describeAllowed({ ...definition, allowed: supported ?? definition.allowed })
    .replace(/^(?:one of|an?) (?:comma-separated )?/, "")
    .replace(/^(?:int|long|short|double|string|password)(?: of | that is |$)/, "")
    .replace("at least ", "≥");
  const isEvident = allowed === "" || (type === "boolean" && defaultValue !== null);
  return defaultOf(definition) + (isEvident ? "" : ` (${allowed})`);
}

function defaultOf({ defaultValue }: ConfigDefinition): string {
  // Brokers describe Kafka's default mechanism, but a SASL listener does not start with it.
  if (defaultValue === "GSSAPI") return "required for a SASL listener";
  if (defaultValue === null) return "none";
  return defaultValue === "" ? "empty" : `\`${defaultValue}\``;
}

function cell(text: string): string {
  return text.replaceAll("|", "\\|");
}
