/** Loads each format's library on first use. */
import * as libraries from "./libraries.cts";

/** The cursor with which avsc reads and writes primitive values. avsc declares no type for it. */
export interface Tap {
  buf: Buffer;
  pos: number;
  /** Whether the position is still within the buffer. */
  isValid(): boolean;
  readBoolean(): boolean;
  readLong(): number;
  readFloat(): number;
  readDouble(): number;
  readFixed(length: number): Buffer;
  readBytes(): Buffer;
  readString(): string;
  /** Reads a long as eight bytes, little-endian. */
  unpackLongBytes(): Buffer;
  writeBoolean(value: boolean): void;
  writeLong(value: number): void;
  writeFloat(value: number): void;
  writeDouble(value: number): void;
  writeFixed(bytes: Buffer): void;
  writeBytes(bytes: Buffer): void;
  writeString(text: string): void;
  writeBinary(latin1: string, length: number): void;
  packLongBytes(bytes: Buffer): void;
}

export interface Libraries {
  avsc: { Tap: new (buffer: Buffer, position: number) => Tap };
  ajvDraft4: typeof import("ajv");
  ajvDraft6: object;
  ajvDraft7: typeof import("ajv");
  ajv2019: typeof import("ajv");
  ajv2020: typeof import("ajv");
  ajvFormats: typeof import("ajv-formats");
  buf: typeof import("@bufbuild/protobuf");
  bufWire: typeof import("@bufbuild/protobuf/wire");
  bufWellKnown: typeof import("@bufbuild/protobuf/wkt");
}

const { load } = libraries as unknown as { load: typeof library };
const loaded: Partial<Libraries> = {};

export function library<Name extends keyof Libraries>(name: Name): Libraries[Name] {
  loaded[name] ??= load(name);
  return loaded[name] as Libraries[Name];
}
