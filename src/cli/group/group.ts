/** `ottla group ...`: consumer groups, with the options and columns of Kafka's tools. */

import { type Command, InvalidArgumentError, Option } from "commander";
import { deletionLoss } from "../../api/services/inspect/group-deletion.ts";
import { explainGroup } from "../../api/services/inspect/group-explain.ts";
import {
  availableFacts,
  factsToExplain,
  findGroup,
  groupFacts,
  shownGroup,
} from "../../api/services/inspect/group-facts.ts";
import { keyOf, LEADER_MS } from "../../client/admin/log-offsets.ts";
import type {
  Admin,
  GroupState,
  GroupType,
  MissingGroups,
  TopicPartition,
} from "../../client/index.ts";
import { GROUP_STATES } from "../../core/group/calls.ts";
import { OFFSETS_TOPIC } from "../../core/model/internal-topics.ts";
import { EXIT } from "../../main/exit-codes.ts";
import { collect } from "../arguments.ts";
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
  printable,
  styledIf,
  UsageError,
  writeJson,
  writeLine,
} from "../output.ts";
import { adaptAdvice } from "../suggestions.ts";
import { watch } from "../watch.ts";
import { type DescribeView, isRebalancing, printGroups } from "./group-describe.ts";
import { type GroupOption, namedGroups, withGroups } from "./group-option.ts";
import { registerReset } from "./group-reset.ts";
import { topicScope } from "./reset-plan.ts";

type Options = ClusterOptions & OutputOptions & GroupOption;

const TYPES: readonly GroupType[] = ["classic", "consumer", "share"];

export function registerGroup(program: Command): void {
  const group = program
    .command("group")
    .description("manage consumer groups, share groups and their offsets");
  registerList(group);
  registerDescribe(group);
  registerExplain(group);
  registerDelete(group);
  registerDeleteOffsets(group);
  registerReset(group);
}

const WATCH_MS = 2_000;

interface ListOptions extends Options {
  readonly state: readonly GroupState[];
  readonly type?: GroupType;
}

function registerList(group: Command): void {
  command(group, "list", "list all groups")
    .addOption(
      new Option(
        "--state <state...>",
        `list only groups in these states: ${GROUP_STATES.join(", ")}`,
      )
        .argParser(addStates)
        .default([], "any"),
    )
    .addOption(new Option("--type <type>", "list only groups of this type").choices(TYPES))
    .addHelpText(
      "after",
      `
Examples:
  $ ottla group list
  $ ottla group list --type share
  $ ottla group list --state PreparingRebalance,CompletingRebalance
  $ ottla group list --state Empty --output json | jq -r .groupId`,
    )
    .action(async (options: ListOptions) => {
      const states = options.state;
      const { groups: all, missing } = await withAdmin(options, (admin) =>
        admin.listReachableGroups({ states }),
      );
      tellMissing(missing);
      const groups = all.filter(({ type }) => type === (options.type ?? type));
      if (options.output === "json") {
        for (const { membersCount: members, ...each } of groups) {
          await writeJson({ ...each, members });
        }
        return;
      }
      const rows = groups.map((each) => [
        shownGroup(each.groupId),
        each.protocolType || "-",
        styledIf(isRebalancing(each.state), "warning", each.state),
        each.membersCount,
        each.type,
      ]);
      await writeLine(formatTable(["GROUP", "PROTOCOL-TYPE", "STATE", "#MEMBERS", "TYPE"], rows));
    });
}

/** Parses states as Kafka's tools do: case-insensitive, as separate arguments or comma-separated. */
function addStates(text: string, earlier: readonly GroupState[]): readonly GroupState[] {
  const states = text.split(",").map((word) => {
    const wanted = word.trim().toLowerCase();
    const state = GROUP_STATES.find((each) => each.toLowerCase() === wanted);
    if (state !== undefined) return state;
    throw new InvalidArgumentError(`"${word}" must be one of ${GROUP_STATES.join(", ")}.`);
  });
  return [...earlier, ...states];
}

interface AllGroupsOption {
  readonly allGroups?: true;
}

interface DescribeOptions extends Options, AllGroupsOption {
  readonly offsets?: true;
  readonly members?: true;
  readonly state?: true;
  readonly verbose?: true;
  readonly watch: boolean;
}

