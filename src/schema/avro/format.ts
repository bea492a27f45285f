import { SCHEMA_LIMITS } from "../../core/model/schema-limits.ts";
import { SchemaError } from "../../core/model/schema-types.ts";
import { type Format, keyOf } from "../format.ts";
import { isDeeperThan, parseJson, printJson } from "../json-text.ts";
import { decodeWith, encodeWith } from "./binary.ts";
import { compareAvro } from "./compare.ts";
import { checkDefaults } from "./defaults.ts";
import { meaningOf } from "./meaning.ts";
import { type AvroSchema, isNamed, namedTypesOf } from "./model.ts";
import { parseAvro } from "./parse.ts";
import { printAvro } from "./print.ts";
import { AvroReaders } from "./read.ts";
import { AvroWriters } from "./write.ts";

export const AVRO: Format<AvroSchema> = {
  parse: parseAvro,
  compare: compareAvro,
  inline: ({ root }) => printAvro({ root, defined: namedTypesOf(root) }, false),
  isRaw,

  check(schema) {
    if (schema.badName !== undefined) throw schema.badName;
    checkDefaults(schema);
  },

  describe(schema) {
    const [text, normalized] = [printAvro(schema, false), printAvro(schema, true)];
    // Printing moves a definition to its first use, which can be deeper than it was.
    if (isDeeperThan(text, SCHEMA_LIMITS.schemaDepth)) {
      const message = `with each type defined at its first use, the schema is nested more than ${SCHEMA_LIMITS.schemaDepth} levels deep`;
      throw new SchemaError("TOO_LARGE", message);
    }
    const key = keyOf(normalized);
    return {
      text,
      normalized,
      key,
      normalizedKey: key,
      meaningKey: keyOf(meaningOf(schema.root)),
      needsReprint: schema.isJavaOnly,
      name: isNamed(schema.root) ? schema.root.name : undefined,
      serialized: undefined,
    };
  },

  codec(schema) {
    const layout = { isRaw: isRaw(schema) };
    const write = new AvroWriters("value", layout).of(schema.root);
    const writeJson = new AvroWriters("json", layout).of(schema.root);
    const read = new AvroReaders("value", layout).of(schema.root);
    const readJson = new AvroReaders("json", layout).of(schema.root);
    return {
      encode: (value, _, start) => encodeWith(write, value, start),
      decode: (bytes, _, start) => decodeWith(read, bytes, start),
      encodeJson: (text) => encodeWith(writeJson, parseJson(text, "value")),
      decodeJson: (payload) => printJson(decodeWith(readJson, payload)),
    };
  },

  resolver(reader, writer) {
    const read = new AvroReaders("value", { isRaw: isRaw(writer) }).of(reader.root, writer.root);
    return (bytes, start) => decodeWith(read, bytes, start);
  },
};

function isRaw({ root }: AvroSchema): boolean {
  return root.kind === "bytes";
}
