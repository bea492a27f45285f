/** Summaries of the schema registry's subjects. Schemas and changes use the registry's own API. */
import { OttlaError } from "../../../../core/model/errors.ts";
import { SchemaError } from "../../../../core/model/schema-types.ts";
import { RegistryError } from "../../../../core/registry/errors.ts";
import {
  effectiveConfig,
  latestOf,
  requireSubject,
  subjectsWith,
} from "../../../../core/registry/queries.ts";
import { revisionOf } from "../../../../core/registry/revision.ts";
import type { RegistryState } from "../../../../core/registry/state.ts";
import { qualify } from "../../../../core/registry/subjects.ts";
import type { Version } from "../../../../core/registry/types.ts";
import { HttpError } from "../../errors.ts";
import type { Exchange } from "../../exchange.ts";
import { matches, pageOf } from "../paging.ts";
import { type Route, route } from "../route.ts";
import { Subject, SubjectPage, SubjectsQuery } from "../subjects-contract.ts";

export const SUBJECT_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/subjects",
    api: "registry",
    name: "listSubjects",
    summary: "List the schema registry's subjects, each with its latest version",
    query: SubjectsQuery,
    response: SubjectPage,
    handle: async ({ exchange, query }) => {
      const { session } = await openRegistry(exchange);
      const state = await session.current();
      const found = subjectsWith(state, ":*:").filter(
        (name) =>
          session.rights.lists(name) &&
          matches(name, query.search) &&
          latestOf(state, name, query.deleted) !== undefined,
      );
      const [names, page] = pageOf(found, query);
      const subjects = names.map((name) => summaryOf(state, name));
      return { subjects, compatibility: effectiveConfig(state, null).compatibilityLevel, ...page };
    },
  }),
  route({
    method: "GET",
    path: "/subjects/{subject}",
    api: "registry",
    name: "getSubject",
    summary: "List a subject's versions, including soft-deleted ones",
    response: Subject,
    handle: async ({ exchange, params: { subject } }) => {
      const { session } = await openRegistry(exchange, subject);
      const state = await session.current();
      const name = session.rights.resolve(state, "read", qualify(subject));
      try {
        return {
          ...summaryOf(state, name),
          versions: state.versionsOf(name).map(versionOf),
          settings: [
            ...Object.keys(state.configs.get(name) ?? {}),
            ...(state.modes.has(name) ? ["mode"] : []),
          ],
          revision: revisionOf(state, name),
        };
      } catch (thrown) {
        throw asApiError(thrown, "subject");
      }
    },
  }),
];

/** Rejects unless the listener serves the registry. */
export async function openRegistry({ caller, context }: Exchange, subject?: string) {
  if (!context.names.includes("registry")) {
    const message = "this listener does not serve the registry API; add registry to http.apis";
    throw new HttpError(403, "INVALID_REQUEST", message);
  }
  const registry = await context.registry();
  const session = registry.open({ caller, operation: "read", subject });
  return { session, worker: registry.worker };
}

/** Gives a schema's errors a code, and the registry's "not found" errors the status 404. */
export function asApiError(thrown: unknown, field: string): unknown {
  if (thrown instanceof SchemaError) {
    const code = thrown.kind === "BUSY" ? "THROTTLING_QUOTA_EXCEEDED" : "INVALID_REQUEST";
    return new OttlaError(code, thrown.message, { field });
  }
  const isMissing =
    thrown instanceof RegistryError && Math.floor(thrown.registryCode / 100) === 404;
  return isMissing ? new HttpError(404, "INVALID_REQUEST", thrown.message, field) : thrown;
}

function summaryOf(state: RegistryState, name: string) {
  return {
    name,
    latest: versionOf(latestOf(state, name) ?? requireSubject(state, name, true)),
    versionsCount: state.versionsOf(name).filter(({ deleted }) => !deleted).length,
    compatibility: effectiveConfig(state, name).compatibilityLevel,
    overridden: state.configs.get(name)?.compatibilityLevel !== undefined,
  };
}

function versionOf({ deleted, guid, id, type, version }: Version) {
  return { version, id, guid, type, deleted };
}
