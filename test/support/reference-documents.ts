/** docs/configuration.md and docs/errors.md, made from the tables. */

import {
  BROKER_CONFIG_KEYS,
  type ConfigDefinition,
  describeAllowed,
  GROUP_CONFIG_KEYS,
  TOPIC_CONFIG_KEYS,
} from "../../src/config/definitions.ts";
import { consequenceOf } from "../../src/config/keys/consequences.ts";
import { DEFAULT_DIFFERENCES } from "../../src/config/keys/default-differences.ts";
import { PROTECTION_KEYS } from "../../src/config/protection.ts";
import { DORMANT_TIERING } from "../../src/config/values.ts";
import { ERRORS } from "../../src/core/model/errors.ts";

/** A broker setting belongs to the first subject that matches its name. */
const SUBJECTS: Readonly<Record<string, RegExp>> = {
  "Nodes and the quorum": /^(?:broker|cluster|controlled|controller|metadata|node|process)\./,
  "Listeners and requests":
    /^(?:advertised|connections\.max\.idle|fetch|http|inter\.broker\.listener|listener|max|queued|request|socket)/,
  "Topics and records":
    /^(?:auto\.create|compress|default|delete|log\.message|message|num|producer)/,
  "Backups and tiered storage": /^(?:backup|remote|log\.local|follower\.fetch\.last)\./,
  Compaction: /^log\.clean/,
  "Storage and retention": /^log\.|\.log\.dirs\./,
  Replication: /^(?:auto\.leader|follower|leader|min\.insync|replica|unclean)\./,
  "Share groups": /^group\.share\./,
  "Consumer groups and offsets": /^(?:group|offsets?)\./,
  Transactions: /^(?:internal\.)?transaction/,
  TLS: /^(?:inter\.broker|security|ssl)\./,
  Logins: /^(?:admin|connections?|sasl)\./,
  "ACLs, audit and quotas": /^(?:allow|audit|authorizer|quota|super)\./,
};

