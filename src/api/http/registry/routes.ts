/** The routes of Confluent's Schema Registry API. */

import { compareText } from "../../../core/base/text.ts";
import { SCHEMA_TYPES } from "../../../core/model/schema-types.ts";
import { RegistryError } from "../../../core/registry/errors.ts";
import { propertyOf } from "../../../core/registry/identity.ts";
import {
  aliasesBySubject,
  effectiveConfig,
  effectiveMode,
  latestOf,
  requireSubject,
  requireVersion,
  schemaNotFound,
  subjectsWith,
  usesOfId,
  versionsToCheck,
} from "../../../core/registry/queries.ts";
import { contextOf, DEFAULT_CONTEXT, qualify } from "../../../core/registry/subjects.ts";
import type { Deletion, Scope, Version } from "../../../core/registry/types.ts";
import type { Operation, Registry, RegistrySession } from "../../services/registry/registry.ts";
import { isFault } from "../../services/registry/schema-checks.ts";
import type { Exchange } from "../exchange.ts";
import { flag, paged, readConfig, readMode, readSubmission, versionName } from "./input.ts";

export interface Call {
  readonly exchange: Exchange;
  readonly registry: Registry;
  readonly session: RegistrySession;
  /** From the prefix `/contexts/{context}`. */
  readonly context: string;
  /** From the path or else the query, with its context. Empty if there is none. */
  readonly subject: string;
  /** The version, id or GUID in the path. */
  readonly name: string;
}

/** A handler returns the JSON of its response, or a string to send as it is. */
export type Route = readonly [
  operation: Operation,
  handle: (call: Call) => unknown,
  /** What the caller needs the right on. Default: the subject in the path. */
  resource?: "version",
];

export const ROUTES: Readonly<Record<string, Route>> = {
  "GET /": ["read", () => ({})],
  "GET /v1/metadata/id": ["read", clusterId],
  "GET /v1/metadata/version": [
    "read",
    ({ exchange }) => ({ version: exchange.context.version, commitId: "" }),
  ],
  "GET /contexts": ["read", listContexts],
  // Confluent's serializers ask for a topic's associations, and use the topic's name if there are none.
  "GET /associations/resources/{namespace}/{name}": ["read", () => []],
  "GET /associations/resources/{name}": ["read", () => []],
  "GET /associations/subjects/{subject}": ["read", () => []],
  "POST /registry/adopt": ["alter_configs", ({ session }) => session.change({ kind: "adopt" })],
  "GET /registry/settings": ["describe_configs", listSettings],

  "GET /schemas": ["read", listSchemas],
  "GET /schemas/types": ["read", () => SCHEMA_TYPES],
  "GET /schemas/ids/{id}": ["read", schemaById],
  "GET /schemas/ids/{id}/schema": ["read", async (call) => textOf(call, await byId(call))],
  "GET /schemas/ids/{id}/subjects": [
    "read",
    async (call) =>
      paged(call.exchange, [...new Set((await usesOf(call)).map(({ subject }) => subject))]),
  ],
  "GET /schemas/ids/{id}/versions": [
    "read",
    async (call) =>
      paged(
        call.exchange,
        (await usesOf(call)).map(({ subject, version }) => ({ subject, version })),
      ),
  ],
  "GET /schemas/guids/{guid}": [
    "read",
    async (call) => contentOf(call, await call.session.byGuid(call.name)),
  ],
  "GET /schemas/guids/{guid}/ids": ["read", idsOfGuid],

  "GET /subjects": ["read", listSubjects],
  "POST /subjects/{subject}": ["read", lookUp],
  "DELETE /subjects/{subject}": ["delete", deleteSubject],
  "GET /subjects/{subject}/metadata": ["read", latestWithMetadata],
  "GET /subjects/{subject}/versions": [
    "read",
    async (call) =>
      paged(
        call.exchange,
        (await versionsOf(call)).map(({ version }) => version),
      ),
  ],
  "POST /subjects/{subject}/versions": ["write", register],
  "GET /subjects/{subject}/versions/{version}": [
    "read",
    async (call) => entityOf(call, await versionOf(call)),
    "version",
  ],
  "GET /subjects/{subject}/versions/{version}/schema": [
    "read",
    async (call) => textOf(call, await versionOf(call)),
    "version",
  ],
  "GET /subjects/{subject}/versions/{version}/referencedby": ["read", referrers],
  "DELETE /subjects/{subject}/versions/{version}": ["delete", deleteVersion],

  "POST /compatibility/subjects/{subject}/versions": ["read", checkCompatibility],
  "POST /compatibility/subjects/{subject}/versions/{version}": ["read", checkCompatibility],

  ...settingRoutes(""),
  ...settingRoutes("/{subject}"),
};

