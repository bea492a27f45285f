/** `ottla consume`: prints records, from assigned partitions or as a member of a group. */
import { setTimeout as sleep } from "node:timers/promises";
import { type Command, Option } from "commander";
import { keyOf } from "../../client/admin/log-offsets.ts";
import type {
  Consumer,
  IsolationLevel,
  PartitionOffset,
  TopicPartition,
} from "../../client/index.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { widenHeapGrowth } from "../../main/heap-growth.ts";
import { onStopSignals } from "../../main/stop-signals.ts";
import { integer, type StartPosition } from "../arguments.ts";
import {
  type ClusterOptions,
  type OutputOptions,
  withAdmin,
  withCluster,
  withOutput,
} from "../common.ts";
import { beforeReaderless, note, UsageError, write } from "../output.ts";
import { registryOf, withRegistry } from "../schema/connection.ts";
import type { RecordDecoder } from "../schema/record-codec.ts";
import { BatchPrinter } from "./batch-printer.ts";
import { HeldBackNotes } from "./consume-held-back.ts";
import { consumeQueue, type QueueReading } from "./consume-queue.ts";
import type { ConsumeSearch, SearchOptions } from "./consume-search.ts";
import { reportMissingLeaders } from "./missing-leaders.ts";
import {
  describeStart,
  type FromPosition,
  fromPosition,
  type PartitionRange,
  partitionRanges,
  untilPosition,
} from "./positions.ts";
import { compileFormat, type RecordFormat, TOKENS_HELP } from "./record-format.ts";
import { recordToJsonText } from "./record-json.ts";
import { freeSpentBuffers } from "./spent-buffers.ts";
import { StopOffsets } from "./stop-offsets.ts";
import { terminalJson } from "./terminal-text.ts";

interface Options extends ClusterOptions, OutputOptions, SearchOptions {
  readonly isolation: IsolationLevel;
  readonly clientRack?: string;
  readonly group?: string;
  readonly queue?: string;
  readonly partition?: readonly PartitionRange[];
  readonly maxMessages?: number;
  readonly exitAtEnd: boolean;
  readonly format: string;
  readonly raw?: boolean;
  readonly decode?: boolean;
}

/** Keeps `| head` from waiting for an unreachable coordinator. */
const LEAVE_MS = 3_000;
/** `docker stop` kills the process ten seconds after SIGTERM. */
const INTERRUPTED_MS = 7_000;
/** The wait for the commit of a partly printed batch, before the consumer closes. */
const COMMIT_MS = 1_000;
/** On a stop, output counts as printed only if it is read within this time. A pager may never read it. */
const PRINTED_MS = 1_000;
/** Without a controller, the metadata may name a dead leader. Only the delay shows that. */
const SLOW_LEADERS_MS = 4_000;
const DEFAULT_FORMAT = "%v\\n";
const NEWLINE = Buffer.from("\n");

