/** The CSV files of `reset-offsets --from-file` and `--export`. */
import { createReadStream } from "node:fs";
import { buffer } from "node:stream/consumers";
import { parse } from "csv-parse/sync";
import type { TopicPartition } from "../../client/index.ts";
import { savedText } from "../../core/base/saved-text.ts";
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
const DELIMITERS = [",", ";", "\t", "|"] as const;

/**
 * A topic name may begin with "-", which makes a spreadsheet evaluate it. A leading apostrophe
 * prevents that, and no topic name contains one, so the reader can remove it.
 */
export function formatOffsetLine({ offset, partition, topic }: Omit<FileOffset, "place">): string {
  return `${topic.replace(/^[-=+@]/, "'$&")},${partition},${offset}\n`;
}

export async function readOffsetsFile(path: string): Promise<readonly FileOffset[]> {
  const most = LIMITS.grpcMessageBytes;
  let bytes: Buffer;
  try {
    bytes = await buffer(createReadStream(path, { end: most }));
  } catch (thrown) {
    throw new UsageError(`--from-file: ${path} cannot be read: ${(thrown as Error).message}`);
  }
  if (bytes.length > most) throw new UsageError(`--from-file: ${path} has more than ${most} bytes`);
  return parseOffsetsFile(path, decode(path, bytes));
}

function decode(path: string, bytes: Buffer): string {
  const text = savedText(bytes);
  if (!text.includes("\0")) return text;
  throw new UsageError(`--from-file: ${path} is not UTF-8 or UTF-16 text; save it as CSV`);
}

/**
 * Reads `topic,partition,offset` rows, as Kafka's `--export` writes them. A header row may put the
 * columns in any order and add others. Throws UsageError that names the file and the line.
 */
export function parseOffsetsFile(name: string, content: string): readonly FileOffset[] {
  // Excel's "sep=;" line is blanked, which keeps the line numbers.
  const text = content.replace(/^\ufeff?(?:"?sep=."?(?=[\r\n]))?/, "").replace(/\r\n?/g, "\n");
  const lines = text.split("\n");
  const all = rowsOf(name, text);
  const wrong = ({ line }: Row, why: string): UsageError => {
    const shown = JSON.stringify(lines[line - 1]?.trim().slice(0, 100));
    return new UsageError(`${name}, line ${line}: ${shown} ${why}`);
  };
  // Lines with a single cell above a header are titles.
  const first = all.find(({ cells }) => cells.filter((cell) => cell !== "").length > 1);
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
      throw wrong(row, `is not ${names.join(",").toUpperCase()}; numbers must be plain digits`);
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

function isHeader(row: Row): boolean {
  const names = namesOf(row);
  return COLUMNS.every((each) => names.includes(each));
}

/** The delimiter of the first line that has one at least twice. */
function delimiterOf(text: string): string {
  for (const line of text.split("\n", 100)) {
    const bare = line.trim().replace(/"[^"]*"/g, "");
    const found = DELIMITERS.find((each) => bare.split(each).length >= COLUMNS.length);
    if (found !== undefined) return found;
  }
  return ",";
}

/** Omits empty rows. Stops soon after the limit, so that a huge file is refused quickly. */
function rowsOf(name: string, text: string): readonly Row[] {
  const rows: Row[] = [];
  try {
    parse(text, {
      delimiter: delimiterOf(text),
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
