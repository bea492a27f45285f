/** `ottla topic ...` */
import { type Command, Option } from "commander";
import { deleteInEach, deletionError } from "../../api/services/inspect/record-deletion.ts";
import { replacedError, requireSameTopic } from "../../api/services/inspect/topic-losses.ts";
import {
  fetchUsage,
  holdUsage,
  totalUsage,
  type Usage,
  type UsageOf,
} from "../../api/services/inspect/topic-usage.ts";
import type {
  Admin,
  ConfigEntry,
  MirrorDescription,
  ResourceConfig,
  RetentionHold,
  TopicDescription,
} from "../../client/index.ts";
import { withUnit } from "../../core/base/quantities.ts";
import { EXCLUDED_GROUPS } from "../../core/config/hold-exclusions.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import { nothingToDo } from "../../core/model/outcome.ts";
import { collect, configs, integer, recordsBefore, replicaAssignment } from "../arguments.ts";
import {
  type ClusterOptions,
  type OutputOptions,
  withAdmin,
  withCluster,
  withOutput,
} from "../common.ts";
import {
  count,
  formatTable,
  note,
  printable,
  report,
  styledIf,
  UsageError,
  writeJson,
  writeLine,
} from "../output.ts";
import { fetchHolds, formatHolds } from "./topic-holds.ts";
import { printLosses } from "./topic-losses.ts";
import { fetchMirrors, formatMirror } from "./topic-mirror.ts";
import { formatSize } from "./topic-usage.ts";

type Options = ClusterOptions & OutputOptions;

const INT32_MAX = 2_147_483_647;
/** A large cluster has more topics than one request may name. */
const DESCRIBED_AT_ONCE_COUNT = 500;

export function registerTopic(program: Command): void {
  const topic = program.command("topic").description("create, describe, alter and delete topics");
  registerCreate(topic);
  registerList(topic);
  registerDescribe(topic);
  registerAlter(topic);
  registerEndHold(topic);
  registerAddPartitions(topic);
  registerDelete(topic);
  registerDeleteRecords(topic);
}

interface CreateOptions extends Options {
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly replicaAssignment?: readonly (readonly number[])[];
  readonly config: readonly string[];
  readonly ifNotExists: boolean;
  readonly validateOnly: boolean;
}

function registerCreate(topic: Command): void {
  command(topic, "create", "create a topic")
    .argument("<name>")
    .option(
      "-p, --partitions <n>",
      "number of partitions (default: the broker's num.partitions)",
      wholeNumber,
    )
    .option(
      "-r, --replication-factor <n>",
      "replicas per partition (default: the broker's default.replication.factor)",
      wholeNumber,
    )
    .option(
      "--replica-assignment <1:2:3,2:3:1>",
      "the brokers of each partition, the preferred leader first",
      replicaAssignment,
    )
    .option("-c, --config <key=value>", "topic setting, by its Kafka name; repeatable", collect, [])
    .option("--if-not-exists", "succeed if the topic already exists", false)
    .option("--validate-only", "validate the request without creating the topic", false)
    .addHelpText(
      "after",
      `
Examples:
  $ ottla topic create orders --partitions 6 --replication-factor 3
  $ ottla topic create audit --config retention.ms=-1 --config min.insync.replicas=2
  $ ottla topic create clicks --config retention.ms=3d --config retention.bytes=10GiB`,
    )
    .action(async (name: string, options: CreateOptions) => {
      const { partitions, replicationFactor, replicaAssignment: assignment } = options;
      const wanted = {
        name,
        ...(partitions === undefined ? {} : { partitions }),
        ...(replicationFactor === undefined ? {} : { replicationFactor }),
        ...(assignment === undefined ? {} : { assignment }),
        configs: configs(options.config),
      };
      await withAdmin(options, async (admin) => {
        try {
          const { validateOnly } = options;
          const results = await admin.createTopics([wanted], { validateOnly });
          for (const { warnings = [], ...created } of results) {
            for (const text of warnings) note(`warning: ${text}`);
            if (options.output === "json") await writeJson(created);
            else {
              const done = validateOnly ? "could be created" : "created";
              await writeLine(
                `topic ${created.name} ${done}: ${count(created.partitions, "partition")}, replication factor ${created.replicationFactor}`,
              );
            }
          }
        } catch (thrown) {
          const exists = toOttlaError(thrown).code === "TOPIC_ALREADY_EXISTS";
          if (!exists || !options.ifNotExists) throw thrown;
        }
      });
    });
}

