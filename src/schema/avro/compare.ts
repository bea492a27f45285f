/** The schema resolution rules of the Avro specification. */
import type { Report } from "../format.ts";
import { listed } from "../json-text.ts";
import {
  type AvroEnum,
  type AvroRecord,
  type AvroSchema,
  type AvroType,
  type AvroUnion,
  decimalOf,
  isNamed,
  type NamedType,
  simpleName,
  typeName,
} from "./model.ts";

/** The other types that can read each type. */
const PROMOTIONS: Partial<Record<AvroType["kind"], readonly string[]>> = {
  int: ["long", "float", "double"],
  long: ["float", "double"],
  float: ["double"],
  string: ["bytes"],
  bytes: ["string"],
};

export function compareAvro(
  readerSchema: AvroSchema,
  writerSchema: AvroSchema,
  report: Report,
): void {
  const compared = new Map<AvroRecord, Set<AvroRecord>>();

  function compare(reader: AvroType, writer: AvroType, path: string): void {
    if (writer.kind === "union") {
      for (const branch of writer.branches) compare(reader, branch, path);
    } else if (reader.kind === "union") {
      const branch = branchFor(reader, writer);
      if (branch !== undefined) compare(branch, writer, path);
      else {
        report.add(
          path,
          "MISSING_UNION_BRANCH",
          `${report.writer} can write ${typeName(writer)}, which the union ${typeName(reader)} in ${report.reader} cannot read`,
          `Add ${typeName(writer)} to the union`,
          `Remove ${typeName(writer)} here, and put such values in a new field`,
        );
      }
    } else if (reader.kind === writer.kind) {
      compareSameKind(reader, writer, path);
    } else if (!promotes(writer, reader)) {
      report.add(
        path,
        "TYPE_MISMATCH",
        `${report.writer} can write ${typeName(writer)}, which ${report.reader} cannot read as ${typeName(reader)}`,
        `Keep ${typeName(writer)}, use a union of both types, or add a new field with a default instead`,
        `Keep ${typeName(reader)}, and put other values in a new field`,
      );
    }
  }

  function compareSameKind(reader: AvroType, writer: AvroType, path: string): void {
    if (isNamed(reader) && isNamed(writer) && !namesMatch(reader, writer)) {
      report.add(
        path,
        "NAME_MISMATCH",
        `the ${reader.kind} is named ${reader.name} in ${report.reader}, but ${writer.name} in ${report.writer}`,
        `Keep the name, or add "aliases": ["${writer.name}"]`,
        `Keep the name ${reader.name}`,
      );
    }
    if ("items" in reader && "items" in writer) compare(reader.items, writer.items, `${path}[]`);
    if (reader.kind === "record" && writer.kind === "record") compareFields(reader, writer, path);
    if (reader.kind === "enum" && writer.kind === "enum") compareSymbols(reader, writer, path);
    if (reader.kind === "fixed" && writer.kind === "fixed" && reader.size !== writer.size) {
      report.add(
        path,
        "FIXED_SIZE_MISMATCH",
        `the size is ${reader.size} in ${report.reader}, but ${writer.size} in ${report.writer}`,
        "Keep the size, and add a new field for the other size",
      );
    }
    const [read, written] = [decimalOf(reader), decimalOf(writer)];
    if (read !== undefined && written !== undefined && read.scale !== written.scale) {
      report.add(
        path,
        "DECIMAL_SCALE_MISMATCH",
        `the scale is ${read.scale} in ${report.reader}, but ${written.scale} in ${report.writer}, so values would be read with the point in the wrong place`,
        "Keep the scale, and add a new field for the other scale",
      );
    }
  }

  function compareFields(reader: AvroRecord, writer: AvroRecord, path: string): void {
    const writers = compared.get(reader) ?? new Set();
    if (writers.has(writer)) return;
    compared.set(reader, writers.add(writer));
    for (const field of reader.fields.values()) {
      const at = `${path}.${field.name}`;
      const name = [field.name, ...field.aliases].find((each) => writer.fields.has(each));
      if (name !== undefined) compare(field.type, writer.fields.get(name)!.type, at);
      else if (field.default === undefined) {
        report.add(
          at,
          "READER_FIELD_MISSING_DEFAULT_VALUE",
          `the field has no default in ${report.reader}, and ${report.writer} does not write it`,
          'Give the field a "default", or list its old name in "aliases" if it was renamed',
          'Keep the field, or first register a version that gives it a "default"',
        );
      }
    }
  }

  function compareSymbols(reader: AvroEnum, writer: AvroEnum, path: string): void {
    const known = new Set(reader.symbols);
    const missing = writer.symbols.filter((symbol) => !known.has(symbol));
    if (missing.length === 0 || reader.default !== undefined) return;
    report.add(
      path,
      "MISSING_ENUM_SYMBOLS",
      `${report.writer} can write ${listed(missing)}, which the enum in ${report.reader} lacks`,
      'Keep the symbols, or give the enum a "default"',
      'Remove the symbols, or first register a version that gives the enum a "default"',
    );
  }

  const { root } = readerSchema;
  compare(root, writerSchema.root, isNamed(root) ? simpleName(root.name) : "value");
}

export function promotes(writer: AvroType, reader: AvroType): boolean {
  return PROMOTIONS[writer.kind]?.includes(reader.kind) ?? false;
}

function namesMatch(reader: NamedType, writer: NamedType): boolean {
  return (
    simpleName(reader.name) === simpleName(writer.name) || reader.aliases.includes(writer.name)
  );
}

/** The branch that a reader picks: the same type if it has it, or else a promotion. */
export function branchFor({ branches }: AvroUnion, writer: AvroType): AvroType | undefined {
  const alike = branches.filter(({ kind }) => kind === writer.kind);
  if (!isNamed(writer)) {
    return alike[0] ?? branches.find((branch) => promotes(writer, branch));
  }
  const named = alike.filter(isNamed);
  return (
    named.find(({ name }) => name === writer.name) ?? named.find((each) => namesMatch(each, writer))
  );
}
