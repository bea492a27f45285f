/** A Protobuf schema is a `FileDescriptorProto`, whichever form it arrived in. */
import type { DescFile, FileRegistry } from "@bufbuild/protobuf";

export interface ProtobufSchema {
  readonly file: DescFile;
  /** The file and all that it imports. */
  readonly registry: FileRegistry;
  /** Type names as the text spells them, by the field or method that uses them. */
  readonly spellings: ReadonlyMap<object, readonly string[]>;
}

/** The scalar types by their number in `FieldDescriptorProto.Type`. */
export const SCALARS = new Map([
  [1, "double"],
  [2, "float"],
  [3, "int64"],
  [4, "uint64"],
  [5, "int32"],
  [6, "fixed64"],
  [7, "fixed32"],
  [8, "bool"],
  [9, "string"],
  [12, "bytes"],
  [13, "uint32"],
  [15, "sfixed32"],
  [16, "sfixed64"],
  [17, "sint32"],
  [18, "sint64"],
]);
export const TYPE = { group: 10, message: 11, enum: 14 } as const;
export const LABEL = { optional: 1, required: 2, repeated: 3 } as const;
export const EDITIONS = new Map([
  ["2023", 1000],
  ["2024", 1001],
]);
export const MAX_FIELD_NUMBER = 2 ** 29 - 1;
export const MAX_ENUM_NUMBER = 2 ** 31 - 1;
export const MAIN_FILE = "default";

export function jsonNameOf(name: string): string {
  return name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase());
}

export function isSet(descriptor: object, field: string): boolean {
  // An unset proto2 field is inherited from the message's prototype.
  return Object.hasOwn(descriptor, field);
}
