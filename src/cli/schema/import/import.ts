/**
 * Copies one registry into another through the API. It keeps no state: each run writes what the
 * target lacks, so running it again resumes an interrupted import.
 */

import { isDeepStrictEqual } from "node:util";
import { contextPrefix } from "../../../client/schema/contexts.ts";
import { unlessMissing } from "../../../client/schema/errors.ts";
import type { RegistryMode, SchemaRegistry } from "../../../client/schema/index.ts";
import { subjectPath } from "../../../client/schema/registry.ts";
import { type Contents, type Linked, nameOf, readContents, type Version } from "./contents.ts";
import { conflictOf, type Difference, differencesOf, finalMode } from "./differences.ts";
import { type Config, REGISTRY, scopeName, settingPath } from "./settings.ts";
import { type Reporter, Steps } from "./steps.ts";

export interface ImportResult {
  readonly subjects: number;
  readonly imported: number;
  readonly present: number;
  readonly failed: number;
  readonly differences: readonly Difference[];
  /** The target's own mode afterwards. */
  readonly mode: string | undefined;
}

/** What the target lacks. */
interface Plan {
  readonly present: number;
  /** Each comes after its references. */
  readonly missing: readonly Linked[];
  /** The names of versions that mean another schema in the target. Nothing may refer to them. */
  readonly occupied: ReadonlySet<string>;
  readonly deletions: readonly Version[];
  /** Subjects whose alias in the target would redirect their versions. */
  readonly aliased: readonly string[];
  readonly configs: ReadonlyMap<string, Config>;
  /** Contexts whose highest id is that of a permanently deleted schema. */
  readonly highestIds: ReadonlyMap<string, number>;
}

/** The API reserves an id only for a schema, so one is imported under this name and deleted. */
const PLACEHOLDER = "__ottla_import";

export async function importSchemas(
  sourceRegistry: SchemaRegistry,
  targetRegistry: SchemaRegistry,
  reporter: Reporter,
): Promise<ImportResult> {
  // Both registries are read twice, and a failure counts once.
  const failures = new Set<string>();
  const failure = (message: string): void => {
    if (failures.size < failures.add(message).size) reporter.failure(message);
  };
  const from = new Steps(sourceRegistry, { ...reporter, failure });
  const to = new Steps(targetRegistry, { ...reporter, failure });
  const readBoth = async (): Promise<[Contents, Contents]> => {
    const source = await readContents(from, "source");
    return [source, await readContents(to, "target", source.settings.keys())];
  };
  const [source, target] = await readBoth();
  const plan = await planOf(source, target, targetRegistry, failure);
  const opened = scopesToOpen(plan, target);
  let imported = 0;
  try {
    for (const scope of opened) await setMode(targetRegistry, scope, "IMPORT");
    imported = await copy(to, plan);
  } catch (thrown) {
    for (const scope of opened)
      await setMode(targetRegistry, scope, target.settings.get(scope)?.mode);
    throw thrown;
  }
  await copyModes(to, source, target, opened);
  // The source may have changed meanwhile.
  const [sourceNow, targetNow] = await readBoth();
  return {
    subjects: source.subjects.length,
    imported,
    present: plan.present,
    failed: failures.size,
    differences: await differencesOf(sourceNow, targetNow, targetRegistry),
    mode: targetNow.settings.get(REGISTRY)?.mode,
  };
}

/** Changes nothing. Reports the conflicts, and returns the number of versions that the target would share. */
export async function previewImport(
  sourceRegistry: SchemaRegistry,
  targetRegistry: SchemaRegistry,
  reporter: Reporter,
): Promise<number> {
  const source = await readContents(new Steps(sourceRegistry, reporter), "source");
  const target = await readContents(
    new Steps(targetRegistry, reporter),
    "target",
    source.settings.keys(),
  );
  const { missing, present } = await planOf(source, target, targetRegistry, reporter.failure);
  const idOf = ({ id, subject }: Version): string => `${contextPrefix(subject)}${id}`;
  const holders = new Map([...target.versions.values()].map((each) => [idOf(each), each]));
  const importable = missing.filter((version) => {
    const holder = holders.get(idOf(version));
    const isFree =
      holder === undefined ||
      holder.schema === version.schema ||
      source.versions.get(nameOf(holder))?.id === holder.id;
    if (!isFree)
      reporter.failure(
        `${nameOf(version)} needs id ${version.id}, which ${nameOf(holder)} has in the target`,
      );
    return isFree;
  });
  return present + importable.length;
}

