import { bufferOf } from "../../adapters/system/buffer-of.ts";
import { type EncodeOptions, SchemaError } from "../../core/model/schema-types.ts";
import { type Format, keyOf } from "../format.ts";
import { readMessageIndexes, varintsOfIndexes, writeMessageIndexes } from "../framing.ts";
import { listed, parseJson, printJson } from "../json-text.ts";
import { library } from "../library.ts";
import { compareProtobuf } from "./compare.ts";
import { type Layout, layoutOf, type Slot } from "./layout.ts";
import type { ProtobufSchema } from "./model.ts";
import { parseProtobuf } from "./parse.ts";
import { findMessage, type IndexedMessage, messagesOf } from "./positions.ts";
import { type PrintStyle, printFile } from "./print.ts";
import { decodeMessage } from "./to-value.ts";
import { encodeMessage } from "./write.ts";

/** A message as the whole of a record, which starts with its indexes. */
interface Root {
  readonly layout: Layout;
  readonly varints: readonly number[];
  /** The bytes of `varints`. */
  readonly prefix: Uint8Array;
}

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
      messageNames: Object.fromEntries(
        messages.map(({ indexes, type }) => [indexes.join(), type.typeName]),
      ),
      serialized: Buffer.from(bytes).toString("base64"),
    };
  },

  codec({ file, registry }) {
    const { isMessage, toBinary } = library("buf");
    const messages = messagesOf(file, registry);
    const byIndexes = new Map(messages.map((message) => [message.indexes.join(), message]));
    const rootOf = ({ indexes, type }: IndexedMessage): Root => ({
      layout: layoutOf(type, registry),
      varints: varintsOfIndexes(indexes),
      prefix: writeMessageIndexes(indexes),
    });
    // Records come in runs of one message.
    let lastWritten: { readonly name: string | undefined; readonly root: Root } | undefined;
    let lastRead: Root | undefined;
    const fieldTypes = new Map<IndexedMessage["type"], ReadonlyMap<string, string>>();

    function encode(value: unknown, options: EncodeOptions = {}, start = 0): Uint8Array {
      // A message from Protobuf-ES's generated code names its own type.
      const generated = isMessage(value) ? value : undefined;
      const like = options.like && byIndexes.get(readMessageIndexes(options.like).indexes.join());
      const name = like?.type.typeName ?? options.messageName ?? generated?.$typeName;
      if (lastWritten === undefined || lastWritten.name !== name)
        lastWritten = { name, root: rootOf(findMessage(messages, name)) };
      const { layout, prefix, varints } = lastWritten.root;
      if (generated === undefined) return encodeMessage(layout, value, varints, start);
      return Buffer.concat([new Uint8Array(start), prefix, toBinary(layout.type, generated)]);
    }

    function decode(bytes: Uint8Array, start: number, target: "js" | "json"): unknown {
      if (lastRead !== undefined && hasAt(bytes, start, lastRead.prefix))
        return decodeMessage(lastRead.layout, bytes, start + lastRead.prefix.length, target);
      const { indexes, length } = readMessageIndexes(bytes.subarray(start));
      const message = byIndexes.get(indexes.join());
      if (message === undefined) {
        throw new SchemaError(
          "UNDECODABLE",
          `the schema has no message at the indexes ${listed(indexes.map(String))}`,
        );
      }
      lastRead = rootOf(message);
      return decodeMessage(lastRead.layout, bytes, start + length, target);
    }

    return {
      encode,
      encodeJson: (text, options) => encode(parseJson(text, "value"), options),
      decode: (bytes, _, start = 0) => decode(bytes, start, "js"),
      decodeJson(payload) {
        // `JSON.stringify` is faster, but cannot print -0.
        const bytes = bufferOf(payload);
        const value = decode(payload, 0, "json");
        return bytes.includes(END_OF_MINUS_ZERO) ? printJson(value) : JSON.stringify(value);
      },
      fieldTypes(payload) {
        const { type } = byIndexes.get(readMessageIndexes(payload).indexes.join())!;
        if (!fieldTypes.has(type)) {
          const { slots } = layoutOf(type, registry);
          fieldTypes.set(type, new Map(slots.map((slot) => [slot.key, typeNameOf(slot)])));
        }
        return fieldTypes.get(type);
      },
    };
  },
};

function typeNameOf({ field, scalar, shape }: Slot): string {
  if (shape !== "single") return shape;
  return field.message?.typeName ?? (field.enum === undefined ? scalar : "enum");
}

function hasAt(bytes: Uint8Array, start: number, part: Uint8Array): boolean {
  for (let at = 0; at < part.length; at++) if (bytes[start + at] !== part[at]) return false;
  return true;
}

/**
 * A build registers `map<K, V>`, and generated code looks the same file up with its entry types.
 * That is safe unless a moved message is a record of its own. One that a field uses is taken to be
 * only a part of other records.
 */
function areOnlyPartsMoved(messages: readonly IndexedMessage[]): boolean {
  const parts = new Set(messages.flatMap(({ type }) => type.fields.map(({ message }) => message)));
  return messages.every(({ followsMapEntry, type }) => !followsMapEntry || parts.has(type));
}
