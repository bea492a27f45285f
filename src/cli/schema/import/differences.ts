/** Compares the contents of two registries. */
import { isDeepStrictEqual } from "node:util";
import { unlessMissing } from "../../../client/schema/errors.ts";
import type { SchemaRegistry } from "../../../client/schema/index.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import type { Contents, Version } from "./contents.ts";
import { REGISTRY, type Settings, scopeName } from "./settings.ts";

export interface Difference {
  /** A version, a subject, a context or the registry. */
  readonly name: string;
  readonly message: string;
  /** The target has something of its own, which an import leaves alone. Nothing is lost. */
  readonly onlyInTarget: boolean;
}

export async function differencesOf(
  source: Contents,
  target: Contents,
  targetRegistry: SchemaRegistry,
): Promise<Difference[]> {
  const differences: Difference[] = [];
  const add = (name: string, message: string, onlyInTarget = false): void => {
    differences.push({ name, message, onlyInTarget });
  };
  for (const [name, version] of source.versions) {
    const copy = target.versions.get(name);
    if (copy === undefined) {
      add(name, "it is missing in the target");
      continue;
    }
    const conflict = await conflictOf(version, copy, targetRegistry);
    if (conflict !== undefined) add(name, conflict);
    else if (!(await hasGuid(version, copy, targetRegistry)))
      add(name, contrast("the GUID", version.guid, copy.guid));
    if (version.isLive !== copy.isLive)
      add(name, `it is soft-deleted only in the ${copy.isLive ? "source" : "target"}`);
  }
  for (const name of target.versions.keys()) {
    if (!source.versions.has(name)) add(name, "it is only in the target", true);
  }
  for (const scope of new Set([...source.settings.keys(), ...target.settings.keys()])) {
    const [wanted = {}, found = {}] = [source.settings.get(scope), target.settings.get(scope)];
    const [left, right] = [fieldsOf(wanted), fieldsOf(found)];
    for (const field of Object.keys({ ...left, ...right })) {
      if (isDeepStrictEqual(left[field], right[field])) continue;
      const isKept = field === "mode" && finalMode(scope, wanted, found) === found.mode;
      add(
        scopeName(scope),
        contrast(field, left[field], right[field]),
        isKept || left[field] === undefined,
      );
    }
  }
  for (const [context, id] of source.highestIds) {
    const found = target.highestIds.get(context) ?? id;
    if (found < id) add(scopeName(context), contrast("the highest id", id, found));
  }
  return differences;
}

/** The mode of a scope in the target after an import. IMPORT there is left from an interrupted one. */
export function finalMode(scope: string, source: Settings, target: Settings): string | undefined {
  const own = target.mode === "IMPORT" ? undefined : target.mode;
  // READWRITE is the default, and does not unlock a registry that its operator has locked.
  if (scope === REGISTRY && (source.mode ?? "READWRITE") === "READWRITE") return own ?? "READWRITE";
  return source.mode ?? own;
}

/** Says why two versions with one name are not the same schema. */
export async function conflictOf(
  version: Version,
  copy: Version,
  targetRegistry: SchemaRegistry,
): Promise<string | undefined> {
  if (version.id !== copy.id) return contrast("the id", version.id, copy.id);
  if (version.schemaType !== copy.schemaType)
    return contrast("the type", version.schemaType, copy.schemaType);
  if (!hasSameReferences(version, copy)) return "the target has other references";
  const annotationsOf = ({ metadata, ruleSet }: Version) => withoutEmpty({ metadata, ruleSet });
  if (!isDeepStrictEqual(annotationsOf(version), annotationsOf(copy)))
    return "the target has other metadata or rules";
  if (version.schema === copy.schema) return undefined;
  // The target may spell the same schema differently.
  const found = await targetRegistry
    .lookUp(version.subject, version, { deleted: true })
    .catch((thrown: unknown) => {
      if (toOttlaError(thrown).retriable) throw thrown;
    });
  return found?.id === version.id
    ? undefined
    : `the target has another schema with id ${version.id}`;
}

/** Version -1 means the latest, and the target stores its number. */
function hasSameReferences(
  { references: wanted = [] }: Version,
  { references: found = [] }: Version,
): boolean {
  return (
    wanted.length === found.length &&
    wanted.every(({ name, subject, version }, at) => {
      const other = found[at];
      return (
        other?.name === name && other.subject === subject && [-1, other.version].includes(version)
      );
    })
  );
}

/** A schema can have more than one GUID. */
async function hasGuid(
  { guid }: Version,
  copy: Version,
  registry: SchemaRegistry,
): Promise<boolean> {
  if (!guid || guid === copy.guid) return true;
  return (await unlessMissing(registry.getByGuid(guid)))?.schema === copy.schema;
}

/** Registries differ in whether they print what is empty, null or false. */
function withoutEmpty(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value === false ? null : (value ?? null);
  const members = Object.entries(value)
    .map(([key, member]) => [key, withoutEmpty(member)])
    .filter(([, member]) => member !== null);
  return members.length === 0 ? null : Object.fromEntries(members);
}

function fieldsOf({ config, mode }: Settings): Record<string, unknown> {
  return { ...config, mode };
}

function contrast(what: string, source: unknown, target: unknown): string {
  const shown = (value: unknown): string => JSON.stringify(value) ?? "not set";
  return `${what} is ${shown(source)} in the source, and ${shown(target)} in the target`;
}
