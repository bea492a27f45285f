/**
 * Decides whether a key or a value names a schema of the subject that its topic demands. It reads the
 * id and, for the name of a Protobuf message, the message indexes. One instance serves one pass over a batch.
 */
import { hasBytesAt } from "../base/bytes.ts";
import { type SubjectStrategy, validationKey } from "../model/schema-demand.ts";
import {
  GUID_BYTES,
  ID_BYTES,
  ID_MAGIC,
  type RecordPart,
  readGuid,
  readId,
  readMessageIndexes,
  SCHEMA_ID_HEADERS,
} from "../model/schema-frames.ts";
import type { SchemaDescription } from "../model/schema-types.ts";
import { first, resolveAlias } from "./queries.ts";
import type { RegistryState } from "./state.ts";
import { contextOf, DEFAULT_CONTEXT, qualify } from "./subjects.ts";
import type { Version } from "./types.ts";

export type RecordNames = Partial<Pick<SchemaDescription, "messageNames" | "name">>;

export interface FrameCheckOptions {
  readonly topic: string;
  readonly part: RecordPart;
  readonly strategy: SubjectStrategy;
  /** Undefined until the broker has a copy of the registry. */
  readonly state: RegistryState | undefined;
  /** Undefined until the schema is parsed. */
  readonly namesOf: (version: Version) => RecordNames | undefined;
  /** A refusal reveals a record's name only to a writer who may read its schema. */
  readonly mayRead: (subject: string) => boolean;
}

/** A schema that the registry has under some subject. */
interface Known {
  readonly uses: ReadonlySet<Version>;
  readonly names: RecordNames | undefined;
  /** By subject. Null means that it passes. */
  readonly verdicts: Map<string | undefined, string | null>;
}

export class FrameCheck {
  /** Whether a newer copy of the registry could overturn a refusal. */
  hasMissed = false;
  readonly #options: FrameCheckOptions;
  /** Undefined if the subject depends on the record's name. */
  readonly #subject: string | undefined;
  readonly #context: string;
  readonly #known = new Map<number | string, Known>();
  /** The last frame that passed. Records come in runs of one schema. */
  #passed: Uint8Array | undefined;

  constructor(options: FrameCheckOptions) {
    const { part, state, strategy, topic } = options;
    this.#options = options;
    this.#subject = strategy === "TopicNameStrategy" ? `${topic}-${part}` : undefined;
    this.#context =
      state && this.#subject ? contextOf(resolveAlias(state, this.#subject)) : DEFAULT_CONTEXT;
  }

  refusal(bytes: Uint8Array, start: number, end: number, isHeader: boolean): string | undefined {
    const passed = this.#passed;
    if (!isHeader && bytes[start] !== ID_MAGIC) return this.#unframed(isHeader);
    if (passed !== undefined && end - start >= passed.length && hasBytesAt(bytes, start, passed))
      return undefined;
    return this.#judge(bytes.subarray(start, end), isHeader);
  }

  #judge(frame: Uint8Array, isHeader: boolean): string | undefined {
    const id = readId(frame) ?? readGuid(frame);
    if (id === undefined) return this.#unframed(isHeader);
    const known = this.#known.get(id) ?? this.#find(id);
    if (known === undefined) return this.#missed(id, this.#subject);
    let length = typeof id === "number" ? ID_BYTES : GUID_BYTES;
    let subject = this.#subject;
    if (known.names !== undefined) {
      const { messageNames } = known.names;
      const message = messageNames && messageOf(frame.subarray(length));
      const name = messageNames ? messageNames[message?.indexes.join() ?? ""] : known.names.name;
      length += message?.length ?? 0;
      subject = name === undefined ? undefined : this.#subjectOf(name);
    }
    if (!known.verdicts.has(subject))
      known.verdicts.set(subject, this.#verdict(id, known, subject));
    const verdict = known.verdicts.get(subject);
    if (verdict === null) this.#passed = frame.subarray(0, length);
    return verdict ?? undefined;
  }

  #find(id: number | string): Known | undefined {
    const { namesOf, state } = this.#options;
    const uses = typeof id === "number" ? state?.withId(this.#context, id) : state?.withGuid(id);
    const version = uses && first(uses);
    if (uses === undefined || version === undefined) return undefined;
    const names = this.#subject === undefined ? namesOf(version) : undefined;
    const known = { uses, names, verdicts: new Map() };
    this.#known.set(id, known);
    return known;
  }

  /** A soft-deleted version passes, because readers still get its schema. */
  #verdict(id: number | string, { uses }: Known, subject: string | undefined): string | null {
    const { mayRead, state } = this.#options;
    const versions = state && subject ? state.versionsOf(resolveAlias(state, subject)) : [];
    if (versions.findLast((version) => uses.has(version)) !== undefined) return null;
    const isShown = subject === this.#subject || uses.values().some((use) => mayRead(use.subject));
    return this.#missed(id, isShown ? subject : this.#subject);
  }

  #subjectOf(name: string): string {
    const { strategy, topic } = this.#options;
    return strategy === "RecordNameStrategy" ? qualify(name) : `${topic}-${name}`;
  }

  #missed(id: number | string, subject: string | undefined): string {
    this.hasMissed = true;
    const { part } = this.#options;
    return `the ${part} names schema ${id}, which is not a version of ${this.#wanted(subject)}; register the schema there, or use one of its versions (${validationKey(part)})`;
  }

  #unframed(isHeader: boolean): string {
    const { part } = this.#options;
    const what = isHeader ? `the header ${SCHEMA_ID_HEADERS[part]}` : `the ${part}`;
    return `${what} has no schema id; encode the ${part} with a schema of ${this.#wanted(this.#subject)} (${validationKey(part)})`;
  }

  #wanted(subject: string | undefined): string {
    return `subject ${subject ?? this.#subjectOf("<record name>")}`;
  }
}

function messageOf(payload: Uint8Array): ReturnType<typeof readMessageIndexes> | undefined {
  try {
    return readMessageIndexes(payload);
  } catch {
    return undefined;
  }
}