function registerList(topic: Command): void {
  command(topic, "list", "list all topics with their record counts and sizes, and their total")
    .addOption(
      new Option("--sort <order>", "default: size, the largest first, but name for JSON").choices([
        "size",
        "name",
      ]),
    )
    .addHelpText(
      "after",
      `
Examples:
  $ ottla topic list
  $ ottla topic list --output json | jq -r .name`,
    )
    .action(async (options: Options & { readonly sort?: "size" | "name" }) => {
      const topics = await withAdmin(options, async (admin) => {
        const listed = await admin.listTopics();
        const usageOf = await fetchUsage(admin, listed);
        return listed.map((each) => ({ ...summaryOf(each), ...totalUsage(each, usageOf) }));
      });
      const { sort = options.output === "json" ? "name" : "size" } = options;
      if (sort === "size")
        topics.sort((left, right) => (right.sizeBytes ?? -1) - (left.sizeBytes ?? -1));
      if (options.output === "json") {
        for (const each of topics) await writeJson(each);
        return;
      }
      const rows = topics.map((each) => [
        each.name,
        each.partitionCount,
        each.replicationFactor,
        each.recordsCount ?? "-",
        formatSize(each.sizeBytes),
      ]);
      const head = ["Topic", "PartitionCount", "ReplicationFactor", "Records", "Size"];
      await writeLine(formatTable(head, rows));
      // On standard error, so that a script finds only topics below the heading.
      note(totalOf(topics));
    });
}

function totalOf(topics: readonly Usage[]): string {
  const sum = (key: keyof Usage): number => topics.reduce((all, one) => all + (one[key] ?? 0), 0);
  const unknown = topics.filter((one) => one.recordsCount === null || one.sizeBytes === null);
  const figures = `${count(sum("recordsCount"), "record")} and ${formatSize(sum("sizeBytes"))}`;
  const total = `total: ${count(topics.length, "topic")} with`;
  if (unknown.length === 0) return `${total} ${figures}`;
  return `${total} at least ${figures}; the figures of ${count(unknown.length, "topic")} are unknown, because a leader did not answer`;
}

interface DescribeOptions extends Options {
  readonly configs: boolean;
}

function registerDescribe(topic: Command): void {
  command(
    topic,
    "describe",
    "show partitions, leaders, replicas, offsets, sizes, overridden settings and retention holds",
  )
    .argument("[names...]", "default: all topics")
    .option("--configs", "show every setting with its value and source", false)
    .addHelpText(
      "after",
      `
Examples:
  $ ottla topic describe orders
  $ ottla topic describe orders --configs --output json`,
    )
    .action(async (names: readonly string[], options: DescribeOptions) => {
      await withAdmin(options, async (admin) => {
        const topics =
          names.length === 0 ? await admin.listTopics() : await admin.describeTopics(names);
        const resources = topics.map(({ name }) => ({ type: "topic" as const, name }));
        const described: ResourceConfig[] = [];
        const allHolds: RetentionHold[] = [];
        // Fetch everything before printing: with a slow reader, topics could be deleted in between.
        for (let at = 0; at < resources.length; at += DESCRIBED_AT_ONCE_COUNT) {
          const some = resources.slice(at, at + DESCRIBED_AT_ONCE_COUNT);
          described.push(...(await admin.describeConfigs(some)));
          allHolds.push(
            ...(await fetchHolds(
              admin,
              some.map(({ name }) => name),
            )),
          );
        }
        const [usageOf, mirrors] = await Promise.all([
          fetchUsage(admin, topics),
          fetchMirrors(admin),
        ]);
        for (const [index, each] of topics.entries()) {
          const entries = described[index]?.entries ?? [];
          const mirror = mirrors.get(each.name);
          const holds = allHolds
            .filter((hold) => hold.topic === each.name)
            .map((hold) => holdUsage(hold, usageOf));
          if (options.output === "json") {
            const retentionHolds = holds.length > 0 ? holds : undefined;
            await writeJson({
              ...descriptionOf(each, entries, usageOf, options),
              mirror,
              retentionHolds,
            });
            continue;
          }
          await printDescription(each, entries, usageOf, mirror, options);
          if (holds.length > 0) await writeLine(formatHolds(each.name, holds));
          await writeLine("");
        }
      });
    });
}

