/** The codecs of stores and repartition topics, whose values must come back as they were written. */

import { invalidArgument } from "../../client/arguments.ts";
import { deserializers, serializers, validated } from "../../client/serializers.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { type Codec, codecs, JSON_SCHEMAS } from "../codecs.ts";
import {
  changedPath,
  isJson,
  isRevived,
  parseJson,
  parseTableJson,
  standardJson,
  taggedJson,
} from "../json-values.ts";

const UTF8 = new TextDecoder("utf-8", { fatal: true });

const warnedClasses = new Set<string>();

/** It only warns, because the public fields may be all the data that the instance has. */
function warnOfMethods({ constructor: { name } }: object): void {
  if (warnedClasses.has(name)) return;
  warnedClasses.add(name);
  process.emitWarning(
    `codecs.json reads an instance of ${name} back as a plain object, without its methods, and any data in private fields is lost; store plain data, or give the class its own codec with codecs.of()`,
    { type: "OttlaWarning", code: "OTTLA_STREAMS_CHANGED_STATE" },
  );
}

function storedJson(value: unknown): string {
  if (Number.isFinite(value)) return String(value);
  return isJson(value, warnOfMethods) ? JSON.stringify(value) : taggedJson(value, warnOfMethods);
}

type CodecName = "json" | "tableJson" | "string" | "bytes";

/** Each reads whatever it writes, except that `tableJson` reads an unsafe integer as a bigint. */
export const INTERNAL_CODECS: Readonly<Record<CodecName, Codec<unknown>>> = {
  json: { serializer: storedJson, deserializer: (bytes) => parseJson(UTF8.decode(bytes)) },
  tableJson: {
    serializer: storedJson,
    deserializer: (bytes) => parseTableJson(UTF8.decode(bytes)),
  },
  string: {
    serializer: (value) => {
      if (typeof value === "string" && value.isWellFormed()) return value;
      throw invalidArgument(
        "the input of codecs.string",
        value,
        "a string that UTF-8 can represent",
      );
    },
    deserializer: codecs.string.deserializer,
  },
  bytes: {
    serializer: (value) => {
      if (ArrayBuffer.isView(value))
        return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
      throw invalidArgument("the input of codecs.bytes", value, "a Uint8Array");
    },
    deserializer: codecs.bytes.deserializer,
  },
};

/** The application's own codecs stay as they are. A topic's table stores what other programs wrote. */
export function internalCodec(
  codec: Codec<unknown>,
  { isTopicTable = false } = {},
): Codec<unknown> {
  const { deserializer, serializer } = codec;
  for (const name of ["string", "bytes"] as const) {
    if (serializer === codecs[name].serializer && deserializer === codecs[name].deserializer)
      return INTERNAL_CODECS[name];
  }
  if (serializer !== standardJson && serializer !== serializers.json) return codec;
  const json = isTopicTable ? INTERNAL_CODECS.tableJson : INTERNAL_CODECS.json;
  if (deserializer === deserializers.json) return json;
  const schema = JSON_SCHEMAS.get(deserializer);
  if (schema === undefined) return { serializer: standardJson, deserializer };
  const validate = (value: unknown): unknown => validated(schema, value);
  return {
    serializer: (value) => (isJson(value) ? JSON.stringify(value) : chooseForm(value, validate)),
    deserializer: (bytes, context) => validate(json.deserializer(bytes, context)),
  };
}

/** Prefers standard JSON if the schema rebuilds the value from it, as `z.coerce.date()` does. */
async function chooseForm(value: unknown, validate: (value: unknown) => unknown): Promise<string> {
  let accepted: string | undefined;
  try {
    standardJson(value);
    // This throws for a bigint, which only the tagged form gives back.
    const json = JSON.stringify(value);
    if (isRevived(value, await validate(JSON.parse(json)))) return json;
    accepted = json;
  } catch {
    // The tagged form either works, or reports the problem.
  }
  if (isJson(value, warnOfMethods)) return JSON.stringify(value);
  const tagged = taggedJson(value, warnOfMethods);
  try {
    const read = await validate(parseJson(tagged));
    if (isRevived(value, read)) return tagged;
    throw new OttlaError(
      "INVALID_RECORD",
      `the schema changes value${changedPath(value, read) ?? ""}`,
    );
  } catch (thrown) {
    // The schema asks for what `toJSON` gives, such as a string in place of a Date.
    if (accepted !== undefined) return accepted;
    throw thrown;
  }
}
