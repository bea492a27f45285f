import { type Format, keyOf, Mismatch } from "../format.ts";
import { parseJson, printJson } from "../json-text.ts";
import { errorAt } from "../types.ts";
import { AvroBinary } from "./binary.ts";
import { compareAvro } from "./compare.ts";
import { type AvroSchema, type AvroType, branchName, isNamed, simpleName } from "./model.ts";
import { parseAvro } from "./parse.ts";
import { printAvro } from "./print.ts";
import { resolvingDecoder } from "./resolve.ts";
import { AvroValues } from "./values.ts";

export const AVRO: Format<AvroSchema> = {
  parse: parseAvro,
  compare: compareAvro,
  resolver: resolvingDecoder,

  describe(schema) {
    checkDefaults(schema);
    const [text, normalized] = [printAvro(schema, false), printAvro(schema, true)];
    const name = isNamed(schema.root) ? schema.root.name : undefined;
    const key = keyOf(normalized);
    return { text, normalized, key, normalizedKey: key, name, serialized: undefined };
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

/** Parsing skips this check, so that records of an imported schema with a bad default still decode. */
function checkDefaults({ defined }: AvroSchema): void {
  const defaults = new AvroValues("default", branchName);
  for (const type of defined) {
    for (const field of type.kind === "record" ? type.fields.values() : []) {
      try {
        if (field.default !== undefined) defaults.toWire(field.type, field.default);
      } catch (thrown) {
        if (!(thrown instanceof Mismatch)) throw thrown;
        const problem = `the default does not fit the field's type: ${thrown.toError("INVALID_VALUE").message}`;
        throw errorAt("INVALID_SCHEMA", `${simpleName(type.name)}.${field.name}`, problem);
      }
    }
  }
}
