/** `ottla produce`: writes files or standard input as records. */

import { type Command, InvalidArgumentError, Option } from "commander";
import type { Producer } from "../../client/index.ts";
import type { CountedSends } from "../../client/producer/counted-sends.ts";
import type { Compression } from "../../core/model/compression.ts";
import { type ErrorCode, OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { pastTimeDoubt, refuseDoubts } from "../../core/model/write-doubts.ts";
import { EXIT, exitCodeOf } from "../../main/exit-codes.ts";
import { widenHeapGrowth } from "../../main/heap-growth.ts";
import { onStopSignals } from "../../main/stop-signals.ts";
import { integer, partitionNumber } from "../arguments.ts";
import { type ClusterOptions, type OutputOptions, withCluster } from "../common.ts";
import {
  count,
  formatError,
  formatTable,
  note,
  printable,
  UsageError,
  writeJson,
  writeLine,
} from "../output.ts";
import { type TimingOptions, timingOf, withTiming } from "../schedule/timing.ts";
import { registryOf, withRegistry } from "../schema/connection.ts";
import type { EncodingOptions } from "../schema/record-codec.ts";
import { partitionsCountOf, surveyFiles } from "./produce-check.ts";
import {
  checkDeduplication,
  type DeduplicationOptions,
  deduplicationOf,
  withDeduplication,
} from "./produce-deduplication.ts";
import { demandingReader } from "./produce-demand.ts";
import {
  checkFiles,
  type Input,
  type InputOptions,
  type InputRecord,
  inputError,
  openInput,
  type Parsed,
  placeOf,
  type RecordReader,
  recordReader,
  STANDARD_INPUT,
} from "./produce-input.ts";
import { placementWarning, type Target } from "./produce-placement.ts";
import { ProduceProgress } from "./produce-progress.ts";
import { recordLines } from "./record-json.ts";
import { freeSpentBuffers } from "./spent-buffers.ts";

interface Options
  extends ClusterOptions,
    OutputOptions,
    InputOptions,
    EncodingOptions,
    DeduplicationOptions,
    TimingOptions {
  readonly acks: "0" | "1" | "all";
  readonly compression: Compression;
  readonly rate?: number;
  readonly skipInvalid?: boolean;
}

/** Errors that affect a single record. Any other error would fail the remaining records too. */
const OF_ONE_RECORD: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
]);
/**
 * Reading pauses at these limits of in-flight records. The bytes fit the producer's memory, so that no
 * record times out waiting for it. A record that is in no batch yet costs a copy and a promise.
 */
const PENDING_MAX = { count: 50_000, bytes: 16 * 1024 * 1024, waitingCount: 1_000 } as const;
const PAUSE_MS = 5;
const METADATA_WAIT_MS = 15_000;
/** Matches the SDK's `deliveryTimeoutMs`, so that a one-minute outage fails no record. */
const DELIVERY_TIMEOUT_MS = 120_000;
/**
 * Longer than a failover, but short enough to print the summary before `docker stop` kills the process.
 */
const STOP_WAIT_MS = 8_000;
/** A lookup that the writes can do without. It ends before `STOP_WAIT_MS`. */
const LOOKUP_WAIT_MS = 3_000;
const FAILURES_SHOWN = 100;

