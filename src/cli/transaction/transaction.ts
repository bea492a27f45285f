/** `ottla transaction ...`: lists, describes and aborts transactions. */
import { type Command, InvalidArgumentError, Option } from "commander";
import { abortResult } from "../../api/services/inspect/abort-result.ts";
import type { Admin, TransactionListing, TransactionState } from "../../client/index.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { collect, integer, topicPartition } from "../arguments.ts";
import {
  type ClusterOptions,
  type OutputOptions,
  withAdmin,
  withCluster,
  withOutput,
} from "../common.ts";
import {
  type Cell,
  formatTable,
  note,
  report,
  styledIf,
  UsageError,
  writeJson,
  writeLine,
} from "../output.ts";
import { describeUnfinished, findHanging, openTransactions, ownerOf } from "./hanging.ts";

type Options = ClusterOptions & OutputOptions;

const STATES: readonly TransactionState[] = [
  "Empty",
  "Ongoing",
  "PrepareCommit",
  "PrepareAbort",
  "CompleteCommit",
  "CompleteAbort",
];
const HEAD = ["TRANSACTIONAL-ID", "STATE", "AGE", "PRODUCER-ID", "COORDINATOR"];

export function registerTransaction(program: Command): void {
  const transaction = program.command("transaction").description("inspect and abort transactions");
  registerList(transaction);
  registerDescribe(transaction);
  registerAbort(transaction);
}

function command(parent: Command, name: string, description: string): Command {
  return withOutput(withCluster(parent.command(name).description(description)));
}

interface ListOptions extends Options {
  readonly state: readonly TransactionState[];
  readonly minAgeMs?: number;
  readonly hanging?: true;
  readonly topic?: readonly string[];
}

function registerList(transaction: Command): void {
  command(transaction, "list", "list transactional ids, or find hanging transactions")
    .addOption(
      new Option("--state <state...>", `list only ids in these states: ${STATES.join(", ")}`)
        .argParser(addStates)
        .default([], "any"),
    )
    .option(
      "--min-age-ms <n>",
      "list only transactions that have been open for this long",
      integer(0, Number.MAX_SAFE_INTEGER),
    )
    .addOption(
      new Option(
        "--hanging",
        "search the partitions for open transactions that no coordinator will end",
      ).conflicts(["state", "minAgeMs"]),
    )
    .option("--topic <name>", "with --hanging, search only this topic; may be repeated", collect)
    .addHelpText(
      "after",
      `
AGE is how long the transaction has been open. Consumers that read committed wait at the oldest open
transaction of a partition.

Examples:
  $ ottla transaction list
  $ ottla transaction list --min-age-ms 60000 --output json | jq -r .transactionalId
  $ ottla transaction list --hanging --topic orders`,
    )
    .action(async (options: ListOptions) => {
      if (options.topic !== undefined && !options.hanging) {
        throw new UsageError("--topic requires --hanging");
      }
      await withAdmin(options, (admin) => (options.hanging ? listHanging : list)(admin, options));
    });
}

async function list(admin: Admin, { minAgeMs, output, state }: ListOptions): Promise<void> {
  const listed = (await admin.listTransactions({ states: state }))
    .map(withAge)
    .filter(({ ageMs }) => minAgeMs === undefined || (ageMs !== null && ageMs >= minAgeMs));
  if (output === "json") for (const each of listed) await writeJson(each);
  else await writeLine(formatTable(HEAD, listed.map(rowOf)));
}

async function listHanging(admin: Admin, { output, topic }: ListOptions): Promise<void> {
  const topics = await (topic === undefined
    ? admin.listTopics()
    : admin.describeTopics([...new Set(topic)]));
  const all = topics.flatMap(({ name, partitions }) =>
    partitions.map(({ leader, partition }) => ({ topic: name, partition, leader })),
  );
  const led = all.filter(({ leader }) => leader >= 0);
  if (led.length < all.length) {
    note(
      `warning: ${all.length - led.length} of the partitions have no leader and were not searched`,
    );
  }
  const hanging = await findHanging(admin, led);
  if (output === "json") {
    for (const each of hanging) await writeJson(each);
    return;
  }
  const [first] = hanging;
  if (first === undefined) {
    note(
      `There are no hanging transactions${led.length < all.length ? " in the other partitions" : ""}.`,
    );
    return;
  }
  const rows = hanging.map((each) => [
    each.topic,
    each.partition,
    each.startOffset,
    each.producerId,
    each.producerEpoch,
    new Date(Math.min(each.lastTimestampMs, LATEST_DATE_MS)).toISOString(),
  ]);
  const head = ["TOPIC", "PARTITION", "START-OFFSET", "PRODUCER-ID", "EPOCH", "LAST-TIMESTAMP"];
  await writeLine(formatTable(head, rows));
  note(
    `Abort one with: ottla transaction abort --partition ${first.topic}:${first.partition} --start-offset ${first.startOffset}`,
  );
}

/** Producers choose their timestamps, and a Date cannot hold a later one. */
const LATEST_DATE_MS = 8.64e15;