async function planOf(
  source: Contents,
  target: Contents,
  registry: SchemaRegistry,
  failure: Reporter["failure"],
): Promise<Plan> {
  const ordered = referencesFirst(source.versions);
  const [missing, deletions]: [Linked[], Version[]] = [[], []];
  const occupied = new Set<string>();
  let present = 0;
  for (const version of ordered) {
    const copy = target.versions.get(nameOf(version));
    const conflict = copy && (await conflictOf(version, copy, registry));
    // A reference names no id, so the same schema under another id can serve as one.
    const isOther =
      copy && conflict && (await conflictOf({ ...version, id: copy.id }, copy, registry));
    if (isOther || version.targets.some((each) => occupied.has(nameOf(each))))
      occupied.add(nameOf(version));
    if (conflict !== undefined) {
      failure(`${nameOf(version)} was not imported: ${conflict}`);
      continue;
    }
    if (copy === undefined) missing.push(version);
    else present++;
    if (!version.isLive && copy?.isLive !== false) deletions.push(version);
  }
  // A referenced version cannot be deleted before the versions that refer to it.
  deletions.reverse();
  const aliased = [...new Set([...missing, ...deletions].map(({ subject }) => subject))].filter(
    (subject) => target.settings.get(subject)?.config?.["alias"],
  );
  // Deleting a subject's last version deletes its config too.
  const rewritten = new Set([...aliased, ...deletions.map(({ subject }) => subject)]);
  const configs = new Map<string, Config>();
  for (const scope of new Set([...source.settings.keys(), ...rewritten])) {
    const own = target.settings.get(scope)?.config;
    const config = { ...own, ...source.settings.get(scope)?.config };
    if (!isDeepStrictEqual(config, (!rewritten.has(scope) && own) || {}))
      configs.set(scope, config);
  }
  const highestIds = new Map(source.highestIds);
  for (const { id, subject } of ordered) {
    if (highestIds.get(contextPrefix(subject)) === id) highestIds.delete(contextPrefix(subject));
  }
  for (const [context, id] of highestIds) {
    const isLeftOver = target.subjects.includes(context + PLACEHOLDER);
    if (id <= (target.highestIds.get(context) ?? 0) && !isLeftOver) highestIds.delete(context);
  }
  return { present, missing, occupied, deletions, aliased, configs, highestIds };
}

/**
 * The registry's mode stops registrations that could take an id. A context or a subject with a mode
 * of its own does not follow it. A run that has nothing to write disturbs no client.
 */
function scopesToOpen(plan: Plan, target: Contents): string[] {
  const subjects = [...plan.missing, ...plan.deletions].map(({ subject }) => subject);
  const written = [...subjects, ...plan.configs.keys(), ...plan.highestIds.keys()];
  const scopes = new Set(written.flatMap((scope) => [REGISTRY, contextPrefix(scope), scope]));
  return [...scopes].filter(
    (scope) => scope === REGISTRY || target.settings.get(scope)?.mode !== undefined,
  );
}

/** Returns the number of imported versions. */
async function copy(steps: Steps, plan: Plan): Promise<number> {
  const { registry } = steps;
  const setConfig = (scope: string, { compatibilityLevel, ...rest }: Config) =>
    steps.attempt(
      `the config of ${scopeName(scope)} was not imported`,
      registry.request("PUT", settingPath("config", scope), {
        ...rest,
        compatibility: compatibilityLevel,
      }),
    );
  const refused = new Set(plan.occupied);
  for (const subject of plan.aliased) {
    await registry.request("PUT", settingPath("config", subject), { alias: "" });
  }
  await steps.inOrder("importing versions", plan.missing, async (each) => {
    if (!(await copyVersion(steps, each, refused))) refused.add(nameOf(each));
  });
  const deletions = plan.deletions.filter((each) => !refused.has(nameOf(each)));
  await steps.inOrder("importing soft deletions", deletions, (each) =>
    steps.attempt(
      `the deletion of ${nameOf(each)} was not imported`,
      unlessMissing(registry.deleteVersion(each.subject, each.version)),
    ),
  );
  await steps.inOrder("importing configs", [...plan.configs], (each) => setConfig(...each));
  for (const [context, id] of plan.highestIds) {
    await steps.attempt(
      `id ${id} of ${scopeName(context)} was not reserved`,
      reserve(registry, context, id),
    );
  }
  return plan.missing.filter((each) => !refused.has(nameOf(each))).length;
}