function settingRoutes(suffix: string): Record<string, Route> {
  return {
    [`GET /config${suffix}`]: ["describe_configs", getConfig],
    [`PUT /config${suffix}`]: ["alter_configs", setConfig],
    [`DELETE /config${suffix}`]: [
      "alter_configs",
      (call) => call.session.change({ kind: "deleteConfig", scope: scopeOf(call) }),
    ],
    [`GET /mode${suffix}`]: ["describe_configs", getMode],
    [`PUT /mode${suffix}`]: ["alter_configs", setMode],
    [`DELETE /mode${suffix}`]: [
      "alter_configs",
      (call) => call.session.change({ kind: "deleteMode", scope: scopeOf(call) }),
    ],
  };
}

function clusterId({ exchange }: Call): unknown {
  const clusters = {
    "kafka-cluster": exchange.broker.image().clusterId,
    "schema-registry-cluster": "schema-registry",
  };
  return { scope: { path: [], clusters } };
}

/** A schema that cannot be parsed here has only its stored form, which the client may understand. */
function textOf(call: Call, version: Version): Promise<string> {
  return formatted(call, version).catch((thrown: unknown) => {
    if (!isFault(thrown)) throw thrown;
    return version.schema;
  });
}

async function formatted({ exchange, registry, session }: Call, version: Version): Promise<string> {
  const { references, schema, type } = version;
  const format = exchange.query.get("format")?.toLowerCase();
  if (format === "resolved" && type === "AVRO" && references.length > 0)
    return (await registry.worker.inline(session.source(version))) ?? schema;
  if (format !== "serialized" || type !== "PROTOBUF") return schema;
  const { serialized } = await registry.worker.describe(session.source(version), { lenient: true });
  return serialized ?? schema;
}

async function contentOf(call: Call, version: Version) {
  const { guid, metadata, references, ruleSet, type } = version;
  const schema = await textOf(call, version);
  return {
    guid,
    schemaType: type,
    references: references.length > 0 ? references : undefined,
    metadata,
    ruleSet,
    schema,
  };
}

async function entityOf(call: Call, found: Version) {
  const { deleted, id, subject, version } = found;
  return { subject, version, id, ...(await contentOf(call, found)), deleted: deleted || undefined };
}

async function byId({ name, session, subject }: Call): Promise<Version> {
  if (!/^\d{1,10}$/.test(name)) throw schemaNotFound(name);
  return await session.byId(Number(name), subject);
}

async function schemaById(call: Call): Promise<unknown> {
  const found = await byId(call);
  const content = await contentOf(call, found);
  if (!flag(call.exchange, "fetchMaxId")) return content;
  const { highestIds } = await call.session.current();
  return { ...content, maxId: Math.max(found.id, highestIds.get(contextOf(found.subject)) ?? 0) };
}

/** Applies `deleted` and `deletedOnly`. */
function visible({ exchange }: Call): (version: Pick<Version, "deleted">) => boolean {
  if (flag(exchange, "deletedOnly")) return ({ deleted }) => deleted;
  const withDeleted = flag(exchange, "deleted");
  return ({ deleted }) => withDeleted || !deleted;
}

function readable({ session }: Call): (version: Pick<Version, "subject">) => boolean {
  return ({ subject }) => session.rights.reads(subject);
}

async function usesOf(call: Call): Promise<Version[]> {
  const state = await call.session.current();
  const { id } = await byId(call);
  return [...usesOfId(state, id, call.subject)]
    .filter(readable(call))
    .filter(visible(call))
    .sort((left, right) =>
      left.subject === right.subject
        ? left.version - right.version
        : left.subject < right.subject
          ? -1
          : 1,
    );
}

async function idsOfGuid({ name, session }: Call): Promise<unknown> {
  const state = await session.current();
  const uses = [...state.withGuid((await session.byGuid(name)).guid)];
  const ids = uses
    .filter(({ subject }) => session.rights.reads(subject))
    .map(({ id, subject }) => ({ context: contextOf(subject), id }));
  return [...new Map(ids.map((each) => [`${each.id}${each.context}`, each])).values()];
}

function prefixOf({ context, exchange }: Call): string {
  const prefix = exchange.query.get("subjectPrefix") ?? (context === DEFAULT_CONTEXT ? ":*:" : "");
  return qualify(prefix, context);
}

