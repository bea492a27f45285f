/** Reads a schema file. Its encoding and line endings do not change the schema. */
import { extname } from "node:path";
import { SCHEMA_LIMITS } from "../../core/model/schema-limits.ts";
import { SCHEMA_FILE_TYPES, type SchemaType } from "../../core/model/schema-types.ts";
import { withoutComments } from "../../schema/avro/comments.ts";
import { UsageError } from "../output.ts";
import { checkFiles, openInput, placeOf } from "../records/produce-input.ts";
import { asUtf8, EncodingError } from "../records/text-encoding.ts";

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
    const reason = thrown instanceof EncodingError ? thrown.withoutRaw : thrown.message;
    throw new UsageError(`${name} cannot be read: ${reason}`);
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
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of asUtf8(await openInput(file))) {
    chunks.push(Buffer.from(chunk));
    bytes += chunk.length;
    if (bytes > SCHEMA_LIMITS.schemaBytes) {
      throw new Error(`it is longer than ${SCHEMA_LIMITS.schemaBytes} bytes`);
    }
  }
  try {
    // The decoder drops a byte order mark.
    const text = new TextDecoder("utf-8", { fatal: true }).decode(Buffer.concat(chunks));
    return text.replace(/\r\n?/g, "\n");
  } catch {
    throw new Error("it is not valid UTF-8; save it as UTF-8");
  }
}

function isAvro(text: string): boolean {
  try {
    return ["record", "enum", "fixed"].includes(JSON.parse(withoutComments(text)).type);
  } catch {
    return false;
  }
}
