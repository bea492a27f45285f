/** Collects the entries of all files. It needs no cluster. */
import { extname, resolve } from "node:path";
import { SCHEMA_FILE_TYPES } from "../../core/model/schema-types.ts";
import type { ClientQuota } from "../../core/security/quota/entity.ts";
import { Mistakes, refuseIfAny } from "../core/mistakes.ts";
import { about, type Entry, type Resources } from "../core/model.ts";
import { inReferenceOrder } from "../core/plan-subjects.ts";
import { Budget } from "./budget.ts";
import { type ParsedDocument, parseDocuments } from "./documents.ts";
import { type Content, DEFAULT_ENTITY, DOCUMENT } from "./format.ts";
import { readSources, readText, type Source } from "./sources.ts";

export async function readResources(paths: readonly string[]): Promise<Resources> {
  const budget = new Budget();
  return parseResources(await readSources(paths, budget), budget);
}

/** Throws `Mistakes`. */
export function parseResources(
  sources: readonly Source[],
  budget: Budget = new Budget(),
): Resources {
  const all: Resources = {
    topics: [],
    groups: [],
    users: [],
    acls: [],
    quotas: [],
    limits: [],
    subjects: [],
  };
  const mistakes: string[] = [];
  let documentsCount = 0;
  for (const source of sources) {
    for (const document of parseDocuments(source, DOCUMENT, budget, mistakes)) {
      collect(all, document, source.directory ?? ".", budget, mistakes);
      documentsCount++;
    }
  }
  // A check must not pass because the command that should have written its input failed.
  if (documentsCount + mistakes.length === 0) {
    mistakes.push(
      ...sources.map(({ name }) => `${name}:1: the file is empty; expected a list such as topics`),
    );
  }
  const owners = new Map<string, Entry>();
  for (const entry of entriesOf(all)) {
    const owner = owners.get(entry.id);
    if (owner === undefined) owners.set(entry.id, entry);
    else mistakes.push(about(entry, `${owner.at()} lists the same; merge the two entries`));
  }
  const subjects = inReferenceOrder(all.subjects, mistakes);
  refuseIfAny("INVALID_ARGUMENT", mistakes);
  return { ...all, subjects };
}

export function entriesOf(resources: Resources): Entry[] {
  return Object.values(resources).flat();
}

function collect(
  all: Resources,
  { at, content }: ParsedDocument<Content>,
  directory: string,
  budget: Budget,
  mistakes: string[],
): void {
  const entry = (list: keyof Resources, index: number, id: string): Entry => ({
    id,
    at: (...path) => at([list, index, ...path]),
  });
  content.topics?.forEach((topic, index) => {
    all.topics.push({ ...entry("topics", index, `topic ${topic.name}`), ...topic });
  });
  content.groups?.forEach((group, index) => {
    all.groups.push({ ...entry("groups", index, `group ${group.name}`), ...group });
  });
  content.users?.forEach((user, index) => {
    const passwordFile = user.passwordFile && resolve(directory, user.passwordFile);
    all.users.push({ ...entry("users", index, `user ${user.name}`), ...user, passwordFile });
  });
  content.acls?.forEach(({ principal, rules }, index) => {
    const acls = rules.flatMap(({ operations, shared }) => {
      budget.spend("aclsCount", operations.length, () => at(["acls", index]));
      return operations.map((operation) => ({ ...shared, operation, principal }));
    });
    all.acls.push({ ...entry("acls", index, `ACLs of ${principal}`), principal, acls });
  });
  content.quotas?.forEach(({ user, clientId, ip, ...values }, index) => {
    const entity = { user, clientId, ip };
    const names = Object.entries(entity).flatMap(([field, name]) =>
      name === undefined ? [] : [`${field} ${name ?? DEFAULT_ENTITY}`],
    );
    all.quotas.push({
      ...entry("quotas", index, `quota of ${names.join(" with ")}`),
      entity,
      values: values as ClientQuota["values"],
    });
  });
  content.limits?.forEach((limit, index) => {
    all.limits.push({ ...entry("limits", index, `limit "${limit.prefix}"`), ...limit });
  });
  content.subjects?.forEach(({ references = [], schemaFile = "", ...given }, index) => {
    const subject = { ...entry("subjects", index, `subject ${given.name}`), ...given };
    const schemaType =
      given.schemaType ?? SCHEMA_FILE_TYPES.get(extname(schemaFile).toLowerCase()) ?? "AVRO";
    try {
      const schema =
        schemaFile && !given.absent
          ? readText(resolve(directory, schemaFile), budget)
          : given.schema;
      all.subjects.push({
        ...subject,
        schema,
        schemaType,
        references: given.absent ? [] : references,
      });
    } catch (thrown) {
      if (thrown instanceof Mistakes) throw thrown;
      mistakes.push(about(subject, (thrown as Error).message, "schemaFile"));
    }
  });
}
