/** Turns a change into records. Each function throws a `RegistryError` to refuse it. */
import { utf8 } from "../base/bytes.ts";
import { HIGHEST_ASSIGNED_ID, isAssignable } from "../model/schema-limits.ts";
import { RegistryError } from "./errors.ts";
import { guidOf } from "./guid.ts";
import { REGISTRY_LIMITS } from "./limits.ts";
import {
  allReferrersOf,
  effectiveConfig,
  effectiveMode,
  first,
  latestOf,
  requireSubject,
  requireVersion,
  subjectsIn,
} from "./queries.ts";
import { highestIdRecord, scopeRecord, versionKey, versionRecord } from "./records.ts";
import { checkRevision } from "./revision.ts";
import type { RegistryState } from "./state.ts";
import { checkSubject, contextOf, qualify } from "./subjects.ts";
import type { Decision, LogRecord, Scope, SimpleChange, Submission, Version } from "./types.ts";

type Of<Kind> = Extract<SimpleChange, { kind: Kind }>;

export function decide(state: RegistryState, change: SimpleChange): Decision {
  switch (change.kind) {
    case "deleteSubject":
      checkRevision(state, change);
      return deleteSubject(state, change);
    case "deleteVersion":
      checkRevision(state, change);
      return deleteVersion(state, change);
    case "setConfig": {
      const { config, scope } = change;
      checkWritable(state, scope);
      checkSetting(state.configs, scope);
      const fields = Object.entries({ ...state.configs.get(scope), ...config });
      const merged = Object.fromEntries(fields.filter(([, value]) => value !== null));
      return { records: [scopeRecord("CONFIG", scope, merged)], result: config };
    }
    case "deleteConfig": {
      const { scope } = change;
      checkWritable(state, scope);
      if (scope !== null && !state.configs.has(scope)) throw noSetting(scope, "config");
      return { records: [scopeRecord("CONFIG", scope)], result: effectiveConfig(state, scope) };
    }
    case "setMode":
      return setMode(state, change);
    case "deleteMode": {
      const { scope } = change;
      if (scope !== null && !state.modes.has(scope)) throw noSetting(scope, "mode");
      const mode = state.modes.get(scope) ?? "READWRITE";
      return { records: [scopeRecord("MODE", scope)], result: { mode } };
    }
  }
}

/** Refuses a registration that the subject's mode does not allow. */
export function checkMode(state: RegistryState, { id, subject }: Submission): void {
  checkWritable(state, subject);
  const imports = effectiveMode(state, subject) === "IMPORT";
  if (imports === (id !== undefined)) return;
  const message = imports
    ? `subject '${subject}' is in IMPORT mode, so a schema needs an id; to end the import, set the mode to READWRITE`
    : `subject '${subject}' is not in IMPORT mode, so the registry assigns the id; omit it, or set the mode to IMPORT`;
  throw new RegistryError("notPermitted", message);
}

/** Adds a version. The caller has checked that the schema is valid, compatible and new to the subject. */
export function register(state: RegistryState, submission: Submission): Decision<Version> {
  const { subject } = submission;
  checkSubject(subject);
  checkMode(state, submission);
  const context = contextOf(subject);
  if (submission.id === undefined) checkReferences(state, submission);
  const twins = state.withContent(context, submission);
  const id = submission.id ?? first(twins)?.id ?? newId(state, context);
  const holder = first(state.withId(context, id));
  if (holder !== undefined && !twins.has(holder)) {
    const message = `id ${id} belongs to another schema, version ${holder.version} of subject '${holder.subject}'; import into a context of its own`;
    throw new RegistryError("notPermitted", message, holder.subject);
  }
  const version = versionFor(state, submission);
  if (Math.max(id, version) > REGISTRY_LIMITS.highestId) {
    const message = `the id would be ${id} and the version ${version}; the limit is ${REGISTRY_LIMITS.highestId}`;
    throw new RegistryError("tooLarge", message);
  }
  const { metadata, references, ruleSet, schema, type } = submission;
  const content = { type, schema, references, metadata, ruleSet };
  const guid = importedGuid(state, submission) ?? holder?.guid ?? guidOf(content, state.hash);
  const result = { ...content, subject, version, id, guid, deleted: false };
  const record = versionRecord(result);
  checkSpace(state, record);
  return { records: [record], result };
}