interface AlterOptions extends Options {
  readonly config: readonly string[];
  readonly deleteConfig: readonly string[];
  readonly confirm: boolean;
}

function registerAlter(topic: Command): void {
  command(topic, "alter", "change settings of a topic")
    .argument("<name>")
    .option("-c, --config <key=value>", "set a topic setting; repeatable", collect, [])
    .option("--delete-config <key>", "reset a setting to its default; repeatable", collect, [])
    .option("--confirm", "make the change although it deletes stored records", false)
    .addHelpText(
      "after",
      `
Examples:
  $ ottla topic alter orders --config retention.ms=1d
  $ ottla topic alter orders --delete-config retention.ms`,
    )
    .action(async (name: string, options: AlterOptions) => {
      const changes = [
        ...Object.entries(configs(options.config)).map(([key, value]) => ({
          key,
          operation: "set" as const,
          value,
        })),
        ...options.deleteConfig.map((key) => ({ key, operation: "delete" as const })),
      ];
      if (changes.length === 0) {
        throw new UsageError("there is nothing to change; give --config or --delete-config");
      }
      const [altered] = await withAdmin(options, (admin) =>
        admin.alterConfigs([{ type: "topic", name, changes }], { confirm: options.confirm }),
      );
      const { changedKeys, warnings } = altered!;
      for (const text of warnings) note(`warning: ${text}`);
      if (options.output === "json") await writeJson({ name, altered: changedKeys.length });
      else if (changedKeys.length > 0) await writeLine(`topic ${name} altered`);
      else await report(nothingToDo(`nothing to do: topic ${name} already has these settings`));
    });
}

interface RemovalOptions extends Options {
  readonly dryRun: boolean;
  readonly id?: string;
}

function removalCommand(topic: Command, name: string, description: string): Command {
  return command(topic, name, description)
    .option("--dry-run", "list what would be lost, and change nothing", false)
    .option("--id <id>", "refuse unless the topic has this id, which --dry-run shows");
}

function registerEndHold(topic: Command): void {
  removalCommand(
    topic,
    "end-hold",
    "let retention remove the records that a queue has not finished",
  )
    .argument("<name>")
    .argument("<queue>", "a queue that `ottla topic describe` lists")
    .addHelpText(
      "after",
      `
The command adds the queue to the topic setting ${EXCLUDED_GROUPS}.
If the topic is in a resource file, add the setting there too.

Examples:
  $ ottla topic end-hold shop.orders billing.invoicing`,
    )
    .action(async (name: string, groupId: string, options: RemovalOptions) => {
      await withAdmin(options, async (admin) => {
        if (options.dryRun) return await printLosses(admin, name, { of: "hold", groupId }, options);
        if (options.id !== undefined)
          requireSameTopic((await admin.describeTopics([name]))[0]!, options.id);
        await admin.endRetentionHold(name, groupId);
      });
      if (options.dryRun) return;
      if (options.output === "json") return await writeJson({ name, groupId });
      await writeLine(`queue ${printable(groupId)} no longer holds the retention of topic ${name}`);
      note(`if a resource file has this topic, add the queue to its setting ${EXCLUDED_GROUPS}`);
    });
}

interface AddPartitionsOptions extends Options {
  readonly confirm: boolean;
  readonly partitions: number;
  readonly replicaAssignment?: readonly (readonly number[])[];
}

