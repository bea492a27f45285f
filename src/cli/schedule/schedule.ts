/** `ottla schedule ...`: lists, creates and cancels scheduled records. */
import { type Command, Option } from "commander";
import type { Admin, ScheduleListing, StoppedSchedules } from "../../client/index.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import { done, nothingToDo } from "../../core/model/outcome.ts";
import { SCHEDULE_LIMITS } from "../../core/model/schedules.ts";
import { missingTopicDoubt, pastTimeDoubt, refuseDoubts } from "../../core/model/write-doubts.ts";
import { EXIT } from "../../main/exit-codes.ts";
import { integer, partitionNumber } from "../arguments.ts";
import {
  type ClusterOptions,
  type OutputOptions,
  withAdmin,
  withCluster,
  withOutput,
} from "../common.ts";
import {
  formatTable,
  note,
  printable,
  report,
  UsageError,
  writeJson,
  writeLine,
} from "../output.ts";
import { header } from "../records/produce.ts";
import type { InputOptions } from "../records/produce-input.ts";
import { type TimingOptions, timingOf, withTiming } from "./timing.ts";

type Options = ClusterOptions & OutputOptions;

interface ListOptions extends Options {
  readonly limit: number;
}

interface CreateOptions extends Options, TimingOptions, Pick<InputOptions, "header"> {
  readonly cron?: string;
  readonly timeZone?: string;
  readonly key?: string;
  readonly value: string;
  readonly partition?: number;
}

export function registerSchedule(program: Command): void {
  const schedule = program
    .command("schedule")
    .description("list, create and cancel scheduled records");
  registerList(schedule);
  registerCreate(schedule);
  registerCancel(schedule);
}

function command(parent: Command, name: string, description: string): Command {
  return withOutput(withCluster(parent.command(name).description(description)));
}

function registerList(schedule: Command): void {
  command(schedule, "list", "list the records that have not been delivered, the earliest first")
    .argument("[topic]", "list only the records for this topic")
    .option("--limit <n>", "the most records to list", integer(1, 100_000), 100)
    .addHelpText(
      "after",
      `
Examples:
  $ ottla schedule list
  $ ottla schedule list reminders --limit 1000 --output json`,
    )
    .action((topic: string | undefined, options: ListOptions) =>
      withAdmin(options, (admin) => list(admin, topic, options)),
    );
}

async function list(admin: Admin, topic: string | undefined, options: ListOptions): Promise<void> {
  const found: ScheduleListing[] = [];
  let total = 0;
  let stops: readonly StoppedSchedules[] = [];
  let cursor: string | undefined;
  do {
    const limit = Math.min(options.limit - found.length, SCHEDULE_LIMITS.listedCount);
    const page = await admin.listSchedules({ topic, limit, cursor });
    found.push(...page.schedules);
    total = page.total;
    stops = page.stopped;
    cursor = page.cursor ?? undefined;
  } while (cursor !== undefined && found.length < options.limit);
  if (options.output === "json") for (const each of found) await writeJson(each);
  else if (found.length === 0) note("no scheduled records");
  else {
    const rows = found.map(
      ({
        cron,
        deliverAt,
        owner,
        partition,
        scheduleId,
        sizeBytes,
        stopped,
        timeZone,
        topic: name,
      }) => {
        const recurs = cron === null ? "-" : printable(`${cron} (${timeZone})`);
        return [
          new Date(deliverAt).toISOString(),
          name,
          partition,
          printable(scheduleId),
          recurs,
          sizeBytes,
          printable(owner ?? "-"),
          stopped === null ? "-" : printable(stopped.message),
        ];
      },
    );
    await writeLine(
      formatTable(["DUE", "TOPIC", "PARTITION", "ID", "CRON", "BYTES", "OWNER", "STOPPED"], rows),
    );
  }
  for (const { count, message, reason, topic: name } of stops) {
    note(`${count} stopped for ${name} (${reason}): ${printable(message)}`);
  }
  if (total > found.length) note(`${found.length} of ${total} records; --limit shows more`);
}

function registerCreate(schedule: Command): void {
  withTiming(command(schedule, "create", "schedule a record, replacing a pending one with this id"))
    .argument("<topic>")
    .argument("<id>")
    .addOption(
      new Option("--cron <expression>", "deliver at each matching time").conflicts(["delay", "at"]),
    )
    .option("--time-zone <name>", "the time zone of --cron, such as Europe/Berlin (default: UTC)")
    .option("-k, --key <key>", "the record's key")
    .requiredOption("--value <text>", "the record's value")
    .option("-H, --header <name=value>", "add a header; repeatable", header)
    .option("-p, --partition <n>", "partition to deliver to (default: by key)", partitionNumber)
    .addHelpText(
      "after",
      `
Examples:
  $ ottla schedule create reminders cart-42 --delay 2h --value '{"cart":42}'
  $ ottla schedule create reports daily --cron '0 9 * * 1-5' --time-zone Europe/Berlin --value run`,
    )
    .action(async (topic: string, scheduleId: string, options: CreateOptions) => {
      const { cron, header: headers, key, partition, timeZone, value } = options;
      if ((cron ?? options.delay ?? options.at) === undefined)
        throw new UsageError("give one of --delay, --at and --cron");
      if (timeZone !== undefined && cron === undefined)
        throw new UsageError("--time-zone requires --cron");
      const record = {
        topic,
        scheduleId,
        key,
        value,
        headers,
        partition,
        cron,
        timeZone,
        ...timingOf(options),
      };
      const { duplicate } = await withAdmin(options, async (admin) => {
        if (options.confirm !== true) {
          refuseDoubts([await topicDoubt(admin, topic), pastTimeDoubt(options.at, Date.now())]);
        }
        return await admin.createSchedule(record);
      });
      const what = `${scheduleId} for ${topic}`;
      if (options.output === "json") await writeJson({ topic, scheduleId, duplicate });
      else if (!duplicate) await report(done(`scheduled ${what}`));
      else
        await report(
          nothingToDo(`nothing was scheduled: ${what} was delivered for this time before`),
        );
    });
}

async function topicDoubt(admin: Admin, topic: string): Promise<string | undefined> {
  try {
    await admin.describeTopics([topic]);
    return undefined;
  } catch (thrown) {
    if (toOttlaError(thrown).code !== "UNKNOWN_TOPIC_OR_PARTITION") throw thrown;
    return missingTopicDoubt(topic);
  }
}

function registerCancel(schedule: Command): void {
  command(schedule, "cancel", "cancel a scheduled record, or end a recurring one")
    .argument("<topic>")
    .argument("<id>")
    .option(
      "--revision <revision>",
      "refuse if it was replaced since list --output json showed this",
    )
    .addHelpText(
      "after",
      `
The exit code is 3 if no record with this id was pending.

Examples:
  $ ottla schedule cancel reminders cart-42`,
    )
    .action(
      async (
        topic: string,
        scheduleId: string,
        options: Options & { readonly revision?: string },
      ) => {
        const { cancelled } = await withAdmin(options, (admin) =>
          admin.cancelSchedule({ topic, scheduleId }, { revision: options.revision }),
        );
        const what = `${printable(scheduleId)} for ${printable(topic)}`;
        if (options.output === "json") await writeJson({ topic, scheduleId, cancelled });
        else if (cancelled) await writeLine(`cancelled ${what}`);
        else note(`no record ${what} is pending; it may have been delivered`);
        if (!cancelled) process.exitCode = EXIT.REFUSED;
      },
    );
}
