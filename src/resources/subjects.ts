/** Reads, checks and registers the subjects of the files, and resolves their references. */
import { createHash } from "node:crypto";
import { inContextOf } from "../client/schema/contexts.ts";
import { codecError, SchemaRegistryError, unlessMissing } from "../client/schema/errors.ts";
import type { SchemaRegistry } from "../client/schema/registry.ts";
import type { Schema, SchemaReference, SchemaVersion } from "../client/schema/types.ts";
import { OttlaError, toOttlaError } from "../core/model/errors.ts";
import {
  formatDifference,
  type ParsedSchema,
  type ResolvedReference,
} from "../core/model/schema-types.ts";
import type { CurrentSubject, Reference, Subject } from "./core/model.ts";
import { forEntry, isDenied, type Target } from "./target.ts";
import { together } from "./together.ts";

type Text = Pick<Subject, "schema" | "schemaType"> & {
  readonly references?: readonly Reference[] | undefined;
};

const IS_REFERENCED = 42206;

export async function ownConfig(
  registry: SchemaRegistry,
  subject: string,
): Promise<NonNullable<CurrentSubject["config"]>> {
  return (
    (await unlessMissing(
      registry.request<object>("GET", `/config/${encodeURIComponent(subject)}`),
    )) ?? {}
  );
}

/** Identifies a version's schema, with all that it references, in any registry. */
export async function fingerprintOf(
  registry: SchemaRegistry,
  subject: string,
  version: number | undefined,
): Promise<string> {
  const hash = createHash("sha256");
  const queue = new Map([[`${version} ${subject}`, { subject, version }]]);
  for (const from of queue.values()) {
    const { references = [], schema } = await registry.getVersion(from.subject, from.version);
    hash.update(JSON.stringify(schema));
    for (const each of references) {
      const other = inContextOf(from.subject, each.subject);
      queue.set(`${each.version} ${other}`, { subject: other, version: each.version });
    }
  }
  return `sha256:${hash.digest("hex").slice(0, 32)}`;
}

export class Subjects {
  readonly #target: Target;
  readonly #entries: ReadonlyMap<string, Subject>;
  readonly #found = new Map<string, CurrentSubject>();
  /** The version of each of the files' schemas, once it is registered. */
  readonly #versions = new Map<string, number | undefined>();

  constructor(target: Target, entries: readonly Subject[]) {
    this.#target = target;
    this.#entries = new Map(entries.map((entry) => [entry.name, entry]));
  }