function registerDescribe(transaction: Command): void {
  command(transaction, "describe", "show the state and partitions of transactions")
    .argument("<transactional-ids...>")
    .addHelpText(
      "after",
      `
PARTITIONS are those that the open transaction has written to and that have no marker yet.

Examples:
  $ ottla transaction describe ledger-1
  $ ottla transaction describe ledger-1 --output json | jq .partitions`,
    )
    .action(async (ids: readonly string[], options: Options) => {
      const found = await withAdmin(options, (admin) => admin.describeTransactions(ids));
      const described = found.map(withAge);
      for (const { transactionalId } of found.filter((each) => each.hasHiddenTopics)) {
        note(`warning: ${transactionalId} also has partitions in topics that you may not describe`);
      }
      if (options.output === "json") {
        for (const each of described) await writeJson(each);
        return;
      }
      const rows = described.map((each) => [
        ...rowOf(each),
        each.producerEpoch,
        each.timeoutMs,
        each.partitions.map(({ partition, topic }) => `${topic}:${partition}`).join(",") || "-",
        each.startTimestampMs ?? "-",
      ]);
      await writeLine(
        formatTable([...HEAD, "EPOCH", "TIMEOUT-MS", "PARTITIONS", "STARTED-AT-MS"], rows),
      );
    });
}

interface AbortOptions extends Options {
  readonly partition?: ReturnType<typeof topicPartition>;
  readonly startOffset?: number;
  readonly startedAtMs?: number;
}

function registerAbort(transaction: Command): void {
  command(transaction, "abort", "abort an open transaction, or one that hangs in a partition")
    .argument("[transactional-id]")
    .addOption(
      new Option(
        "--started-at-ms <time>",
        "abort only the transaction that began then, as describe shows it",
      )
        .argParser(integer(0, Number.MAX_SAFE_INTEGER))
        .conflicts(["partition", "startOffset"]),
    )
    .option(
      "--partition <topic:partition>",
      "the partition of a hanging transaction",
      topicPartition,
    )
    .option(
      "--start-offset <offset>",
      "the first offset of the hanging transaction",
      integer(0, Number.MAX_SAFE_INTEGER),
    )
    .addHelpText(
      "after",
      `
With a transactional id, the coordinator aborts the transaction in all of its partitions, as after a
timeout. Without --started-at-ms, that is whichever transaction is open by then.
--partition is for the transactions that \`ottla transaction list --hanging\` finds.

Examples:
  $ ottla transaction abort ledger-1
  $ ottla transaction abort ledger-1 --started-at-ms 1769860800000
  $ ottla transaction abort --partition orders:2 --start-offset 1500`,
    )
    .action(async (id: string | undefined, options: AbortOptions) => {
      const { partition, startOffset } = options;
      if (id !== undefined && partition === undefined && startOffset === undefined) {
        await withAdmin(options, (admin) => abortById(admin, id, options));
      } else if (id === undefined && partition !== undefined && startOffset !== undefined) {
        await withAdmin(options, (admin) => abortHanging(admin, partition, startOffset, options));
      } else {
        throw new UsageError("specify a transactional id, or --partition with --start-offset");
      }
    });
}

async function abortById(
  admin: Admin,
  transactionalId: string,
  { output, startedAtMs }: AbortOptions,
): Promise<void> {
  const { aborted } = await admin.abortTransaction(transactionalId, {
    startTimestampMs: startedAtMs,
  });
  if (output === "json") await writeJson({ transactionalId, aborted });
  else await report(abortResult(transactionalId, aborted, startedAtMs !== undefined));
}

async function abortHanging(
  admin: Admin,
  where: ReturnType<typeof topicPartition>,
  startOffset: number,
  { output }: Options,
): Promise<void> {
  const name = `${where.topic}-${where.partition}`;
  const all = openTransactions(await admin.describeProducers([where]));
  const open = all.find((each) => each.startOffset === startOffset);
  if (open === undefined) {
    const starts = all.map((each) => each.startOffset).slice(0, 10);
    const others = starts.length === 0 ? "none is open" : `open ones start at ${starts.join(", ")}`;
    const message = `no open transaction of ${name} starts at offset ${startOffset}; ${others}`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "--start-offset" });
  }
  // Its coordinator could still commit it in the other partitions.
  const owner = ownerOf(open, await describeUnfinished(admin));
  if (owner !== undefined) {
    const message = `the transaction at offset ${startOffset} of ${name} is not hanging; abort it by its transactional id, ${owner}`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "--partition" });
  }
  await admin.abortPartitionTransaction(open);
  if (output === "json") await writeJson({ ...open, aborted: true });
  else await writeLine(`Aborted the transaction of producer ${open.producerId} in ${name}.`);
}

type Aged<Listing> = Listing & { readonly ageMs: number | null };

function withAge<Listing extends TransactionListing>(listing: Listing): Aged<Listing> {
  const { startTimestampMs: startMs } = listing;
  return { ...listing, ageMs: startMs === null ? null : Math.max(0, Date.now() - startMs) };
}

function rowOf(listing: Aged<TransactionListing>): Cell[] {
  const { ageMs, coordinator, producerId, state, timeoutMs, transactionalId } = listing;
  const age = ageMs === null ? "-" : styledIf(ageMs > timeoutMs, "warning", ageText(ageMs));
  return [transactionalId, state, age, producerId, coordinator];
}

function ageText(ms: number): string {
  if (ms < 120_000) return `${(ms / 1_000).toFixed(1)}s`;
  return ms < 7_200_000 ? `${Math.floor(ms / 60_000)}m` : `${Math.floor(ms / 3_600_000)}h`;
}

/** Case-insensitive, as separate arguments or comma-separated. */
function addStates(
  text: string,
  earlier: readonly TransactionState[],
): readonly TransactionState[] {
  const states = text.split(",").map((word) => {
    const state = STATES.find((each) => each.toLowerCase() === word.trim().toLowerCase());
    if (state !== undefined) return state;
    throw new InvalidArgumentError(`"${word}" must be one of ${STATES.join(", ")}.`);
  });
  return [...earlier, ...states];
}
