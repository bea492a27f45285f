/**
 * Reads `.proto` text into a descriptor whose type names and options are not yet resolved. The parser
 * of protobufjs loses public imports, line numbers and the spelling of constants, so only its
 * tokenizer is used.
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
  MAX_FIELD_NUMBER,
  SCALARS,
  TYPE,
} from "./model.ts";
import { type Constant, integerOfWord, printConstant, Tokens } from "./tokens.ts";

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
}

export interface ParsedText {
  readonly proto: FileDescriptorProto;
  readonly options: readonly TextOption[];
}

const SCALAR_NUMBERS = new Map([...SCALARS].map(([number, name]) => [name, number]));
const LABELS = new Map(Object.entries(LABEL));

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

  constructor(name: string, text: string) {
    this.proto = this.#create(this.#types.FileDescriptorProtoSchema, { name });
    this.#in = new Tokens(text);
  }

  file(): void {
    const { proto } = this;
    this.#syntax();
    while (this.#in.peek() !== null) {
      const word = this.#in.next();
      if (word === "package") {
        proto.package = this.#in.name(true);
        this.#in.expect(";");
      } else if (word === "import") {
        if (this.#in.take("public")) proto.publicDependency.push(proto.dependency.length);
        else this.#in.take("weak");
        proto.dependency.push(this.#in.string());
        this.#in.expect(";");
      } else if (word === "option") this.#optionStatement(proto);
      else if (word === "message") proto.messageType.push(this.#message());
      else if (word === "enum") proto.enumType.push(this.#enum());
      else if (word === "extend") this.#extend(proto.extension);
      else if (word === "service") proto.service.push(this.#service());
      else if (word !== ";") {
        throw this.#in.error(
          `expected message, enum, import, option or package, but got ${shown(word)}`,
        );
      }
    }
  }

  #syntax(): void {
    const keyword = ["syntax", "edition"].find((word) => this.#in.take(word));
    if (keyword === undefined) return;
    this.#in.expect("=");
    const value = this.#in.string();
    const allowed = keyword === "syntax" ? ["proto2", "proto3"] : [...EDITIONS.keys()];
    if (!allowed.includes(value)) {
      throw this.#in.error(`the ${keyword} must be ${allowed.join(" or ")}, not ${shown(value)}`);
    }
    this.proto.syntax = keyword === "syntax" ? value : "editions";
    if (keyword === "edition") this.proto.edition = EDITIONS.get(value)!;
    this.#in.expect(";");
  }

  #message(): DescriptorProto {
    const message = this.#create(this.#types.DescriptorProtoSchema, { name: this.#in.name() });
    const mapEntries: DescriptorProto[] = [];
    this.#in.block(() => {
      if (this.#in.take("option")) this.#optionStatement(message);
      else if (this.#in.take("message")) message.nestedType.push(this.#message());
      else if (this.#in.take("enum")) message.enumType.push(this.#enum());
      else if (this.#in.take("extend")) this.#extend(message.extension);
      else if (this.#in.take("oneof")) this.#oneof(message);
      else if (this.#in.take("map")) message.field.push(this.#map(mapEntries));
      else if (this.#in.take("reserved")) {
        for (const [start, last] of this.#ranges(1, MAX_FIELD_NUMBER, message.reservedName)) {
          message.reservedRange.push(
            this.#create(this.#types.DescriptorProto_ReservedRangeSchema, { start, end: last + 1 }),
          );
        }
      } else if (this.#in.take("extensions")) {
        for (const [start, last] of this.#ranges(1, MAX_FIELD_NUMBER, [])) {
          message.extensionRange.push(
            this.#create(this.#types.DescriptorProto_ExtensionRangeSchema, {
              start,
              end: last + 1,
            }),
          );
        }
      } else message.field.push(this.#labelledField());
    });
    // Message indexes count only the messages in the text, so the generated ones go last.
    message.nestedType.push(...mapEntries);
    for (const field of message.field.filter(({ proto3Optional }) => proto3Optional)) {
      const oneof = this.#create(this.#types.OneofDescriptorProtoSchema, {
        name: `_${field.name}`,
      });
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
    this.#in.block(() => extensions.push(Object.assign(this.#labelledField(), { extendee })));
  }

  #labelledField(): FieldDescriptorProto {
    const { syntax } = this.proto;
    const word = this.#in.name(true);
    const label = LABELS.get(word);
    if (label === LABEL.required && syntax === "proto3")
      throw this.#in.error("proto3 has no required fields");
    if (label === undefined && syntax !== "proto3" && syntax !== "editions") {
      throw this.#in.error(
        'a proto2 field starts with optional, required or repeated; for proto3, begin with syntax = "proto3";',
      );
    }
    const field = this.#field(
      label === undefined ? word : this.#in.name(true),
      label ?? LABEL.optional,
    );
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

  #field(typeName: string, label: number): FieldDescriptorProto {
    if (typeName === "group")
      throw this.#in.error("groups are not supported; use a nested message");
    const name = this.#in.name();
    this.#in.expect("=");
    const field = this.#typed(name, this.#in.integer(1, MAX_FIELD_NUMBER), typeName, label);
    for (const option of this.#inlineOptions(field)) {
      const { name: parts, value } = option;
      if (parts[0] === "json_name" && "text" in value) field.jsonName = value.text;
      else if (parts[0] !== "default") this.options.push(option);
      else if ("text" in value)
        field.defaultValue = typeName === "bytes" ? escapedBytes(value.text) : value.text;
      else field.defaultValue = String(integerOfWord(printConstant(value)) ?? printConstant(value));
    }
    return field;
  }

  #enum(): EnumDescriptorProto {
    const type = this.#create(this.#types.EnumDescriptorProtoSchema, { name: this.#in.name() });
    const min = -MAX_ENUM_NUMBER - 1;
    this.#in.block(() => {
      if (this.#in.take("option")) this.#optionStatement(type);
      else if (this.#in.take("reserved")) {
        for (const [start, end] of this.#ranges(min, MAX_ENUM_NUMBER, type.reservedName)) {
          type.reservedRange.push(
            this.#create(this.#types.EnumDescriptorProto_EnumReservedRangeSchema, { start, end }),
          );
        }
      } else {
        const name = this.#in.name();
        this.#in.expect("=");
        const number = this.#in.integer(min, MAX_ENUM_NUMBER);
        const value = this.#create(this.#types.EnumValueDescriptorProtoSchema, { name, number });
        this.options.push(...this.#inlineOptions(value));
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
  #ranges(min: number, max: number, names: string[]): [number, number][] {
    const ranges: [number, number][] = [];
    do {
      if (this.#in.atString()) names.push(this.#in.string());
      else if (/^[a-z_]/i.test(this.#in.peek() ?? "")) names.push(this.#in.name());
      else {
        const start = this.#in.integer(min, max);
        if (!this.#in.take("to")) ranges.push([start, start]);
        else ranges.push([start, this.#in.take("max") ? max : this.#in.integer(start, max)]);
      }
    } while (this.#in.take(","));
    // The options of an extension range serve only the compiler.
    this.#inlineOptions(this.proto);
    return ranges;
  }

  /** Reads to the end of the statement. */
  #inlineOptions(holder: OptionHolder): TextOption[] {
    const options: TextOption[] = [];
    if (this.#in.take("[")) this.#in.until("]", () => options.push(this.#option(holder)));
    this.#in.expect(";");
    return options;
  }

  #optionStatement(holder: OptionHolder): void {
    this.options.push(this.#option(holder));
    this.#in.expect(";");
  }

  #option(holder: OptionHolder): TextOption {
    const name: string[] = [];
    if (this.#in.take("(")) {
      name.push(`(${this.#in.name(true).replace(/^\./, "")})`);
      this.#in.expect(")");
    }
    if (name.length === 0 || this.#in.peek() !== "=")
      name.push(...this.#in.name(true).split(".").filter(Boolean));
    this.#in.expect("=");
    return { holder, name, line: this.#in.line, value: this.#in.constant() };
  }
}

/** A descriptor holds the default of a bytes field with C's escapes. */
function escapedBytes(text: string): string {
  return text.replace(
    /[^ -~]|["'\\]/g,
    (byte) => `\\${(byte.charCodeAt(0) & 0xff).toString(8).padStart(3, "0")}`,
  );
}