function newId(state: RegistryState, context: string): number {
  const id = state.nextId(context);
  if (isAssignable(id)) return id;
  const message = `the id would be ${id}, and the registry assigns ids up to ${HIGHEST_ASSIGNED_ID}; register the schema in another context`;
  throw new RegistryError("tooLarge", message);
}

/** One GUID must not name two schemas, so a taken one is refused unless this content hashes to it. */
function importedGuid(state: RegistryState, submission: Submission): string | undefined {
  const { guid, id } = submission;
  if (guid === undefined || id === undefined) return undefined;
  const other = first(state.withGuid(guid));
  if (other === undefined || guid === guidOf(submission, state.hash)) return guid;
  if (state.withContent(contextOf(other.subject), submission).has(other)) return guid;
  const message = `the GUID ${guid} belongs to another schema, version ${other.version} of subject '${other.subject}'`;
  throw new RegistryError("notPermitted", message, other.subject);
}

/** An import may bring soft-deleted references with it, but a new schema may not start to use one. */
function checkReferences(state: RegistryState, { references, subject: from }: Submission): void {
  for (const { name, subject, version } of references) {
    if (state.at(qualify(subject, contextOf(from)), version)?.deleted === false) continue;
    const message = `the reference ${JSON.stringify(name)} names version ${version} of subject '${subject}', which is deleted; register it again`;
    throw new RegistryError("invalidSchema", message);
  }
}

function versionFor(state: RegistryState, { id, subject, version }: Submission): number {
  const next = (latestOf(state, subject, true)?.version ?? 0) + 1;
  if (version === undefined || version === next) return next;
  if (id === undefined) {
    const message = `version is ${version}, but the next version of subject '${subject}' is ${next}`;
    throw new RegistryError("invalidSchema", message);
  }
  const old = state.at(subject, version);
  if (old === undefined || old.id === id) return version;
  const message = `version ${version} of subject '${subject}' has the id ${old.id}, not ${id}; delete it permanently first`;
  throw new RegistryError("notPermitted", message);
}

function checkSpace(state: RegistryState, [, value]: LogRecord): void {
  const { recordBytes, storedCharacters, versionsCount } = REGISTRY_LIMITS;
  const { length } = utf8(value ?? "");
  if (length > recordBytes) {
    const message = `the schema would be stored in ${length} bytes; the limit is ${recordBytes}`;
    throw new RegistryError("tooLarge", message);
  }
  if (state.versionsCount >= versionsCount || state.storedCharacters + length > storedCharacters) {
    const message = `the registry is full: it holds at most ${versionsCount} versions and ${storedCharacters} characters; delete versions permanently`;
    throw new RegistryError("tooLarge", message);
  }
}

function deleteSubject(
  state: RegistryState,
  { permanent, subject }: Of<"deleteSubject">,
): Decision {
  const { version: highest } = requireSubject(state, subject, true);
  checkWritable(state, subject);
  const all = state.versionsOf(subject);
  const live = all.filter(({ deleted }) => !deleted);
  if (permanent && live.length > 0) {
    const message = `subject '${subject}' is not soft-deleted; delete it without permanent=true first`;
    throw new RegistryError("subjectNotSoftDeleted", message);
  }
  if (!permanent && live.length === 0) {
    const message = `subject '${subject}' is already soft-deleted; add permanent=true to remove it`;
    throw new RegistryError("subjectSoftDeleted", message);
  }
  const versions = permanent ? all : live;
  checkUnreferenced(state, versions, permanent);
  const records = permanent
    ? [...removal(state, versions), scopeRecord("DELETE_SUBJECT", subject)]
    : [scopeRecord("DELETE_SUBJECT", subject, { version: highest })];
  const result = versions.map(({ version }) => version);
  return { records: [...records, ...settingsRemoval(state, subject)], result };
}

