/** The questions that need parsed schemas: validity, identity and compatibility. */

import { OttlaError } from "../../../core/model/errors.ts";
import { SCHEMA_LIMITS } from "../../../core/model/schema-limits.ts";
import {
  formatDifference,
  type SchemaDescription,
  SchemaError,
} from "../../../core/model/schema-types.ts";
import { RegistryError } from "../../../core/registry/errors.ts";
import {
  annotate,
  annotationsText,
  fingerprintOf,
  propertyOf,
  unlessEmpty,
  VERSION_PROPERTY,
  withProperty,
} from "../../../core/registry/identity.ts";
import {
  effectiveConfig,
  effectiveMode,
  latestOf,
  sourceOf,
} from "../../../core/registry/queries.ts";
import type { RegistryState, Subject } from "../../../core/registry/state.ts";
import { contextOf, qualify } from "../../../core/registry/subjects.ts";
import type {
  Annotations,
  Content,
  Reference,
  Submission,
  Version,
} from "../../../core/registry/types.ts";
import type { SchemaWorker } from "../../../schema/worker.ts";
import type { JobOwner } from "../gateway/reader.ts";

/** A valid submission, in the form in which it would be stored. */
export interface Candidate extends Submission {
  readonly normalize: boolean;
  readonly keys: Keys;
  /** The annotations as they were sent, without those that it inherits. */
  readonly sent: Annotations;
  /** Why it cannot be parsed completely. Only a schema from another registry has a fault. */
  readonly fault: string | undefined;
}

type Keys = Required<Pick<SchemaDescription, "key" | "normalizedKey" | "meaningKey">>;
type Placed = Content & { readonly subject: string };

/** A subject's first `count` versions, by parsed form and by meaning. */
interface FormIndex {
  readonly rewritesCount: number;
  readonly versions: Map<string, Version[]>;
  /** The versions that were imported before their references. Their form changes when those arrive. */
  readonly incomplete: Version[];
  count: number;
}

type Worker = Pick<SchemaWorker, "canRead" | "describe">;

export class SchemaChecks {
  readonly #worker: Worker;
  readonly #owner: JobOwner | undefined;
  readonly #keys: WeakMap<Version, Keys>;
  readonly #indexes: WeakMap<Subject, FormIndex>;

  constructor(worker: Worker, owner?: JobOwner, shared?: SchemaChecks) {
    this.#worker = worker;
    this.#owner = owner;
    this.#keys = shared === undefined ? new WeakMap() : shared.#keys;
    this.#indexes = shared === undefined ? new WeakMap() : shared.#indexes;
  }

