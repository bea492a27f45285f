/** `ottla group reset-offsets`, with Kafka's options. It is a dry run without --execute. */
import { type Command, Option } from "commander";
import { shownGroup } from "../../api/services/inspect/group-facts.ts";
import { resetOffsets } from "../../api/services/inspect/reset-offsets.ts";
import type { PlannedOffset, ResetTarget } from "../../api/services/inspect/reset-plan.ts";
import type { Admin } from "../../client/index.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import { collect, integer } from "../arguments.ts";
import {
  type ClusterOptions,
  type OutputOptions,
  withAdmin,
  withCluster,
  withOutput,
} from "../common.ts";
import {
  formatError,
  formatTable,
  note,
  UsageError,
  write,
  writeJson,
  writeLine,
} from "../output.ts";
import { type GroupOption, namedGroups, withGroups } from "./group-option.ts";
import { formatOffsetLine, readOffsetsFile } from "./offsets-file.ts";
import { datetime, duration, topicScope } from "./reset-plan.ts";

interface ResetOptions extends ClusterOptions, OutputOptions, GroupOption {
  readonly topic?: readonly string[];
  readonly allTopics?: true;
  readonly allGroups?: true;
  readonly toEarliest?: true;
  readonly toLatest?: true;
  readonly toCurrent?: true;
  readonly toOffset?: number;
  readonly toDatetime?: number;
  readonly byDuration?: number;
  readonly shiftBy?: number;
  readonly fromFile?: string;
  readonly previewed?: string;
  readonly dryRun?: true;
  readonly execute?: true;
  readonly export?: true;
}

/** A longer plan is better applied with --export and --from-file. */
const PREVIEW_CHARACTERS = 4_000;
const OFFSET_MOST = Number.MAX_SAFE_INTEGER;

export function registerReset(group: Command): void {
  withOutput(
    withCluster(
      withGroups(group.command("reset-offsets"))
        .description("reset committed offsets; a dry run without --execute")
        .option("--all-groups", "reset all groups that have no members")
        .option(
          "-t, --topic <topic[:partition,...]>",
          "topic and partitions to reset (default: all its partitions); repeatable",
          collect,
        )
        .addOption(
          new Option("--all-topics", "reset every topic that the group reads").conflicts("topic"),
        )
        .option("--to-earliest", "reset to the log start offset")
        .option("--to-latest", "reset to the log end offset")
        .option(
          "--to-current",
          "keep the committed offset, or use the log end offset if there is none",
        )
        .option("--to-offset <n>", "reset to this offset", integer(0, OFFSET_MOST))
        .option(
          "--to-datetime <time>",
          "reset to the first record at or after this time (UTC by default)",
          datetime,
        )
        .option(
          "--by-duration <PnDTnHnMnS>",
          "reset to the first record within this duration before now",
          duration,
        )
        .option(
          "--shift-by <n>",
          "shift by this many records; a negative number rewinds",
          integer(-OFFSET_MOST, OFFSET_MOST),
        )
        .addOption(
          new Option(
            "--from-file <file>",
            "read TOPIC,PARTITION,OFFSET rows from a CSV file, such as --export prints",
          ).conflicts(["topic", "allTopics"]),
        )
        .addOption(
          new Option(
            "--previewed <plan>",
            "apply exactly the offsets of a dry run, unless the group's offsets or the topics have changed",
          ).conflicts(["topic", "allTopics", "allGroups"]),
        )
        .addOption(
          new Option(
            "--dry-run",
            "show the new offsets without committing them (default)",
          ).conflicts("execute"),
        )
        .option("--execute", "commit the new offsets")
        .addOption(
          new Option("--export", "print the new offsets in the format of --from-file").conflicts(
            "execute",
          ),
        )
        .addHelpText(
          "after",
          `
The group must have no members, because they would overwrite the new offsets with their next commit.
An offset outside the log is clamped to the log start or end offset. --execute computes the offsets
anew; to commit those of a dry run, use the --previewed option that it prints.

If one of several groups cannot be reset, it is reported, the others are reset, and the exit code is
not 0.

Examples:
  $ ottla group reset-offsets billing --all-topics --to-earliest
  $ ottla group reset-offsets billing --topic orders:0,1 --shift-by -100 --execute
  $ ottla group reset-offsets billing --topic orders --to-datetime 2026-01-31T12:00:00 --execute
  $ ottla group reset-offsets billing --all-topics --to-current --export > before.csv
  $ ottla group reset-offsets billing --from-file before.csv --execute`,
        ),
    ),
  ).action(reset);
}

