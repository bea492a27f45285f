/**
 * Reads `.proto` text into a descriptor whose type names and options are not yet resolved. The parser
 * of protobufjs cannot serve: it loses public imports, line numbers and the spelling of constants.
 */
import type {
  DescriptorProto,
  EnumDescriptorProto,
  FieldDescriptorProto,
  FileDescriptorProto,
  ServiceDescriptorProto,
} from "@bufbuild/protobuf/wkt";
import { shown } from "../json-text.ts";
import { library } from "../library.ts";
import {
  EDITIONS,
  jsonNameOf,
  LABEL,
  MAX_ENUM_NUMBER,
  MAX_EXTENSION_NUMBER,
  MAX_FIELD_NUMBER,
  SCALARS,
  TYPE,
  VISIBILITIES,
} from "./model.ts";
import {
  type Constant,
  floatOfWord,
  integerOfWord,
  octal,
  printConstant,
  Tokens,
  wordOfFloat,
} from "./tokens.ts";

export interface OptionHolder {
  readonly $typeName: string;
  options?: unknown;
}

export interface TextOption {
  readonly holder: OptionHolder;
  /** The parts of `(a.b).c` are `(a.b)` and `c`. */
  readonly name: readonly string[];
  readonly value: Constant;
  readonly line: number;
  /** The enclosing message, without the package. */
  readonly scope: string;
}

export interface ParsedText {
  readonly proto: FileDescriptorProto;
  readonly options: readonly TextOption[];
}

const SCALAR_NUMBERS = new Map<string, number>(
  [...SCALARS].map(([number, name]) => [name, number]),
);
const LABELS = ["optional", "required", "repeated"] as const;
/** `max` is what the keyword means, and `limit` is the greatest number. */
const FIELD_RANGE = { min: 1, max: MAX_FIELD_NUMBER, limit: MAX_EXTENSION_NUMBER };
const ENUM_RANGE = { min: -MAX_ENUM_NUMBER - 1, max: MAX_ENUM_NUMBER, limit: MAX_ENUM_NUMBER };

export function parseText(name: string, text: string): ParsedText {
  const parser = new Parser(name, text);
  parser.file();
  return parser;
}

class Parser {
  readonly proto: FileDescriptorProto;
  readonly options: TextOption[] = [];
  readonly #create = library("buf").create;
  readonly #types = library("bufWellKnown");
  readonly #in: Tokens;
  /** The messages that are being read, outermost first. */
  readonly #open: DescriptorProto[] = [];

  constructor(name: string, text: string) {
    this.proto = this.#create(this.#types.FileDescriptorProtoSchema, { name });
    this.#in = new Tokens(text);
  }

  file(): void {
    const { proto } = this;
    this.#syntax();
    while (this.#in.peek() !== undefined) {
      if (this.#type(proto.messageType, proto.enumType)) continue;
      const word = this.#in.next();
      if (word === "package") {
        proto.package = this.#in.name(true);
        this.#in.expect(";");
      } else if (word === "import") this.#import();
      else if (word === "option") this.#optionStatement(proto);
      else if (word === "extend") this.#extend(proto.extension);
      else if (word === "service") proto.service.push(this.#service());
      else if (word !== ";") {
        throw this.#in.error(
          `expected message, enum, import, option or package, but got ${shown(word)}`,
        );
      }
    }
  }

  #import(): void {
    const { dependency, optionDependency, publicDependency } = this.proto;
    const kind = ["public", "weak", "option"].find((word) => this.#in.take(word));
    if (kind === "public") publicDependency.push(dependency.length);
    (kind === "option" ? optionDependency : dependency).push(this.#in.string());
    this.#in.expect(";");
  }

  /** Reads a message or an enum, if one comes next. */
  #type(messages: DescriptorProto[], enums: EnumDescriptorProto[]): boolean {
    // In `export message = 1;`, the two words are a field's type and name.
    const visibility =
      this.#in.peek(2) === "=" ? undefined : VISIBILITIES.get(this.#in.peek() ?? "");
    const keyword = this.#in.peek(visibility === undefined ? 0 : 1);
    if (keyword !== "message" && keyword !== "enum") return false;
    if (visibility !== undefined) this.#in.next();
    this.#in.next();
    const type = keyword === "enum" ? this.#enum() : this.#message(this.#in.name());
    if (visibility !== undefined) type.visibility = visibility;
    if ("field" in type) messages.push(type);
    else enums.push(type);
    return true;
  }

  #syntax(): void {
    const keyword = ["syntax", "edition"].find((word) => this.#in.take(word));
    if (keyword === undefined) return;
    this.#in.expect("=");
    const value = this.#in.string();
    const allowed = keyword === "syntax" ? ["proto2", "proto3"] : [...EDITIONS.keys()];
    if (!allowed.includes(value)) {
      throw this.#in.error(
        `the ${keyword} must be one of ${allowed.join(", ")}, not ${shown(value)}`,
      );
    }
    this.proto.syntax = keyword === "syntax" ? value : "editions";
    if (keyword === "edition") this.proto.edition = EDITIONS.get(value)!;
    this.#in.expect(";");
  }

