/** Converts options between their text and their descriptor form, by way of Protobuf's JSON mapping. */
import type {
  DescExtension,
  DescField,
  DescMessage,
  JsonValue,
  Message,
  Registry,
} from "@bufbuild/protobuf";
import type { FileOptions } from "@bufbuild/protobuf/wkt";
import { byText, type JsonObject } from "../json-text.ts";
import { library } from "../library.ts";
import { errorAt } from "../types.ts";
import { SCALARS } from "./model.ts";
import type { OptionHolder, TextOption } from "./parse-text.ts";
import { type Constant, integerOfWord, printConstant, quoted } from "./tokens.ts";

type Field = DescField | DescExtension;

function optionsTypeOf({ $typeName }: OptionHolder): DescMessage {
  const kind = $typeName.slice("google.protobuf.".length, -"DescriptorProto".length) || "Message";
  const { messages } = library("bufWellKnown").file_google_protobuf_descriptor;
  return messages.find(({ name }) => name === `${kind}Options`)!;
}

/** Stores an option in its holder. One that no import defines is kept as text, as Confluent keeps it. */
export function applyOption(
  { holder, line, name, value }: TextOption,
  scope: string,
  registry: Registry,
): void {
  const { create, fromJson, mergeFromBinary, toBinary } = library("buf");
  const type = optionsTypeOf(holder);
  holder.options ??= create(type);
  const [first = "", ...rest] = name;
  const custom = /^\((.*)\)$/.exec(first)?.[1];
  const field =
    custom === undefined
      ? type.fields.find((each) => each.name === first)
      : scopedNames(custom, scope)
          .map((each) => registry.getExtension(each))
          .find((each) => each?.extendee.typeName === type.typeName);
  if (field === undefined) {
    const parts = name.map((part) => ({
      namePart: part.replace(/[()]/g, ""),
      isExtension: part.startsWith("("),
    }));
    const { UninterpretedOptionSchema } = library("bufWellKnown");
    const kept = create(UninterpretedOptionSchema, {
      name: parts,
      aggregateValue: printConstant(value),
    });
    (holder.options as FileOptions).uninterpretedOption.push(kept);
    return;
  }
  try {
    const nested = rest.reduceRight<Constant>(
      (inner, part) => ({ entries: [[part, inner]] }),
      value,
    );
    const json = jsonOfMessage(type, [[keyOf(field), nested]], registry) as JsonValue;
    mergeFromBinary(
      type,
      holder.options as Message,
      toBinary(type, fromJson(type, json, { registry })),
    );
  } catch (thrown) {
    throw errorAt(
      "INVALID_SCHEMA",
      `line ${line}`,
      `the option ${name.join(".")} is not valid: ${(thrown as Error).message}`,
    );
  }
}

/** The full names that a name can mean, from the innermost scope outward. */
export function scopedNames(name: string, scope: string): string[] {
  if (name.startsWith(".")) return [name.slice(1)];
  const parts = scope.split(".").filter(Boolean);
  return [
    ...parts.map((_, index) => [...parts.slice(0, parts.length - index), name].join(".")),
    name,
  ];
}

function keyOf(field: Field): string {
  return field.kind === "extension" ? `[${field.typeName}]` : field.name;
}

function fieldOf(type: DescMessage, key: string, registry: Registry): Field {
  const field =
    type.fields.find(({ name }) => name === key) ?? registry.getExtension(key.slice(1, -1));
  if (field === undefined) throw new Error(`${type.typeName} has no field ${key}`);
  return field;
}

function jsonOfMessage(
  type: DescMessage,
  entries: readonly (readonly [string, Constant])[],
  registry: Registry,
): JsonObject {
  const json: JsonObject = Object.create(null);
  for (const [key, constant] of entries) {
    const field = fieldOf(type, key, registry);
    for (const item of "list" in constant ? constant.list : [constant]) {
      if (field.fieldKind === "map" && "entries" in item) {
        const { key: name = { text: "" }, value = { text: "" } } = Object.fromEntries(item.entries);
        const entry = "text" in name ? name.text : printConstant(name);
        json[key] = { ...(json[key] as object), [entry]: jsonOfValue(field, value, registry) };
      } else {
        const value = jsonOfValue(field, item, registry);
        json[key] =
          field.fieldKind === "list" ? [...((json[key] as unknown[]) ?? []), value] : value;
      }
    }
  }
  return json;
}

function jsonOfValue(field: Field, constant: Constant, registry: Registry): unknown {
  const scalar = SCALARS.get(field.scalar ?? 0);
  if ("entries" in constant && field.message)
    return jsonOfMessage(field.message, constant.entries, registry);
  if ("text" in constant)
    return scalar === "bytes"
      ? Buffer.from(constant.text, "latin1").toString("base64")
      : constant.text;
  if (!("word" in constant)) throw new Error(`${field.name} takes a single value`);
  const { word } = constant;
  if (scalar === "bool" && (word === "true" || word === "false")) return word === "true";
  if (scalar === undefined) return word;
  return String(
    integerOfWord(word) ?? word.replace(/^(-?)inf$/, "$1Infinity").replace(/^nan$/, "NaN"),
  );
}

/** Each option of a holder as `name = value`, sorted by name. */
export function printOptions(holder: OptionHolder, registry: Registry): string[] {
  if (holder.options === undefined) return [];
  const type = optionsTypeOf(holder);
  const options = library("buf").toJson(type, holder.options as Message, {
    registry,
    useProtoFieldName: true,
  });
  const { uninterpreted_option: _, ...known } = options as JsonObject;
  const lines = entriesOf(type, known, registry).map(
    ([key, value]) => `${key.replace(/^\[(.*)\]$/, "($1)")} = ${printConstant(value)}`,
  );
  for (const { aggregateValue, name } of (holder.options as FileOptions).uninterpretedOption) {
    const parts = name.map(({ isExtension, namePart }) =>
      isExtension ? `(${namePart})` : namePart,
    );
    lines.push(`${parts.join(".")} = ${aggregateValue || quoted("")}`);
  }
  return lines.sort((a, b) => byText(a.split(" ", 1)[0]!, b.split(" ", 1)[0]!));
}

function entriesOf(type: DescMessage, json: JsonObject, registry: Registry): [string, Constant][] {
  return Object.entries(json).flatMap(([key, value]) => {
    const field = fieldOf(type, key, registry);
    if (field.fieldKind !== "map") {
      return [value]
        .flat()
        .map((item): [string, Constant] => [key, constantOf(field, item, registry)]);
    }
    const pairs = Object.entries(value as JsonObject).sort(([a], [b]) => byText(a, b));
    return pairs.map(([name, item]): [string, Constant] => {
      const mapKey = SCALARS.get(field.mapKey) === "string" ? { text: name } : { word: name };
      return [
        key,
        {
          entries: [
            ["key", mapKey],
            ["value", constantOf(field, item, registry)],
          ],
        },
      ];
    });
  });
}

function constantOf(field: Field, json: unknown, registry: Registry): Constant {
  const scalar = SCALARS.get(field.scalar ?? 0);
  if (field.message && typeof json === "object")
    return { entries: entriesOf(field.message, json as JsonObject, registry) };
  if (scalar === "bytes") return { text: Buffer.from(String(json), "base64").toString("latin1") };
  return scalar === "string" || field.message ? { text: String(json) } : { word: String(json) };
}
