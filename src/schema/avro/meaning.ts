/** Forms of an Avro schema for comparisons. They are never stored. */
import { canonicalJson, decimalForm, numberOf } from "../json-text.ts";
import { type AvroField, type AvroType, isNamed, type NamedType, namedTypesOf } from "./model.ts";

/** Equal wherever the named types are defined, and however numbers are spelled. */
export function meaningOf(root: AvroType): string {
  const definitions = [...namedTypesOf(root)].map((type) => text([shapeOf(type), notesOf(type)]));
  return [text(useOf(root)), ...new Set(definitions)].join("\n");
}

/** Java lets a type be defined again if the definitions differ at most in docs and aliases. */
export function isSameDefinition(left: NamedType, right: NamedType): boolean {
  return text(shapeOf(left)) === text(shapeOf(right));
}

/** Java reads a fraction as a double, so a generated class has no more digits than a double has. */
function text(value: unknown): string {
  return canonicalJson(value, (spelling) => {
    const exact = decimalForm(spelling);
    return exact.includes("e-") ? decimalForm(String(Number(spelling))) : exact;
  });
}

function useOf(type: AvroType): unknown {
  if (type.kind === "union") return type.branches.map(useOf);
  if (isNamed(type)) return type.name;
  const items = "items" in type ? useOf(type.items) : undefined;
  return { kind: type.kind, properties: type.properties, items };
}

function shapeOf(type: NamedType): unknown {
  const head = [type.kind, type.name, type.properties];
  if (type.kind !== "record") return [head, type.kind === "enum" ? type.symbols : type.size];
  const fields = [...type.fields.values()].map((field) => ({
    name: field.name,
    type: useOf(field.type),
    default: defaultOf(field),
    order: field.order,
    properties: field.properties,
  }));
  return [head, fields];
}

function defaultOf({ default: given, type }: AvroField): unknown {
  const number = numberOf(given);
  const first = type.kind === "union" ? type.branches.find(({ kind }) => kind !== "null") : type;
  if (number === undefined || (first?.kind !== "float" && first?.kind !== "double")) return given;
  return { [first.kind]: String(first.kind === "float" ? Math.fround(number) : number) };
}

function notesOf(type: NamedType): unknown {
  const parts = type.kind === "record" ? [type, ...type.fields.values()] : [type];
  return [
    parts.map(({ aliases, doc }) => [aliases.toSorted(), doc]),
    type.kind === "record" ? type.isError : type.kind === "enum" && type.default,
  ];
}