function registerDescribe(group: Command): void {
  withGroups(
    command(group, "describe", "show offsets and lag, members, or states of groups"),
    "default: all groups",
  )
    .option("--all-groups", "describe all groups (default)")
    .addOption(
      new Option("--offsets", "show committed offsets and lag by partition (default)").conflicts([
        "members",
        "state",
      ]),
    )
    .addOption(new Option("--members", "show members and their assignments").conflicts("state"))
    .option("--state", "show the state, coordinator and assignor")
    .option("--verbose", "also show the leader epochs of the committed offsets")
    .option("--watch", "refresh every two seconds until Ctrl-C", false)
    .addHelpText(
      "after",
      `
Consumer lag is the number of records between the committed offset and the log end offset. "-" means
unknown. A share group has a start offset instead, and its lag counts the records that are not finished.

Examples:
  $ ottla group describe billing
  $ ottla group describe billing --members
  $ ottla group describe --state --output json | jq -r 'select(.state != "Stable") | .groupId'
  $ ottla group describe billing --watch`,
    )
    .action(async (words: readonly string[], options: DescribeOptions) => {
      const groupIds = namedGroups(words, options);
      checkGroups(groupIds, options);
      const view = viewOf(options);
      await withAdmin(options, async (admin) => {
        const once = () => describeOnce(admin, groupIds, view, options);
        if (options.watch) {
          await watch(async (clear) => {
            await clear();
            await once();
          }, WATCH_MS);
        } else await once();
      });
    });
}

function viewOf({ members, state, verbose }: DescribeOptions): DescribeView {
  if (members) return "members";
  if (state) return "state";
  return verbose ? "verbose" : "offsets";
}

function checkGroups(groupIds: readonly string[], { allGroups }: AllGroupsOption): void {
  if (groupIds.length > 0 && allGroups)
    throw new UsageError("specify group names or --all-groups, not both");
}

async function describeOnce(
  admin: Admin,
  groupIds: readonly string[],
  view: DescribeView,
  options: Options,
): Promise<void> {
  const ids = groupIds.length > 0 ? groupIds : await allIds(admin);
  // After an incomplete listing, there may be some.
  if (ids.length === 0 && !process.exitCode) note("There are no consumer groups.");
  await printGroups(await groupFacts(admin, ids), view, options.output);
}

async function allIds(
  admin: Admin,
  states: readonly GroupState[] = [],
): Promise<readonly string[]> {
  const { groups, missing } = await admin.listReachableGroups({ states });
  tellMissing(missing);
  return groups.map(({ groupId }) => groupId);
}

/** The listing is correct but incomplete. The exit code tells scripts so. */
function tellMissing(missing: readonly MissingGroups[]): void {
  for (const { error, partitions } of missing) {
    const { text, exit } = formatError(error);
    const numbers = partitions.length === 0 ? "" : ` partitions ${partitions.join(", ")}`;
    note(`Not listed: the groups in ${OFFSETS_TOPIC}${numbers}.\n${text}`);
    process.exitCode = exit;
  }
}

function registerExplain(group: Command): void {
  withGroups(command(group, "explain", "explain why a group is not making progress"))
    .addHelpText(
      "after",
      `
Reports groups without members, rebalances and the members they are waiting for, members that have
stopped committing, partitions without a leader, and offsets that are out of range. For a share group, it
reports missing workers and records that hold up a partition.

Examples:
  $ ottla group explain billing
  $ ottla group explain billing --output json | jq -r .findings[].kind`,
    )
    .action(async (words: readonly string[], options: Options) => {
      const groupIds = namedGroups(words, options);
      if (groupIds.length === 0) throw new UsageError("specify the groups to explain");
      await withAdmin(options, async (admin) => {
        for (const facts of await factsToExplain(admin, groupIds)) {
          const explanation = explainGroup(facts, Date.now());
          if (options.output === "json") await writeJson(explanation);
          else {
            for (const { sentence } of explanation.findings)
              await writeLine(printable(adaptAdvice(sentence)));
          }
        }
      });
    });
}

function registerDelete(group: Command): void {
  withGroups(command(group, "delete", "delete groups and their offsets"))
    .option("--all-groups", "delete all groups that have no members")
    .option("--dry-run", "say what would be lost, and change nothing", false)
    .addHelpText(
      "after",
      `
Only groups without members are deleted; the others are reported, and the exit code is 3. A queue's
pause ends with its group, and its other settings stay.

Examples:
  $ ottla group delete billing --dry-run
  $ ottla group delete billing
  $ ottla group delete --all-groups`,
    )
    .action(
      async (
        words: readonly string[],
        options: Options & AllGroupsOption & { readonly dryRun: boolean },
      ) => {
        const named = namedGroups(words, options);
        checkGroups(named, options);
        if (named.length === 0 && !options.allGroups) {
          throw new UsageError("specify the groups to delete: their names, or --all-groups");
        }
        await withAdmin(options, async (admin) => {
          const groupIds = named.length > 0 ? named : await allIds(admin, ["Empty"]);
          if (options.dryRun) return await printDeletions(admin, groupIds, options);
          const before = await availableFacts(admin, groupIds, {
            nowMs: Date.now(),
            timeoutMs: LEADER_MS,
            // The deletion reports each group's error itself.
          }).catch(() => []);
          const losses = new Map(before.map((facts) => [facts.group.groupId, deletionLoss(facts)]));
          // The broker that is asked may not know yet that a queue's pause has ended.
          const queues = new Set(
            before.flatMap(({ group }) => (group.type === "share" ? group.groupId : [])),
          );
          for (const groupId of groupIds) {
            try {
              await admin.deleteGroups([groupId]);
            } catch (thrown) {
              const { exit, text } = formatError(thrown);
              note(text);
              process.exitCode = exit;
              continue;
            }
            if (options.output === "json") await writeJson({ groupId, deleted: true });
            else await writeLine(`group ${shownGroup(groupId)} deleted`);
            if (options.output !== "json")
              note(losses.get(groupId) ?? "Its offsets could not be read first.");
            // Deleting a group needs no right to read its settings.
            const settings = await admin.describeGroupConfigs(groupId).catch(() => []);
            if (
              settings.some(
                ({ key, source }) =>
                  source === "DYNAMIC_GROUP_CONFIG" &&
                  !(key === "share.paused" && queues.has(groupId)),
              )
            ) {
              note(
                `Its settings remain. To remove them, run: ottla queue delete ${shownGroup(groupId)}`,
              );
            }
          }
        });
      },
    );
}

