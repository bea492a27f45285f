/** The CSV files of `reset-offsets --from-file` and `--export`. */
import { createReadStream } from "node:fs";
import { parse } from "csv-parse/sync";
import { readUpTo } from "../../adapters/system/read-up-to.ts";
import { savedText } from "../../adapters/system/saved-text.ts";
import type { TopicPartition } from "../../client/index.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { UsageError } from "../output.ts";

export interface FileOffset extends TopicPartition {
  readonly offset: number;
  /** The position in the file, for error messages. */
  readonly place: string;
}

interface Row {
  readonly cells: readonly string[];
  readonly line: number;
}

const COLUMNS = ["topic", "partition", "offset"] as const;
/** No topic name or number has these, so the first one in a file is its delimiter. */
const DELIMITER = /[,;\t|]/;

/**
 * A topic name may begin with "-", which makes a spreadsheet evaluate it. A leading apostrophe
 * prevents that, and no topic name contains one, so the reader can remove it.
 */
export function formatOffsetLine({ offset, partition, topic }: Omit<FileOffset, "place">): string {
  return `${topic.replace(/^[-=+@]/, "'$&")},${partition},${offset}\n`;
}

export async function readOffsetsFile(path: string): Promise<readonly FileOffset[]> {
  const text = await readUpTo(createReadStream(path), LIMITS.grpcMessageBytes)
    .then((bytes) => savedText(bytes, { name: "it", otherwise: "as CSV if it is a workbook" }))
    .catch((thrown: Error) => {
      throw new UsageError(`--from-file: ${path} cannot be read: ${thrown.message}`);
    });
  return parseOffsetsFile(path, text);
}

/**
 * Reads `topic,partition,offset` rows, as Kafka's `--export` writes them. A header row may put the
 * columns in any order and add others. Throws UsageError that names the file and the line.
 */
export function parseOffsetsFile(name: string, content: string): readonly FileOffset[] {
  const text = content.replace(/\r\n?/g, "\n");
  const lines = text.split("\n");
  const all = rowsOf(name, text);
  const wrong = ({ line }: Row, why: string): UsageError => {
    const shown = JSON.stringify(lines[line - 1]?.trim().slice(0, 100));
    return new UsageError(`${name}, line ${line}: ${shown} ${why}`);
  };
  // Titles are skipped only above a header.
  const first = all.find((row) => !isTitle(row));
  const header = first !== undefined && isHeader(first) ? first : undefined;
  const names = header === undefined ? COLUMNS : namesOf(header);
  if (header !== undefined) {
    const repeated = COLUMNS.find((each) => names.indexOf(each) !== names.lastIndexOf(each));
    if (repeated !== undefined) throw wrong(header, `has two columns named ${repeated}`);
    if (names.some((each) => /^group.?(?:id)?$/.test(each))) {
      throw wrong(
        header,
        "has a group column; a file holds the offsets of one group, so remove it",
      );
    }
  }
  const lineOf = new Map<string, number>();
  const offsets: FileOffset[] = [];
  for (const row of all.filter(({ line }) => line > (header?.line ?? 0))) {
    const { cells, line } = row;
    const [quoted = "", number = "", position = ""] = COLUMNS.map(
      (each) => cells[names.indexOf(each)],
    );
    const topic = quoted.replace(/^'/, "");
    // An unquoted "1,000" adds a cell, and must not be read as offset 1.
    const fits =
      cells.length >= names.length && cells.every((cell, at) => !cell || at < names.length);
    if (!fits || topic === "" || !/^\d+$/.test(number) || !/^-?\d+$/.test(position)) {
      const advice = isTitle(row) ? "remove this line" : "numbers must be plain digits";
      throw wrong(row, `is not ${names.join(",").toUpperCase()}; ${advice}`);
    }
    const [partition, offset] = [Number(number), Number(position)];
    if (partition > 0x7fff_ffff) throw wrong(row, "has a partition above 2147483647");
    if (!Number.isSafeInteger(offset) || offset < 0) {
      throw wrong(row, `has an offset outside 0 to ${Number.MAX_SAFE_INTEGER}`);
    }
    const key = `${topic}-${partition}`;
    const earlier = lineOf.get(key);
    if (earlier !== undefined) throw wrong(row, `repeats the partition of line ${earlier}`);
    lineOf.set(key, line);
    offsets.push({ topic, partition, offset, place: `${name}, line ${line}` });
    if (offsets.length > LIMITS.offsetsPerRequestCount) {
      throw wrong(row, `exceeds the limit of ${LIMITS.offsetsPerRequestCount} offsets per file`);
    }
  }
  if (offsets.length === 0) throw new UsageError(`${name} has no TOPIC,PARTITION,OFFSET line`);
  return offsets;
}

function namesOf({ cells }: Row): readonly string[] {
  return cells
    .slice(0, cells.findLastIndex((cell) => cell !== "") + 1)
    .map((cell) => cell.toLowerCase());
}

function isTitle({ cells }: Row): boolean {
  return cells.filter((cell) => cell !== "").length <= 1;
}

function isHeader(row: Row): boolean {
  const names = namesOf(row);
  return COLUMNS.every((each) => names.includes(each));
}

/** Omits empty rows. Stops soon after the limit, so that a huge file is refused quickly. */
function rowsOf(name: string, text: string): readonly Row[] {
  const rows: Row[] = [];
  try {
    parse(text, {
      // A list of delimiters would also split `orders;0;1,000`, and could read it as offset 1.
      delimiter: DELIMITER.exec(text)?.[0] ?? ",",
      relax_column_count: true,
      relax_quotes: true,
      skip_empty_lines: true,
      skip_records_with_empty_values: true,
      to: 2 * LIMITS.offsetsPerRequestCount,
      on_record: (record, { lines }) => {
        const cells = record.map((cell) =>
          cell
            .trim()
            .replace(/^"(.*)"$/, "$1")
            .trim(),
        );
        rows.push({ cells, line: lines });
        return record;
      },
    });
  } catch (thrown) {
    throw new UsageError(`${name} is not valid CSV: ${(thrown as Error).message}`);
  }
  return rows;
}