export function registerProduce(program: Command): void {
  withCluster(
    withDeduplication(withTiming(withRegistry(program.command("produce"))))
      .description("write each line of standard input, or of files, as a record")
      .argument("<topic>")
      .argument("[files...]", "files to read in order; - is standard input (the default)")
      .addOption(
        new Option(
          "--input <format>",
          "lines: a record per line; json: the output of `consume --output json`, the HTTP API or `kcat -J`; whole: a record per file",
        )
          .choices(["lines", "json", "whole"])
          .default("lines"),
      )
      .addOption(new Option("-k, --key <key>", "key of every record").conflicts("keySeparator"))
      .option(
        "-K, --key-separator <s>",
        "separator between key and value in each line; takes \\t, \\0 and \\xNN",
        separator,
      )
      .option("-H, --header <name=value>", "add a header to every record; repeatable", header)
      .option(
        "--value-subject <subject>",
        "read each value as JSON, and encode it by this subject's schema",
      )
      .option(
        "--value-version <n>",
        "the version of --value-subject (default: the latest)",
        integer(1, 2_147_483_647),
      )
      .option("--message-name <name>", "the value's Protobuf message (default: the first)")
      .option(
        "--key-subject <subject>",
        "read each key as JSON, and encode it by this subject's schema",
      )
      .option("--null-value <s>", "write this value as null (a tombstone)")
      .option("--skip-invalid", "write the other lines of a file that has bad ones")
      .option("--keep-blank-lines", "write blank lines as empty records")
      .option("--raw", "split at LF only and keep every other byte, and blank lines")
      .option(
        "-p, --partition <n>",
        "partition to write to (default: by key, or in rotation)",
        partitionNumber,
      )
      .addOption(
        new Option(
          "--keep-partitions",
          "with --input json, write each record to the partition that it names",
        ).conflicts("partition"),
      )
      .addOption(
        new Option(
          "--no-keep-partitions",
          "with --input json, place records by key (the default), and do not warn if one names another partition",
        ).conflicts("partition"),
      )
      .addOption(
        new Option("--acks <acks>", "acknowledgements required for each record")
          .choices(["0", "1", "all"])
          .default("all"),
      )
      .addOption(
        new Option("-z, --compression <codec>", "compression codec for batches")
          .choices(["none", "gzip", "snappy", "lz4", "zstd"])
          .default("none"),
      )
      .option("--rate <n>", "maximum records per second", integer(1, 10_000_000))
      .addOption(
        new Option("--output <format>", "format of the summary")
          .choices(["table", "json"])
          .default("json"),
      )
      .addHelpText(
        "after",
        `
The last line on standard output is {"acknowledged":N,"failed":N,"seconds":S}; the exit code is 5 if
some records failed, or a file was not finished. After Ctrl-C, in-flight records have ${STOP_WAIT_MS / 1_000} seconds to be acknowledged.

Examples:
  $ echo 'hello' | ottla produce greetings
  $ echo 'alice:2 apples' | ottla produce orders --key-separator :
  $ echo 'paid' | ottla produce orders --key alice -H source=shop
  $ echo 'remind' | ottla produce reminders --delay 10m
  $ echo '{"id":1}' | ottla produce orders --value-subject orders-value
  $ ottla produce events monday.jsonl tuesday.jsonl --compression zstd --rate 1000
  $ ottla consume orders --from beginning --until end --output json | ottla produce copy --input json`,
      ),
    DELIVERY_TIMEOUT_MS,
  ).action(async (topic: string, files: readonly string[], _options: Options, command: Command) => {
    process.exitCode = await produce(topic, files.length === 0 ? [STANDARD_INPUT] : files, command);
  });
}