export function registerConsume(program: Command): void {
  withOutput(
    withCluster(
      withRegistry(program.command("consume"))
        .description("print records from topics and wait for new ones")
        .argument("<topics...>")
        .option(
          "-g, --group <id>",
          "join this consumer group and commit the offsets of printed records",
        )
        .addOption(
          new Option(
            "--queue <id>",
            "join this share group and accept the printed records; --from and --isolation, if given, are stored for the whole group",
          ).conflicts(["group", "partition", "until", "exitAtEnd", "clientRack"]),
        )
        .addOption(
          new Option(
            "--from <position>",
            "where to start: beginning (earliest), end (latest), an offset, -N for the last N of each partition, a relative time such as -1h, @milliseconds since 1970, or an ISO-8601 time (UTC by default); with --group or --queue, applies only to a new group",
          )
            .argParser((text) => fromPosition(text, Date.now()))
            .default(
              { type: "end" },
              "end, or beginning for a new group and for a search with an end",
            ),
        )
        .addOption(new Option("--from-beginning", "the same as --from beginning").conflicts("from"))
        .option(
          "--until <position>",
          "exit before this position: end, an offset, now, a relative time such as -5m or +30s, @milliseconds, or an ISO-8601 time",
          (text) => untilPosition(text, Date.now()),
        )
        .addOption(
          new Option(
            "--key <key>",
            "print only records with this key, as stored or as decoded by its schema",
          ).conflicts(["group", "queue"]),
        )
        .addOption(
          new Option("--key-encoding <encoding>", "base64 gives the stored bytes of --key")
            .choices(["text", "base64"])
            .default("text"),
        )
        .addOption(
          new Option(
            "--filter <expression>",
            "print only records for which this CEL expression is true; it sees key, value, text, headers, partition, offset and timestamp",
          ).conflicts(["group", "queue"]),
        )
        .addOption(
          new Option(
            "--isolation <level>",
            "read_committed skips aborted records and ends at the oldest open transaction",
          )
            .choices(["read_committed", "read_uncommitted"])
            .default("read_committed"),
        )
        .option(
          "--client-rack <rack>",
          "this client's rack, for follower fetching; needs replica.selector.class on the brokers",
        )
        .option(
          "-p, --partition <list>",
          "read only these partitions, such as 0,2,5-7",
          partitionRanges,
        )
        .option(
          "-n, --max-messages <n>",
          "exit after this many records",
          integer(1, Number.MAX_SAFE_INTEGER),
        )
        .option(
          "-e, --exit-at-end",
          "exit at the end offsets that the partitions had at startup",
          false,
        )
        .addOption(
          new Option("-f, --format <format>", `${TOKENS_HELP}, %%, \\n, \\t`).default(
            DEFAULT_FORMAT,
            DEFAULT_FORMAT,
          ),
        )
        .option("--decode", "print keys and values as JSON, decoded by their schema ids")
        .addOption(
          new Option(
            "--bytes-length-prefix",
            'decode, and remove the length before a value of the Avro schema "bytes"',
          ).implies({ decode: true }),
        )
        .option("--raw", "do not escape control characters on a terminal")
        .addHelpText(
          "after",
          `
With --output json, each record is one JSON object per line, and --format is ignored.
\`ottla produce --input json\` reads that output.

The members of a group share its partitions and resume from its committed offsets. With
--exit-at-end, a member exits when it has read its partitions up to their end offsets at startup.

Timestamps can be out of order. Without --key or --filter, a time stands for each partition's first
record that is not before it. A search reads on, and prints exactly the records between its times.

Examples:
  $ ottla consume orders --from beginning --exit-at-end
  $ ottla consume orders --partition 2 --from 1000 --max-messages 10 --format '%o %k=%v\\n'
  $ ottla consume orders --from -10 --format '%d %k %h %v\\n'
  $ ottla consume orders --partition 0,2 --from -1h --until -30m
  $ ottla consume orders --key alice --from -2d --until -1d
  $ ottla consume orders --from beginning --until end --filter 'value.total > 100'
  $ ottla consume orders --from 2026-01-31T12:00:00Z --output json
  $ ottla consume orders --from beginning --decode
  $ ottla consume orders returns --group billing
  $ ottla consume emails --queue mail`,
        ),
    ),
  ).action(
    (
      topics: readonly string[],
      options: Options & { readonly fromBeginning?: boolean },
      command: Command,
    ) => {
      const { exitAtEnd, filter, group, key, until } = options;
      const isBoundedSearch = (key ?? filter) !== undefined && (exitAtEnd || until !== undefined);
      const isDefault = command.getOptionValueSource("from") === "default";
      const fromBeginning =
        options.fromBeginning === true || (isDefault && (group !== undefined || isBoundedSearch));
      return consume(
        topics,
        fromBeginning ? { ...options, from: { type: "beginning" } } : options,
        command,
      );
    },
  );
}