  /** The same checks, whose jobs take turns with those of other clients. */
  for(owner: JobOwner): SchemaChecks {
    return new SchemaChecks(this.#worker, owner, this);
  }

  /** The same checks, which give no job to the worker twice. For the attempts at one change. */
  remembering(hash: RegistryState["hash"]): SchemaChecks {
    const worker = this.#worker;
    const answers = new Map<string, Promise<unknown>>();
    const once = <Answer>(job: readonly unknown[], run: () => Promise<Answer>): Promise<Answer> => {
      const key = hash("sha256", [JSON.stringify(job)]);
      if (!answers.has(key)) answers.set(key, run());
      return answers.get(key) as Promise<Answer>;
    };
    const remembering: Worker = {
      describe: (source, options, owner) =>
        once([source, options], () => worker.describe(source, options, owner)),
      canRead: (reader, writer, options, owner) =>
        once([reader, writer, options], () => worker.canRead(reader, writer, options, owner)),
    };
    return new SchemaChecks(remembering, this.#owner, this);
  }

  /** Parses a submission. The rules for new schemas are left to `validate`. */
  async prepare(state: RegistryState, submission: Submission): Promise<Candidate> {
    const { metadata, ruleSet, subject } = submission;
    const config = effectiveConfig(state, subject);
    const previous = latestOf(state, subject);
    const isImport = submission.id !== undefined;
    const normalize = !isImport && (submission.normalize ?? config.normalize ?? false);
    const takesAny = isImport && effectiveMode(state, subject) === "IMPORT";
    // Confluent's registry stores a Protobuf file without declarations as empty text.
    const keepsEmpty = takesAny && submission.hasEmptyText === true;
    // A request with annotations and no schema annotates the latest schema.
    const annotates =
      !keepsEmpty && submission.schema === "" && (metadata ?? ruleSet) !== undefined;
    const { references: given, schema: text, type } = (annotates && previous) || submission;
    const hasText = (each: Version): boolean => each.type === type && each.schema === text;
    if (text === "" && !keepsEmpty && !state.versionsOf(subject).some(hasText))
      throw new RegistryError(
        "invalidSchema",
        "schema is missing or empty; expected the schema as a string",
      );
    const pinned = await this.#pinned(state, {
      ...submission,
      type,
      schema: text,
      references: given,
    });
    const references = normalize ? sorted(pinned) : pinned;
    const content = { subject, type, references, schema: text };
    const { description, fault } = await this.#describeAny(state, content);
    const keys = keysIn(description);
    if (fault !== undefined && !takesAny) {
      const stored = await this.#versions(state, subject, meaningOf(content, keys));
      if (stored.length === 0 && !state.versionsOf(subject).some(hasText)) throw fault;
    }
    if (normalize && submission.skipsMapEntries && description.withoutMapEntries !== undefined)
      return await this.prepare(state, { ...submission, schema: description.withoutMapEntries });
    // Imported text is kept, because the GUID depends on it. A base64 descriptor is not text.
    const isText = !(type === "PROTOBUF" && /^[\w+/=]+$/.test(text));
    const keeps = isImport && isText && description.needsReprint !== true;
    const schema = keeps ? text : normalize ? description.normalized : description.text;
    const sent = { metadata: unlessEmpty(metadata), ruleSet: unlessEmpty(ruleSet) };
    const annotations = isImport ? sent : annotate(submission, previous, config);
    const found = { normalize, keys, sent, fault: fault?.message };
    return { ...submission, ...content, schema, ...annotations, ...found };
  }

