/** What each format implements, and the parts that they share. */
import { createHash } from "node:crypto";
import { bufferOf } from "../adapters/system/buffer-of.ts";
import { SCHEMA_LIMITS } from "../core/model/schema-limits.ts";
import {
  type CheckOptions,
  type Difference,
  errorAt,
  type ResolvedReference,
  type SchemaCodec,
  type SchemaDescription,
  SchemaError,
} from "../core/model/schema-types.ts";

/** The payload begins at `start`. */
export type Resolver = (bytes: Uint8Array, start?: number) => unknown;

export interface Format<Model> {
  parse(text: string, references: readonly ResolvedReference[]): Model;
  /** Throws if the schema breaks a rule that applies only to new schemas. */
  check?(model: Model): void;
  /** The imports or `$ref`s that lead nowhere. Only the work that needs one of them fails. */
  unresolved?(model: Model): readonly SchemaError[];
  describe(model: Model): SchemaDescription;
  inline?(model: Model): string;
  isRaw?(model: Model): boolean;
  codec(model: Model): SchemaCodec;
  compare(reader: Model, writer: Model, report: Report): void;
  /** Decodes the writer's payloads into values of the reader's schema. */
  resolver?(reader: Model, writer: Model): Resolver;
}

/** Collects the differences of one comparison. */
export class Report {
  readonly differences: Difference[] = [];
  readonly options: CheckOptions;
  readonly readerIsNew: boolean;
  /** "the new schema" or "the old schema". */
  readonly reader: string;
  readonly writer: string;

  constructor(options: CheckOptions) {
    this.options = options;
    this.readerIsNew = options.newer !== "writer";
    this.reader = this.readerIsNew ? "the new schema" : "the old schema";
    this.writer = this.readerIsNew ? "the old schema" : "the new schema";
  }

  /** Only the new schema can change, so a remedy may come in two forms: as reader, and as writer. */
  add(path: string, rule: string, message: string, remedy: string, writerRemedy = remedy): void {
    if (this.differences.length >= SCHEMA_LIMITS.differences) return;
    this.differences.push({
      path,
      rule,
      message,
      remedy: this.readerIsNew ? remedy : writerRemedy,
    });
  }
}

export function keyOf(canonical: string | Uint8Array): string {
  return createHash("sha256").update(canonical).digest("hex");
}

/** Says in an error that it comes from a reference. */
export function inReference<Result>(name: string, parse: () => Result): Result {
  try {
    return parse();
  } catch (thrown) {
    if (!(thrown instanceof SchemaError)) throw thrown;
    throw new SchemaError(thrown.kind, `in the reference ${name}: ${thrown.message}`, thrown.path);
  }
}

/** A value that does not fit. Its path is built while the stack unwinds, so success costs nothing. */
export class Mismatch {
  path = "";
  readonly problem: string;

  constructor(problem: string) {
    this.problem = problem;
  }

  toError(kind: "INVALID_VALUE" | "UNDECODABLE"): SchemaError {
    return errorAt(kind, this.path.replace(/^\./, ""), this.problem);
  }
}

/** Adds a step to the path of a `Mismatch`: a field's name, an index, or a map key in an array. */
export function below(step: string | number | readonly [string], thrown: unknown): unknown {
  if (thrown instanceof Mismatch) {
    const text = typeof step === "string" ? `.${step}` : JSON.stringify([step].flat());
    thrown.path = text + thrown.path;
  }
  return thrown;
}

/** Up to this length, a loop is faster than a native call. */
const LOOP_BYTES = 48;

/** The first bytes of an encoder's buffer. */
export function copyOf(buffer: Uint8Array, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  if (length > LOOP_BYTES) bufferOf(buffer).copy(bytes, 0, 0, length);
  else for (let at = 0; at < length; at++) bytes[at] = buffer[at]!;
  return bytes;
}