async function consume(
  topics: readonly string[],
  options: Options,
  command: Command,
): Promise<void> {
  // Check the format before connecting: an invalid format is a usage error.
  const printer = new BatchPrinter(formatOf(options), write);
  const autoOffsetReset = resetOf(topics, options);
  const search = await searchOf(options, command);
  const decoder = await decoderOf(options, command);
  const partitions = await partitionsOf(topics, options);
  using _growth = widenHeapGrowth();
  using _reporting = reportMissingLeaders(partitions, options);
  if (options.queue !== undefined) {
    const isGiven = (name: string): boolean => command.getOptionValueSource(name) === "cli";
    const start = options.from.type === "beginning" ? "earliest" : "latest";
    const reading: QueueReading = {
      topics,
      groupId: options.queue,
      autoOffsetReset: isGiven("from") || isGiven("fromBeginning") ? start : undefined,
      isolationLevel: isGiven("isolation") ? options.isolation : undefined,
      maxMessages: options.maxMessages,
      decoder,
      printer,
    };
    return await consumeQueue(reading, options);
  }
  const { Consumer } = await import("../../client/index.ts");
  await using consumer = new Consumer({
    bootstrapServers: options.bootstrapServer,
    ...options.security,
    autoOffsetReset,
    isolationLevel: options.isolation,
    ...(options.clientRack === undefined ? {} : { clientRack: options.clientRack }),
    ...(options.group === undefined ? {} : { groupId: options.group }),
  });
  consumer.on("gap", ({ fromOffset, partition, toOffset, topic }) => {
    const gone = `offsets ${fromOffset} to ${toOffset - 1} of ${topic}-${partition} were deleted before they were read`;
    note(`warning: ${gone}; continuing at offset ${toOffset}`);
  });
  // The command leaves unprinted records to its group on purpose, which the SDK would otherwise warn of.
  consumer.on("error", () => undefined);
  const stop = new AbortController();
  const late = new AbortController();
  let isInterrupted = false;
  const onStop = (): void => {
    isInterrupted = true;
    stop.abort();
    setTimeout(() => late.abort(), PRINTED_MS);
  };
  onStopSignals({ onStop });
  const stops = new StopOffsets({ ...options, isSearch: search !== undefined });
  using heldBack = new HeldBackNotes(partitions, options);
  const findEnds = async (): Promise<readonly PartitionOffset[]> => {
    await heldBack.beforeEnds();
    return await consumer.endOffsets(partitions);
  };
  try {
    if (options.group === undefined) {
      const assigned = assign(consumer, partitions, { findEnds, from: options.from, stops });
      await whileOpen(fromLeaders(assigned, options), stop.signal);
    } else {
      // Otherwise the next member would wait for these partitions until the session times out.
      beforeReaderless(() => consumer.close({ timeoutMs: LEAVE_MS }));
      if (stops.needsEnds(Date.now())) {
        const ends = fromLeaders(findEnds(), options);
        stops.setEnds(await whileOpen(ends, stop.signal));
      }
      // A partition that was parked at its end may come back at an earlier offset.
      const onAssigned = (assigned: readonly TopicPartition[]): void => consumer.resume(assigned);
      await whileOpen(consumer.subscribe({ topics, onAssigned }), stop.signal);
    }
    if (process.stderr.isTTY) {
      const starts = consumer
        .assignment()
        .map((each) => ({ ...each, offset: consumer.position(each) }));
      note(describeStart(starts, { ...options, follows: !stops.isBounded }));
    }
    await whileOpen(
      pump(consumer, { decoder, findEnds, options, printer, search, stop, stops }),
      late.signal,
    );
  } catch (thrown) {
    // Ctrl-C is the normal way to stop consuming.
    if (!(stop.signal.aborted && toOttlaError(thrown).code === "ABORTED")) throw thrown;
  } finally {
    // The pump aborts `stop` when every partition is at its end.
    search?.summarize(partitions.length, stop.signal.aborted && !isInterrupted);
    if (isInterrupted) {
      if (options.group !== undefined) await commitPartial(consumer, printer.partial);
      await consumer.close({ timeoutMs: INTERRUPTED_MS });
    }
  }
}

/** Closing commits whole batches only. If this commit fails, the records are printed again. */
async function commitPartial(consumer: Consumer, at: PartitionOffset | undefined): Promise<void> {
  if (at === undefined) return;
  await Promise.race([consumer.commit([at]), sleep(COMMIT_MS)]).catch(() => undefined);
}

/**
 * Where to start without a committed offset. Throws UsageError for options that conflict with a group.
 */
