/** The input of `ottla produce`: opens files, splits them and turns the pieces into records. */
import { closeSync, constants, createReadStream, fstatSync, open, read } from "node:fs";
import { access, stat } from "node:fs/promises";
import { Socket } from "node:net";
import { promisify } from "node:util";
import { readUpTo } from "../../adapters/system/read-up-to.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { printable, UsageError } from "../output.ts";
import { linesOf, recordOf, separatorBytes, textLinesOf } from "./line-reader.ts";
import { JsonRecordError, recordFromJson } from "./record-json.ts";

export const STANDARD_INPUT = "-";
/** Each read of a file is a round trip to the thread pool. */
const FILE_CHUNK_BYTES = 256 * 1024;
const STANDARD_INPUT_FD = 0;
/** A chunk is decoded as a whole, so an error names its first line, and the fault may be in a later one. */
const REST = "the text from there on";

type Bytes = Uint8Array | string | null;

export interface InputRecord {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly headers: readonly { readonly key: string; readonly value: Bytes }[] | undefined;
  readonly timestamp?: number | undefined;
  readonly partition: number | undefined;
}

export interface InputOptions {
  readonly input: "lines" | "json" | "whole";
  readonly key?: string;
  readonly keySeparator?: string;
  readonly header?: InputRecord["headers"];
  readonly nullValue?: string;
  readonly keepBlankLines?: boolean;
  readonly raw?: boolean;
  readonly partition?: number;
  readonly keepPartitions?: boolean;
}

export type Parsed =
  | {
      readonly type: "record";
      readonly record: InputRecord;
      readonly sourceTopic?: string | undefined;
      /** The partition that the line names, whether or not the record keeps it. */
      readonly sourcePartition?: number | undefined;
    }
  | { readonly type: "invalid"; readonly reason: string }
  /** `couldBeRecord`: `--keep-blank-lines` would have written the line. */
  | { readonly type: "blank"; readonly couldBeRecord: boolean };

export interface RecordReader {
  /** Splits one file into lines, or yields it whole. */
  readonly split: (input: AsyncIterable<Uint8Array>) => AsyncIterable<readonly Uint8Array[]>;
  readonly parse: (piece: Uint8Array) => Parsed;
}

/** Throws UsageError for an option that the input format would ignore. */
export function recordReader(options: InputOptions): RecordReader {
  const { input } = options;
  const refuse = (flag: string, value: unknown): void => {
    if (value !== undefined) throw new UsageError(`${flag} cannot be used with --input ${input}`);
  };
  if (input !== "lines") {
    refuse("--key-separator", options.keySeparator);
    refuse("--keep-blank-lines", options.keepBlankLines);
  }
  if (input === "json") {
    refuse("--key", options.key);
    refuse("--null-value", options.nullValue);
    refuse("--raw", options.raw);
    return {
      split: (bytes) => textLinesOf(bytes, { name: REST, keepsInvalidUtf8: true }),
      parse: (line) => parseJson(line, options),
    };
  }
  if (options.keepPartitions !== undefined) {
    throw new UsageError(
      `--${options.keepPartitions ? "" : "no-"}keep-partitions requires --input json`,
    );
  }
  const parse = lineParser(options);
  if (input === "whole") return { split: wholeOf, parse };
  if (options.raw === true) return { split: linesOf, parse };
  const source = {
    name: REST,
    otherwise: "use --raw to write its bytes unchanged",
    allowsNul: separatorBytes(options.keySeparator ?? "").includes(0),
  };
  return { split: (bytes) => textLinesOf(bytes, source), parse };
}

function lineParser(options: InputOptions): RecordReader["parse"] {
  const { header: headers, key = null, keySeparator, nullValue, partition } = options;
  const format = {
    keySeparator: keySeparator === undefined ? undefined : separatorBytes(keySeparator),
    nullValue: nullValue === undefined ? undefined : Buffer.from(nullValue),
  };
  const keepsBlank =
    options.raw === true || options.keepBlankLines === true || options.input === "whole";
  return (line) => {
    const record = recordOf(line, format);
    if (record === undefined) {
      if (!keepsBlank && isBlank(line)) return { type: "blank", couldBeRecord: false };
      return { type: "invalid", reason: `no "${keySeparator}" (--key-separator)` };
    }
    // With `--null-value ''`, an empty line is a tombstone.
    if (!keepsBlank && line.length === 0 && record.value !== null) {
      return { type: "blank", couldBeRecord: true };
    }
    return {
      type: "record",
      record: { key: record.key ?? key, value: record.value, headers, partition },
    };
  };
}

