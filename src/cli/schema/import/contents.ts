/** Reads everything that a registry holds, through its API. */

import { contextPrefix, inContextOf } from "../../../client/schema/contexts.ts";
import { unlessMissing } from "../../../client/schema/errors.ts";
import type { SchemaRegistry, SchemaVersion } from "../../../client/schema/index.ts";
import { isAssignable } from "../../../core/model/schema-limits.ts";
import { readSettings, type SettingsByScope } from "./settings.ts";
import type { Steps } from "./steps.ts";

export type Version = SchemaVersion & { readonly isLive: boolean };

/** A version with the versions that its references name in its own registry, in the same order. */
export type Linked = Version & {
  readonly targets: readonly Pick<Version, "subject" | "version">[];
};

export interface Contents {
  readonly subjects: readonly string[];
  /** By `nameOf`, including soft-deleted ones. The versions of a subject are in ascending order. */
  readonly versions: ReadonlyMap<string, Linked>;
  readonly settings: SettingsByScope;
  /** By context prefix. They include ids that were permanently deleted. */
  readonly highestIds: ReadonlyMap<string, number>;
}

/** Every subject of every context. */
const ALL_CONTEXTS = ":*:";
const PAGE_COUNT = 50;

export function nameOf({ subject, version }: Pick<Version, "subject" | "version">): string {
  return `${subject} version ${version}`;
}

/** `otherScopes` may have settings here, although this registry does not list them. */
export async function readContents(
  steps: Steps,
  side: "source" | "target",
  otherScopes: Iterable<string> = [],
): Promise<Contents> {
  const { registry } = steps;
  const deleted = true;
  // A registry without contexts finds nothing under the prefix.
  const lists = [
    registry.subjects({ deleted }),
    registry.subjects({ deleted, prefix: ALL_CONTEXTS }),
  ];
  const subjects = [...new Set((await Promise.all(lists)).flat())];
  const settings = await readSettings(steps, side, async () => {
    const listed = listSchemas(registry, ALL_CONTEXTS, "aliases=true&latestOnly=true&deleted=true");
    const schemas = await steps.attempt(`the aliases of the ${side} were not read`, listed);
    return [
      ...subjects,
      ...otherScopes,
      ...(schemas ?? []).flatMap(({ aliases }) => aliases ?? []),
    ];
  });
  const bySubject = new Map(subjects.map((subject): [string, Version[]] => [subject, []]));
  await steps.inParallel(`reading the subjects of the ${side}`, subjects, async (subject) => {
    const reading = settings.get(subject)?.config?.["alias"]
      ? readHiddenVersions(registry, subject)
      : readVersions(steps, side, subject);
    bySubject.set(
      subject,
      (await steps.attempt(`${subject} of the ${side} was not read`, reading)) ?? [],
    );
  });
  const all = [...bySubject.values()].flat().map((each) => linked(each, bySubject));
  const versions = new Map(all.map((each) => [nameOf(each), each]));
  return { subjects, versions, settings, highestIds: await readHighestIds(steps, side, all) };
}

/** Version -1 means the latest. In the referrer's own subject, that is the latest before it. */
function linked(from: Version, bySubject: ReadonlyMap<string, readonly Version[]>): Linked {
  const targets = (from.references ?? []).map(({ subject: name, version }) => {
    const subject = inContextOf(from.subject, name).replace(/^:\.:/, "");
    if (version !== -1) return { subject, version };
    const below = subject === from.subject ? from.version : Infinity;
    const latest = bySubject.get(subject)?.findLast((each) => each.isLive && each.version < below);
    return { subject, version: latest?.version ?? -1 };
  });
  return { ...from, targets };
}

async function readVersions(steps: Steps, side: string, subject: string): Promise<Version[]> {
  const { registry } = steps;
  const live = new Set(await unlessMissing(registry.versions(subject)));
  const numbers = (await unlessMissing(registry.versions(subject, { deleted: true }))) ?? [...live];
  const versions: Version[] = [];
  for (const version of numbers.sort((left, right) => left - right)) {
    const failure = `${nameOf({ subject, version })} of the ${side} was not read`;
    const found = await steps.attempt(
      failure,
      registry.getVersion(subject, version, { deleted: true }),
    );
    if (found !== undefined)
      versions.push({ ...found, subject, version, isLive: live.has(version) });
  }
  return versions;
}

/** If a subject is also an alias, the routes under `/subjects` answer for the alias's target. */
async function readHiddenVersions(registry: SchemaRegistry, subject: string): Promise<Version[]> {
  const live = new Set((await listSchemas(registry, subject, "deleted=false")).map(nameOf));
  return (await listSchemas(registry, subject, "deleted=true"))
    .filter((each) => each.subject === subject)
    .sort((left, right) => left.version - right.version)
    .map((each) => ({
      ...each,
      schema: each.schema ?? "",
      schemaType: each.schemaType ?? "AVRO",
      isLive: live.has(nameOf(each)),
    }));
}

type Listed = SchemaVersion & { readonly aliases?: readonly string[] };

async function listSchemas(
  registry: SchemaRegistry,
  prefix: string,
  query: string,
): Promise<Listed[]> {
  const found = new Map<string, Listed>();
  const path = `/schemas?subjectPrefix=${encodeURIComponent(prefix)}&${query}&limit=${PAGE_COUNT}`;
  for (let offset = -1; offset < found.size;) {
    offset = found.size;
    const page = await unlessMissing(registry.request<Listed[]>("GET", `${path}&offset=${offset}`));
    for (const each of page ?? []) found.set(nameOf(each), each);
  }
  return [...found.values()];
}

async function readHighestIds(
  steps: Steps,
  side: string,
  versions: readonly Version[],
): Promise<Map<string, number>> {
  const samples = new Map(versions.map((each) => [contextPrefix(each.subject), each]));
  const highestIds = new Map<string, number>();
  for (const [context, { id }] of samples) {
    const path = `/schemas/ids/${id}?fetchMaxId=true&subject=${encodeURIComponent(context)}`;
    const reading = unlessMissing(steps.registry.request<{ maxId?: number }>("GET", path));
    const found = await steps.attempt(`the highest id of the ${side} was not read`, reading);
    if (typeof found?.maxId === "number" && isAssignable(found.maxId))
      highestIds.set(context, found.maxId);
  }
  return highestIds;
}