function resetOf(
  topics: readonly string[],
  { from, group, partition, queue }: Options,
): "earliest" | "latest" | "none" {
  if (partition !== undefined && (group !== undefined || topics.length > 1)) {
    const why =
      group === undefined
        ? "exactly one topic"
        : "a consumer without --group, because a group assigns partitions";
    throw new UsageError(`--partition requires ${why}`);
  }
  if (queue !== undefined && from.type !== "beginning" && from.type !== "end") {
    throw new UsageError(
      "--from with --queue must be beginning or end, and applies only to partitions that the group has never read",
    );
  }
  if (group === undefined) return from.type === "offset" ? "none" : "earliest";
  if (from.type === "beginning") return "earliest";
  if (from.type === "end") return "latest";
  throw new UsageError(
    "--from with --group must be beginning or end, and applies only to a new group; use `ottla group reset-offsets` for other positions",
  );
}

async function assign(
  consumer: Consumer,
  partitions: readonly TopicPartition[],
  { findEnds, from, stops }: Pick<Pumping, "findEnds" | "stops"> & { readonly from: FromPosition },
): Promise<void> {
  const needsEnds = stops.needsEnds(Date.now());
  // One lookup serves both ends of the range, so that `--from -10 --exit-at-end` prints 10 records.
  const stopEnds = needsEnds ? await findEnds() : undefined;
  if (stopEnds !== undefined) stops.setEnds(stopEnds);
  if (from.type !== "last") {
    await consumer.assign(partitions.map((each) => ({ ...each, offset: offsetOf(from) })));
    return;
  }
  const ends = stopEnds ?? (await consumer.endOffsets(partitions));
  const beginnings = await consumer.beginningOffsets(partitions);
  const firsts = new Map(beginnings.map((each) => [keyOf(each), each.offset]));
  await consumer.assign(
    ends.map(({ offset, partition, topic }) => {
      const first = firsts.get(keyOf({ topic, partition })) ?? 0;
      return { topic, partition, offset: Math.max(first, offset - from.count) };
    }),
  );
}

/** Only the partition leaders know the offsets, so the wait for them has a timeout. */
async function fromLeaders<Result>(work: Promise<Result>, { timeoutMs }: Options): Promise<Result> {
  const slow = setTimeout(() => {
    note(`warning: waiting up to ${timeoutMs} ms for the partition leaders to return offsets`);
  }, SLOW_LEADERS_MS);
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      const message = `the partition leaders did not return start offsets within ${timeoutMs} ms; \`ottla topic describe\` shows partitions without a leader`;
      reject(new OttlaError("LEADER_NOT_AVAILABLE", message));
    }, timeoutMs);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(slow);
    clearTimeout(timer);
  }
}

/** A slow cluster, group or reader must not delay Ctrl-C. */
async function whileOpen<Result>(work: Promise<Result>, signal: AbortSignal): Promise<Result> {
  return await new Promise<Result>((resolve, reject) => {
    const onAbort = (): void => reject(new OttlaError("ABORTED", "the command was interrupted"));
    signal.addEventListener("abort", onAbort, { once: true });
    work
      .then(resolve, reject)
      .finally(() => signal.removeEventListener("abort", onAbort))
      .catch(reject);
    if (signal.aborted) onAbort();
  });
}

interface Pumping {
  readonly decoder: RecordDecoder | undefined;
  readonly options: Options;
  readonly findEnds: () => Promise<readonly PartitionOffset[]>;
  readonly printer: BatchPrinter;
  readonly search: ConsumeSearch | undefined;
  readonly stop: AbortController;
  readonly stops: StopOffsets;
}

const END_POLL_MS = 100;

/**
 * Prints batches until `stop` aborts or `--max-messages` is reached. A group commits the offsets of
 * printed records only.
 */
