/** Converts options between their text and their descriptor form. */
import type { DescMessage, Message, Registry } from "@bufbuild/protobuf";
import type { FileOptions } from "@bufbuild/protobuf/wkt";
import { errorAt } from "../../core/model/schema-types.ts";
import { Mismatch } from "../format.ts";
import { byText } from "../json-text.ts";
import { library } from "../library.ts";
import { fromValue } from "./from-value.ts";
import {
  type Field,
  isMap,
  join,
  keyOfField,
  SCALARS,
  type Scalar,
  scalarOf,
  scopedNames,
  TYPE,
} from "./model.ts";
import type { OptionHolder, TextOption } from "./parse-text.ts";
import { enumItem, scalarItem } from "./scalars.ts";
import { bytesOfText, textOfBytes } from "./strings.ts";
import {
  type Constant,
  floatOfWord,
  integerOfWord,
  printConstant,
  quoted,
  wordOfFloat,
} from "./tokens.ts";
import { hasOwnJson, wellKnownKind } from "./well-known.ts";
import {
  Fields,
  type Item,
  isDelimited,
  readFields,
  writeFields,
  zeroOf,
  zeroOfScalar,
} from "./wire.ts";

type Entries = readonly (readonly [string, Constant])[];

const BOOLEANS = new Map([
  ...["true", "True", "t", "1"].map((word) => [word, true] as const),
  ...["false", "False", "f", "0"].map((word) => [word, false] as const),
]);
const SOURCE_RETENTION = 2;

function optionsTypeOf({ $typeName }: OptionHolder): DescMessage {
  const kind = $typeName.slice("google.protobuf.".length, -"DescriptorProto".length) || "Message";
  const { messages } = library("bufWellKnown").file_google_protobuf_descriptor;
  return messages.find(({ name }) => name === `${kind}Options`)!;
}

