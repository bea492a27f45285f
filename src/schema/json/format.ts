import { type Refuse, readJson, writeJson } from "../../core/base/exact-json.ts";
import { errorAt, SchemaError } from "../../core/model/schema-types.ts";
import { type Format, keyOf } from "../format.ts";
import { canonicalJson, isJsonObject, parseJson, printJson } from "../json-text.ts";
import { compareJsonSchema } from "./compare.ts";
import type { JsonSchema } from "./model.ts";
import { parseJsonSchema } from "./parse.ts";
import { patternOf } from "./patterns.ts";
import { checkAgainstDraft, validatorOf } from "./validator.ts";

const UTF8 = new TextDecoder("utf-8", { fatal: true });

const refuse: Refuse = ({ expected, found, path }) =>
  errorAt("INVALID_VALUE", path, `expected ${expected}, but got ${found}`);

export const JSON_SCHEMA: Format<JsonSchema> = {
  parse: parseJsonSchema,
  compare: compareJsonSchema,
  unresolved: ({ unresolved }) => unresolved,

  check({ draft, patterns, text }) {
    checkAgainstDraft(JSON.parse(text), draft);
    for (const [pattern, path] of patterns) patternOf(pattern, path);
  },

  describe({ text }) {
    const json = parseJson(text, "schema");
    const normalized = printJson(json, true);
    const title = isJsonObject(json) ? json["title"] : undefined;
    const name = typeof title === "string" ? title : undefined;
    const key = keyOf(normalized);
    return {
      text: printJson(json),
      normalized,
      key,
      normalizedKey: key,
      meaningKey: keyOf(canonicalJson(json)),
      name,
      serialized: undefined,
    };
  },

  codec({ root }) {
    // Decoding does not validate, so a consumer never loads ajv.
    let validate: ReturnType<typeof validatorOf> | undefined;
    const encode = (text: string): Uint8Array => {
      validate ??= validatorOf(root);
      const error = validate(JSON.parse(text));
      if (error !== undefined) throw error;
      return Buffer.from(text);
    };
    return {
      encode: (value) => encode(writeJson(value, refuse)),
      encodeJson: (text) => encode(printJson(parseJson(text, "value"))),
      decode: (payload) => read(payload, (text) => readJson(text, refuse)),
      decodeJson: (payload) => read(payload, (text) => printJson(parseJson(text, "value"))),
    };
  },
};

function read<Value>(payload: Uint8Array, parseText: (text: string) => Value): Value {
  try {
    return parseText(UTF8.decode(payload));
  } catch (thrown) {
    throw new SchemaError("UNDECODABLE", (thrown as Error).message);
  }
}