  /** Applies the rules for new schemas, unless the schema is imported or the subject has it. */
  async validate(state: RegistryState, candidate: Candidate): Promise<void> {
    const { id, subject, type } = candidate;
    const isOff = type === "AVRO" && effectiveConfig(state, subject).validateNewSchemas === false;
    if (id !== undefined || isOff) return;
    if ((await this.#versions(state, subject, meaningOf(candidate, candidate.keys))).length > 0)
      return;
    await this.#worker.describe(sourceOf(state, candidate), {}, this.#owner);
  }

  /** The subject's versions that have the same parsed form and annotations, newest first. */
  async find(
    state: RegistryState,
    candidate: Candidate,
    annotations: Annotations,
  ): Promise<Version[]> {
    const { keys, normalize, subject } = candidate;
    const form = formOf(state, { ...candidate, ...annotations }, keys, normalize);
    return await this.#versions(state, subject, form);
  }

  /**
   * Like `find`, but numbers may be spelled differently, and the references are not compared. It
   * comes second, because an earlier release gave each of these spellings its own version.
   */
  async findByMeaning(
    state: RegistryState,
    candidate: Candidate,
    annotations: Annotations,
  ): Promise<Version[]> {
    const { keys, sent, subject } = candidate;
    const unnumbered = (each: Annotations) => annotationsText(withProperty(each, VERSION_PROPERTY));
    const [wanted, number] = [unnumbered(annotations), propertyOf(sent, VERSION_PROPERTY)];
    return (await this.#versions(state, subject, meaningOf(candidate, keys))).filter(
      (each) =>
        unnumbered(each) === wanted &&
        (number === undefined ||
          String(number) === String(propertyOf(each, VERSION_PROPERTY) ?? each.version)),
    );
  }

  /** The versions that a serializer with this schema may write with, the best match first. */
  async lookUp(state: RegistryState, candidate: Candidate): Promise<Version[]> {
    const alike = [
      ...(await this.findByMeaning(state, candidate, candidate.sent)),
      ...(await this.findByMeaning(state, candidate, candidate)),
    ];
    return [
      ...(await this.find(state, candidate, candidate.sent)),
      ...(await this.find(state, candidate, candidate)),
      // Either side may have inlined a reference.
      ...alike.filter((each) => refersWithin(candidate, each) || refersWithin(each, candidate)),
    ];
  }

  async isSame(state: RegistryState, candidate: Candidate, version: Version): Promise<boolean> {
    const keys = await this.#keysOf(state, version);
    return formOf(state, version, keys, false) === formOf(state, candidate, candidate.keys, false);
  }

  /** Like `isSame`, for the schema's own text alone. */
  async hasSameKey(state: RegistryState, candidate: Candidate, version: Version): Promise<boolean> {
    return (await this.#keysOf(state, version)).key === candidate.keys.key;
  }

  /** Returns one line for each broken rule, for the newest of the versions that has any. */
  async differences(
    state: RegistryState,
    candidate: Candidate,
    versions: readonly Version[],
  ): Promise<string[]> {
    if (effectiveConfig(state, candidate.subject).compatibilityLevel === "NONE") return [];
    for (const version of versions) {
      const lines = await this.#compare(state, candidate, version).catch(
        async (thrown: unknown) => {
          const fault = isFault(thrown) && (await this.#describeAny(state, version)).fault;
          if (!fault) throw thrown;
          if (await this.hasSameKey(state, candidate, version)) return [];
          return [
            `Version ${version.version} cannot be compared, because it cannot be parsed: ${fault.message}. Soft-delete that version, or set the compatibility level to NONE.`,
          ];
        },
      );
      if (lines.length > 0) return lines.slice(0, SCHEMA_LIMITS.differences);
    }
    return [];
  }

  /**
   * Resolves the references with version -1. A repeated registration gets those of its stored version
   * if that refers to its own subject, or was imported with a -1 that named nothing yet.
   */
  async #pinned(state: RegistryState, sent: Submission): Promise<readonly Reference[]> {
    const pinned = sent.references.map((each) => pin(state, sent.subject, each));
    if (sent.references.every(({ version }) => version !== -1)) return pinned;
    for (const stored of state.versionsOf(sent.subject).toReversed()) {
      if (!mayRepeat(state, sent, stored)) continue;
      const { references } = stored;
      const { description } = await this.#describeAny(state, { ...sent, references });
      const keys = await this.#keysOf(state, stored);
      if (description.normalizedKey === keys.normalizedKey) return references;
    }
    return pinned;
  }

  async #compare(state: RegistryState, candidate: Candidate, version: Version): Promise<string[]> {
    const { compatibilityLevel: level, compatibilityPolicy: policy } = effectiveConfig(
      state,
      candidate.subject,
    );
    const [source, old] = [sourceOf(state, candidate), sourceOf(state, version)];
    const lines: string[] = [];
    if (!level.startsWith("FORWARD")) {
      const found = await this.#worker.canRead(
        source,
        old,
        { newer: "reader", policy },
        this.#owner,
      );
      const lead = `The new schema cannot read data of version ${version.version}`;
      lines.push(...found.map((each) => `${lead}: ${formatDifference(each)}`));
    }
    if (!level.startsWith("BACKWARD")) {
      const found = await this.#worker.canRead(
        old,
        source,
        { newer: "writer", policy },
        this.#owner,
      );
      const lead = `Version ${version.version} cannot read data of the new schema`;
      lines.push(...found.map((each) => `${lead}: ${formatDifference(each)}`));
    }
    return lines;
  }

  async #versions(state: RegistryState, name: string, form: string): Promise<Version[]> {
    const subject = state.subjects.get(name);
    const index = subject && (await this.#indexOf(state, subject));
    return index?.versions.get(form)?.toReversed() ?? [];
  }

  /** Each stored version is parsed once. The subject may change while the worker parses. */
  async #indexOf(state: RegistryState, subject: Subject): Promise<FormIndex> {
    if (this.#indexes.get(subject)?.incomplete.some((each) => hasReferences(state, each)))
      this.#indexes.delete(subject);
    for (;;) {
      let index = this.#indexes.get(subject);
      if (index?.rewritesCount !== subject.rewritesCount) {
        index = {
          rewritesCount: subject.rewritesCount,
          versions: new Map(),
          incomplete: [],
          count: 0,
        };
        this.#indexes.set(subject, index);
      }
      const version = subject.versions[index.count];
      if (version === undefined) return index;
      let keys = this.#keys.get(version);
      if (keys === undefined && !hasReferences(state, version)) {
        index.incomplete.push(version);
        keys = keysIn(asText(state, version.schema));
      }
      if (keys === undefined) {
        await this.#keysOf(state, version);
        continue;
      }
      index.count++;
      const forms = [false, true].map((normalize) => formOf(state, version, keys, normalize));
      for (const form of [...forms, meaningOf(version, keys)]) {
        index.versions.set(form, [...(index.versions.get(form) ?? []), version]);
      }
    }
  }

  async #keysOf(state: RegistryState, version: Version): Promise<Keys> {
    const known = this.#keys.get(version);
    if (known !== undefined) return known;
    const { description, fault } = await this.#describeAny(state, version);
    const keys = keysIn(description);
    // A missing reference may still be imported.
    if (!(fault instanceof RegistryError)) this.#keys.set(version, keys);
    return keys;
  }

  async #describeAny(
    state: RegistryState,
    content: Placed,
  ): Promise<{ readonly description: SchemaDescription; readonly fault?: Error }> {
    try {
      const source = sourceOf(state, content);
      const description = await this.#worker.describe(source, { lenient: true }, this.#owner);
      const [problem] = description.unresolved ?? [];
      if (problem === undefined) return { description };
      return { description, fault: new SchemaError("INVALID_SCHEMA", problem) };
    } catch (thrown) {
      if (!isFault(thrown)) throw thrown;
      return { description: asText(state, content.schema), fault: thrown };
    }
  }
}

