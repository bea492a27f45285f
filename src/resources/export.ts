/** Writes what a cluster has as a resource file. Applying that file changes nothing. */

import { Document, visit } from "yaml";
import { inContextOf } from "../client/schema/contexts.ts";
import { unlessMissing } from "../client/schema/errors.ts";
import type { SchemaVersion } from "../client/schema/types.ts";
import { withUnit } from "../core/base/quantities.ts";
import { compareText } from "../core/base/text.ts";
import { isDefaultLetterTopic } from "../core/model/dead-letters.ts";
import { toOttlaError } from "../core/model/errors.ts";
import { isInternalTopic, MONITOR_TOPIC } from "../core/model/internal-topics.ts";
import { aclKey, type MarkedAcl, WILDCARD } from "../core/security/acl/binding.ts";
import type { Values } from "./core/changes.ts";
import type { CurrentSettings, Resources, Scope } from "./core/model.ts";
import { rulesOf } from "./core/plan-access.ts";
import { TEMPORARY_KEYS } from "./core/settings.ts";
import { DEFAULT_ENTITY } from "./files/format.ts";
import { fingerprintOf, ownConfig } from "./subjects.ts";
import { isDenied, type Target } from "./target.ts";

export type List = keyof Resources;

export interface Export {
  readonly content: Partial<Record<List, readonly object[]>>;
  /** What was left out, and why. */
  readonly omissions: readonly string[];
}

interface Context {
  readonly target: Target;
  readonly matches: (name: string) => boolean;
  readonly omit: (what: string, why: string) => void;
}

/** `prefix` selects entries by their name. For a principal, that is the part after its type. */
export async function exportResources(
  target: Target,
  lists: readonly List[],
  prefix = "",
): Promise<Export> {
  const content: Export["content"] = {};
  const omissions: string[] = [];
  const context: Context = {
    target,
    matches: (name) => name.startsWith(prefix),
    omit: (what, why) => omissions.push(`not exported: ${what}, because ${why}`),
  };
  for (const list of lists) {
    const entries = await unlessDenied(context, list, EXPORTS[list](context));
    if (entries?.length) content[list] = entries;
  }
  return { content, omissions };
}

export function asYaml({ content, omissions }: Export): string {
  const document = new Document(content, { aliasDuplicateObjects: false });
  visit(document, {
    Map(_, map) {
      if (map.has("operation")) map.flow = true;
    },
  });
  document.commentBefore =
    omissions.map((line) => ` ${line.replace(/\p{Cc}/gu, " ")}`).join("\n") || null;
  return document.toString({ lineWidth: 0 });
}

const EXPORTS: Readonly<Record<List, (context: Context) => Promise<object[]>>> = {
  async topics(context) {
    const all = await context.target.topics();
    const isOwn = (name: string): boolean =>
      isInternalTopic(name) ||
      isDefaultLetterTopic(name) ||
      name === "_schemas" ||
      name === MONITOR_TOPIC;
    const names = [...all.keys()].filter((name) => context.matches(name) && !isOwn(name));
    return (await settingsOf(context, "topic", names)).flatMap(([name, { isDormant, own }]) => {
      const topic = all.get(name)!;
      if (topic.isMirror) {
        context.omit(`topic ${name}`, "it is a mirror");
        return [];
      }
      if (isDormant && !("remote.storage.enable" in own)) {
        context.omit(
          `remote.storage.enable of topic ${name}`,
          "the topic is not tiered, and applying that setting would start tiering",
        );
      }
      return {
        name,
        partitions: topic.partitionsCount,
        replicationFactor: topic.replicationFactor,
        configs: written(own),
      };
    });
  },

  async groups(context) {
    const { matches, target } = context;
    const names = await target.configuredGroups();
    const found = await settingsOf(context, "group", names.filter(matches).sort(compareText));
    return found
      .map(([name, { own }]) => ({ name, configs: written(own) }))
      .filter(({ configs }) => configs);
  },

  async users({ matches, target }) {
    return (await target.admin.listUsers())
      .filter(({ name }) => matches(name))
      .map(({ name }) => ({ name }));
  },

  async acls({ matches, target }) {
    const acls = await target.acls().catch((thrown: unknown) => {
      if (toOttlaError(thrown).code === "SECURITY_DISABLED") return [];
      throw thrown;
    });
    return grouped(acls, ({ principal }) => principal)
      .filter(([principal]) => matches(principal.slice(principal.indexOf(":") + 1)))
      .map(([principal, own]) => ({
        principal,
        rules: grouped(
          own,
          (acl) => aclKey({ ...acl, operation: "all" }) + (acl.isManual ? " by hand" : ""),
        ).map(([, same]) => ruleOf(same)),
      }));
  },

  async quotas({ matches, omit, target }) {
    return (await target.admin.describeClientQuotas())
      .filter(({ entity }) => Object.values(entity).some((name) => matches(name ?? "")))
      .filter(({ entity }) => {
        if (!Object.values(entity).includes(DEFAULT_ENTITY)) return true;
        omit(
          `the quota of ${JSON.stringify(entity)}`,
          `in a file, the name ${DEFAULT_ENTITY} means the default quota`,
        );
        return false;
      })
      .map(({ entity, values }) => ({
        ...Object.fromEntries(
          Object.entries(entity).map(([field, name]) => [field, name ?? DEFAULT_ENTITY]),
        ),
        ...written(values),
      }));
  },

  async limits({ matches, target }) {
    return (await target.allLimits())
      .filter(({ prefix }) => matches(prefix))
      .map((limit) => ({ prefix: limit.prefix, ...written(rulesOf(limit)) }));
  },

  async subjects(context) {
    const { registry } = context.target;
    const latest = new Map<string, SchemaVersion>();
    const names = (await registry.subjects()).filter(context.matches).sort(compareText);
    for (const name of names) {
      const found = await unlessDenied(context, `subject ${name}`, registry.getVersion(name));
      if (found !== undefined) latest.set(name, found);
    }
    const entries: object[] = [];
    for (const [name, { metadata, references = [], ruleSet, schema, schemaType }] of latest) {
      const config = await unlessDenied(
        context,
        `the compatibility level of ${name}`,
        ownConfig(registry, name),
      );
      const { compatibilityLevel: compatibility, ...others } = config ?? {};
      for (const [key, value] of Object.entries({ metadata, ruleSet, ...others })) {
        if (value) context.omit(`${key} of subject ${name}`, "files cannot hold it");
      }
      // Another cluster gives the exported schemas other version numbers.
      const portable: object[] = [];
      for (const { version, ...rest } of references) {
        const other = inContextOf(name, rest.subject);
        if (latest.get(other)?.version === version) portable.push(rest);
        else {
          const what = `the fingerprint of ${other}, which subject ${name} needs`;
          const found = await unlessDenied(context, what, fingerprintOf(registry, other, version));
          portable.push({ ...rest, version, fingerprint: found ?? "unknown" });
        }
      }
      entries.push({
        name,
        compatibility,
        schemaType,
        schema,
        references: portable.length > 0 ? portable : undefined,
      });
    }
    return [...entries, ...(await levelsWithoutSchema(context, names))];
  },
};