function deleteVersion(state: RegistryState, change: Of<"deleteVersion">): Decision {
  const { permanent, subject, version } = change;
  const found = requireVersion(state, subject, version, permanent || version !== "latest");
  checkWritable(state, subject);
  const what = `version ${found.version} of subject '${subject}'`;
  if (permanent && !found.deleted) {
    const message = `${what} is not soft-deleted; delete it without permanent=true first`;
    throw new RegistryError("versionNotSoftDeleted", message);
  }
  if (!permanent && found.deleted) {
    const message = `${what} is already soft-deleted; add permanent=true to remove it`;
    throw new RegistryError("versionSoftDeleted", message);
  }
  checkUnreferenced(state, [found], permanent);
  if (permanent) return { records: removal(state, [found]), result: found.version };
  const isLast = state.versionsOf(subject).every((other) => other.deleted || other === found);
  const settings = isLast ? settingsRemoval(state, subject) : [];
  return {
    records: [versionRecord({ ...found, deleted: true }), ...settings],
    result: found.version,
  };
}

function setMode(state: RegistryState, { force, mode, scope }: Of<"setMode">): Decision {
  checkSetting(state.modes, scope);
  if (mode === "IMPORT" && !force && effectiveMode(state, scope) !== "IMPORT") {
    const used = subjectsIn(state, scope).find((subject) => latestOf(state, subject) !== undefined);
    if (used !== undefined) {
      const message = `subject '${used}' already has schemas; add force=true to import beside them`;
      throw new RegistryError("notPermitted", message, used);
    }
  }
  return { records: [scopeRecord("MODE", scope, { mode })], result: { mode } };
}

/** The versions belong to one subject. */
function removal(state: RegistryState, versions: readonly Version[]): LogRecord[] {
  const context = contextOf(versions[0]?.subject ?? "");
  const tombstones = versions.map((version): LogRecord => [versionKey(version), null]);
  return [highestIdRecord(context, state.highestIds.get(context) ?? 0), ...tombstones];
}

function settingsRemoval(state: RegistryState, subject: string): LogRecord[] {
  return [
    ...(state.configs.has(subject) ? [scopeRecord("CONFIG", subject)] : []),
    ...(state.modes.has(subject) ? [scopeRecord("MODE", subject)] : []),
  ];
}

/** A soft-deleted schema still decodes records, so it prevents the permanent deletion of its references. */
function checkUnreferenced(
  state: RegistryState,
  versions: readonly Version[],
  permanent: boolean,
): void {
  const leaving = new Set(versions);
  for (const version of versions) {
    for (const referrer of state.referrersOf(version)) {
      if (leaving.has(referrer) || (referrer.deleted && !permanent)) continue;
      // Imported versions can refer to each other, and one of them must go first.
      if (allReferrersOf(state, referrer).has(version)) continue;
      const message = `version ${version.version} of subject '${version.subject}' is referenced by version ${referrer.version} of subject '${referrer.subject}'; delete that${permanent ? " permanently" : ""} first`;
      throw new RegistryError("referenced", message, referrer.subject);
    }
  }
}

function checkWritable(state: RegistryState, scope: Scope): void {
  const mode = effectiveMode(state, scope);
  if (!mode.startsWith("READONLY")) return;
  const what = scope === null ? "the registry" : `subject '${scope}'`;
  throw new RegistryError("notPermitted", `${what} is in ${mode} mode; set the mode to READWRITE`);
}

function checkSetting(settings: ReadonlyMap<Scope, unknown>, scope: Scope): void {
  if (scope === null || settings.has(scope)) return;
  checkSubject(scope, true);
  if (settings.size < REGISTRY_LIMITS.settingsCount) return;
  const message = `${settings.size} subjects have this setting, which is the limit; delete some`;
  throw new RegistryError("tooLarge", message);
}

function noSetting(subject: string, setting: string): RegistryError {
  return new RegistryError(
    "subjectNotFound",
    `Subject '${subject}' not found. It has no ${setting} of its own.`,
  );
}
