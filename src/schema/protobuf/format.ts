import { bufferOf } from "../../adapters/system/buffer-of.ts";
import { type EncodeOptions, SchemaError } from "../../core/model/schema-types.ts";
import { type Format, keyOf } from "../format.ts";
import { readMessageIndexes, writeMessageIndexes } from "../framing.ts";
import { listed, parseJson, printJson } from "../json-text.ts";
import { library } from "../library.ts";
import { compareProtobuf } from "./compare.ts";
import { fromValue } from "./from-value.ts";
import type { ProtobufSchema } from "./model.ts";
import { parseProtobuf } from "./parse.ts";
import { findMessage, type IndexedMessage, messagesOf } from "./positions.ts";
import { type PrintStyle, printFile } from "./print.ts";
import { toValue } from "./to-value.ts";
import { readFields, writeFields } from "./wire.ts";

const END_OF_MINUS_ZERO = Buffer.of(0, 0, 0, 0x80);

export const PROTOBUF: Format<ProtobufSchema> = {
  parse: parseProtobuf,
  compare: compareProtobuf,
  unresolved: ({ unresolved }) => unresolved,

  describe({ file, registry, spellings }) {
    const print = (style: PrintStyle): string => printFile(file.proto, registry, style);
    const messages = messagesOf(file, registry);
    const normalized = print({ sorted: true });
    const bytes = library("buf").toBinary(
      library("bufWellKnown").FileDescriptorProtoSchema,
      file.proto,
    );
    const withoutMapEntries = areOnlyPartsMoved(messages);
    return {
      text: print({ spellings }),
      normalized,
      key: keyOf(print({})),
      normalizedKey: keyOf(normalized),
      meaningKey: keyOf(print({ sorted: true, asGenerated: true, withoutMapEntries })),
      withoutMapEntries: messages.some(({ followsMapEntry }) => followsMapEntry)
        ? print({ sorted: true, withoutMapEntries: true })
        : undefined,
      name: messages[0]?.type.typeName,
      serialized: Buffer.from(bytes).toString("base64"),
    };
  },

  codec({ file, registry }) {
    const { isMessage, toBinary } = library("buf");
    const messages = messagesOf(file, registry);
    const byIndexes = new Map(messages.map(({ indexes, type }) => [indexes.join(), type]));

    function encode(value: unknown, options: EncodeOptions = {}): Uint8Array {
      // A message from Protobuf-ES's generated code names its own type.
      const generated = isMessage(value) ? value : undefined;
      const like = options.like && byIndexes.get(readMessageIndexes(options.like).indexes.join());
      const name = like?.typeName ?? options.messageName ?? generated?.$typeName;
      const { indexes, type } = findMessage(messages, name);
      const bytes = generated
        ? toBinary(type, generated)
        : writeFields(fromValue(type, value, registry));
      return Buffer.concat([writeMessageIndexes(indexes), bytes]);
    }

    function decode(payload: Uint8Array, target: "js" | "json"): unknown {
      const { indexes, length } = readMessageIndexes(payload);
      const type = byIndexes.get(indexes.join());
      if (type === undefined) {
        throw new SchemaError(
          "UNDECODABLE",
          `the schema has no message at the indexes ${listed(indexes.map(String))}`,
        );
      }
      const fields = readFields(type, payload.subarray(length), { registry });
      return toValue(type, fields, registry, target);
    }

    return {
      encode,
      encodeJson: (text, options) => encode(parseJson(text, "value"), options),
      decode: (payload) => decode(payload, "js"),
      decodeJson(payload) {
        // `JSON.stringify` is faster, but cannot print -0.
        const bytes = bufferOf(payload);
        const value = decode(payload, "json");
        return bytes.includes(END_OF_MINUS_ZERO) ? printJson(value) : JSON.stringify(value);
      },
    };
  },
};

/**
 * A build registers `map<K, V>`, and generated code looks the same file up with its entry types.
 * That is safe unless a moved message is a record of its own. One that a field uses is taken to be
 * only a part of other records.
 */
function areOnlyPartsMoved(messages: readonly IndexedMessage[]): boolean {
  const parts = new Set(messages.flatMap(({ type }) => type.fields.map(({ message }) => message)));
  return messages.every(({ followsMapEntry, type }) => !followsMapEntry || parts.has(type));
}