async function produce(topic: string, files: readonly string[], command: Command): Promise<number> {
  const options = command.opts<Options>();
  // Check the options and every file first, so that a typing error writes nothing.
  const plain = recordReader(options);
  checkDeduplication(options);
  if (options.confirm !== true) refuseDoubts([pastTimeDoubt(options.at, Date.now())]);
  await checkFiles(files);
  const encoding = await withSchemas(plain, options, command);
  const timeoutMs = Math.min(LOOKUP_WAIT_MS, options.timeoutMs);
  const demanding = await demandingReader(encoding, topic, { ...options, timeoutMs });
  const reader = demanding ?? encoding;
  const { Producer } = await import("../../client/producer/producer.ts");
  const { CountedSends } = await import("../../client/producer/counted-sends.ts");
  await using producer = new Producer({
    bootstrapServers: options.bootstrapServer,
    ...options.security,
    acks: options.acks === "all" ? "all" : options.acks === "1" ? 1 : 0,
    compressionType: options.compression,
    // The topic's limit decides what is too large. Without acknowledgements, its refusal would be lost.
    maxRequestSize: options.acks === "0" ? undefined : LIMITS.batchBytes,
    deliveryTimeoutMs: options.timeoutMs,
    maxBlockMs: Math.min(METADATA_WAIT_MS, options.timeoutMs),
  });
  using _growth = widenHeapGrowth();
  const isTyped = files.includes(STANDARD_INPUT) && process.stdin.isTTY === true;
  if (isTyped && process.stderr.isTTY) {
    const what = options.input === "whole" ? "the value" : "one record per line";
    note(`Writing to ${topic}. Type ${what}, and press Ctrl-D to finish.`);
  }
  const run = new ProduceRun(producer, { topic, options, isTyped, CountedSends });
  onStopSignals({ onStop: () => run.interrupt() });
  await run.check(files, reader, demanding !== undefined || canHaveBadLines(options));
  for (const file of files) await run.read(file, reader);
  return await run.finish();
}

/** Every line of plain text is a record, so such files are read only once. */
function canHaveBadLines({ input, keySeparator, keySubject, valueSubject }: Options): boolean {
  return input === "json" || (keySeparator ?? keySubject ?? valueSubject) !== undefined;
}

async function withSchemas(
  reader: RecordReader,
  options: Options,
  command: Command,
): Promise<RecordReader> {
  const { keySubject, messageName, valueSubject, valueVersion } = options;
  if (valueSubject === undefined && (valueVersion ?? messageName) !== undefined) {
    throw new UsageError("--value-version and --message-name require --value-subject");
  }
  if ((valueSubject ?? keySubject) === undefined) return reader;
  const { encodingReader } = await import("../schema/record-codec.ts");
  return await encodingReader(reader, await registryOf(command), options);
}

interface RunPlan {
  readonly topic: string;
  readonly options: Options;
  readonly isTyped: boolean;
  /** Imported on demand, like the rest of the SDK. */
  readonly CountedSends: typeof CountedSends;
}

class ProduceRun {
  readonly #producer: Producer;
  readonly #sends: CountedSends;
  readonly #topic: string;
  readonly #options: Options;
  readonly #progress: ProduceProgress | undefined;
  /** Undefined if the records are written at once. */
  readonly #timing: ReturnType<typeof timingOf> | undefined;
  readonly #began = performance.now();
  /** A send's tag is the number of its line in all files together. */
  readonly #files: { readonly file: string; readonly linesBefore: number }[] = [];
  #linesBefore = 0;
  /** Invalid records count too, so that correcting one changes no other record's deduplication id. */
  #position = 0;
  #failed = 0;
  #sent = 0;
  #skipped = 0;
  #partitionsCount = Number.POSITIVE_INFINITY;
  /** Whether to warn of the next record that may not reach the partition that it names. */
  #watchesPlacement: boolean;
  #target: Target | undefined;
  /** The first two topics that the input names. */
  readonly #sources = new Set<string>();
  /** The kinds of error that were reported with `--acks 0`. */
  readonly #losses = new Set<ErrorCode>();
  #input: Input | undefined;
  #stopped = false;
  #hasFile = false;
  /** A file was not read to its end. */
  #isIncomplete = false;
  /** The error that ended the run before the end of the input. */
  #fatal: OttlaError | undefined;

