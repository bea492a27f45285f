/** Prints a descriptor as `.proto` text, in the layout that Confluent's registry returns. */
import type { Registry } from "@bufbuild/protobuf";
import type {
  DescriptorProto,
  EnumDescriptorProto,
  FieldDescriptorProto,
  FileDescriptorProto,
  ServiceDescriptorProto,
} from "@bufbuild/protobuf/wkt";
import { byText } from "../json-text.ts";
import { SchemaError } from "../types.ts";
import {
  EDITIONS,
  isSet,
  jsonNameOf,
  LABEL,
  MAX_FIELD_NUMBER,
  type ProtobufSchema,
  SCALARS,
  TYPE,
} from "./model.ts";
import { printOptions } from "./options.ts";
import type { OptionHolder } from "./parse-text.ts";
import { quoted } from "./tokens.ts";

export interface PrintStyle {
  /** Without them, type names are fully qualified. */
  readonly spellings?: ProtobufSchema["spellings"];
  /** Sorts imports, fields and enum values. Messages keep their order, which records depend on. */
  readonly sorted?: boolean;
}

type Lines = readonly string[];

export function printFile(
  file: FileDescriptorProto,
  registry: Registry,
  style: PrintStyle = {},
): string {
  const byNumber = <Item extends { number: number }>(items: readonly Item[]): readonly Item[] =>
    style.sorted ? items.toSorted((a, b) => a.number - b.number) : items;
  const options = (holder: OptionHolder): Lines =>
    printOptions(holder, registry).map((option) => `option ${option};`);
  const typeOf = (field: FieldDescriptorProto): string =>
    SCALARS.get(field.typeName === "" ? field.type : 0) ??
    style.spellings?.get(field)?.[0] ??
    field.typeName;

  function labelOf(field: FieldDescriptorProto): string {
    if (field.label === LABEL.repeated) return "repeated ";
    if (field.label === LABEL.required) return "required ";
    if (field.proto3Optional) return "optional ";
    return ["proto3", "editions"].includes(file.syntax) || isSet(field, "oneofIndex")
      ? ""
      : "optional ";
  }

  function printField(
    field: FieldDescriptorProto,
    mapEntries?: ReadonlyMap<string, DescriptorProto>,
  ): Lines {
    if (field.type === TYPE.group) {
      throw new SchemaError(
        "INVALID_SCHEMA",
        `${field.name}: groups are not supported; use a nested message`,
      );
    }
    const entry = mapEntries?.get(field.typeName);
    const type = entry
      ? `map<${entry.field.map(typeOf).join(", ")}>`
      : labelOf(field) + typeOf(field);
    const inline = printOptions(field, registry);
    if (field.jsonName !== "" && field.jsonName !== jsonNameOf(field.name))
      inline.push(`json_name = ${quoted(field.jsonName)}`);
    if (isSet(field, "defaultValue")) {
      const value = field.defaultValue;
      inline.push(
        `default = ${type.endsWith("bytes") ? `"${value}"` : typeOf(field) === "string" ? quoted(value) : value}`,
      );
    }
    return statement(`${type} ${field.name} = ${field.number}`, inline);
  }

  function printMessage(message: DescriptorProto, scope: string): Lines {
    const name = `${scope}.${message.name}`;
    const entries = new Map(
      message.nestedType
        .filter((each) => each.options?.mapEntry)
        .map((each) => [`${name}.${each.name}`, each]),
    );
    const fieldsOf = (oneof: number | undefined): Lines =>
      byNumber(message.field)
        .filter(
          (field) =>
            (isSet(field, "oneofIndex") && !field.proto3Optional ? field.oneofIndex : undefined) ===
            oneof,
        )
        .flatMap((field) => printField(field, entries));
    const oneofs = message.oneofDecl.flatMap((oneof, index) => {
      const fields = fieldsOf(index);
      return fields.length === 0 ? [] : block(`oneof ${oneof.name}`, options(oneof), fields);
    });
    return block(
      `message ${message.name}`,
      reserved(message, 1),
      options(message),
      fieldsOf(undefined),
      oneofs,
      message.extensionRange.map(({ end, start }) => `extensions ${range(start, end - 1)};`),
      [
        ...message.nestedType
          .filter((each) => !each.options?.mapEntry)
          .flatMap((each) => printMessage(each, name)),
        ...message.enumType.flatMap(printEnum),
      ],
      printExtensions(message.extension),
    );
  }

  function printEnum(type: EnumDescriptorProto): Lines {
    // The first value is the default, so it stays first.
    const values = [...type.value.slice(0, 1), ...byNumber(type.value.slice(1))];
    const lines = values.flatMap((value) =>
      statement(`${value.name} = ${value.number}`, printOptions(value, registry)),
    );
    return block(`enum ${type.name}`, reserved(type, 0), options(type), lines);
  }

  function printExtensions(fields: readonly FieldDescriptorProto[]): Lines {
    return [...new Set(fields.map(({ extendee }) => extendee))].flatMap((extendee) =>
      block(
        `extend ${extendee}`,
        fields.filter((field) => field.extendee === extendee).flatMap((field) => printField(field)),
      ),
    );
  }

  function printService(service: ServiceDescriptorProto): Lines {
    const methods = service.method.flatMap((method) => {
      const [input, output] = style.spellings?.get(method) ?? [method.inputType, method.outputType];
      const stream = (is: boolean): string => (is ? "stream " : "");
      const head = `rpc ${method.name} (${stream(method.clientStreaming)}${input}) returns (${stream(method.serverStreaming)}${output})`;
      return options(method).length === 0 ? [`${head};`] : block(head, options(method));
    });
    return block(`service ${service.name}`, options(service), methods);
  }

  const edition = [...EDITIONS].find(([, number]) => number === file.edition)?.[0];
  const head = [
    file.syntax === "editions"
      ? `edition = "${edition}";`
      : `syntax = ${quoted(file.syntax || "proto2")};`,
  ];
  if (file.package !== "") head.push(`package ${file.package};`);
  const imports = file.dependency.map(
    (name, index) =>
      `import ${file.publicDependency.includes(index) ? "public " : ""}${quoted(name)};`,
  );
  const scope = file.package === "" ? "" : `.${file.package}`;
  const lines = paragraphs([
    head,
    style.sorted ? imports.sort(byText) : imports,
    options(file),
    [
      ...file.messageType.flatMap((each) => printMessage(each, scope)),
      ...file.enumType.flatMap(printEnum),
    ],
    printExtensions(file.extension),
    file.service.flatMap(printService),
  ]);
  return `${lines.join("\n")}\n`;
}

/** A message's ranges end one after their last number, and an enum's at it. */
function reserved(
  { reservedName, reservedRange }: DescriptorProto | EnumDescriptorProto,
  excess: number,
): Lines {
  const ranges = reservedRange.map(({ end, start }) => range(start, end - excess));
  return [...ranges, ...reservedName.map(quoted)].map((each) => `reserved ${each};`);
}

function range(first: number, last: number): string {
  if (first === last) return String(first);
  return `${first} to ${last === MAX_FIELD_NUMBER ? "max" : last}`;
}

function statement(head: string, options: Lines): Lines {
  if (options.length <= 1) return [`${head}${options.map((option) => ` [${option}]`).join("")};`];
  return [
    `${head} [`,
    ...options.map((option, index) => `  ${option}${index < options.length - 1 ? "," : ""}`),
    "];",
  ];
}

function block(head: string, ...parts: Lines[]): Lines {
  return [`${head} {`, ...paragraphs(parts).map((line) => line && `  ${line}`), "}"];
}

function paragraphs(parts: readonly Lines[]): Lines {
  return parts.flatMap((lines) => (lines.length === 0 ? [] : ["", ...lines])).slice(1);
}
