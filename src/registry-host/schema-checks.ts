/** The questions that need parsed schemas: validity, identity and compatibility. */
import { RegistryError } from "../registry/errors.ts";
import { annotate, fingerprintOf, unlessEmpty } from "../registry/identity.ts";
import { effectiveConfig, latestOf, sourceOf } from "../registry/queries.ts";
import type { RegistryState, Subject } from "../registry/state.ts";
import { contextOf, qualify } from "../registry/subjects.ts";
import type { Annotations, Content, Reference, Submission, Version } from "../registry/types.ts";
import { SCHEMA_LIMITS } from "../schema/limits.ts";
import { formatDifference, type SchemaDescription, SchemaError } from "../schema/types.ts";
import type { SchemaWorker } from "../schema/worker.ts";

/** A valid submission, in the form in which it would be stored. */
export interface Candidate extends Submission {
  readonly normalize: boolean;
  readonly keys: Keys;
  /** The annotations as they were sent, without those that it inherits. */
  readonly sent: Annotations;
}

type Keys = Pick<SchemaDescription, "key" | "normalizedKey">;

/** A subject's first `count` versions, by parsed form. */
interface FormIndex {
  readonly rewritesCount: number;
  readonly versions: Map<string, Version[]>;
  count: number;
}

export class SchemaChecks {
  readonly #worker: SchemaWorker;
  /** Null for a stored schema that cannot be parsed. */
  readonly #keys = new WeakMap<Version, Keys | null>();
  readonly #indexes = new WeakMap<Subject, FormIndex>();

  constructor(worker: SchemaWorker) {
    this.#worker = worker;
  }