async function reset(words: readonly string[], options: ResetOptions): Promise<void> {
  const named = namedGroups(words, options);
  const given = targetOf(options);
  if (named.length > 0 === (options.allGroups === true)) {
    throw new UsageError("specify the groups to reset: their names, or --all-groups");
  }
  const scopes = options.topic?.map(topicScope);
  if (given !== undefined && scopes === undefined && options.allTopics === undefined) {
    throw new UsageError("specify what to reset: --topic, --all-topics or --from-file");
  }
  if (named.length !== 1 && (options.fromFile !== undefined || options.export)) {
    throw new UsageError(
      "--from-file and --export require exactly one group, because the file has no group column",
    );
  }
  if (named.length !== 1 && options.previewed !== undefined) {
    throw new UsageError("--previewed requires exactly one group");
  }
  const file = options.fromFile === undefined ? undefined : await readOffsetsFile(options.fromFile);
  await withAdmin(options, async (admin) => {
    // By a clock that is ahead, the group would skip the records that it is meant to read.
    const target: ResetTarget | undefined =
      given?.type === "duration"
        ? {
            type: "timestamp",
            timestampMs: Math.max(0, (await admin.clusterTime()) - given.ms),
          }
        : given;
    const previews: string[] = [];
    const resetOne = async (groupId: string): Promise<readonly MovedOffset[]> => {
      const execute = options.execute === true;
      const { previewed } = options;
      const wanted = { groupId, scopes, offsets: file, previewed, target, execute };
      const plan = await resetOffsets(admin, wanted).catch(inTermsOfFlags);
      previews.push(plan.preview);
      if (plan.hasHiddenTopics) {
        note(
          `warning: group ${shownGroup(groupId)} keeps its offsets in topics that you may not describe`,
        );
      }
      if (execute && plan.outcome === "nothing" && options.output !== "json") note(plan.message);
      return plan.offsets.map(({ currentOffset, newOffset, note, partition, topic }) => ({
        groupId,
        topic,
        partition,
        currentOffset,
        newOffset,
        note,
      }));
    };
    const [only] = named;
    if (only !== undefined && named.length === 1) {
      await print(await resetOne(only), options, previews[0]);
      return;
    }
    const groupIds = named.length > 0 ? named : await emptyGroups(admin);
    const moved: MovedOffset[] = [];
    for (const groupId of groupIds) {
      try {
        moved.push(...(await resetOne(groupId)));
      } catch (thrown) {
        const { exit, text } = formatError(thrown);
        note(text);
        process.exitCode = exit;
      }
    }
    await print(moved, options);
  });
}

function inTermsOfFlags(thrown: unknown): never {
  const { code, field, message } = toOttlaError(thrown);
  if (code !== "INVALID_REQUEST") throw thrown;
  if (field === "previewed") throw new UsageError(`--${message}`);
  if (field === "to") throw new UsageError(`--shift-by: ${message}`);
  throw field === "topics" ? new UsageError(`--all-topics: ${message}; specify --topic`) : thrown;
}

async function emptyGroups(admin: Admin): Promise<readonly string[]> {
  const groups = await admin.listGroups({ states: ["Empty"] });
  return groups.map(({ groupId }) => groupId);
}

type MovedOffset = PlannedOffset & { readonly groupId: string };
type GivenTarget = ResetTarget | { readonly type: "duration"; readonly ms: number };

/** Undefined if the offsets come from a file or a preview. */
function targetOf(options: ResetOptions): GivenTarget | undefined {
  const given: (GivenTarget | "listed")[] = [];
  if (options.toEarliest) given.push({ type: "earliest" });
  if (options.toLatest) given.push({ type: "latest" });
  if (options.toCurrent) given.push({ type: "current" });
  if (options.toOffset !== undefined) given.push({ type: "offset", offset: options.toOffset });
  if (options.toDatetime !== undefined) {
    given.push({ type: "timestamp", timestampMs: options.toDatetime });
  }
  if (options.byDuration !== undefined) given.push({ type: "duration", ms: options.byDuration });
  if (options.shiftBy !== undefined) given.push({ type: "shift", by: options.shiftBy });
  if (options.fromFile !== undefined) given.push("listed");
  if (options.previewed !== undefined) given.push("listed");
  const [target] = given;
  if (target === undefined || given.length > 1) {
    throw new UsageError(
      "specify exactly one of --to-earliest, --to-latest, --to-current, --to-offset, --to-datetime, --by-duration, --shift-by, --from-file or --previewed",
    );
  }
  return target === "listed" ? undefined : target;
}

async function print(
  plan: readonly MovedOffset[],
  options: ResetOptions,
  preview?: string,
): Promise<void> {
  const executed = options.execute === true;
  if (options.export) {
    for (const { newOffset, partition, topic } of plan) {
      await write(formatOffsetLine({ topic, partition, offset: newOffset }));
    }
    return;
  }
  if (options.output === "json") {
    for (const each of plan) await writeJson({ ...each, executed });
    return;
  }
  const head = ["GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "NEW-OFFSET", "NOTE"];
  const rows = plan.map((each) => [
    shownGroup(each.groupId),
    each.topic,
    each.partition,
    each.currentOffset ?? "-",
    each.newOffset,
    each.note,
  ]);
  await writeLine(formatTable(head, rows));
  if (executed) return;
  note("Dry run: nothing was changed. Add --execute to compute the offsets again and commit them.");
  if (preview !== undefined && preview.length <= PREVIEW_CHARACTERS) {
    note(
      `To commit exactly these, replace the topics and the target with: --previewed ${preview} --execute`,
    );
  }
}