export function renderConfigDocument(): string {
  const topics = [...TOPIC_CONFIG_KEYS.values()].filter(({ name }) => name !== DORMANT_TIERING);
  const groups = [...GROUP_CONFIG_KEYS.values()];
  const brokers = [...BROKER_CONFIG_KEYS.values()];
  const ofTopic = ({ synonyms }: ConfigDefinition) => listOf(synonyms.map(({ key }) => key));
  const refused = [...PROTECTION_KEYS].map(
    ([key, { feature, neutral }]) =>
      `| \`${key}\` | ${feature} | ${neutral === undefined ? "empty" : `\`${neutral}\``} |`,
  );
  return `# Configuration

Brokers recognize every setting of Kafka 4.3. The [topic](#topic-settings), [group](#group-settings) and
[broker](#broker-settings) settings below take effect. The others are [refused](#refused) or [ignored](#ignored).
[Deployment](deployment.md#settings) says how a broker gets its settings. Lists are separated by commas.

These defaults differ from Kafka's, and their descriptions give the reason:
${listOf(namesOf(brokers.filter((each) => isUsed(each) && each.name in DEFAULT_DIFFERENCES)))}.

## Topic settings

Set these with \`--config\` in \`ottla topic create\` or \`ottla topic alter\`. A topic without its own value uses the
first of the listed broker keys that is set.

${tableOf("Broker keys", topics.filter(isUsed), ofTopic)}
## Group settings

Set these with \`ottla config alter --group\`, \`kafka-configs\` or the SDK's \`alterGroupConfigs\`.
The group need not exist, and its settings stay when it is deleted. A group without its own value uses the listed broker
key. That key's \`min\` and \`max\` keys bound the group's value. Naming a dead-letter topic needs Write on that topic.

${tableOf("Broker key", groups.filter(isUsed), ofTopic)}
## Broker settings

Dynamic settings can be changed at run time, for one broker or for all, with
[\`ottla config alter\`](command.md#settings), \`kafka-configs\` or the SDK's \`alterConfigs\`. The others need a restart.

${bySubject(brokers.filter(isUsed))}
## Refused

These keys demand protection that Ottla does not provide. A broker refuses to start if one of them is set, also
with a \`listener.name.<name>.\` prefix.

| Key | Missing feature | Accepted value |
|---|---|---|
${refused.join("\n")}

## Ignored

When one of these keys differs from its default, the broker logs its name and the consequence.

### Ignored topic keys

${ignoredOf(topics)}
### Ignored group keys

${ignoredOf(groups)}
### Ignored broker keys

${ignoredOf(brokers.filter(({ name }) => !PROTECTION_KEYS.has(name)))}`;
}

function subjectOf({ name }: ConfigDefinition): string {
  const [subject] = Object.entries(SUBJECTS).find(([, pattern]) => pattern.test(name)) ?? [];
  if (subject === undefined) throw new Error(`no subject of docs/configuration.md holds ${name}`);
  return subject;
}

/** A broker key that only gives a topic or group key its default is described at that key. */
function withoutRepeats(definition: ConfigDefinition): ConfigDefinition {
  const scopes = { topic: TOPIC_CONFIG_KEYS, group: GROUP_CONFIG_KEYS };
  for (const [scope, keys] of Object.entries(scopes)) {
    const heir = [...keys.values()].find(({ synonyms }) => synonyms[0]?.key === definition.name);
    if (heir === undefined) continue;
    const documentation = `Default for each ${scope}'s [\`${heir.name}\`](#${scope}-settings).`;
    return { ...definition, documentation };
  }
  return definition;
}

function bySubject(definitions: readonly ConfigDefinition[]): string {
  const isDynamic = ({ update }: ConfigDefinition) => (update === "read-only" ? "" : "yes");
  const sorted = definitions
    .map(withoutRepeats)
    .sort((left, right) => (left.name < right.name ? -1 : 1));
  const sections = Object.keys(SUBJECTS).map((subject) => {
    const own = sorted.filter((each) => subjectOf(each) === subject);
    return `### ${subject}\n\n${tableOf("Dynamic", own, isDynamic)}`;
  });
  return sections.join("\n");
}

function ignoredOf(definitions: readonly ConfigDefinition[]): string {
  const names = namesOf(definitions.filter((each) => !isUsed(each)));
  const rows = [...new Set(names.map(consequenceOf))].flatMap((consequence) => {
    if (consequence === undefined) return [];
    const keys = names.filter((name) => consequenceOf(name) === consequence);
    return [`| ${cell(consequence)} | ${listOf(keys)} |`];
  });
  const harmless = names.filter((name) => consequenceOf(name) === undefined);
  const table = `| Consequence | Keys |\n|---|---|\n${rows.join("\n")}\n`;
  if (harmless.length === 0) return table;
  return `${table}\nHarmless, because they tune parts of Kafka that Ottla does not have: ${listOf(harmless)}.\n`;
}

export function renderErrorDocument(): string {
  const rows = Object.entries(ERRORS).map(([code, { action, kafka, retriable }]) => {
    const number = kafka === -1 && code !== "UNKNOWN_SERVER_ERROR" ? "" : kafka;
    return `| \`${code}\` | ${number} | ${retriable ? "yes" : ""} | ${cell(action)} |`;
  });
  return `# Error codes

The SDK reports these codes as the \`code\` of an \`OttlaError\`, and the \`ottla\` command prints them. Kafka clients
receive the number. Codes without a number are specific to Ottla, and map to the closest Kafka error. After a
retriable error, the same call may succeed later.

| Code | Kafka's number | Retriable | What to do |
|---|---|---|---|
${rows.join("\n")}
`;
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

function tableOf(
  title: string,
  definitions: readonly ConfigDefinition[],
  tell: (definition: ConfigDefinition) => string,
): string {
  const rows = definitions.map((each) => {
    const { documentation, name } = each;
    return `| \`${name}\` | ${defaultOf(each)} | ${cell(valuesOf(each))} | ${tell(each)} | ${cell(documentation)} |`;
  });
  return `| Key | Default | Value | ${title} | Description |\n|---|---|---|---|---|\n${rows.join("\n")}\n`;
}

/** The wording of error messages, shortened for a table. */
function valuesOf(definition: ConfigDefinition): string {
  if (definition.type === "boolean") return "boolean";
  return describeAllowed(definition)
    .replace(/^(?:one of|an?) (?:comma-separated )?/, "")
    .replace(" of ", ", ")
    .replace("at least ", "≥");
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