  constructor(producer: Producer, { CountedSends, isTyped, options, topic }: RunPlan) {
    this.#producer = producer;
    this.#sends = new CountedSends(producer, (error, tag) => this.#onFailed(error, tag));
    this.#topic = topic;
    this.#options = options;
    this.#watchesPlacement = (options.keepPartitions ?? options.partition) === undefined;
    const timing = timingOf(options);
    this.#timing = Object.values(timing).some((each) => each !== undefined) ? timing : undefined;
    this.#progress = ProduceProgress.onTerminal(
      () => ({ acknowledged: this.#sends.acknowledgedCount, failed: this.#failed }),
      isTyped,
    );
    if (options.acks === "0")
      producer.on("error", ({ error, operation }) => {
        if (operation === "produce") this.#onUnacknowledged(toOttlaError(error));
      });
  }

  /** Stops reading. Records that were already read are still sent. */
  stop(): void {
    this.#stopped = true;
    this.#input?.destroy?.();
  }

  /** Like `stop`, but for a signal: does not wait until `--timeout-ms` for an unreachable cluster. */
  interrupt(): void {
    this.stop();
    const giveUp = (): void => {
      const message = `stopped: records not acknowledged within ${STOP_WAIT_MS} ms may or may not have been written`;
      this.#fatal ??= new OttlaError("REQUEST_TIMED_OUT", message);
      void this.#producer.close({ timeoutMs: 0 });
    };
    setTimeout(giveUp, STOP_WAIT_MS).unref();
  }

  /**
   * Stops the run before it writes if a file has a bad line, or names a partition that the topic does not
   * have. Running a corrected file would otherwise write its other lines twice.
   */
  async check(files: readonly string[], reader: RecordReader, mayBeBad: boolean): Promise<void> {
    const { input, keepPartitions = false, skipInvalid = false } = this.#options;
    const checksLines = !skipInvalid && mayBeBad;
    if (!checksLines && !keepPartitions) return;
    try {
      if (keepPartitions) {
        this.#partitionsCount = await partitionsCountOf(this.#topic, this.#options);
      }
      const highest = await surveyFiles(files, reader, input, (reason) => {
        if (checksLines) this.#fails(reason);
      });
      if (highest.partition >= this.#partitionsCount) {
        this.#abort(this.#missingPartition(highest.partition, highest.place));
      } else if (this.#failed > 0) {
        this.#note("nothing was written; correct these lines, or add --skip-invalid");
        this.stop();
      }
    } catch (thrown) {
      this.#abort(toOttlaError(thrown));
    }
  }

  #missingPartition(partition: number, place: string): OttlaError {
    const message = `${place} is for partition ${partition}, but ${this.#topic} has ${count(this.#partitionsCount, "partition")}; add partitions, or leave out --keep-partitions`;
    return new OttlaError("INVALID_PARTITIONS", message);
  }

