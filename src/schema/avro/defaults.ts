/** The check of field defaults, which only a new schema must pass. */

import { errorAt } from "../../core/model/schema-types.ts";
import { Mismatch } from "../format.ts";
import { isJsonObject, propertyOf } from "../json-text.ts";
import { encodeWith } from "./binary.ts";
import { type AvroSchema, type AvroType, simpleName } from "./model.ts";
import { AvroWriters } from "./write.ts";

export function checkDefaults({ defined }: AvroSchema): void {
  const writers = new AvroWriters("default");
  for (const type of defined) {
    for (const field of type.kind === "record" ? type.fields.values() : []) {
      const mismatch =
        field.default === undefined ? undefined : mismatchOf(writers, field.type, field.default);
      if (mismatch === undefined || passesInJava(writers, field.type, field.default)) continue;
      const problem = `the default does not fit the field's type: ${mismatch.toError("INVALID_VALUE").message}`;
      throw errorAt("INVALID_SCHEMA", `${simpleName(type.name)}.${field.name}`, problem);
    }
  }
}

function mismatchOf(writers: AvroWriters, type: AvroType, value: unknown): Mismatch | undefined {
  try {
    encodeWith(writers.of(type), value);
    return undefined;
  } catch (thrown) {
    if (thrown instanceof Mismatch) return thrown;
    throw thrown;
  }
}

/** Java takes any string as the default of an enum, of bytes and of a fixed type. */
function passesInJava(writers: AvroWriters, type: AvroType, value: unknown): boolean {
  switch (type.kind) {
    case "enum":
    case "bytes":
    case "fixed":
      return typeof value === "string";
    case "union":
      return type.branches.some((branch) => passesInJava(writers, branch, value));
    case "array":
      return Array.isArray(value) && value.every((item) => passesInJava(writers, type.items, item));
    case "map":
      return (
        isJsonObject(value) &&
        Object.values(value).every((item) => passesInJava(writers, type.items, item))
      );
    case "record":
      return (
        isJsonObject(value) &&
        [...type.fields.values()].every((field) => {
          const given = propertyOf(value, field.name);
          // The field's own default is checked with its record.
          return given === undefined
            ? field.default !== undefined
            : passesInJava(writers, field.type, given);
        })
      );
    default:
      return mismatchOf(writers, type, value) === undefined;
  }
}
