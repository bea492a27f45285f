/** Converts options between their text and their descriptor form. */
import type { DescMessage, Message, Registry } from "@bufbuild/protobuf";
import type { FileOptions } from "@bufbuild/protobuf/wkt";
import { errorAt } from "../../core/model/schema-types.ts";
import { Mismatch } from "../format.ts";
import { byText, type JsonObject } from "../json-text.ts";
import { library } from "../library.ts";
import {
  type Fields,
  type Layout,
  layoutOf,
  layoutOfUrl,
  type Slot,
  zeroOfScalar,
} from "./layout.ts";
import {
  type Field,
  isDelimited,
  join,
  keyOfField,
  type Scalar,
  type ScalarItem,
  scopedNames,
  TYPE,
} from "./model.ts";
import type { OptionHolder, TextOption } from "./parse-text.ts";
import { AS_READ, readFields } from "./read.ts";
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
import { fieldsOfWellKnown } from "./well-known.ts";
import { encodeOption } from "./write.ts";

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
    mergeFromBinary(
      type,
      holder.options as Message,
      reader.encode(layoutOf(type, registry), nested),
    );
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

  encode(layout: Layout, constant: Constant): Uint8Array {
    return encodeOption(layout, this.#message(layout, constant));
  }

  #message(layout: Layout, constant: Constant): unknown {
    const { kind, type } = layout;
    if (!("entries" in constant)) {
      // Stored schemas spell a well-known type as the JSON mapping does, such as "30s".
      if (kind === undefined || "list" in constant)
        throw new Error(`${type.name} takes { fields }`);
      if (kind === "wrapper") return this.#message(layout, { entries: [["value", constant]] });
      return fieldsOfWellKnown(kind, textOf(constant));
    }
    const values = new Map<string, unknown>();
    for (const [key, value] of constant.entries) {
      if (kind === "Any" && key.includes("/")) return this.#any(key, value);
      const field = this.#fieldOf(type, key);
      if (field === undefined && type.proto.reservedName.includes(key)) continue;
      if (field === undefined) throw new Error(`${type.typeName} has no field ${key}`);
      const slot = layout.withKey(keyOfField(field))!;
      for (const each of "list" in value ? value.list : [value]) {
        for (const rival of slot.rivals ?? []) values.delete(rival.key);
        values.set(slot.key, this.#added(slot, values.get(slot.key), each));
      }
    }
    return values;
  }

  /** A constant replaces a single value, and is added to a list or a map. */
  #added(slot: Slot, earlier: unknown, constant: Constant): unknown {
    if (slot.shape === "single") return this.#item(slot, constant);
    if (slot.shape === "list") {
      const items = (earlier ?? []) as unknown[];
      items.push(this.#item(slot, constant));
      return items;
    }
    if (!("entries" in constant)) throw new Error(`${slot.key} takes { key, value }`);
    const { key, value } = Object.fromEntries(constant.entries);
    const zero = slot.isMessage ? {} : slot.zero;
    return ((earlier ?? new Map()) as Map<ScalarItem, unknown>).set(
      key ? scalarOfConstant(slot.keyScalar, key) : zeroOfScalar(slot.keyScalar),
      value ? this.#item(slot, value) : zero,
    );
  }

  #any(key: string, constant: Constant): unknown {
    const url = key.slice(1, -1);
    const layout = layoutOfUrl(url, this.#registry);
    if (layout === undefined) throw new Error(`the type of ${url} is not defined`);
    return { type_url: url, value: this.encode(layout, constant) };
  }

  #item(slot: Slot, constant: Constant): unknown {
    if (slot.isMessage) return this.#message(slot.message, constant);
    if (slot.enum === undefined) return scalarOfConstant(slot.scalar, constant);
    const word = textOf(constant);
    return enumItem(slot.enum, integerOfWord(word) ?? word, slot.enum.open);
  }
}

function textOf(constant: Constant): string {
  if ("text" in constant) return constant.text;
  if ("word" in constant) return constant.word;
  throw new Error("expected a single value, but got a list or a message");
}

function scalarOfConstant(scalar: Scalar, constant: Constant): ScalarItem {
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
  const layout = layoutOf(type, registry);
  const lines = entriesOf(layout, readFields(layout, bytes, AS_READ), asGenerated)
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

function entriesOf(layout: Layout, fields: Fields, asGenerated: boolean): Entries {
  const constantOf = (slot: Slot, item: unknown): Constant => {
    if (slot.isMessage) return { entries: entriesOf(slot.message, item as Fields, asGenerated) };
    const name = slot.enum?.value[item as number]?.name;
    return name === undefined ? constantOfScalar(slot.scalar, item) : { word: name };
  };
  return layout.inNumberOrder
    .filter(({ index }) => fields[index] !== undefined)
    .filter(({ field }) => !(asGenerated && field.proto.options?.retention === SOURCE_RETENTION))
    .flatMap((slot): Entries => {
      const { field } = slot;
      const value = fields[slot.index];
      const isGroup = field.kind === "field" && field.proto.type === TYPE.group;
      const key = isGroup ? field.message!.name : slot.key;
      if (slot.shape === "single")
        return slot.isOmitted(value) ? [] : [[key, constantOf(slot, value)]];
      if (slot.shape === "list")
        return (value as unknown[]).map((item) => [key, constantOf(slot, item)]);
      return Object.entries(value as JsonObject)
        .sort(([a], [b]) => byText(a, b))
        .map(([name, item]) => {
          const entries: Entries = [
            ["key", constantOfScalar(slot.keyScalar, name)],
            ["value", constantOf(slot, item)],
          ];
          return [key, { entries }];
        });
    });
}

function constantOfScalar(scalar: Scalar, item: unknown): Constant {
  if (scalar === "string") return { text: item as string };
  if (scalar === "bytes") return { text: textOfBytes(item as Uint8Array) };
  const isFloat = scalar === "float" || scalar === "double";
  return { word: isFloat ? wordOfFloat(item as number, scalar) : String(item) };
}
