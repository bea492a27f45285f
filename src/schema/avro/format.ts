import { SCHEMA_LIMITS } from "../../core/model/schema-limits.ts";
import { SchemaError } from "../../core/model/schema-types.ts";
import { type Format, keyOf } from "../format.ts";
import { isDeeperThan, parseJson, printJson } from "../json-text.ts";
import { AvroBinary } from "./binary.ts";
import { compareAvro } from "./compare.ts";
import { checkDefaults } from "./defaults.ts";
import { meaningOf } from "./meaning.ts";
import { type AvroSchema, type AvroType, isNamed, namedTypesOf } from "./model.ts";
import { parseAvro } from "./parse.ts";
import { printAvro } from "./print.ts";
import { resolvingDecoder } from "./resolve.ts";
import { AvroValues } from "./values.ts";

export const AVRO: Format<AvroSchema> = {
  parse: parseAvro,
  compare: compareAvro,
  resolver: resolvingDecoder,
  inline: ({ root }) => printAvro({ root, defined: namedTypesOf(root) }, false),
  isRaw: ({ root }) => root.kind === "bytes",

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

  codec({ root }) {
    const binary = new AvroBinary(root);
    const keyOfBranch = (branch: AvroType): string => binary.keyOf(branch);
    const values = new AvroValues("value", keyOfBranch);
    const json = new AvroValues("json", keyOfBranch);
    return {
      encode: (value) => binary.write(values.toWire(root, value)),
      decode: (payload) => values.fromWire(root, binary.read(payload)),
      encodeJson: (text) => binary.write(json.toWire(root, parseJson(text, "value"))),
      decodeJson: (payload) => printJson(json.fromWire(root, binary.read(payload))),
    };
  },
};
