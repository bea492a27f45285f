/** Reads a schema file. Its encoding and line endings do not change the schema. */
import { extname } from "node:path";
import { readUpTo } from "../../adapters/system/read-up-to.ts";
import { savedText } from "../../adapters/system/saved-text.ts";
import { SCHEMA_LIMITS } from "../../core/model/schema-limits.ts";
import { SCHEMA_FILE_TYPES, type SchemaType } from "../../core/model/schema-types.ts";
import { withoutComments } from "../../schema/avro/comments.ts";
import { UsageError } from "../output.ts";
import { checkFiles, openInput, placeOf } from "../records/produce-input.ts";

export async function readSchemaFile(
  file: string,
  type: SchemaType | undefined,
): Promise<{ readonly schemaType: SchemaType; readonly schema: string }> {
  const name = placeOf(file, undefined);
  const schemaType = type ?? SCHEMA_FILE_TYPES.get(extname(file).toLowerCase());
  if (schemaType === undefined) {
    throw new UsageError(
      `the format of ${name} is not known; give --type, or name the file .avsc, .json or .proto`,
    );
  }
  await checkFiles([file]);
  const schema = await readText(file).catch((thrown: Error) => {
    throw new UsageError(`${name} cannot be read: ${thrown.message}`);
  });
  if (schema.trim() === "") throw new UsageError(`${name} is empty`);
  if (type === undefined && schemaType === "JSON" && isAvro(schema)) {
    throw new UsageError(
      `${name} is an Avro schema, but .json means JSON Schema; give --type AVRO`,
    );
  }
  return { schemaType, schema };
}

async function readText(file: string): Promise<string> {
  const bytes = await readUpTo(await openInput(file), SCHEMA_LIMITS.schemaBytes);
  return savedText(bytes, { name: "it" }).replace(/\r\n?/g, "\n");
}

function isAvro(text: string): boolean {
  try {
    return ["record", "enum", "fixed"].includes(JSON.parse(withoutComments(text)).type);
  } catch {
    return false;
  }
}