  async read(): Promise<ReadonlyMap<string, CurrentSubject>> {
    const readOne = async (entry: Subject): Promise<void> => {
      const found = await forEntry(entry, () => this.#read(entry));
      this.#found.set(entry.name, found);
      this.#versions.set(entry.name, found.version);
    };
    const entries = [...this.#entries.values()];
    await together(
      entries.filter(({ references }) => references.length === 0),
      readOne,
    );
    // These need the versions of the subjects that they reference, which come earlier.
    for (const entry of entries) if (entry.references.length > 0) await readOne(entry);
    return this.#found;
  }

  /** Throws if the registry would refuse the schema. */
  async check(entry: Subject): Promise<void> {
    const { registry } = this.#target;
    const { config, latestVersion } = this.#found.get(entry.name)!;
    const parsed = await this.#parse(entry.name, entry, false);
    if (latestVersion === undefined) return;
    const schema = await this.#resolve(entry);
    // The registry cannot judge by a level or a reference that an earlier step has yet to store.
    const reasons =
      schema !== undefined && config?.compatibilityLevel === entry.compatibility
        ? (await registry.checkCompatibility(entry.name, schema)).messages
        : await this.#differences(entry, parsed);
    if (reasons.length === 0) return;
    throw new OttlaError(
      "INCOMPATIBLE_SCHEMA",
      `the schema is not compatible: ${reasons.join(" ")}`,
    );
  }

  async register(entry: Subject): Promise<void> {
    const { registry } = this.#target;
    const schema = (await this.#resolve(entry))!;
    await registry.register(entry.name, schema);
    this.#versions.set(entry.name, (await registry.lookUp(entry.name, schema)).version);
  }

  /** Throws if a subject that stays references it. The registry hides those that the caller may not read. */
  async checkUnused({ name }: Subject): Promise<void> {
    const { registry } = this.#target;
    for (const version of await registry.versions(name)) {
      const subject = encodeURIComponent(name);
      const path = `/subjects/${subject}/versions/${version}/referencedby`;
      for (const id of await registry.request<number[]>("GET", path)) {
        const users = await registry.request<string[]>(
          "GET",
          `/schemas/ids/${id}/subjects?subject=${subject}`,
        );
        const user = users.find((each) => !this.#entries.get(each)?.absent);
        if (user === undefined) continue;
        throw new OttlaError(
          "INVALID_REQUEST",
          `subject ${user} references it; delete both, or neither`,
        );
      }
    }
  }

  /** Deletes softly. A subject that another of `entries` references is deleted after that one. */
  async delete(entries: readonly Subject[]): Promise<void> {
    const referenced: Subject[] = [];
    for (const entry of entries) {
      await unlessNotFound(this.#target.registry.deleteSubject(entry.name)).catch(
        (thrown: unknown) => {
          const isReferenced =
            thrown instanceof SchemaRegistryError && thrown.registryCode === IS_REFERENCED;
          if (!isReferenced || referenced.push(entry) === entries.length) throw thrown;
        },
      );
    }
    if (referenced.length > 0) await this.delete(referenced);
  }

  async #read(entry: Subject): Promise<CurrentSubject> {
    const { registry } = this.#target;
    const latest = await unlessNotFound(registry.getVersion(entry.name));
    const latestVersion = latest?.version;
    if (entry.absent) return { latestVersion, version: undefined, config: undefined };
    for (const reference of entry.references) await this.#verify(entry, reference);
    const config = await ownConfig(registry, entry.name).catch((thrown: unknown) => {
      if (isDenied(thrown) && entry.compatibility === undefined) return undefined;
      throw thrown;
    });
    return { latestVersion, config, version: latest && (await this.#versionOf(entry, latest)) };
  }

  async #verify({ name }: Subject, { fingerprint, subject, version }: Reference): Promise<void> {
    if (fingerprint === undefined) return;
    if (version === undefined)
      throw new OttlaError(
        "INVALID_REQUEST",
        `its reference to ${subject} has a fingerprint, so it needs a version`,
      );
    const found = await unlessNotFound(
      fingerprintOf(this.#target.registry, inContextOf(name, subject), version),
    );
    if (found === fingerprint) return;
    const fact =
      found === undefined ? "does not exist here" : "is not the schema that was exported";
    throw new OttlaError(
      "INVALID_REQUEST",
      `it references version ${version} of ${subject}, which ${fact}; copy the history with ottla schema import, or remove version and fingerprint to use the latest schema`,
    );
  }

  async #versionOf(entry: Subject, latest: SchemaVersion): Promise<number | undefined> {
    const schema = await this.#resolve(entry);
    if (schema === undefined) return undefined;
    // A lookup also compares metadata and rules, which files do not hold.
    const { metadata, ruleSet } = latest;
    const lookUp = this.#target.registry.lookUp(entry.name, { ...schema, metadata, ruleSet });
    return (await unlessNotFound(lookUp))?.version;
  }

  /** Undefined if the entry has no schema, or references one that is not registered yet. */
  async #resolve({
    name,
    references: given,
    schema,
    schemaType,
  }: Subject): Promise<Schema | undefined> {
    const references: SchemaReference[] = [];
    for (const reference of given) {
      const subject = inContextOf(name, reference.subject);
      if (this.#pending(subject, reference) !== undefined) return undefined;
      const version =
        reference.version ??
        this.#versions.get(subject) ??
        (await this.#target.registry.getVersion(subject)).version;
      references.push({ name: reference.name, subject: reference.subject, version });
    }
    return schema === undefined ? undefined : { schemaType, schema, references };
  }

  /** The entry that a reference means, if its schema is still to be registered. */
  #pending(subject: string, { version }: Reference): Subject | undefined {
    const entry = this.#entries.get(subject);
    if (entry?.schema === undefined || !this.#found.has(subject) || this.#versions.get(subject))
      return undefined;
    const next = (this.#found.get(subject)?.latestVersion ?? 0) + 1;
    return (version ?? next) === next ? entry : undefined;
  }

  async #parse(subject: string, root: Text, lenient: boolean): Promise<ParsedSchema> {
    const { parseSchema } = await import("../schema/formats.ts");
    const found = new Map<string, ResolvedReference>();
    const queue: [string, Text][] = [[subject, root]];
    for (const [from, { references = [] }] of queue) {
      for (const reference of references) {
        if (found.has(reference.name)) continue;
        const other = inContextOf(from, reference.subject);
        const version = reference.version ?? this.#versions.get(other);
        const text =
          this.#pending(other, reference) ??
          (await this.#target.registry.getVersion(other, version));
        found.set(reference.name, { name: reference.name, schema: text.schema ?? "" });
        queue.push([other, text]);
      }
    }
    try {
      const parsed = parseSchema({
        type: root.schemaType,
        schema: root.schema ?? "",
        references: [...found.values()],
      });
      parsed.describe({ lenient });
      return parsed;
    } catch (thrown) {
      throw codecError(thrown, `the schema is not valid for schemaType ${root.schemaType}`);
    }
  }

  /** It finds only what every policy refuses, because the registry has the last word. */
  async #differences({ compatibility, name }: Subject, parsed: ParsedSchema): Promise<string[]> {
    const { canRead } = await import("../schema/formats.ts");
    const { registry } = this.#target;
    const hasOwnLevel = this.#found.get(name)?.config?.compatibilityLevel !== undefined;
    const level =
      compatibility ??
      (await registry.getCompatibility(hasOwnLevel ? undefined : name).catch((thrown: unknown) => {
        if (isDenied(thrown)) return "NONE";
        throw thrown;
      }));
    const versions = await registry.versions(name);
    const reasons: string[] = [];
    for (const version of level.endsWith("TRANSITIVE") ? versions : versions.slice(-1)) {
      const old = await this.#parse(name, await registry.getVersion(name, version), true);
      const backward = /BACKWARD|FULL/.test(level)
        ? canRead(parsed, old, { policy: "LENIENT" })
        : [];
      const forward = /FORWARD|FULL/.test(level)
        ? canRead(old, parsed, { policy: "LENIENT", newer: "writer" })
        : [];
      reasons.push(...[...backward, ...forward].map(formatDifference));
    }
    return reasons;
  }
}

/** Any other 404 may come from a wrong URL, and does not show that the subject is absent. */
async function unlessNotFound<Result>(work: Promise<Result>): Promise<Result | undefined> {
  try {
    return await work;
  } catch (thrown) {
    if (toOttlaError(thrown).code === "SCHEMA_NOT_FOUND") return undefined;
    throw thrown;
  }
}