  #message(name: string): DescriptorProto {
    const message = this.#create(this.#types.DescriptorProtoSchema, { name });
    const mapEntries: DescriptorProto[] = [];
    const firstOption = this.options.length;
    this.#open.push(message);
    this.#in.block(() => {
      if (this.#type(message.nestedType, message.enumType)) return;
      if (this.#in.take("option")) this.#optionStatement(message);
      else if (this.#in.take("extend")) this.#extend(message.extension);
      else if (this.#in.take("oneof")) this.#oneof(message);
      else if (this.#in.peek(1) === "<" && this.#in.take("map"))
        message.field.push(this.#map(mapEntries));
      else if (this.#in.take("reserved")) {
        for (const [start, last] of this.#ranges(FIELD_RANGE, message.reservedName)) {
          message.reservedRange.push(
            this.#create(this.#types.DescriptorProto_ReservedRangeSchema, { start, end: last + 1 }),
          );
        }
      } else if (this.#in.take("extensions")) {
        for (const [start, last] of this.#ranges(FIELD_RANGE, [])) {
          message.extensionRange.push(
            this.#create(this.#types.DescriptorProto_ExtensionRangeSchema, {
              start,
              end: last + 1,
            }),
          );
        }
      } else message.field.push(this.#labelledField());
    });
    this.#open.pop();
    const isMessageSet = this.options
      .slice(firstOption)
      .some(
        ({ holder, name: [option], value }) =>
          holder === message &&
          option === "message_set_wire_format" &&
          printConstant(value) === "true",
      );
    for (const range of isMessageSet ? message.extensionRange : []) {
      if (range.end === MAX_FIELD_NUMBER + 1) range.end = MAX_EXTENSION_NUMBER + 1;
    }
    // Message indexes count only the messages in the text, so the generated ones go last.
    message.nestedType.push(...mapEntries);
    const taken = new Set([...message.field, ...message.oneofDecl].map((each) => each.name));
    for (const field of message.field.filter(({ proto3Optional }) => proto3Optional)) {
      let name = field.name.replace(/^_?/, "_");
      while (taken.has(name)) name = `X${name}`;
      taken.add(name);
      const oneof = this.#create(this.#types.OneofDescriptorProtoSchema, { name });
      field.oneofIndex = message.oneofDecl.push(oneof) - 1;
    }
    return message;
  }

  #oneof(message: DescriptorProto): void {
    const oneof = this.#create(this.#types.OneofDescriptorProtoSchema, { name: this.#in.name() });
    const oneofIndex = message.oneofDecl.push(oneof) - 1;
    const before = message.field.length;
    this.#in.block(() => {
      if (this.#in.take("option")) this.#optionStatement(oneof);
      else
        message.field.push(
          Object.assign(this.#field(this.#in.name(true), LABEL.optional), { oneofIndex }),
        );
    });
    if (message.field.length === before)
      throw this.#in.error(`the oneof ${oneof.name} has no fields`);
  }

  #extend(extensions: FieldDescriptorProto[]): void {
    const extendee = this.#in.name(true);
    this.#in.block(() =>
      extensions.push(Object.assign(this.#labelledField(MAX_EXTENSION_NUMBER), { extendee })),
    );
  }

  #labelledField(maxNumber = MAX_FIELD_NUMBER): FieldDescriptorProto {
    const { syntax } = this.proto;
    const word = LABELS.find((each) => this.#in.take(each));
    const label = word && LABEL[word];
    if (label === LABEL.required && syntax === "proto3")
      throw this.#in.error("proto3 has no required fields");
    if (label === undefined && syntax !== "proto3" && syntax !== "editions") {
      throw this.#in.error(
        'a proto2 field starts with optional, required or repeated; for proto3, begin with syntax = "proto3";',
      );
    }
    const field = this.#field(this.#in.name(true), label ?? LABEL.optional, maxNumber);
    if (label === LABEL.optional && syntax === "proto3") field.proto3Optional = true;
    return field;
  }