  async prepare(state: RegistryState, submission: Submission): Promise<Candidate> {
    const { metadata, ruleSet, subject } = submission;
    const config = effectiveConfig(state, subject);
    const previous = latestOf(state, subject);
    const isImport = submission.id !== undefined;
    const normalize = !isImport && (submission.normalize ?? config.normalize ?? false);
    // A request with annotations and no schema annotates the latest schema.
    const annotates = submission.schema === "" && (metadata ?? ruleSet) !== undefined;
    const { references: given, schema: text, type } = (annotates && previous) || submission;
    if (text === "")
      throw new RegistryError(
        "invalidSchema",
        "schema is missing or empty; expected the schema as a string",
      );
    const pinned = given.map((reference) => pin(state, subject, reference));
    const references = normalize ? sorted(pinned) : pinned;
    const description = await this.#worker.describe(
      sourceOf(state, { subject, type, references, schema: text }),
    );
    // Imported text is kept, because the GUID depends on it. A base64 descriptor is not text.
    const keeps = isImport && !(type === "PROTOBUF" && /^[\w+/=]+$/.test(text));
    const schema = keeps ? text : normalize ? description.normalized : description.text;
    const sent = { metadata: unlessEmpty(metadata), ruleSet: unlessEmpty(ruleSet) };
    const annotations = isImport ? sent : annotate(submission, previous, config);
    const keys = { key: description.key, normalizedKey: description.normalizedKey };
    return { ...submission, type, schema, references, ...annotations, normalize, keys, sent };
  }

  /** The subject's versions that have the same parsed form and annotations, newest first. */
  async find(
    state: RegistryState,
    candidate: Candidate,
    annotations: Annotations,
  ): Promise<Version[]> {
    const subject = state.subjects.get(candidate.subject);
    if (subject === undefined) return [];
    const { versions } = await this.#indexOf(state, subject);
    const form = formOf(
      state,
      { ...candidate, ...annotations },
      candidate.keys,
      candidate.normalize,
    );
    return versions.get(form)?.toReversed() ?? [];
  }

  async isSame(state: RegistryState, candidate: Candidate, version: Version): Promise<boolean> {
    const keys = await this.#keysOf(state, version);
    return (
      keys !== null &&
      formOf(state, version, keys, false) === formOf(state, candidate, candidate.keys, false)
    );
  }

  /** Returns one line for each broken rule, for the newest of the versions that has any. */
  async differences(
    state: RegistryState,
    candidate: Candidate,
    versions: readonly Version[],
  ): Promise<string[]> {
    const { compatibilityLevel: level, compatibilityPolicy: policy } = effectiveConfig(
      state,
      candidate.subject,
    );
    if (level === "NONE") return [];
    const source = sourceOf(state, candidate);
    for (const version of versions) {
      const old = sourceOf(state, version);
      const lines: string[] = [];
      if (!level.startsWith("FORWARD")) {
        const found = await this.#worker.canRead(source, old, { newer: "reader", policy });
        const lead = `The new schema cannot read data of version ${version.version}`;
        lines.push(...found.map((each) => `${lead}: ${formatDifference(each)}`));
      }
      if (!level.startsWith("BACKWARD")) {
        const found = await this.#worker.canRead(old, source, { newer: "writer", policy });
        const lead = `Version ${version.version} cannot read data of the new schema`;
        lines.push(...found.map((each) => `${lead}: ${formatDifference(each)}`));
      }
      if (lines.length > 0) return lines.slice(0, SCHEMA_LIMITS.differences);
    }
    return [];
  }

  /** Each stored version is parsed once. The subject may change while the worker parses. */
  async #indexOf(state: RegistryState, subject: Subject): Promise<FormIndex> {
    for (;;) {
      let index = this.#indexes.get(subject);
      if (index?.rewritesCount !== subject.rewritesCount) {
        index = { rewritesCount: subject.rewritesCount, versions: new Map(), count: 0 };
        this.#indexes.set(subject, index);
      }
      const version = subject.versions[index.count];
      if (version === undefined) return index;
      const keys = this.#keys.get(version);
      if (keys === undefined) {
        await this.#keysOf(state, version);
        continue;
      }
      index.count++;
      if (keys === null) continue;
      for (const normalize of [false, true]) {
        const form = formOf(state, version, keys, normalize);
        index.versions.set(form, [...(index.versions.get(form) ?? []), version]);
      }
    }
  }

  async #keysOf(state: RegistryState, version: Version): Promise<Keys | null> {
    let keys = this.#keys.get(version);
    if (keys !== undefined) return keys;
    try {
      const { key, normalizedKey } = await this.#worker.describe(sourceOf(state, version));
      keys = { key, normalizedKey };
    } catch (thrown) {
      const isFault =
        thrown instanceof SchemaError ? thrown.kind !== "BUSY" : thrown instanceof RegistryError;
      if (!isFault) throw thrown;
      keys = null;
    }
    this.#keys.set(version, keys);
    return keys;
  }
}

function formOf(state: RegistryState, content: Content, keys: Keys, normalize: boolean): string {
  const form = normalize
    ? { schema: `normalized ${keys.normalizedKey}`, references: sorted(content.references) }
    : { schema: keys.key };
  return fingerprintOf({ ...content, ...form }, state.hash);
}

/** Replaces version -1 by the latest version, so that the schema's meaning cannot change. */
function pin(state: RegistryState, from: string, reference: Reference): Reference {
  if (reference.version !== -1) return reference;
  const latest = latestOf(state, qualify(reference.subject, contextOf(from)));
  return { ...reference, version: latest?.version ?? -1 };
}

function sorted(references: readonly Reference[]): Reference[] {
  return references.toSorted((left, right) =>
    left.name < right.name ? -1 : left.name > right.name ? 1 : 0,
  );
}

/** Gives the worker's errors their registry codes. */
export function asRegistryError(thrown: unknown): unknown {
  if (!(thrown instanceof SchemaError)) return thrown;
  if (thrown.kind === "BUSY") return new RegistryError("timeout", thrown.message);
  const isLimit = thrown.kind === "TOO_LARGE" || thrown.kind === "TOO_COSTLY";
  return new RegistryError(
    isLimit ? "tooLarge" : "invalidSchema",
    `Invalid schema: ${thrown.message}`,
  );
}