function hasReferences(state: RegistryState, version: Version): boolean {
  try {
    sourceOf(state, version);
    return true;
  } catch {
    return false;
  }
}

/** Whether every reference of `part` is also one of `whole`. */
export function refersWithin(part: Placed, whole: Placed): boolean {
  const targetsOf = ({ references, subject }: Placed): string[] =>
    references.map((each) => `${each.version} ${qualify(each.subject, contextOf(subject))}`);
  const targets = new Set(targetsOf(whole));
  return targetsOf(part).every((target) => targets.has(target));
}

/** Whether the schema is to blame, so that another attempt would fail too. */
export function isFault(thrown: unknown): thrown is Error {
  return thrown instanceof SchemaError ? thrown.kind !== "BUSY" : thrown instanceof RegistryError;
}

/** Another registry may have stored a schema that cannot be parsed here. Its text still finds it. */
function asText(state: RegistryState, text: string): SchemaDescription {
  const key = `text ${state.hash("sha256", [text])}`;
  return {
    text,
    normalized: text,
    key,
    normalizedKey: key,
    name: undefined,
    serialized: undefined,
  };
}

function keysIn({
  key,
  meaningKey = key,
  normalizedKey,
  unresolved = [],
}: SchemaDescription): Keys {
  // A schema that lacks one of its references must not pass for the complete one.
  return { key, normalizedKey, meaningKey: `${meaningKey} ${unresolved.length}` };
}

function meaningOf({ type }: Content, { meaningKey }: Keys): string {
  return `${type} ${meaningKey}`;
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

/** Whether `sent` differs from `stored` only in its text and in what version -1 has come to mean. */
function mayRepeat(state: RegistryState, sent: Submission, stored: Version): boolean {
  const matches = (given: Reference, kept: Reference): boolean =>
    given.name === kept.name &&
    given.subject === kept.subject &&
    ([given.version, pin(state, sent.subject, given).version].includes(kept.version) ||
      (given.version === -1 && qualify(given.subject, contextOf(sent.subject)) === sent.subject));
  return (
    !stored.deleted &&
    stored.type === sent.type &&
    (sent.id ?? stored.id) === stored.id &&
    ["", annotationsText(stored)].includes(annotationsText(sent)) &&
    sent.references.length === stored.references.length &&
    sent.references.every((given) => stored.references.some((kept) => matches(given, kept)))
  );
}

function sorted(references: readonly Reference[]): Reference[] {
  return references.toSorted((left, right) =>
    left.name < right.name ? -1 : left.name > right.name ? 1 : 0,
  );
}

/** Gives the worker's errors their registry codes. */
export function asRegistryError(thrown: unknown): unknown {
  if (!(thrown instanceof SchemaError)) return thrown;
  if (thrown.kind === "BUSY") return new OttlaError("THROTTLING_QUOTA_EXCEEDED", thrown.message);
  const isLimit = thrown.kind === "TOO_LARGE" || thrown.kind === "TOO_COSTLY";
  return new RegistryError(
    isLimit ? "tooLarge" : "invalidSchema",
    `Invalid schema: ${thrown.message}`,
  );
}
