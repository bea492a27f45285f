/** The packages behind the schema formats. `@ottla/client` leaves their installation to the application. */
import { OttlaError } from "../../core/model/errors.ts";
import type { SchemaType } from "../../core/model/schema-types.ts";
import { type Libraries, library } from "../../schema/library.ts";

interface Needs {
  readonly format: string;
  readonly packages: string;
  readonly libraries: readonly (keyof Libraries)[];
}

const NEEDS: Readonly<Record<SchemaType, Needs>> = {
  AVRO: { format: "Avro", packages: "avsc", libraries: ["avsc"] },
  JSON: {
    format: "JSON Schema",
    packages: "ajv ajv-formats",
    libraries: ["ajv2020", "ajvFormats"],
  },
  PROTOBUF: { format: "Protobuf", packages: "@bufbuild/protobuf", libraries: ["buf"] },
};

/** Throws MISSING_PACKAGE unless records of the format can be written. */
export function checkCanWrite(type: SchemaType): void {
  const { format, libraries, packages } = NEEDS[type];
  try {
    for (const name of libraries) library(name);
  } catch (cause) {
    const message = `${format} needs a package that cannot be loaded. Install it where the program runs (npm install ${packages})`;
    throw new OttlaError("MISSING_PACKAGE", message, { cause });
  }
}

/** Throws MISSING_PACKAGE unless records of the format can be read. Reading JSON does not validate. */
export function checkCanRead(type: SchemaType): void {
  if (type === "AVRO" || type === "PROTOBUF") checkCanWrite(type);
}

export function isMissingPackage(thrown: unknown): thrown is OttlaError {
  return thrown instanceof OttlaError && thrown.code === "MISSING_PACKAGE";
}
