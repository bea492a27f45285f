/** Compares two Protobuf schemas by field number. */
import type { DescField, DescFile, DescMessage } from "@bufbuild/protobuf";
import type { Report } from "../format.ts";
import { isDelimited, LABEL, PRESENCE, type ProtobufSchema, SCALARS } from "./model.ts";

/** The types of one group have the same encoding. */
const GROUPS = [
  ["int32", "int64", "uint32", "uint64", "bool", "enum"],
  ["sint32", "sint64"],
  ["fixed32", "sfixed32"],
  ["fixed64", "sfixed64"],
  ["string", "bytes"],
];
const NEW_FIELD = "add a field with a new number instead";

export function compareProtobuf(
  { file: readerFile }: ProtobufSchema,
  { file: writerFile }: ProtobufSchema,
  report: Report,
): void {
  const compared = new Set<DescMessage>();
  const differs = (what: string, read: string, written: string): string =>
    `${what} is ${read} in ${report.reader}, but ${written} in ${report.writer}`;

  function compareAll(readers: readonly DescMessage[], writers: readonly DescMessage[]): void {
    const byName = new Map(readers.map((message) => [message.name, message]));
    for (const writer of writers) {
      const reader = byName.get(writer.name);
      if (reader === undefined) {
        const message = `${report.writer} has this message, but ${report.reader} does not`;
        report.add(
          localName(writer),
          "MESSAGE_REMOVED",
          message,
          "Keep the message, even if it is unused",
          "Leave the message out, or use the level BACKWARD",
        );
      } else {
        compareMessages(reader, writer);
        compareAll(reader.nestedMessages, writer.nestedMessages);
      }
    }
  }

  function compareMessages(reader: DescMessage, writer: DescMessage): void {
    if (compared.has(writer)) return;
    compared.add(writer);
    const [read, written] = [numbered(reader), numbered(writer)];
    for (const field of reader.fields) {
      const other = written.get(field.number);
      if (other !== undefined) compareFields(field, other);
      if (isRequired(field) && !(other && isRequired(other))) {
        const message = `${report.reader} requires the field, but ${report.writer} does not`;
        report.add(
          pathOf(field),
          "REQUIRED_FIELD_ADDED",
          message,
          "Make the field optional",
          "Keep the field required",
        );
      }
    }
    for (const field of writer.fields) {
      const other = read.get(field.number);
      if (other === undefined && isRequired(field)) {
        const message = `${report.writer} requires the field, but ${report.reader} does not have it`;
        report.add(
          pathOf(field),
          "REQUIRED_FIELD_REMOVED",
          message,
          "Keep the field",
          "Make the field optional",
        );
      }
      if (
        field.oneof &&
        !other?.oneof &&
        reader.oneofs.some(({ name }) => name === field.oneof?.name)
      ) {
        const message = `the field is in the oneof ${field.oneof.name} in ${report.writer}, but not in ${report.reader}`;
        report.add(
          pathOf(field),
          "ONEOF_FIELD_REMOVED",
          message,
          "Keep the field in the oneof",
          "Add the field outside the oneof",
        );
      }
    }
    for (const oneof of reader.oneofs) {
      // Fields that the writer can set together would overwrite each other.
      const sources = oneof.fields.flatMap(({ number }) => written.get(number) ?? []);
      if (new Set(sources.map((field) => field.oneof ?? field)).size <= 1) continue;
      report.add(
        `${localName(reader)}.${oneof.name}`,
        sources.some((field) => field.oneof)
          ? "FIELD_MOVED_TO_EXISTING_ONEOF"
          : "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
        `${report.writer} can set ${sources.map(({ name }) => name).join(", ")} together, but ${report.reader} keeps only one of them`,
        "Leave the fields where they were, and give the oneof fields with new numbers",
        "Keep the fields in the oneof",
      );
    }
  }

  function compareFields(reader: DescField, writer: DescField): void {
    const path = pathOf(reader);
    const [read, written] = [typeOf(reader), typeOf(writer)];
    const keysMatch = isAlike(keyOf(reader), keyOf(writer));
    if (!keysMatch || !isAlike(read, written)) {
      const shown = (field: DescField) =>
        keyOf(field) ? `map<${keyOf(field)}, ${typeOf(field)}>` : typeOf(field);
      const message = differs(`the type of field ${reader.number}`, shown(reader), shown(writer));
      report.add(path, "FIELD_TYPE_CHANGED", message, `Keep the type, and ${NEW_FIELD}`);
    } else if (reader.message && writer.message) {
      compareMessages(reader.message, writer.message);
    } else if (!isAlike(read, "string")) {
      const [readLabel, writtenLabel] = [labelOf(reader), labelOf(writer)];
      // A singular number can be read as a list, but a packed list cannot be read as a number.
      const explicit =
        (readLabel !== "singular" && writtenLabel !== "singular") || writtenLabel === "repeated";
      if (readLabel !== writtenLabel && explicit) {
        report.add(
          path,
          "FIELD_NUMERIC_LABEL_CHANGED",
          differs("the field", readLabel, writtenLabel),
          `Keep the label, and ${NEW_FIELD}`,
        );
      }
    }
  }

  /** Leaves out the schema's own package, whose change is reported once. */
  function typeOf(field: DescField): string {
    if (field.message === undefined) return field.enum ? "enum" : SCALARS.get(field.scalar!)!;
    const own = [readerFile, writerFile].map(packageOf).includes(packageOf(field.message.file));
    const kind = isDelimited(field) ? "group" : "message";
    return `${kind} ${own ? localName(field.message) : field.message.typeName}`;
  }

  if (packageOf(readerFile) !== packageOf(writerFile)) {
    const message = differs(
      "the package",
      `"${packageOf(readerFile)}"`,
      `"${packageOf(writerFile)}"`,
    );
    report.add("package", "PACKAGE_CHANGED", message, "Keep the package, or use another subject");
  }
  compareAll(readerFile.messages, writerFile.messages);
}

function isAlike(a: string | undefined, b: string | undefined): boolean {
  return a === b || GROUPS.some((group) => group.includes(a ?? "") && group.includes(b ?? ""));
}

function keyOf(field: DescField): string | undefined {
  return field.fieldKind === "map" ? SCALARS.get(field.mapKey) : undefined;
}

function labelOf(field: DescField): string {
  if (field.proto.label === LABEL.repeated) return "repeated";
  if (isRequired(field)) return "required";
  const isProto2 = !["proto3", "editions"].includes(field.parent.file.proto.syntax);
  return field.proto.proto3Optional || (isProto2 && !field.oneof) ? "optional" : "singular";
}

function isRequired({ presence }: DescField): boolean {
  return presence === PRESENCE.required;
}

function numbered({ fields }: DescMessage): Map<number, DescField> {
  return new Map(fields.map((field) => [field.number, field]));
}

function packageOf(file: DescFile): string {
  return file.proto.package;
}

function localName({ name, parent }: DescMessage): string {
  return parent === undefined ? name : `${localName(parent)}.${name}`;
}

function pathOf({ name, parent }: DescField): string {
  return `${localName(parent)}.${name}`;
}