interface RegistrySettings {
  readonly subject: string | null;
  readonly config?: { readonly compatibilityLevel?: string };
  readonly mode?: string;
}

/** The subjects that have only a level. It reports the registry's other settings as left out. */
async function levelsWithoutSchema(context: Context, listed: readonly string[]): Promise<object[]> {
  const all = await unlessDenied(
    context,
    "any settings of the registry, or of subjects without a schema",
    unlessMissing(context.target.registry.request<RegistrySettings[]>("GET", "/registry/settings")),
  );
  return (all ?? []).flatMap(({ config, mode, subject }) => {
    const name = subject ?? "the registry";
    const isWide = subject === null || /^:\.[^:]*:$/.test(name);
    if (!isWide && !context.matches(name)) return [];
    const { compatibilityLevel: compatibility, ...others } = listed.includes(name)
      ? {}
      : { ...config };
    const left = {
      ...(isWide && { compatibility }),
      ...others,
      mode: mode !== "READWRITE" && mode,
    };
    for (const [key, value] of Object.entries(left)) {
      if (value) context.omit(`${key} ${JSON.stringify(value)} of ${name}`, "files cannot hold it");
    }
    return isWide || !compatibility ? [] : [{ name, compatibility }];
  });
}

async function unlessDenied<Result>(
  { omit }: Context,
  what: string,
  read: Promise<Result>,
): Promise<Result | undefined> {
  try {
    return await read;
  } catch (thrown) {
    if (!isDenied(thrown)) throw thrown;
    omit(what, (thrown as Error).message);
    return undefined;
  }
}

async function settingsOf(
  { omit, target }: Context,
  scope: Scope,
  names: readonly string[],
): Promise<[string, CurrentSettings][]> {
  const { found, refused } = await target.settings(scope, names);
  for (const [name, { message }] of refused) omit(`${scope} ${name}`, message);
  return [...found];
}

/** The values as a person would write them. Undefined if there are none. */
function written(values: Values): Values | undefined {
  const entries = Object.entries(values).flatMap(([key, value]) => {
    if (value === undefined || TEMPORARY_KEYS.has(key)) return [];
    const text = withUnit(key, value);
    const isPlain = /^(?:true|false|0|-?[1-9]\d{0,14}|\d\.\d{0,5}[1-9])$/.test(text);
    return [[key, isPlain ? JSON.parse(text) : text]];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** One rule for ACLs that differ only in their operation. */
function ruleOf(same: readonly MarkedAcl[]): object {
  const { host, operation, patternType, permission, resourceName, resourceType } = same[0]!;
  return {
    operation: same.length === 1 ? operation : same.map((acl) => acl.operation),
    resourceType,
    ...(resourceType !== "cluster" && { resourceName }),
    ...(patternType !== "literal" && { patternType }),
    ...(host !== WILDCARD && { host }),
    ...(permission !== "allow" && { permission }),
    ...(same[0]!.isManual && { addedByHand: true }),
  };
}

function grouped<Item>(items: readonly Item[], keyOf: (item: Item) => string): [string, Item[]][] {
  return [...Map.groupBy(items, keyOf)].sort(([left], [right]) => compareText(left, right));
}