function registerAddPartitions(topic: Command): void {
  command(topic, "add-partitions", "increase the number of partitions")
    .argument("<name>")
    .requiredOption("-p, --partitions <n>", "new total number of partitions", wholeNumber)
    .option(
      "--replica-assignment <1:2:3,2:3:1>",
      "the brokers of each new partition",
      replicaAssignment,
    )
    .option("--confirm", "add them although the topic is compacted and has records", false)
    .addHelpText(
      "after",
      `
Adding partitions changes which partition a key maps to. Existing records are not moved.

Examples:
  $ ottla topic add-partitions orders --partitions 12`,
    )
    .action(async (name: string, options: AddPartitionsOptions) => {
      const { confirm, partitions, replicaAssignment: assignment } = options;
      const change = { topic: name, partitions, ...(assignment && { assignment }) };
      await withAdmin(options, (admin) => admin.createPartitions(change, { confirm }));
      if (options.output === "json") await writeJson({ name, partitions });
      else await writeLine(`topic ${name} has ${count(partitions, "partition")}`);
    });
}

interface DeleteOptions extends RemovalOptions {
  readonly internal: boolean;
  readonly ifExists: boolean;
}

function registerDelete(topic: Command): void {
  removalCommand(topic, "delete", "delete topics with their records, schedules and groups' offsets")
    .argument("<names...>")
    .option("--if-exists", "succeed if the topic does not exist", false)
    .option(
      "--internal",
      "allow the topics with offsets, transactions, schedules and schemas",
      false,
    )
    .addHelpText(
      "after",
      `
Examples:
  $ ottla topic delete orders --dry-run
  $ ottla topic delete orders
  $ ottla topic delete old-1 old-2 --if-exists`,
    )
    .action(async (names: readonly string[], options: DeleteOptions) => {
      if (options.id !== undefined && names.length > 1)
        throw new UsageError("--id belongs to one topic; name only that one");
      await withAdmin(options, async (admin) => {
        for (const name of names) {
          let deleted = true;
          try {
            if (options.dryRun) {
              await printLosses(admin, name, { of: "topic" }, options);
              continue;
            }
            await deleteTopic(admin, name, options);
          } catch (thrown) {
            const unknown = toOttlaError(thrown).code === "UNKNOWN_TOPIC_OR_PARTITION";
            if (!unknown || !options.ifExists) throw thrown;
            deleted = false;
          }
          if (options.output === "json") await writeJson({ name, deleted });
          else await writeLine(`topic ${name} ${deleted ? "deleted" : "does not exist"}`);
        }
      });
    });
}

async function deleteTopic(admin: Admin, name: string, { id, internal }: DeleteOptions) {
  if (id === undefined) return await admin.deleteTopics([name], { internal });
  requireSameTopic((await admin.describeTopics([name]))[0]!, id);
  await admin.deleteTopics([{ id }], { internal }).catch((thrown: unknown) => {
    throw toOttlaError(thrown).code === "UNKNOWN_TOPIC_ID" ? replacedError(name, id) : thrown;
  });
}

interface DeleteRecordsOptions extends Options {
  readonly before: readonly string[];
}

function registerDeleteRecords(topic: Command): void {
  command(topic, "delete-records", "delete the oldest records of partitions")
    .argument("<name>")
    .requiredOption(
      "--before <partition:offset>",
      'delete records before the offset, or all records with "end"; repeatable',
      collect,
    )
    .addHelpText(
      "after",
      `
Examples:
  $ ottla topic delete-records orders --before 0:1000 --before 1:end`,
    )
    .action(async (name: string, options: DeleteRecordsOptions) => {
      const deletions = options.before.map((text) => ({ topic: name, ...recordsBefore(text) }));
      const result = await withAdmin(options, async (admin) => {
        const [described] = await admin.describeTopics([name]);
        return await deleteInEach(admin, described!, deletions);
      });
      const rows = result.deleted.map((each) => [each.topic, each.partition, each.lowWatermark]);
      if (options.output === "json") for (const each of result.deleted) await writeJson(each);
      else if (rows.length > 0)
        await writeLine(formatTable(["Topic", "Partition", "LowWatermark"], rows));
      const error = deletionError(result);
      if (error !== undefined) throw error;
    });
}