function parseJson(line: Uint8Array, options: InputOptions): Parsed {
  if (isBlank(line)) return { type: "blank", couldBeRecord: false };
  try {
    const { header: added, keepPartitions } = options;
    const given = recordFromJson(line);
    const { key, sourceTopic, timestamp, value } = given;
    const partition = keepPartitions === true ? given.partition : options.partition;
    const headers = added === undefined ? given.headers : [...given.headers, ...added];
    const record = { key, value, headers, timestamp, partition };
    return {
      type: "record",
      record,
      sourceTopic: sourceTopic || undefined,
      sourcePartition: given.partition,
    };
  } catch (thrown) {
    if (thrown instanceof JsonRecordError) return { type: "invalid", reason: thrown.message };
    throw thrown;
  }
}

function isBlank(line: Uint8Array): boolean {
  let at = 0;
  while (at < line.length && (line[at] === 0x20 || line[at] === 0x09)) at++;
  return at === line.length;
}

async function* wholeOf(input: AsyncIterable<Uint8Array>): AsyncGenerator<readonly Uint8Array[]> {
  yield [await readUpTo(input, LIMITS.grpcMessageBytes)];
}

/** Throws UsageError for the first file that cannot be read. */
export async function checkFiles(files: readonly string[]): Promise<void> {
  if (files.indexOf(STANDARD_INPUT) !== files.lastIndexOf(STANDARD_INPUT)) {
    throw new UsageError("standard input (-) can be read only once");
  }
  for (const file of files.filter((each) => each !== STANDARD_INPUT)) {
    const problem = await problemOf(file);
    if (problem !== undefined)
      throw new UsageError(printable(`${file} cannot be read: ${problem}`));
  }
}

async function problemOf(file: string): Promise<string | undefined> {
  try {
    await access(file, constants.R_OK);
    return (await stat(file)).isDirectory() ? "it is a directory" : undefined;
  } catch (thrown) {
    const { code, message } = thrown as NodeJS.ErrnoException;
    return code === "ENOENT" ? "there is no such file" : message;
  }
}

/** A chunk is valid only until the next one is requested. */
export interface Input extends AsyncIterable<Uint8Array> {
  /** Ends a read that waits. A regular file has none. */
  destroy?(): void;
}

export async function openInput(file: string): Promise<Input> {
  if (file === STANDARD_INPUT) {
    return fstatSync(STANDARD_INPUT_FD).isFile() ? chunksOf(file) : process.stdin;
  }
  const stats = await stat(file);
  if (stats.isFile()) return chunksOf(file);
  if (!stats.isFIFO()) return createReadStream(file);
  // A file stream cannot cancel its read of an idle pipe, which would block a stop.
  return new Socket({ fd: await promisify(open)(file, "r"), readable: true, writable: false });
}

/** Reads a regular file into one buffer, because new buffers would cause full garbage collections. */
async function* chunksOf(file: string): AsyncGenerator<Uint8Array> {
  const fd = file === STANDARD_INPUT ? STANDARD_INPUT_FD : await promisify(open)(file, "r");
  const buffer = Buffer.allocUnsafeSlow(FILE_CHUNK_BYTES);
  try {
    for (;;) {
      const { bytesRead } = await promisify(read)(fd, buffer, 0, buffer.length, null);
      if (bytesRead === 0) return;
      yield buffer.subarray(0, bytesRead);
    }
  } finally {
    if (file !== STANDARD_INPUT) closeSync(fd);
  }
}

export function placeOf(file: string, line: number | undefined): string {
  const name = file === STANDARD_INPUT ? "standard input" : printable(file);
  return line === undefined ? name : `${name} line ${line}`;
}

export function inputError(thrown: unknown, place: string): OttlaError {
  const reason = thrown instanceof Error ? thrown.message : String(thrown);
  const code = thrown instanceof OttlaError ? thrown.code : "INVALID_ARGUMENT";
  return new OttlaError(code, printable(`${place} cannot be read: ${reason}`), { cause: thrown });
}