/** A context's name is shown to those who may list one of its subjects, or read its settings. */
async function listContexts({ exchange, session }: Call): Promise<unknown> {
  const { highestIds, subjects } = await session.current();
  const names = session.rights.describesSettings(null)
    ? highestIds.keys()
    : [...subjects.keys()].filter((subject) => session.rights.lists(subject)).map(contextOf);
  return paged(exchange, [...new Set([DEFAULT_CONTEXT, ...names])].sort(compareText));
}

/** Confluent's API cannot list the settings of a name without versions, or tell them from inherited ones. */
async function listSettings({ exchange, session }: Call): Promise<unknown> {
  const { configs, modes } = await session.current();
  const scopes = [...new Set([...configs.keys(), ...modes.keys()])];
  // An import would take a filtered list for the whole.
  if (!scopes.every((scope) => session.rights.describesSettings(scope))) {
    const message = "the list of settings needs DescribeConfigs on every subject that has any";
    throw new RegistryError("forbidden", message);
  }
  scopes.sort((left, right) => compareText(left ?? "", right ?? ""));
  return paged(exchange, scopes).map((subject) => ({
    subject,
    config: configs.get(subject),
    mode: modes.get(subject),
  }));
}

async function listSubjects(call: Call): Promise<unknown> {
  const state = await call.session.current();
  const isVisible = visible(call);
  const subjects = subjectsWith(state, prefixOf(call)).filter((subject) =>
    call.session.rights.lists(subject),
  );
  return paged(
    call.exchange,
    subjects.filter((subject) => isVisible({ deleted: latestOf(state, subject) === undefined })),
  );
}

async function listSchemas(call: Call): Promise<unknown> {
  const state = await call.session.current();
  const [isVisible, start] = [visible(call), flag(call.exchange, "latestOnly") ? -1 : 0];
  const versions = subjectsWith(state, prefixOf(call)).flatMap((subject) =>
    state.versionsOf(subject).filter(readable(call)).filter(isVisible).slice(start),
  );
  const aliases = flag(call.exchange, "aliases") ? aliasesBySubject(state) : undefined;
  const entities = [];
  for (const version of paged(call.exchange, versions).slice(0, LISTED_SCHEMAS_COUNT)) {
    const names = aliases?.get(version.subject)?.filter((name) => call.session.rights.lists(name));
    entities.push({ ...(await entityOf(call, version)), aliases: names });
  }
  return entities;
}

/** Confluent's limit on one page of `GET /schemas`. */
const LISTED_SCHEMAS_COUNT = 1_000;

async function resolved({ session, subject }: Call, operation: Operation = "read") {
  const state = await session.current();
  return { state, subject: session.rights.resolve(state, operation, subject) };
}

async function versionsOf(call: Call): Promise<Version[]> {
  const { state, subject } = await resolved(call);
  requireSubject(state, subject, visible(call)({ deleted: true }));
  return state.versionsOf(subject).filter(visible(call));
}

function versionOf({ exchange, name, session, subject }: Call): Promise<Version> {
  return session.version(subject, versionName(name), flag(exchange, "deleted"));
}

async function referrers(call: Call): Promise<unknown> {
  const { state, subject } = await resolved(call);
  const version = requireVersion(state, subject, versionName(call.name), true);
  const ids = [...state.referrersOf(version)]
    .filter(readable(call))
    .filter(visible(call))
    .map(({ id }) => id);
  return paged(
    call.exchange,
    [...new Set(ids)].sort((left, right) => left - right),
  );
}

async function latestWithMetadata(call: Call): Promise<unknown> {
  const { query } = call.exchange;
  const values = query.getAll("value");
  const found = (await versionsOf(call)).findLast((version) =>
    query.getAll("key").every((key, at) => propertyOf(version, key) === values[at]),
  );
  if (found === undefined) throw schemaNotFound();
  return await entityOf(call, found);
}

/** Clients limit the size of a response's headers. The body has the whole warning. */
const WARNING_CHARACTERS = 500;