  async read(file: string, reader: RecordReader): Promise<void> {
    let line = 0;
    this.#hasFile ||= file !== STANDARD_INPUT;
    this.#files.push({ file, linesBefore: this.#linesBefore });
    try {
      if (!this.#stopped) this.#input = await openInput(file);
      if (this.#stopped || this.#input === undefined) return this.#unsent(file, 1);
      for await (const pieces of reader.split(this.#input)) {
        // In an async function, `for...of` allocates for each item.
        for (let at = 0; at < pieces.length; at++, line++) {
          const piece = pieces[at] as Uint8Array;
          const listed = this.#options.input === "json" ? recordLines(piece) : undefined;
          for (let index = 0; index < (listed?.length ?? 1); index++) {
            if (this.#mustWait()) await this.#wait();
            const parsed = reader.parse(listed?.[index] ?? piece);
            if (this.#needsTarget(parsed)) await this.#lookUpTarget();
            if (this.#stopped) return this.#unsent(file, line + 1);
            this.#take(parsed, file, line + 1);
          }
        }
        freeSpentBuffers();
      }
      if (line === 0 && file !== STANDARD_INPUT) this.#note(`${printable(file)} is empty`);
    } catch (thrown) {
      // `stop` destroys the stream. Any other read error is reported with the summary of earlier
      // records.
      if (this.#stopped) this.#unsent(file, line + 1);
      else this.#abort(inputError(thrown, this.#place(file, line + 1)));
    } finally {
      this.#linesBefore += line + 1;
    }
  }

  /** Waits for every outcome and prints the summary. */
  async finish(): Promise<number> {
    while (this.#sends.pendingCount > 0) {
      // Each record's own outcome is counted, and the summary is printed in any case.
      await this.#producer.flush().catch(() => undefined);
      await pause(0);
    }
    // With acks 0, the last answers can arrive while the producer closes.
    await this.#producer.close();
    this.#progress?.end();
    const seconds = Math.round(performance.now() - this.#began) / 1000;
    const duplicates =
      this.#options.deduplicationId === undefined
        ? {}
        : { duplicates: this.#sends.duplicatesCount };
    const summary = {
      acknowledged: this.#sends.acknowledgedCount,
      ...duplicates,
      failed: this.#failed,
      seconds,
    };
    const columns = Object.keys(summary).map((name) => name.toUpperCase());
    if (this.#options.output === "json") await writeJson(summary);
    else await writeLine(formatTable(columns, [Object.values(summary)]));
    if (this.#skipped > 0) {
      note(
        `skipped ${count(this.#skipped, "blank line")}; --keep-blank-lines writes them as empty records`,
      );
    }
    if (this.#fatal !== undefined) note(formatError(this.#fatal).text);
    const isDone = this.#failed === 0 && this.#losses.size === 0 && !this.#isIncomplete;
    if (isDone) return EXIT.DONE;
    if (
      this.#hasFile &&
      this.#sends.acknowledgedCount > 0 &&
      this.#options.deduplicationId === undefined
    ) {
      note(
        `running this again writes its ${count(this.#sends.acknowledgedCount, "record")} a second time`,
      );
    }
    const nothing = this.#sends.acknowledgedCount === 0 && this.#fatal !== undefined;
    return nothing ? exitCodeOf((this.#fatal as OttlaError).code) : EXIT.RECORDS_FAILED;
  }

  #take(parsed: Parsed, file: string, line: number): void {
    if (parsed.type === "record") {
      this.#noticeSource(parsed.sourceTopic, file, line);
      if (this.#watchesPlacement) this.#noticePlacement(parsed, file, line);
      this.#send(parsed.record, file, line);
    } else if (parsed.type === "invalid")
      this.#fails(`${this.#place(file, line)}: ${parsed.reason}`);
    else if (parsed.couldBeRecord) this.#skipped++;
    if (parsed.type === "record" || parsed.type === "invalid") this.#position++;
  }

  #needsTarget(parsed: Parsed): boolean {
    if (!this.#watchesPlacement || this.#target !== undefined || this.#stopped) return false;
    return parsed.type === "record" && parsed.sourcePartition !== undefined;
  }

  /** If the lookup fails, the command warns. The sends wait for the cluster, and report their own errors. */
  async #lookUpTarget(): Promise<void> {
    const timeoutMs = Math.min(LOOKUP_WAIT_MS, this.#options.timeoutMs);
    const found = partitionsCountOf(this.#topic, { ...this.#options, timeoutMs });
    const partitionsCount = await found.catch(() => Number.POSITIVE_INFINITY);
    this.#target = { topic: this.#topic, partitionsCount };
  }

  #noticePlacement(
    { record, sourcePartition }: Parsed & { readonly type: "record" },
    file: string,
    line: number,
  ): void {
    if (sourcePartition === undefined || this.#target === undefined) return;
    const warning = placementWarning(record, sourcePartition, this.#target);
    if (warning === undefined) return;
    this.#watchesPlacement = false;
    this.#note(`warning: ${this.#place(file, line)} ${warning}`);
  }

  #noticeSource(topic: string | undefined, file: string, line: number): void {
    if (topic === undefined || this.#sources.size > 1 || this.#sources.has(topic)) return;
    if (this.#sources.add(topic).size === 1) return;
    const names = printable([...this.#sources].join(" and "));
    this.#note(
      `warning: from ${this.#place(file, line)} on, records of several topics (${names}) are merged into ${this.#topic}`,
    );
  }

  #send(record: InputRecord, file: string, line: number): void {
    if ((record.partition ?? 0) >= this.#partitionsCount) {
      // A pipe cannot be checked in advance.
      this.#abort(this.#missingPartition(record.partition ?? 0, this.#place(file, line)));
      return;
    }
    this.#sent++;
    const { headers, key, partition, timestamp, value } = record;
    const plain = { topic: this.#topic, key, value, headers, timestamp, partition };
    const deduplication = deduplicationOf(this.#options, this.#position);
    const isPlain = (this.#timing ?? deduplication) === undefined;
    const sent = isPlain ? plain : { ...plain, ...this.#timing, ...deduplication };
    this.#sends.send(sent, this.#linesBefore + line);
  }

  #onFailed(error: OttlaError, tag: number): void {
    const from = this.#files.findLast(({ linesBefore }) => linesBefore < tag);
    if (from === undefined || !OF_ONE_RECORD.has(error.code)) this.#abort(error);
    else {
      const place = this.#place(from.file, tag - from.linesBefore);
      this.#fails(`${place}: ${error.message} (${error.code})`);
    }
  }

  #place(file: string, line: number): string {
    return placeOf(file, this.#options.input === "whole" ? undefined : line);
  }

  /** Says where a file was left, because the summary counts only the records that were read. */
  #unsent(file: string, line: number): void {
    if (file === STANDARD_INPUT) return;
    this.#isIncomplete = true;
    if (this.#sent > 0) this.#note(`stopped before ${this.#place(file, line)}`);
  }

  #abort(error: OttlaError): void {
    this.#failed++;
    this.#fatal ??= error;
    if (!this.#stopped) this.stop();
  }

  /** Sends with acks 0 resolve before the broker has read them, so their failures cannot be counted. */
  #onUnacknowledged({ code, message, retriable }: OttlaError): void {
    if (this.#losses.has(code)) return;
    this.#losses.add(code);
    this.#note(
      `error: ${printable(message)} (${code}); with --acks 0, the summary can count lost records as acknowledged`,
    );
    if (!retriable && !OF_ONE_RECORD.has(code)) this.stop();
  }

  #fails(reason: string): void {
    this.#failed++;
    if (this.#failed <= FAILURES_SHOWN) this.#note(`a record failed: ${printable(reason)}`);
    if (this.#failed === FAILURES_SHOWN) this.#note("further failed records are only counted");
  }

  #note(text: string): void {
    if (this.#progress === undefined) note(text);
    else this.#progress.note(text);
  }

  #mustWait(): boolean {
    const { pendingBytes, pendingCount, waitingCount } = this.#sends;
    return (
      pendingCount >= PENDING_MAX.count ||
      pendingBytes >= PENDING_MAX.bytes ||
      waitingCount >= PENDING_MAX.waitingCount ||
      this.#sent >= this.#due()
    );
  }

  /** How many records `--rate` allows up to this moment. */
  #due(): number {
    const { rate } = this.#options;
    if (rate === undefined) return Number.POSITIVE_INFINITY;
    return 1 + ((performance.now() - this.#began) / 1000) * rate;
  }

  async #wait(): Promise<void> {
    while (this.#mustWait() && !this.#stopped) await pause(PAUSE_MS);
  }
}

/** An empty separator would match at the start of every line and give every record an empty key. */
function separator(text: string): string {
  if (text !== "") return text;
  throw new InvalidArgumentError("It must have at least one character.");
}

/** `name=value` as in kcat, or `name:value` as in rpk. A name alone has a null value. */
export function header(text: string, earlier: InputOptions["header"] = []): InputOptions["header"] {
  const at = text.search(/[=:]/);
  if (at === 0 || text === "") throw new InvalidArgumentError("It must be name=value.");
  if (at === -1) return [...earlier, { key: text, value: null }];
  return [...earlier, { key: text.slice(0, at), value: text.slice(at + 1) }];
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