async function printDeletions(
  admin: Admin,
  groupIds: readonly string[],
  { output }: Options,
): Promise<void> {
  if (groupIds.length === 0) return;
  for (const facts of await factsToExplain(admin, groupIds)) {
    const { groupId, members } = facts.group;
    const loss = deletionLoss(facts);
    if (output === "json") await writeJson({ groupId, deleted: false, dryRun: true, loss });
    else await writeLine(`dry run: deleting group ${shownGroup(groupId)}. ${printable(loss)}`);
    if (members.length === 0) continue;
    note(`group ${shownGroup(groupId)} has members, so it would not be deleted`);
    process.exitCode = EXIT.REFUSED;
  }
}

interface DeleteOffsetsOptions extends Options {
  readonly topic: readonly string[];
}

function registerDeleteOffsets(group: Command): void {
  command(group, "delete-offsets", "delete committed offsets of a group")
    .argument("[group]")
    .option("-g, --group <id>", "the same as naming the group as an argument", collect)
    .requiredOption(
      "-t, --topic <topic[:partition,...]>",
      "topic and partitions whose offsets to delete (default: all its partitions); repeatable",
      collect,
    )
    .addHelpText(
      "after",
      `
Offsets cannot be deleted for a topic that a member is subscribed to. The offsets of a share
group are deleted for whole topics, while the group has no members.

Examples:
  $ ottla group delete-offsets billing --topic orders
  $ ottla group delete-offsets billing --topic orders:0,2 --topic returns`,
    )
    .action(async (word: string | undefined, options: DeleteOffsetsOptions) => {
      const [groupId, ...others] = namedGroups(word === undefined ? [] : [word], options);
      if (groupId === undefined || others.length > 0)
        throw new UsageError("specify exactly one group");
      const scopes = options.topic.map(topicScope);
      await withAdmin(options, async (admin) => {
        const type = (await findGroup(admin, groupId))?.type ?? "classic";
        if (type === "share" && scopes.some(({ partitions }) => partitions !== undefined)) {
          throw new UsageError(
            "the offsets of a share group are deleted for whole topics: specify no partitions",
          );
        }
        const { positions: committed } = await admin.describeGroupPositions(groupId, { type });
        const wanted: TopicPartition[] = scopes.flatMap(({ partitions, topic }) =>
          partitions === undefined
            ? committed.filter((each) => each.topic === topic)
            : partitions.map((partition) => ({ topic, partition })),
        );
        // A missing group gets its own error message.
        if (wanted.length === 0) await admin.describeGroups([groupId]);
        else if (type === "share") {
          await admin.deleteShareGroupOffsets(groupId, [
            ...new Set(wanted.map(({ topic }) => topic)),
          ]);
        } else await admin.deleteGroupOffsets(groupId, wanted);
        const had = new Set(committed.map(keyOf));
        const deleted = wanted.filter((each) => had.has(keyOf(each)));
        if (deleted.length === 0) {
          throw new UsageError(
            `group ${shownGroup(groupId)} has no committed offset for ${options.topic.join(", ")}`,
          );
        }
        const rows = deleted.map(({ partition, topic }) => [groupId, topic, partition]);
        if (options.output === "table") {
          await writeLine(formatTable(["GROUP", "TOPIC", "PARTITION"], rows));
          return;
        }
        for (const { partition, topic } of deleted) {
          await writeJson({ groupId, topic, partition, deleted: true });
        }
      });
    });
}

function command(group: Command, name: string, description: string): Command {
  return withOutput(withCluster(group.command(name).description(description)));
}
