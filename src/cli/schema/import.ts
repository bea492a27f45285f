/** Copies one registry into another through the API, keeping ids and versions. It can be run again. */
import { OttlaError, toOttlaError } from "../../model/errors.ts";
import { SchemaRegistryError } from "../../schema-client/errors.ts";
import type { SchemaRegistry, SchemaVersion } from "../../schema-client/index.ts";

export interface ImportResult {
  readonly subjects: number;
  imported: number;
  present: number;
  failed: number;
}

/** Every subject of every context. */
const ALL_CONTEXTS = ":*:";
/** The subject has no settings, or no mode, of its own. */
const NO_SETTING = [40408, 40409];

export async function unlessNotFound<Result>(work: Promise<Result>): Promise<Result | undefined> {
  try {
    return await work;
  } catch (thrown) {
    if (!(thrown instanceof SchemaRegistryError)) throw thrown;
    if (thrown.code === "SCHEMA_NOT_FOUND" || NO_SETTING.includes(thrown.registryCode ?? 0)) {
      return undefined;
    }
    throw thrown;
  }
}

export async function importSchemas(
  source: SchemaRegistry,
  target: SchemaRegistry,
  onFailure: (name: string, thrown: unknown) => void,
): Promise<ImportResult> {
  const deleted = true;
  // A registry without contexts finds nothing under the prefix.
  const lists = [source.subjects({ deleted }), source.subjects({ deleted, prefix: ALL_CONTEXTS })];
  const subjects = [...new Set((await Promise.all(lists)).flat())];
  const versions = (await Promise.all(subjects.map((each) => readSubject(source, each)))).flat();
  const result = { subjects: subjects.length, imported: 0, present: 0, failed: 0 };
  const attempt = (name: string, work: Promise<unknown>) =>
    work.catch((thrown: unknown) => {
      if (toOttlaError(thrown).retriable) throw thrown;
      result.failed++;
      onFailure(name, thrown);
    });

  // The registry's own mode is one switch for all subjects, and stops registrations that could take an id.
  const modeBefore = await target.getMode();
  await target.setMode("IMPORT", undefined, { force: true });
  try {
    const ordered = referencesFirst(versions);
    const copy = async (each: SchemaVersion): Promise<void> => {
      result[(await copyVersion(target, each)) ? "imported" : "present"]++;
    };
    for (const each of ordered) await attempt(nameOf(each), copy(each));
    // A referenced version cannot be deleted before the versions that refer to it.
    for (const each of ordered.reverse().filter(({ isLive }) => !isLive)) {
      await attempt(`the deletion of ${nameOf(each)}`, copyDeletion(target, each));
    }
  } finally {
    await target.setMode(modeBefore, undefined, { force: true });
  }
  await attempt("the default configuration", copyConfig(source, target, "/config"));
  for (const subject of subjects) {
    const path = `/config/${encodeURIComponent(subject)}`;
    await attempt(`the configuration of ${subject}`, copyConfig(source, target, path));
  }
  return result;
}

type SourceVersion = SchemaVersion & { readonly isLive: boolean };

async function readSubject(source: SchemaRegistry, subject: string): Promise<SourceVersion[]> {
  const live = new Set(await unlessNotFound(source.versions(subject)));
  const all = await source.versions(subject, { deleted: true });
  const read = all.map((version) => source.getVersion(subject, version, { deleted: true }));
  return (await Promise.all(read)).map((each) => ({
    ...each,
    subject,
    isLive: live.has(each.version),
  }));
}

function nameOf({
  subject,
  version,
}: {
  readonly subject: string;
  readonly version: number;
}): string {
  return `${subject} version ${version}`;
}

/** Puts each version after its references and after its subject's earlier versions. */
function referencesFirst(versions: readonly SourceVersion[]): SourceVersion[] {
  const waiting = new Map(versions.map((each) => [nameOf(each), each]));
  const ordered: SourceVersion[] = [];
  const visit = (version: SourceVersion | undefined): void => {
    if (version === undefined || !waiting.has(nameOf(version))) return;
    const earlier = bySubject
      .get(version.subject)
      ?.filter((each) => each.version <= version.version);
    for (const each of earlier ?? []) {
      if (!waiting.delete(nameOf(each))) continue;
      const context = /^:\.[^:]*:/.exec(each.subject)?.[0] ?? "";
      for (const reference of each.references ?? []) {
        visit(waiting.get(context + nameOf(reference)) ?? waiting.get(nameOf(reference)));
      }
      ordered.push(each);
    }
  };
  const bySubject = new Map<string, SourceVersion[]>();
  for (const each of versions) {
    const list = bySubject.get(each.subject) ?? [];
    list.push(each);
    bySubject.set(each.subject, list);
  }
  for (const each of versions) visit(each);
  return ordered;
}

/** Returns false if the target has the version already. */
async function copyVersion(target: SchemaRegistry, schema: SchemaVersion): Promise<boolean> {
  const { id, subject, version } = schema;
  const existing = await unlessNotFound(target.getVersion(subject, version, { deleted: true }));
  if (existing !== undefined && existing.id !== id) {
    const message = `it has id ${id} in the source, but id ${existing.id} here`;
    throw new OttlaError("SCHEMA_REGISTRY_REFUSED", message);
  }
  // Equal ids in two registries need not mean equal schemas. The target refuses a different one.
  if (existing?.schema !== schema.schema) await target.register(subject, schema, { id, version });
  return existing === undefined;
}

async function copyDeletion(
  target: SchemaRegistry,
  { id, schema, subject, version }: SchemaVersion,
): Promise<void> {
  const existing = await unlessNotFound(target.getVersion(subject, version));
  if (existing?.id !== id) return;
  const same =
    existing.schema === schema
      ? existing
      : await unlessNotFound(target.lookUp(subject, { ...existing, schema }));
  if (same?.id === id) await target.deleteVersion(subject, version);
}

async function copyConfig(
  source: SchemaRegistry,
  target: SchemaRegistry,
  path: string,
): Promise<void> {
  const config = await unlessNotFound(source.request<Record<string, unknown>>("GET", path));
  if (config === undefined) return;
  const { compatibilityLevel, ...rest } = config;
  await target.request("PUT", path, { ...rest, compatibility: compatibilityLevel });
}