/** Returns whether the target has stored it. */
async function copyVersion(
  steps: Steps,
  from: Linked,
  refused: ReadonlySet<string>,
): Promise<boolean> {
  const failure = `${nameOf(from)} was not imported`;
  // The target would accept it, and read its records with whatever schema has the reference's place.
  const lost = from.targets.map(nameOf).find((name) => refused.has(name));
  if (lost !== undefined) {
    steps.reporter.failure(`${failure}: it refers to ${lost}, which was not imported`);
    return false;
  }
  const { guid, id, metadata, ruleSet, schema, schemaType, subject, targets, version } = from;
  // The target's latest version may not be the source's.
  const references = from.references?.map((each, at) => ({
    ...each,
    version: targets[at]?.version,
  }));
  const body = { schemaType, schema, references, metadata, ruleSet, id, version, guid };
  const post = async () =>
    await steps.registry.request<{ readonly warning?: string }>(
      "POST",
      `${subjectPath(subject)}/versions`,
      body,
    );
  const stored = await steps.attempt(failure, post());
  if (stored?.warning !== undefined)
    steps.reporter.warning(
      `${nameOf(from)} was imported, but cannot be parsed completely: ${stored.warning}`,
    );
  return stored !== undefined;
}

/** Old records can carry a deleted schema's id. A new schema with that id would misread them. */
async function reserve(registry: SchemaRegistry, context: string, id: number): Promise<void> {
  const subject = context + PLACEHOLDER;
  await registry.register(subject, { schemaType: "AVRO", schema: '"null"' }, { id });
  await registry.deleteSubject(subject);
  await registry.deleteSubject(subject, { permanent: true });
}

async function copyModes(
  steps: Steps,
  source: Contents,
  target: Contents,
  opened: readonly string[],
): Promise<void> {
  const isOpen = new Set(opened);
  const known = new Set([
    ...source.settings.keys(),
    ...source.subjects,
    ...source.subjects.map(contextPrefix),
  ]);
  // The registry's own mode comes last, so that no client registers before the others are set.
  for (const scope of [...new Set([...known, ...opened])].reverse()) {
    const found = target.settings.get(scope) ?? {};
    const mode = finalMode(scope, source.settings.get(scope) ?? {}, found);
    if (mode === found.mode && !isOpen.has(scope)) continue;
    const setting = setMode(steps.registry, scope, mode).then(() => true);
    const isSet = await steps.attempt(`the mode of ${scopeName(scope)} was not imported`, setting);
    if (!isSet && isOpen.has(scope))
      await setMode(steps.registry, scope, finalMode(scope, {}, found));
  }
}

async function setMode(
  registry: SchemaRegistry,
  scope: string,
  mode: string | undefined,
): Promise<void> {
  const subject = scope === REGISTRY ? undefined : scope;
  if (mode === undefined) await unlessMissing(registry.setMode(null, subject));
  else await registry.setMode(mode as RegistryMode, subject, { force: true });
}

/** Puts each version after its references, and otherwise keeps the order. */
function referencesFirst(versions: ReadonlyMap<string, Linked>): Linked[] {
  const seen = new Set<Linked>();
  const ordered: Linked[] = [];
  const visit = (from: Linked | undefined): void => {
    if (from === undefined || seen.has(from)) return;
    seen.add(from);
    for (const target of from.targets) visit(versions.get(nameOf(target)));
    ordered.push(from);
  };
  for (const each of versions.values()) visit(each);
  return ordered;
}