/** Stores an option in its holder. One that no import defines is kept as text, as Confluent keeps it. */
export function applyOption(option: TextOption, packageName: string, registry: Registry): void {
  const { holder, line, name, value } = option;
  const { create, mergeFromBinary } = library("buf");
  const type = optionsTypeOf(holder);
  holder.options ??= create(type);
  const reader = new OptionReader(registry, join(packageName, option.scope));
  const keys = name.map((part) => part.replace(/^\((.*)\)$/, "[$1]"));
  if (!reader.isDefined(type, keys)) {
    const parts = name.map((part) => ({
      namePart: part.replace(/^\(\.?|\)$/g, ""),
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
    const nested = keys.reduceRight<Constant>((inner, key) => ({ entries: [[key, inner]] }), value);
    mergeFromBinary(type, holder.options as Message, writeFields(reader.message(type, nested)));
  } catch (thrown) {
    const reason = thrown instanceof Mismatch ? thrown.problem : (thrown as Error).message;
    throw errorAt(
      "INVALID_SCHEMA",
      `line ${line}`,
      `the option ${name.join(".")} is not valid: ${reason}`,
    );
  }
}

/** Reads Protobuf's text format. It also takes quoted numbers, as other registries do. */
class OptionReader {
  readonly #registry: Registry;
  readonly #scope: string;

  constructor(registry: Registry, scope: string) {
    this.#registry = registry;
    this.#scope = scope;
  }

  /** A wrong field of a known message is an error, so it counts as defined. */
  isDefined(options: DescMessage, keys: readonly string[]): boolean {
    let type: DescMessage | undefined = options;
    for (const key of keys) {
      const field: Field | undefined = type && this.#fieldOf(type, key);
      if (field === undefined) return type !== options && !key.startsWith("[");
      type = field.message;
    }
    return true;
  }

  #fieldOf(type: DescMessage, key: string): Field | undefined {
    if (!key.startsWith("[")) {
      return (
        type.fields.find(({ name }) => name === key) ??
        type.fields.find((field) => isDelimited(field) && field.message?.name === key)
      );
    }
    return scopedNames(key.slice(1, -1), this.#scope)
      .map((name) => this.#registry.getExtension(name))
      .find((extension) => extension?.extendee.typeName === type.typeName);
  }

  message(type: DescMessage, constant: Constant): Fields {
    if (!("entries" in constant)) {
      // Stored schemas spell a well-known type as the JSON mapping does, such as "30s".
      if (!hasOwnJson(type) || "list" in constant) throw new Error(`${type.name} takes { fields }`);
      const isWrapper = wellKnownKind(type) === "wrapper";
      if (isWrapper) return this.message(type, { entries: [["value", constant]] });
      return fromValue(type, textOf(constant), this.#registry);
    }
    const fields = new Fields();
    for (const [key, value] of constant.entries) {
      if (wellKnownKind(type) === "Any" && key.includes("/")) return this.#any(type, key, value);
      const field = this.#fieldOf(type, key);
      if (field === undefined && type.proto.reservedName.includes(key)) continue;
      if (field === undefined) throw new Error(`${type.typeName} has no field ${key}`);
      for (const each of "list" in value ? value.list : [value]) {
        if (!isMap(field)) fields.add(field, this.#item(field, each));
        else if (!("entries" in each)) throw new Error(`${key} takes { key, value }`);
        else {
          const entry = Object.fromEntries(each.entries);
          const keyType = SCALARS.get(field.mapKey)!;
          fields.put(
            field,
            entry["key"] ? scalarOfConstant(keyType, entry["key"]) : zeroOfScalar(keyType),
            entry["value"] ? this.#item(field, entry["value"]) : zeroOf(field),
          );
        }
      }
    }
    return fields;
  }

  #any(any: DescMessage, key: string, constant: Constant): Fields {
    const url = key.slice(1, -1);
    const type = this.#registry.getMessage(url.slice(url.lastIndexOf("/") + 1));
    if (type === undefined) throw new Error(`the type of ${url} is not defined`);
    const value = writeFields(this.message(type, constant));
    return fromValue(any, { type_url: url, value }, this.#registry);
  }

  #item(field: Field, constant: Constant): Item {
    if (field.message !== undefined) return this.message(field.message, constant);
    if (field.enum === undefined) return scalarOfConstant(scalarOf(field), constant);
    const word = textOf(constant);
    return enumItem(field.enum, integerOfWord(word) ?? word, field.enum.open);
  }
}

function textOf(constant: Constant): string {
  if ("text" in constant) return constant.text;
  if ("word" in constant) return constant.word;
  throw new Error("expected a single value, but got a list or a message");
}

function scalarOfConstant(scalar: Scalar, constant: Constant): Item {
  const text = textOf(constant);
  if (scalar === "string") return text;
  if (scalar === "bytes") return bytesOfText(text);
  if (scalar === "bool") return scalarItem(scalar, BOOLEANS.get(text) ?? text, false);
  if (scalar !== "float" && scalar !== "double")
    return scalarItem(scalar, integerOfWord(text) ?? text, false);
  const number = floatOfWord(text) ?? (scalarItem(scalar, text, false) as number);
  return scalar === "float" ? Math.fround(number) : number;
}

/**
 * Each option of a holder as `name = value`, sorted by name. `asGenerated` leaves out the options
 * that protoc strips from generated code.
 */
export function printOptions(
  holder: OptionHolder,
  registry: Registry,
  asGenerated = false,
): string[] {
  if (holder.options === undefined) return [];
  const type = optionsTypeOf(holder);
  const { uninterpretedOption } = holder.options as FileOptions;
  const bytes = library("buf").toBinary(type, holder.options as Message);
  const lines = entriesOf(readFields(type, bytes, { registry, anyStrings: true }), asGenerated)
    .filter(([key]) => key !== "uninterpreted_option")
    .map(([key, value]) => `${key.replace(/^\[(.*)\]$/, "($1)")} = ${printConstant(value)}`)
    .filter((line) => !(asGenerated && line === "features = {  }"));
  for (const { aggregateValue, name } of uninterpretedOption) {
    const parts = name.map(({ isExtension, namePart }) =>
      isExtension ? `(${namePart})` : namePart,
    );
    lines.push(`${parts.join(".")} = ${aggregateValue || quoted("")}`);
  }
  return lines.sort((a, b) => byText(a.split(" ", 1)[0]!, b.split(" ", 1)[0]!));
}

function entriesOf({ values }: Fields, asGenerated: boolean): Entries {
  const constantOf = (field: Field, item: Item): Constant => {
    if (item instanceof Fields) return { entries: entriesOf(item, asGenerated) };
    const name = field.enum?.value[item as number]?.name;
    return name === undefined ? constantOfScalar(scalarOf(field), item) : { word: name };
  };
  return [...values]
    .filter(([field]) => !(asGenerated && field.proto.options?.retention === SOURCE_RETENTION))
    .sort(([a], [b]) => a.number - b.number)
    .flatMap(([field, value]): Entries => {
      const isGroup = field.kind === "field" && field.proto.type === TYPE.group;
      const key = isGroup ? field.message!.name : keyOfField(field);
      if (!isMap(field))
        return [value as Item].flat().map((item) => [key, constantOf(field, item)]);
      return [...(value as Map<Item, Item>)]
        .sort(([a], [b]) => byText(String(a), String(b)))
        .map(([name, item]) => {
          const entries: Entries = [
            ["key", constantOfScalar(SCALARS.get(field.mapKey)!, name)],
            ["value", constantOf(field, item)],
          ];
          return [key, { entries }];
        });
    });
}

function constantOfScalar(scalar: Scalar, item: Item): Constant {
  if (scalar === "string") return { text: item as string };
  if (scalar === "bytes") return { text: textOfBytes(item as Uint8Array) };
  const isFloat = scalar === "float" || scalar === "double";
  return { word: isFloat ? wordOfFloat(item as number, scalar) : String(item) };
}