function command(topic: Command, name: string, description: string): Command {
  return withOutput(withCluster(topic.command(name).description(description)));
}

/** The broker validates the range, and its error for 0 or a negative number names the field. */
function wholeNumber(text: string): number {
  return integer(-INT32_MAX, INT32_MAX)(text);
}

function summaryOf({ name, id, partitions }: TopicDescription) {
  const replicationFactor = partitions[0]?.replicas.length ?? 0;
  return { name, id, partitionCount: partitions.length, replicationFactor };
}

function descriptionOf(
  topic: TopicDescription,
  entries: readonly ConfigEntry[],
  usageOf: UsageOf,
  options: DescribeOptions,
) {
  return {
    ...summaryOf(topic),
    ...totalUsage(topic, usageOf),
    configs: changedConfigs(entries),
    ...(options.configs ? { effectiveConfigs: entries } : {}),
    partitions: topic.partitions.map((each) => ({
      ...each,
      ...usageOf(topic.name, each.partition),
    })),
  };
}

function changedConfigs(entries: readonly ConfigEntry[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    entries
      .filter(({ source }) => source === "DYNAMIC_TOPIC_CONFIG")
      .map(({ key, value }) => [key, value]),
  );
}

/** An empty cell would shift the later columns for `awk`. */
function brokerList(ids: readonly number[]): string {
  return ids.length === 0 ? "-" : ids.join(",");
}

async function printDescription(
  topic: TopicDescription,
  entries: readonly ConfigEntry[],
  usageOf: UsageOf,
  mirror: MirrorDescription | undefined,
  options: DescribeOptions,
): Promise<void> {
  const { name, id, partitionCount, replicationFactor } = summaryOf(topic);
  const changed = Object.entries(changedConfigs(entries)).map(([key, value]) => `${key}=${value}`);
  await writeLine(
    `Topic: ${name}  TopicId: ${id}  PartitionCount: ${partitionCount}  ReplicationFactor: ${replicationFactor}  Configs: ${printable(changed.join(","))}`,
  );
  if (mirror !== undefined) await writeLine(formatMirror(mirror));
  const head = ["Topic", "Partition", "Leader", "Replicas", "Isr", "Elr", "LastKnownElr"];
  const hasRemote = topic.partitions.some(
    ({ partition }) => (usageOf(name, partition).remoteSizeBytes ?? 0) > 0,
  );
  const sizes = hasRemote ? ["Size", "RemoteSize"] : ["Size"];
  const rows = topic.partitions.map((each) => {
    const usage = usageOf(name, each.partition);
    return [
      name,
      each.partition,
      each.leader < 0 ? { text: "none", style: "bad" as const } : each.leader,
      each.replicas.join(","),
      styledIf(each.isr.length < each.replicas.length, "warning", brokerList(each.isr)),
      brokerList(each.elr),
      brokerList(each.lastKnownElr),
      usage.logStartOffset ?? "-",
      usage.highWatermark ?? "-",
      usage.recordsCount ?? "-",
      formatSize(usage.sizeBytes),
      ...(hasRemote ? [formatSize(usage.remoteSizeBytes)] : []),
    ];
  });
  await writeLine(formatTable([...head, "Start", "End", "Records", ...sizes], rows));
  const silent = topic.partitions.filter(
    ({ leader, partition }) => leader >= 0 && usageOf(name, partition).highWatermark === null,
  );
  if (silent.length > 0)
    note(
      `warning: the leader of ${count(silent.length, "partition")} of ${name} did not answer, so Leader and Isr may be out of date`,
    );
  if (options.configs) {
    const settings = entries.map(({ key, value, source, hasEffect }) => [
      key,
      value,
      source,
      hasEffect ? (withUnit(key, value) === value ? "" : withUnit(key, value)) : "no effect yet",
    ]);
    await writeLine(formatTable(["Key", "Value", "Source", ""], settings));
  }
}