async function pump(consumer: Consumer, pumping: Pumping): Promise<void> {
  const { decoder, findEnds, options, printer, search, stop, stops } = pumping;
  let left = options.maxMessages ?? Number.POSITIVE_INFINITY;
  // While a batch is being printed, the position is already past it.
  let isPrinting = false;
  const isDone = (each: TopicPartition): boolean => stops.isReached(each, consumer.position(each));
  const stopIfDone = (): void => {
    if (isPrinting || stop.signal.aborted) return;
    // A member without partitions keeps waiting, because a rebalance may be in progress.
    const assigned = consumer.assignment();
    if (assigned.length > 0 && assigned.every(isDone)) stop.abort();
  };
  const printAll = async (): Promise<void> => {
    for await (const batch of consumer.batches({ signal: stop.signal })) {
      const { messages, partition, topic } = batch;
      isPrinting = true;
      const passed = messages.slice(0, stops.countBefore(batch));
      const printed = (await search?.select(passed, left)) ?? passed.slice(0, left);
      await printer.print(decoder === undefined ? printed : await decoder.decode(printed));
      left -= printed.length;
      freeSpentBuffers();
      if (left === 0) {
        const offset = (printed.at(-1)?.offset ?? 0) + 1;
        if (options.group !== undefined) await consumer.commit([{ topic, partition, offset }]);
        return;
      }
      const unprinted = messages[passed.length];
      if (unprinted !== undefined) park(consumer, { topic, partition, offset: unprinted.offset });
      isPrinting = false;
      if (stops.isReached(batch, (messages.at(-1)?.offset ?? 0) + 1)) stopIfDone();
    }
  };
  if (!stops.isBounded) return await printAll();
  // A partition can reach its end without delivering a record: its last offsets may be markers,
  // aborted or compacted, or a rebalance may leave only finished partitions.
  let isOver = false;
  const watch = async (): Promise<void> => {
    while (!isOver && !stop.signal.aborted) {
      if (stops.needsEnds(Date.now())) {
        stops.setEnds(await fromLeaders(findEnds(), options));
      }
      stopIfDone();
      await sleep(END_POLL_MS);
    }
  };
  const printing = printAll().finally(() => {
    isOver = true;
  });
  await Promise.race([printing, watch().then(() => printing)]);
}

/** Moves the position back to the first unprinted record, so that a group does not commit past it. */
function park(consumer: Consumer, at: PartitionOffset): void {
  // The member may have lost the partition while it printed.
  if (!consumer.assignment().some((each) => keyOf(each) === keyOf(at))) return;
  consumer.seek(at);
  consumer.pause([{ topic: at.topic, partition: at.partition }]);
}

async function partitionsOf(
  topics: readonly string[],
  options: Options,
): Promise<readonly TopicPartition[]> {
  const descriptions = await withAdmin(options, (admin) => admin.describeTopics(topics));
  const all = descriptions.flatMap(({ name, partitions }) =>
    partitions.map(({ partition }) => ({ topic: name, partition })),
  );
  const { partition: wanted } = options;
  if (wanted === undefined) return all;
  const highest = Math.max(...wanted.map(({ last }) => last));
  if (highest < all.length) {
    return all.filter(({ partition }) =>
      wanted.some(({ first, last }) => partition >= first && partition <= last),
    );
  }
  throw new OttlaError(
    "UNKNOWN_TOPIC_OR_PARTITION",
    `--partition is ${highest}; topic ${topics.join(", ")} has partitions 0 to ${all.length - 1}`,
    { field: "--partition" },
  );
}

function offsetOf(from: StartPosition) {
  switch (from.type) {
    case "offset":
      return from.offset;
    case "timestamp":
      return { timestampMs: from.timestampMs };
    default:
      return from.type;
  }
}

/** The import is lazy so that other reads do not load the evaluator of filters. */
async function searchOf(options: Options, command: Command): Promise<ConsumeSearch | undefined> {
  if ((options.key ?? options.filter) === undefined) return undefined;
  const { ConsumeSearch } = await import("./consume-search.ts");
  return new ConsumeSearch(options, command);
}

async function decoderOf(options: Options, command: Command): Promise<RecordDecoder | undefined> {
  if (options.decode !== true) return undefined;
  const { RecordDecoder } = await import("../schema/record-codec.ts");
  return new RecordDecoder(await registryOf(command), {
    notes: options.output !== "json",
    bytesLengthPrefix: options.bytesLengthPrefix === true,
  });
}

function formatOf(options: Options): RecordFormat {
  const forTerminal = process.stdout.isTTY === true && options.raw !== true;
  if (options.output !== "json") return compileFormat(options.format, { forTerminal });
  return (record, output) => {
    const json = recordToJsonText(record);
    output.add(forTerminal ? terminalJson(json) : json);
    output.add(NEWLINE);
  };
}