  #map(entries: DescriptorProto[]): FieldDescriptorProto {
    this.#in.expect("<");
    const key = this.#in.name(true);
    if (!/^(s?fixed|[su]?int)(32|64)$|^(bool|string)$/.test(key)) {
      throw this.#in.error(`a map's key must be an integer, bool or string, not ${key}`);
    }
    this.#in.expect(",");
    const value = this.#in.name(true);
    this.#in.expect(">");
    const field = this.#field("", LABEL.repeated);
    field.typeName = `${jsonNameOf(`_${field.name}`)}Entry`;
    entries.push(
      this.#create(this.#types.DescriptorProtoSchema, {
        name: field.typeName,
        field: [this.#typed("key", 1, key), this.#typed("value", 2, value)],
        options: { mapEntry: true },
      }),
    );
    return field;
  }

  #typed(
    name: string,
    number: number,
    typeName: string,
    label: number = LABEL.optional,
  ): FieldDescriptorProto {
    const type = SCALAR_NUMBERS.get(typeName);
    return this.#create(this.#types.FieldDescriptorProtoSchema, {
      ...{ name, number, label, jsonName: jsonNameOf(name) },
      ...(type === undefined ? { type: TYPE.message as number, typeName } : { type }),
    });
  }

  #field(typeName: string, label: number, maxNumber = MAX_FIELD_NUMBER): FieldDescriptorProto {
    const name = this.#in.name();
    this.#in.expect("=");
    const number = this.#in.integer(1, maxNumber);
    const isGroup = typeName === "group";
    if (isGroup && ["proto3", "editions"].includes(this.proto.syntax))
      throw this.#in.error("only proto2 has groups; use a nested message");
    const field = isGroup
      ? Object.assign(this.#typed(name.toLowerCase(), number, name, label), { type: TYPE.group })
      : this.#typed(name, number, typeName, label);
    for (const option of this.#inlineOptions(field)) {
      const { name: parts, value } = option;
      if (parts[0] === "json_name" && "text" in value) field.jsonName = value.text;
      else if (parts[0] === "default") field.defaultValue = defaultOf(typeName, value);
      else this.options.push(option);
    }
    if (!isGroup) this.#in.expect(";");
    else (this.#open.at(-1)?.nestedType ?? this.proto.messageType).push(this.#message(name));
    return field;
  }

  #enum(): EnumDescriptorProto {
    const type = this.#create(this.#types.EnumDescriptorProtoSchema, { name: this.#in.name() });
    this.#in.block(() => {
      if (this.#in.take("option")) this.#optionStatement(type);
      else if (this.#in.take("reserved")) {
        for (const [start, end] of this.#ranges(ENUM_RANGE, type.reservedName)) {
          type.reservedRange.push(
            this.#create(this.#types.EnumDescriptorProto_EnumReservedRangeSchema, { start, end }),
          );
        }
      } else {
        const name = this.#in.name();
        this.#in.expect("=");
        const number = this.#in.integer(ENUM_RANGE.min, ENUM_RANGE.max);
        const value = this.#create(this.#types.EnumValueDescriptorProtoSchema, { name, number });
        this.options.push(...this.#inlineOptions(value));
        this.#in.expect(";");
        type.value.push(value);
      }
    });
    if (type.value.length === 0) throw this.#in.error(`the enum ${type.name} has no values`);
    return type;
  }

  #service(): ServiceDescriptorProto {
    const service = this.#create(this.#types.ServiceDescriptorProtoSchema, {
      name: this.#in.name(),
    });
    const argument = (): [boolean, string] => {
      this.#in.expect("(");
      const result: [boolean, string] = [this.#in.take("stream"), this.#in.name(true)];
      this.#in.expect(")");
      return result;
    };
    this.#in.block(() => {
      if (this.#in.take("option")) return this.#optionStatement(service);
      this.#in.expect("rpc");
      const method = this.#create(this.#types.MethodDescriptorProtoSchema, {
        name: this.#in.name(),
      });
      [method.clientStreaming, method.inputType] = argument();
      this.#in.expect("returns");
      [method.serverStreaming, method.outputType] = argument();
      service.method.push(method);
      if (this.#in.take(";")) return;
      this.#in.block(() => {
        this.#in.expect("option");
        this.#optionStatement(method);
      });
    });
    return service;
  }

  /** Returns the first and last number of each range, and adds any names to `names`. */
  #ranges({ limit, max, min }: typeof FIELD_RANGE, names: string[]): [number, number][] {
    const ranges: [number, number][] = [];
    do {
      if (this.#in.atString()) names.push(this.#in.string());
      else if (/^[a-z_]/i.test(this.#in.peek() ?? "")) names.push(this.#in.name());
      else {
        const start = this.#in.integer(min, limit);
        if (!this.#in.take("to")) ranges.push([start, start]);
        else ranges.push([start, this.#in.take("max") ? max : this.#in.integer(start, limit)]);
      }
    } while (this.#in.take(","));
    // The options of an extension range serve only the compiler.
    this.#inlineOptions(this.proto);
    this.#in.expect(";");
    return ranges;
  }

  #inlineOptions(holder: OptionHolder): TextOption[] {
    const options: TextOption[] = [];
    if (this.#in.take("[")) this.#in.until("]", () => options.push(this.#option(holder)));
    return options;
  }

  #optionStatement(holder: OptionHolder): void {
    this.options.push(this.#option(holder));
    this.#in.expect(";");
  }

  #option(holder: OptionHolder): TextOption {
    const name: string[] = [];
    while (name.length === 0 || !this.#in.take("=")) {
      if (this.#in.take("(")) {
        name.push(`(${this.#in.name(true)})`);
        this.#in.expect(")");
        continue;
      }
      const token = this.#in.next();
      if (!/^[\w.]+$/.test(token)) {
        const expected = name.length === 0 ? "an option's name" : '"="';
        throw this.#in.error(`expected ${expected}, but got ${shown(token)}`);
      }
      for (const part of token.split(".")) if (part !== "") name.push(part);
    }
    const outer = this.#open.filter((message) => message !== holder);
    const scope = outer.map((message) => message.name).join(".");
    return { holder, name, scope, line: this.#in.line, value: this.#in.constant() };
  }
}

/** The one spelling of a default. A descriptor holds that of a bytes field with C's escapes. */
function defaultOf(typeName: string, value: Constant): string {
  const text = "text" in value ? value.text : printConstant(value);
  if (typeName === "string") return text;
  if (typeName === "bytes") return text.replace(/[^ -~]|["'\\]/gu, octal);
  if (typeName !== "float" && typeName !== "double") return String(integerOfWord(text) ?? text);
  const number = floatOfWord(text);
  return number === undefined ? text : wordOfFloat(number, typeName);
}
