/** Schema resolution: turns what was read with the writer's schema into a value of the reader's. */
import { below, Mismatch, mapItems } from "../format.ts";
import type { JsonObject } from "../json-text.ts";
import { AvroBinary } from "./binary.ts";
import { branchFor, promotes } from "./compare.ts";
import { type AvroRecord, type AvroSchema, type AvroType, branchName, typeName } from "./model.ts";
import { AvroValues } from "./values.ts";

export function resolvingDecoder(
  { root: readerRoot }: AvroSchema,
  { root: writerRoot }: AvroSchema,
): (payload: Uint8Array) => unknown {
  const binary = new AvroBinary(writerRoot);
  // The reader's form is never encoded, so any key that is unique in its union will do.
  const keyOf = (branch: AvroType): string => `.${branchName(branch)}`;
  const [values, defaults] = [new AvroValues("value", keyOf), new AvroValues("default", keyOf)];

  function resolve(reader: AvroType, writer: AvroType, wire: unknown): unknown {
    if (writer.kind === "union") {
      const wrapped = wire as JsonObject | null;
      const branch = writer.branches.find((each) =>
        wrapped === null ? each.kind === "null" : wrapped[binary.keyOf(each)] !== undefined,
      )!;
      return resolve(reader, branch, wrapped?.[binary.keyOf(branch)] ?? null);
    }
    const branch = reader.kind === "union" ? branchFor(reader, writer) : undefined;
    if (branch !== undefined)
      return wire === null ? null : { [keyOf(branch)]: resolve(branch, writer, wire) };
    if (reader.kind === "record" && writer.kind === "record")
      return resolveFields(reader, writer, wire as JsonObject);
    if (reader.kind === "array" && writer.kind === "array") {
      return mapItems(wire as unknown[], (item) => resolve(reader.items, writer.items, item));
    }
    if (reader.kind === "map" && writer.kind === "map") {
      const { entries } = wire as { entries: JsonObject[] };
      return {
        entries: entries.map(({ k, v }) => ({ k, v: resolve(reader.items, writer.items, v) })),
      };
    }
    if (reader.kind === "enum" && writer.kind === "enum") {
      const symbol = values.fromWire(writer, wire) as string;
      return values.toWire(
        reader,
        reader.symbols.includes(symbol) ? symbol : (reader.default ?? symbol),
      );
    }
    if (reader.kind === writer.kind) return wire;
    if (!promotes(writer, reader))
      throw new Mismatch(`${typeName(writer)} cannot be read as ${typeName(reader)}`);
    if (reader.kind === "string") return String(wire);
    if (reader.kind === "bytes") return Buffer.from(wire as string);
    return reader.kind === "long" ? BigInt(wire as number) : Number(wire);
  }

  function resolveFields(reader: AvroRecord, writer: AvroRecord, wire: JsonObject): JsonObject {
    const written = [...writer.fields.keys()];
    const resolved: JsonObject = {};
    let index = 0;
    for (const field of reader.fields.values()) {
      const name = [field.name, ...field.aliases].find((each) => writer.fields.has(each));
      try {
        if (name === undefined && field.default === undefined) {
          throw new Mismatch("the record lacks this field, and the reader's schema has no default");
        }
        resolved[`f${index++}`] =
          name === undefined
            ? defaults.toWire(field.type, field.default)
            : resolve(field.type, writer.fields.get(name)!.type, wire[`f${written.indexOf(name)}`]);
      } catch (thrown) {
        throw below(field.name, thrown);
      }
    }
    return resolved;
  }

  return (payload) =>
    values.fromWire(readerRoot, resolve(readerRoot, writerRoot, binary.read(payload)));
}
