/** `ottla streams list|describe|kept|redrive|discard`: operates applications while they run. */
import { type Command, InvalidArgumentError, Option } from "commander";
import { shownJob } from "../../api/services/inspect/dead-job.ts";
import { changeResult } from "../../client/queue/admin/results.ts";
import { EXIT } from "../../main/exit-codes.ts";
import { KEPT_REASONS, type KeptReason } from "../../streams/core/kept-records.ts";
import type { DiscardKeptRecordsOptions, KeptChange, KeptRecord } from "../../streams/index.ts";
import { type ClusterOptions, type OutputOptions, withCluster, withOutput } from "../common.ts";
import { decodedLetters, readableLetters, reportChange } from "../group/dead-letters.ts";
import { parseLimit } from "../group/queue.ts";
import { note, UsageError, writeJson } from "../output.ts";
import { withRegistry } from "../schema/connection.ts";
import { printApplication, printKept, printList } from "./print.ts";

type Options = ClusterOptions & OutputOptions;

interface KeptOptions extends Options {
  readonly limit: number;
  readonly cursor?: string;
  readonly reason?: KeptReason;
  readonly decode?: true;
}

interface ChangeOptions extends Options {
  readonly all?: true;
  readonly reason?: KeptReason;
  readonly record?: readonly number[];
  readonly before?: number;
  readonly topicId?: string;
  readonly partlyProcessed?: true;
}

const operations = () => import("../../streams/runtime/admin/operations.ts");

/** Adds to the command of `registerStreams`. */
export function registerStreamsOperations(program: Command): void {
  const streams = program.commands.find((each) => each.name() === "streams") as Command;
  streams.description("inspect and operate stream processing applications");
  const command = (name: string, description: string, ...examples: string[]): Command => {
    const lines = examples.map((each) => `\n  $ ottla streams ${name} ${each}`.trimEnd());
    const made = withOutput(withCluster(streams.command(name).description(description)));
    if (name !== "list") made.argument("<application>", "the applicationId");
    return made.addHelpText("after", `\nExamples:${lines.join("")}`);
  };
  const reason = (description: string): Option =>
    new Option("--reason <reason>", description).choices(KEPT_REASONS);
  const selecting = (made: Command, verb: string): Command =>
    made
      .option("--all", `${verb} every kept record`)
      .addOption(reason(`${verb} the records with this reason`))
      .option(
        "--record <offset>",
        `${verb} this record; repeatable`,
        (text: string, earlier: number[] = []) => [...earlier, parseOffset(text)],
      )
      .option(
        "--before <offset>",
        "leave out the records from this offset on; needs --topic-id",
        parseOffset,
      )
      .option(
        "--topic-id <id>",
        "refuse if the application was reset since `describe --output json` gave this id",
      );

  command("list", "list applications", "").action(list);
  command("describe", "show instances, lag, event time, waits and kept records", "billing").action(
    describe,
  );
  withRegistry(
    command(
      "kept",
      "list the kept records, oldest first",
      "billing",
      "billing --reason late --output json",
    ),
  )
    .addOption(reason("list only the records with this reason"))
    .option("--decode", "decode by schema ids in JSON output too, and fail if the registry does")
    .option("--limit <count>", "records in a page, at most 1000", parseLimit, 20)
    .option("--cursor <cursor>", "continue after an earlier page")
    .action(kept);
  selecting(
    command(
      "redrive",
      "send kept records back to their topics",
      "billing --reason late",
      "billing --record 17",
    ),
    "send",
  )
    .option("--partly-processed", "also send the records that other steps would count twice")
    .action(async (applicationId: string, options: ChangeOptions) => {
      const request = {
        ...selectionOf(applicationId, options),
        partlyProcessed: options.partlyProcessed,
      };
      await report(
        applicationId,
        "redrive",
        await (await operations()).redriveKeptRecords(request),
        options,
      );
    });
  selecting(
    command(
      "discard",
      "give kept records up, and delete them",
      "billing --record 17",
      "billing --all",
    ),
    "discard",
  ).action(async (applicationId: string, options: ChangeOptions) => {
    const request = selectionOf(applicationId, options);
    await report(
      applicationId,
      "discard",
      await (await operations()).discardKeptRecords(request),
      options,
    );
  });
}

function connectionOf({ bootstrapServer, security, timeoutMs }: Options) {
  return { bootstrapServers: bootstrapServer, ...security, requestTimeoutMs: timeoutMs };
}

async function list(options: Options): Promise<void> {
  const { applications, complete } = await (await operations()).listApplications(
    connectionOf(options),
  );
  if (options.output === "json") for (const each of applications) await writeJson(each);
  else await printList(applications);
  if (complete) return;
  note("warning: a group coordinator did not answer, so applications may be missing");
  process.exitCode = EXIT.UNREACHABLE;
}

async function describe(applicationId: string, options: Options): Promise<void> {
  const described = await (await operations()).describeApplication({
    ...connectionOf(options),
    applicationId,
  });
  await (options.output === "json" ? writeJson(described) : printApplication(described));
}

async function kept(applicationId: string, options: KeptOptions, self: Command): Promise<void> {
  const { cursor, decode, limit, output, reason } = options;
  const page = await (await operations()).keptRecords({
    ...connectionOf(options),
    applicationId,
    cursor,
    limit,
    reason,
  });
  let records: readonly KeptRecord[] = page.records;
  if (decode || output !== "json") {
    const letters = records.map((each) => ({
      ...each,
      topic: each.source?.topic ?? "",
      partition: 0,
      timestamp: each.keptAtMs,
    }));
    const decoded = await (decode ? decodedLetters : readableLetters)(letters, self);
    records = records.map((each, at) => {
      const { key, value } = decoded[at] ?? each;
      return { ...each, key, value };
    });
  }
  if (output !== "json") return await printKept({ ...page, records });
  await writeJson({ applicationId, ...page, records: records.map((each) => shownJob(each)) });
}

function selectionOf(applicationId: string, options: ChangeOptions): DiscardKeptRecordsOptions {
  const { all, before, reason, record, topicId } = options;
  const [records, other] = [all && ("all" as const), reason, record].filter(
    (each) => each !== undefined,
  );
  if (records === undefined || other !== undefined)
    throw new UsageError("specify one of --all, --reason and --record");
  return { ...connectionOf(options), applicationId, records, before, topicId };
}

async function report(
  applicationId: string,
  action: "redrive" | "discard",
  change: KeptChange,
  { output }: Options,
): Promise<void> {
  const result = changeResult(action, "kept record", change.count, change);
  await reportChange(result, output === "json" && { applicationId, ...change });
}

function parseOffset(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("Expected an offset in the kept topic, such as 17.");
}
