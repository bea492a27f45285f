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
import {
  EDITIONS,
  isSet,
  jsonNameOf,
  LABEL,
  MAX_ENUM_NUMBER,
  MAX_FIELD_NUMBER,
  type ProtobufSchema,
  SCALARS,
  TYPE,
  VISIBILITIES,
} from "./model.ts";
import { printOptions } from "./options.ts";
import type { OptionHolder } from "./parse-text.ts";
import { quoted } from "./tokens.ts";

export interface PrintStyle {
  /** Without them, type names are fully qualified. */
  readonly spellings?: ProtobufSchema["spellings"];
  /** Sorts imports, fields and enum values. Messages keep their order, which records depend on. */
  readonly sorted?: boolean;
  /** Leaves out what generated code does not keep, and sorts what has no order. */
  readonly asGenerated?: boolean;
  /** Prints every map as `map<K, V>`, even if that moves a message. */
  readonly withoutMapEntries?: boolean;
}

type Lines = readonly string[];
type Implied = ReadonlyMap<string, DescriptorProto>;

/** A field, a oneof or an `extend` block. */
interface Statement {
  readonly fields: readonly FieldDescriptorProto[];
  readonly lines: Lines;
}

export function printFile(
  file: FileDescriptorProto,
  registry: Registry,
  style: PrintStyle = {},
): string {
  const byNumber = <Item extends { number: number }>(items: readonly Item[]): readonly Item[] =>
    style.sorted ? items.toSorted((a, b) => a.number - b.number) : items;
  const optionsOf = (holder: OptionHolder): string[] =>
    printOptions(holder, registry, style.asGenerated);
  const options = (holder: OptionHolder): Lines =>
    optionsOf(holder).map((option) => `option ${option};`);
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

  /** `implied` has the types that a field's own text defines: map entries and groups. */
  function printField(field: FieldDescriptorProto, implied: Implied): Lines {
    const own = implied.get(field.typeName);
    const inline = optionsOf(field);
    if (field.jsonName !== "" && field.jsonName !== jsonNameOf(field.name))
      inline.push(`json_name = ${quoted(field.jsonName)}`);
    if (isSet(field, "defaultValue")) {
      const [type, value] = [typeOf(field), field.defaultValue];
      inline.push(
        `default = ${type === "bytes" ? `"${value}"` : type === "string" ? quoted(value) : value}`,
      );
    }
    if (own !== undefined && field.type === TYPE.group) {
      const head = `${labelOf(field)}group ${own.name} = ${field.number}`;
      const list = inline.length === 0 ? "" : ` [${inline.join(", ")}]`;
      return printBody(head + list, own, field.typeName);
    }
    const type = own?.options?.mapEntry
      ? `map<${own.field.map(typeOf).join(", ")}>`
      : labelOf(field) + typeOf(field);
    return statement(`${type} ${field.name} = ${field.number}`, inline);
  }

  function printBody(head: string, message: DescriptorProto, name: string): Lines {
    const { extension, field: fields, nestedType } = message;
    const implied = impliedTypes(nestedType, [...fields, ...extension], name, style);
    const oneofOf = (field: FieldDescriptorProto): number | undefined =>
      isSet(field, "oneofIndex") && !field.proto3Optional ? field.oneofIndex : undefined;
    const members = new Map<number | undefined, FieldDescriptorProto[]>();
    for (const field of fields) {
      if (!members.has(oneofOf(field))) members.set(oneofOf(field), []);
      members.get(oneofOf(field))!.push(field);
    }
    const single = (field: FieldDescriptorProto): Statement => ({
      fields: [field],
      lines: printField(field, implied),
    });
    const plain = byNumber(members.get(undefined) ?? []).map(single);
    const oneofs = message.oneofDecl.flatMap((oneof, index): Statement[] => {
      const own = members.get(index);
      if (own === undefined) return [];
      const lines = (own.some(isGroup) ? own : byNumber(own)).flatMap((each) => single(each).lines);
      return [{ fields: own, lines: block(`oneof ${oneof.name}`, options(oneof), lines) }];
    });
    const extensions = printExtensions(extension, implied);
    return block(
      head,
      reserved(message, 1),
      options(message),
      withoutGroups(plain),
      withoutGroups(oneofs),
      message.extensionRange.map(({ end, start }) => `extensions ${range(start, end - 1)};`),
      [
        ...printTypes(nestedType, name, implied, [...plain, ...oneofs, ...extensions]),
        ...message.enumType.flatMap(printEnum),
      ],
      withoutGroups(extensions),
    );
  }

  /** A statement that defines a group takes that type's position among the messages. */
  function printTypes(
    types: readonly DescriptorProto[],
    scope: string,
    implied: Implied,
    statements: readonly Statement[],
  ): Lines {
    const byFirstGroup = new Map(
      statements.map(({ fields, lines }) => [fields.find(isGroup)?.typeName, lines]),
    );
    return types.flatMap((type) => {
      const name = `${scope}.${type.name}`;
      if (implied.has(name)) return byFirstGroup.get(name) ?? [];
      return printBody(`${visibilityOf(type)}message ${type.name}`, type, name);
    });
  }

  function printEnum(type: EnumDescriptorProto): Lines {
    // The first value is the default, so it stays first.
    const values = [...type.value.slice(0, 1), ...byNumber(type.value.slice(1))];
    const lines = values.flatMap((value) =>
      statement(`${value.name} = ${value.number}`, optionsOf(value)),
    );
    return block(`${visibilityOf(type)}enum ${type.name}`, reserved(type, 0), options(type), lines);
  }

  function printExtensions(all: readonly FieldDescriptorProto[], implied: Implied): Statement[] {
    const plain = all.filter((field) => !isGroup(field));
    const extendees = [...new Set(plain.map(({ extendee }) => extendee))];
    return [
      ...extendees.map((extendee) => plain.filter((field) => field.extendee === extendee)),
      ...all.filter(isGroup).map((field) => [field]),
    ].map((fields) => {
      const lines = fields.flatMap((field) => printField(field, implied));
      return { fields, lines: block(`extend ${fields[0]!.extendee}`, lines) };
    });
  }

  /** A message's ranges end one after their last number, and an enum's at it. */
  function reserved(
    { reservedName, reservedRange }: DescriptorProto | EnumDescriptorProto,
    excess: number,
  ): Lines {
    const max = excess === 0 ? MAX_ENUM_NUMBER : MAX_FIELD_NUMBER;
    const ranges = reservedRange.map(({ end, start }) => range(start, end - excess, max));
    // Editions have bare names, where the older syntaxes have strings.
    const names = reservedName.map((name) =>
      file.syntax === "editions" && /^[A-Za-z_]\w*$/.test(name) ? name : quoted(name),
    );
    const lines = [...ranges, ...names].map((each) => `reserved ${each};`);
    return style.asGenerated ? lines.sort(byText) : lines;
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
  const implied = impliedTypes(file.messageType, file.extension, scope, {});
  const extensions = printExtensions(file.extension, implied);
  const optionImports = style.asGenerated ? [] : file.optionDependency;
  const lines = paragraphs([
    head,
    [
      ...(style.sorted ? imports.sort(byText) : imports),
      ...optionImports.map((name) => `import option ${quoted(name)};`),
    ],
    options(file),
    [
      ...printTypes(file.messageType, scope, implied, extensions),
      ...file.enumType.flatMap(printEnum),
    ],
    withoutGroups(extensions),
    file.service.flatMap(printService),
  ]);
  return `${lines.join("\n")}\n`;
}

/**
 * A record names its message by position. Serializers for generated code count a map's entry type,
 * and readers of text count only what is printed. So an entry type is printed if a message follows it.
 */
function impliedTypes(
  types: readonly DescriptorProto[],
  fields: readonly FieldDescriptorProto[],
  scope: string,
  { withoutMapEntries }: PrintStyle,
): Implied {
  const groups = new Set(fields.filter(isGroup).map(({ typeName }) => typeName));
  const lastMessage = types.findLastIndex((type) => !type.options?.mapEntry);
  const hasMaps = fields.some(({ extendee }) => extendee === "");
  return new Map(
    types
      .map((type) => [`${scope}.${type.name}`, type] as const)
      .filter(([name, type], index) =>
        type.options?.mapEntry
          ? hasMaps && (withoutMapEntries || index > lastMessage)
          : groups.has(name),
      ),
  );
}

function isGroup({ type }: FieldDescriptorProto): boolean {
  return type === TYPE.group;
}

function withoutGroups(statements: readonly Statement[]): Lines {
  return statements.flatMap(({ fields, lines }) => (fields.some(isGroup) ? [] : lines));
}

function visibilityOf({ visibility }: DescriptorProto | EnumDescriptorProto): string {
  const keyword = [...VISIBILITIES].find(([, number]) => number === visibility)?.[0];
  return keyword === undefined ? "" : `${keyword} `;
}

function range(first: number, last: number, max = MAX_FIELD_NUMBER): string {
  if (first === last) return String(first);
  return `${first} to ${last === max ? "max" : last}`;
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
