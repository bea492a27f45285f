/** The three schema formats behind one interface. The broker uses `SchemaWorker` instead. */

import { SCHEMA_LIMITS } from "../core/model/schema-limits.ts";
import {
  type CheckOptions,
  type Difference,
  type ParsedSchema,
  type SchemaCodec,
  type SchemaDescription,
  SchemaError,
  type SchemaSource,
  type SchemaType,
} from "../core/model/schema-types.ts";
import { AVRO } from "./avro/format.ts";
import { type Format, Mismatch, Report, type Resolver } from "./format.ts";
import { JSON_SCHEMA } from "./json/format.ts";
import { PROTOBUF } from "./protobuf/format.ts";

const FORMATS = new Map<SchemaType, Format<unknown>>([
  ["AVRO", AVRO],
  ["JSON", JSON_SCHEMA],
  ["PROTOBUF", PROTOBUF],
]);

const models = new WeakMap<ParsedSchema, unknown>();

/** Parses a schema, or throws a `SchemaError` that names the place. */
export function parseSchema(source: SchemaSource): ParsedSchema {
  const { references = [], schema, type } = source;
  const format = FORMATS.get(type);
  if (format === undefined) {
    const known = [...FORMATS.keys()].join(", ");
    throw new SchemaError("INVALID_SCHEMA", `the schema type ${type} is not one of ${known}`);
  }
  checkSize(source);
  const model = failAs("INVALID_SCHEMA", () => format.parse(schema, references));
  let description: SchemaDescription | undefined;
  let built: SchemaCodec | undefined;
  const codec = (): SchemaCodec => {
    built ??= failAs("INVALID_SCHEMA", () => format.codec(model));
    return built;
  };
  const resolvers = new WeakMap<ParsedSchema, Resolver>();
  const resolverFor = (reader: ParsedSchema): Resolver => {
    let resolver = resolvers.get(reader);
    if (resolver !== undefined) return resolver;
    if (reader.type !== type) throw new Mismatch(`the record is ${type}, not ${reader.type}`);
    resolver = format.resolver!(models.get(reader), model);
    resolvers.set(reader, resolver);
    return resolver;
  };
  const parsed: ParsedSchema = {
    type,
    isRaw: format.isRaw?.(model) ?? false,
    inlined: () => failAs("INVALID_SCHEMA", () => format.inline?.(model)),
    describe(options) {
      const unresolved = format.unresolved?.(model) ?? [];
      if (options?.lenient !== true) {
        if (unresolved.length > 0) throw unresolved[0];
        failAs("INVALID_SCHEMA", () => format.check?.(model));
      }
      description ??= {
        ...failAs("INVALID_SCHEMA", () => format.describe(model)),
        unresolved: unresolved.map(({ message }) => message),
      };
      return description;
    },
    encode(value, options, start) {
      try {
        return codec().encode(value, options, start);
      } catch (thrown) {
        throw errorOf("INVALID_VALUE", thrown);
      }
    },
    decode(bytes, options, start) {
      try {
        if (options?.reader === undefined || format.resolver === undefined)
          return codec().decode(bytes, options, start);
        return resolverFor(options.reader)(bytes, start);
      } catch (thrown) {
        throw errorOf("UNDECODABLE", thrown);
      }
    },
    encodeJson: (json, options) => failAs("INVALID_VALUE", () => codec().encodeJson(json, options)),
    decodeJson: (payload) => failAs("UNDECODABLE", () => codec().decodeJson(payload)),
    fieldTypes: (payload) => codec().fieldTypes?.(payload),
  };
  models.set(parsed, model);
  return parsed;
}

/** For a schema that a record names. JSON is decoded without its schema, so any imported one will do. */
export function parseForDecoding(source: SchemaSource, parse = parseSchema): ParsedSchema {
  try {
    return parse(source);
  } catch (thrown) {
    if (source.type !== "JSON") throw thrown;
    const fail = (): never => {
      throw thrown;
    };
    const anything = parse({ type: "JSON", schema: "true" });
    return { ...anything, describe: fail, encode: fail, encodeJson: fail };
  }
}

/** Lists the reasons why `reader` cannot read what `writer` wrote. None means compatible. */
export function canRead(
  reader: ParsedSchema,
  writer: ParsedSchema,
  options: CheckOptions = {},
): readonly Difference[] {
  const report = new Report(options);
  if (reader.type === writer.type) {
    const format = FORMATS.get(reader.type)!;
    failAs("INVALID_SCHEMA", () => format.compare(models.get(reader), models.get(writer), report));
  } else {
    report.add(
      "schemaType",
      "SCHEMA_TYPE_CHANGED",
      `${report.reader} is ${reader.type}, but ${report.writer} is ${writer.type}`,
      "Keep the format, or use another subject",
    );
  }
  return report.differences;
}

function checkSize({ references = [], schema }: SchemaSource): void {
  const check = (what: string, amount: number, unit: string, limit: number): void => {
    if (amount <= limit) return;
    throw new SchemaError("TOO_LARGE", `${what} has ${amount} ${unit}; the limit is ${limit}`);
  };
  let total = Buffer.byteLength(schema);
  check("the schema", total, "bytes", SCHEMA_LIMITS.schemaBytes);
  check(
    "the schema",
    references.length,
    "direct and indirect references",
    SCHEMA_LIMITS.references,
  );
  for (const reference of references) total += Buffer.byteLength(reference.schema);
  check("the schema with its references", total, "bytes", SCHEMA_LIMITS.totalBytes);
}

type Failure = "INVALID_SCHEMA" | "INVALID_VALUE" | "UNDECODABLE";

function failAs<Result>(kind: Failure, work: () => Result): Result {
  try {
    return work();
  } catch (thrown) {
    throw errorOf(kind, thrown);
  }
}

/** Turns whatever a library throws into a `SchemaError`. */
function errorOf(kind: Failure, thrown: unknown): SchemaError {
  if (thrown instanceof SchemaError) return thrown;
  if (thrown instanceof Mismatch && kind !== "INVALID_SCHEMA") return thrown.toError(kind);
  const { message } = thrown as Error;
  if (!/call stack size/.test(message)) return new SchemaError(kind, message);
  const what = kind === "INVALID_SCHEMA" ? "schema" : "value";
  return new SchemaError(kind, `the ${what} is nested too deeply, or contains itself`);
}
