/** Shows a queue's dead letters. */
import type { Command } from "commander";
import { shownJob } from "../../api/services/inspect/dead-job.ts";
import type { DeadJob, DeadLetterPage } from "../../client/index.ts";
import type { changeResult } from "../../client/queue/admin/results.ts";
import { isUnfinished } from "../../core/model/outcome.ts";
import { EXIT } from "../../main/exit-codes.ts";
import { formatTable, note, printable, report, writeJson, writeLine } from "../output.ts";
import { registryOf } from "../schema/connection.ts";

/** A dead letter, or a kept record of a streams application. */
type Letter = Pick<
  DeadJob,
  "topic" | "partition" | "offset" | "timestamp" | "key" | "value" | "headers"
>;

const SHOWN_BYTES = 60;

/** Keys and values with a schema id become JSON text. Without any, no registry is needed. */
export async function decodedLetters<Each extends Letter>(
  letters: readonly Each[],
  command: Command,
): Promise<readonly Each[]> {
  const { hasSchemaId } = await import("../../client/schema/deserializers.ts");
  const { RecordDecoder } = await import("../schema/record-codec.ts");
  const encoded = letters.filter((each) => hasSchemaId(each, "key") || hasSchemaId(each, "value"));
  if (encoded.length === 0) return letters;
  const decoder = new RecordDecoder(await registryOf(command), {
    notes: false,
    bytesLengthPrefix: false,
  });
  const records = await decoder.decode(encoded);
  return letters.map((letter) => {
    const decoded = records[encoded.indexOf(letter)]?.decoded;
    const bytesOf = (field: "key" | "value"): Uint8Array | null => {
      const { error, json } = decoded?.[field] ?? {};
      if (error !== undefined && hasSchemaId(letter, field))
        note(
          `warning: the ${field} of letter ${letter.partition}:${letter.offset} is not decoded: ${printable(error)}`,
        );
      return json === undefined ? letter[field] : Buffer.from(json);
    };
    return { ...letter, key: bytesOf("key"), value: bytesOf("value") };
  });
}

/** The letters' errors are worth seeing even if the registry is down or not known. */
export function readableLetters<Each extends Letter>(
  letters: readonly Each[],
  command: Command,
): Promise<readonly Each[]> {
  return decodedLetters(letters, command).catch((error: Error) => {
    note(`warning: the letters are not decoded: ${error.message}`);
    return letters;
  });
}

export function keyAndValueCells(letter: Pick<Letter, "key" | "value" | "headers">): string[] {
  const cell = (text: string | null, encoding: string, length = 0): string => {
    if (text === null) return "-";
    if (encoding === "base64") return `(binary, ${length} bytes)`;
    return printable(text) + (length > SHOWN_BYTES ? `... (${length} bytes)` : "");
  };
  const { key, keyEncoding, value, valueEncoding } = shownJob(letter, SHOWN_BYTES);
  return [
    cell(key, keyEncoding, letter.key?.length),
    cell(value, valueEncoding, letter.value?.length),
  ];
}

export async function printLetters({ cursor, letters }: DeadLetterPage): Promise<void> {
  const rows = letters.map((each) => {
    return [
      `${each.partition}:${each.offset}`,
      printable(each.topic),
      each.deliveryCount,
      ...keyAndValueCells(each),
      printable(each.reason),
    ];
  });
  await writeLine(formatTable(["LETTER", "TOPIC", "DELIVERIES", "KEY", "VALUE", "ERROR"], rows));
  if (cursor !== null) note(`For older letters, add --cursor ${cursor}`);
}

/** Prints the result of a redrive or a discard. JSON output has the same exit code as text. */
export async function reportChange(
  result: ReturnType<typeof changeResult>,
  json: object | false,
): Promise<void> {
  for (const warning of json === false ? result.warnings : []) note(`warning: ${warning}`);
  if (json === false) return await report(result);
  if (isUnfinished(result.outcome)) process.exitCode = EXIT.REFUSED;
  await writeJson(json);
}
