import type { DescFile, DescMessage, JsonValue } from "@bufbuild/protobuf";
import { type Format, keyOf } from "../format.ts";
import { readMessageIndexes, writeMessageIndexes } from "../framing.ts";
import { listed, parseJson } from "../json-text.ts";
import { library } from "../library.ts";
import { type EncodeOptions, SchemaError } from "../types.ts";
import { compareProtobuf } from "./compare.ts";
import type { ProtobufSchema } from "./model.ts";
import { parseProtobuf } from "./parse.ts";
import { printFile } from "./print.ts";
import { fromMapping, toMapping, withShortFloats } from "./values.ts";

export const PROTOBUF: Format<ProtobufSchema> = {
  parse: parseProtobuf,
  compare: compareProtobuf,

  describe({ file, registry, spellings }) {
    const normalized = printFile(file.proto, registry, { sorted: true });
    const bytes = library("buf").toBinary(
      library("bufWellKnown").FileDescriptorProtoSchema,
      file.proto,
    );
    return {
      text: printFile(file.proto, registry, { spellings }),
      normalized,
      key: keyOf(printFile(file.proto, registry)),
      normalizedKey: keyOf(normalized),
      name: file.messages[0]?.typeName,
      serialized: Buffer.from(bytes).toString("base64"),
    };
  },

  codec({ file, registry }) {
    const { fromBinary, fromJson, isMessage, toBinary, toJson } = library("buf");
    const messages = messagesOf(file.messages, []);

    function encode(value: unknown, options: EncodeOptions = {}): Uint8Array {
      // A message from Protobuf-ES's generated code names its own type.
      const generated = isMessage(value) ? value : undefined;
      const { indexes, type } = findMessage(messages, options.messageName ?? generated?.$typeName);
      const message = generated ?? fromJson(type, toMapping(value) as JsonValue, { registry });
      return Buffer.concat([writeMessageIndexes(indexes), toBinary(type, message)]);
    }

    function decode(payload: Uint8Array): [DescMessage, JsonValue] {
      const { indexes, length } = readMessageIndexes(payload);
      const type = messageAt(file, indexes);
      const message = fromBinary(type, payload.subarray(length));
      return [
        type,
        toJson(type, message, { registry, alwaysEmitImplicit: true, useProtoFieldName: true }),
      ];
    }

    return {
      encode,
      encodeJson: (text, options) => encode(toMapping(parseJson(text, "value")), options),
      decode: (payload) => fromMapping(...decode(payload)),
      decodeJson: (payload) => JSON.stringify(withShortFloats(...decode(payload))),
    };
  },
};

interface IndexedMessage {
  readonly type: DescMessage;
  readonly indexes: readonly number[];
}

function messagesOf(types: readonly DescMessage[], outer: readonly number[]): IndexedMessage[] {
  return types.flatMap((type, index) => {
    const indexes = [...outer, index];
    return [{ type, indexes }, ...messagesOf(type.nestedMessages, indexes)];
  });
}

/** Takes a full name, or the end of one. */
function findMessage(
  messages: readonly IndexedMessage[],
  name: string | undefined,
): IndexedMessage {
  const found =
    messages.find(({ type }) => name === undefined || type.typeName === name) ??
    messages.find(({ type }) => `.${type.typeName}`.endsWith(`.${name?.replace(/^\./, "")}`));
  if (found !== undefined) return found;
  const known = listed(messages.map(({ type }) => type.typeName));
  throw new SchemaError(
    "INVALID_VALUE",
    `the schema has no message${known && ` ${name}; it has ${known}`}`,
  );
}

function messageAt(file: DescFile, indexes: readonly number[]): DescMessage {
  let type: DescMessage | undefined;
  for (const index of indexes) {
    type = (type?.nestedMessages ?? file.messages)[index];
    if (type === undefined) {
      throw new SchemaError(
        "UNDECODABLE",
        `the schema has no message at the indexes ${listed(indexes.map(String))}`,
      );
    }
  }
  return type!;
}