async function register(call: Call): Promise<unknown> {
  const sent = await readSubmission(call.exchange, call.subject, async () => {
    const { state, subject } = await resolved(call, "write");
    return effectiveMode(state, subject) === "IMPORT";
  });
  const { subject } = await resolved(call, "write");
  const change = { kind: "register", submission: { ...sent, subject } } as const;
  const stored = (await call.session.change(change)) as Version & {
    readonly warning?: string;
    readonly existed?: boolean;
  };
  const { existed = false, warning } = stored;
  if (warning !== undefined) call.exchange.warn(warning.slice(0, WARNING_CHARACTERS));
  // Confluent's clients expect the same response to a repeated registration.
  const outcome = flag(call.exchange, "verbose") && { created: !existed };
  return { ...(await entityOf(call, stored)), warning, ...outcome };
}

async function lookUp(call: Call): Promise<unknown> {
  const checks = call.registry.checks.for(call.exchange.owner);
  const sent = await readSubmission(call.exchange, call.subject);
  const { state, subject } = await resolved(call);
  call.session.rights.requireReferences(state, subject, sent);
  requireSubject(state, subject, flag(call.exchange, "deleted"));
  const candidate = await checks.prepare(state, { ...sent, subject, id: undefined });
  const found = (await checks.lookUp(state, candidate)).find(visible(call));
  if (found === undefined) throw schemaNotFound();
  return await entityOf(call, found);
}

/** An alias stands for its target, unless it hides versions of its own, which nothing else can delete. */
async function subjectToDelete({ session, subject }: Call): Promise<string> {
  const state = await session.current();
  return state.subjects.has(subject) ? subject : session.rights.resolve(state, "delete", subject);
}

async function deletionOf(call: Call): Promise<Deletion> {
  const permanent = flag(call.exchange, "permanent");
  const revision = call.exchange.query.get("revision") ?? undefined;
  return { subject: await subjectToDelete(call), permanent, revision };
}

async function deleteSubject(call: Call): Promise<unknown> {
  return await call.session.change({ kind: "deleteSubject", ...(await deletionOf(call)) });
}

async function deleteVersion(call: Call): Promise<unknown> {
  const version = versionName(call.name);
  return await call.session.change({ kind: "deleteVersion", version, ...(await deletionOf(call)) });
}

async function checkCompatibility(call: Call): Promise<unknown> {
  const checks = call.registry.checks.for(call.exchange.owner);
  const name = call.name === "" ? undefined : versionName(call.name);
  const sent = await readSubmission(call.exchange, call.subject);
  const { state, subject } = await resolved(call);
  call.session.rights.requireReferences(state, subject, sent);
  // Any schema may be the first of a subject.
  const isFirst = name === "latest" && latestOf(state, subject) === undefined;
  const named = name === undefined || isFirst ? undefined : [requireVersion(state, subject, name)];
  const candidate = await checks.prepare(state, { ...sent, subject, id: undefined });
  await checks.validate(state, candidate);
  const messages = await checks.differences(
    state,
    candidate,
    named ?? versionsToCheck(state, subject, candidate),
  );
  return {
    is_compatible: messages.length === 0,
    ...(flag(call.exchange, "verbose") && { messages }),
  };
}

function scopeOf({ subject }: Call): Scope {
  return subject === "" ? null : subject;
}

async function getConfig(call: Call): Promise<unknown> {
  const [state, scope] = [await call.session.current(), scopeOf(call)];
  if (scope === null || state.configs.has(scope) || flag(call.exchange, "defaultToGlobal"))
    return effectiveConfig(state, scope);
  const message = `subject '${scope}' has no compatibility level of its own; add defaultToGlobal=true for the one that applies`;
  throw new RegistryError("noSubjectConfig", message);
}

async function setConfig(call: Call): Promise<unknown> {
  const config = await readConfig(call.exchange);
  await call.session.change({ kind: "setConfig", scope: scopeOf(call), config });
  const { compatibilityLevel: compatibility, ...rest } = config;
  const fields = Object.entries({ compatibility, ...rest });
  return Object.fromEntries(fields.filter(([, value]) => value !== null));
}

async function getMode(call: Call): Promise<unknown> {
  const [state, scope] = [await call.session.current(), scopeOf(call)];
  if (scope === null || state.modes.has(scope) || flag(call.exchange, "defaultToGlobal")) {
    return { mode: call.registry.isForeign ? "READONLY" : effectiveMode(state, scope) };
  }
  const message = `subject '${scope}' has no mode of its own; add defaultToGlobal=true for the one that applies`;
  throw new RegistryError("noSubjectMode", message);
}

async function setMode(call: Call): Promise<unknown> {
  const mode = await readMode(call.exchange);
  return await call.session.change({
    kind: "setMode",
    scope: scopeOf(call),
    mode,
    force: flag(call.exchange, "force"),
  });
}
