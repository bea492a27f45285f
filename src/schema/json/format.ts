import { bufferOf } from "../../adapters/system/buffer-of.ts";
import { type Refuse, readJson, writeJsonWithData } from "../../core/base/exact-json.ts";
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
    const encode = (text: string, data: unknown, start = 0): Uint8Array => {
      validate ??= validatorOf(root);
      const error = validate(data);
      if (error !== undefined) throw error;
      const bytes = Buffer.allocUnsafe(start + Buffer.byteLength(text));
      bytes.write(text, start);
      return bytes;
    };
    return {
      encode(value, _, start) {
        const { data, text } = writeJsonWithData(value, refuse);
        return encode(text, data, start);
      },
      encodeJson(json) {
        const text = printJson(parseJson(json, "value"));
        return encode(text, JSON.parse(text));
      },
      decode: (bytes, _, start = 0) => read(bytes, start, (text) => readJson(text, refuse)),
      decodeJson: (payload) => read(payload, 0, (text) => printJson(parseJson(text, "value"))),
    };
  },
};

function read<Value>(bytes: Uint8Array, start: number, parseText: (text: string) => Value): Value {
  try {
    const text = bufferOf(bytes).toString("utf8", start);
    // Only the slower decoder refuses invalid bytes, and removes a byte order mark.
    const isPlain = !text.includes("\ufffd") && text.charCodeAt(0) !== 0xfeff;
    return parseText(isPlain ? text : UTF8.decode(bytes.subarray(start)));
  } catch (thrown) {
    throw new SchemaError("UNDECODABLE", (thrown as Error).message);
  }
}
