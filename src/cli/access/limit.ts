/** `ottla limit ...`: limits for the topics whose names start with a prefix. */
import { type Command, InvalidArgumentError } from "commander";
import { changeLimit, violationLines } from "../../api/services/inspect/limit-change.ts";
import { durationMs } from "../../core/base/quantities.ts";
import { done, nothingToDo } from "../../core/model/outcome.ts";
import { formatRetention, limitTitle, TOPIC_LIMIT_RULES } from "../../core/model/topic-limits.ts";
import { integer } from "../arguments.ts";
import { withAdmin } from "../common.ts";
import { formatTable, UsageError } from "../output.ts";
import { type AccessOptions, accessCommand, reportAll, reportAs, warnOf } from "./command.ts";

type Value = number | "none";

interface SetOptions extends AccessOptions {
  readonly maxPartitions?: Value;
  readonly minReplicationFactor?: Value;
  readonly maxRetention?: Value;
  readonly deletionProtection?: boolean;
}

const PREFIX = 'the start of the topic names, or "" for all topics';

export function registerLimit(program: Command): void {
  const limit = program.command("limit").description("manage the limits of topics, by prefix");
  accessCommand(
    limit,
    "set",
    "set rules for a prefix; its other rules stay",
    "set shop. --max-partitions 100 --min-replication-factor 3 --max-retention 30d",
    "set shop.orders --deletion-protection",
    "set shop. --max-retention none",
  )
    .argument("<prefix>", PREFIX)
    .option(
      "--max-partitions <count>",
      "for all these topics together, or none",
      orNone(integer(0, 2 ** 31 - 1)),
    )
    .option(
      "--min-replication-factor <count>",
      "for each topic, or none",
      orNone(integer(1, 2 ** 15 - 1)),
    )
    .option(
      "--max-retention <time>",
      "such as 30d, or none; compacted topics are exempt",
      orNone(retention),
    )
    .option("--deletion-protection", "refuse to delete these topics")
    .option("--no-deletion-protection", "allow deleting them again")
    .action(set);
  accessCommand(limit, "list", "list limits, and the topics that break them", "list").action(list);
  accessCommand(limit, "remove", "remove all rules of a prefix", "remove shop.")
    .argument("<prefix>", PREFIX)
    .action(remove);
}

function orNone(parse: (text: string) => number): (text: string) => Value {
  return (text) => (text === "none" ? text : parse(text));
}

function retention(text: string): number {
  const ms = /^\d{1,15}ms$/.test(text) ? Number.parseInt(text, 10) : durationMs(text);
  if (ms) return ms;
  throw new InvalidArgumentError(
    "It must be a time above 0 with a unit (ms, s, m, h, d or w), such as 30d, or none.",
  );
}

async function set(prefix: string, options: SetOptions): Promise<void> {
  const rule = (value: Value | undefined) => (value === "none" ? null : value);
  const change = {
    prefix,
    maxPartitions: rule(options.maxPartitions),
    minReplicationFactor: rule(options.minReplicationFactor),
    maxRetentionMs: rule(options.maxRetention),
    deletionProtection: options.deletionProtection,
  };
  if (TOPIC_LIMIT_RULES.every((name) => change[name] === undefined)) {
    throw new UsageError(
      "specify a rule: --max-partitions, --min-replication-factor, --max-retention or --deletion-protection",
    );
  }
  const answer = await withAdmin(options, (admin) => changeLimit(admin, change));
  const title = limitTitle(change);
  const sets = TOPIC_LIMIT_RULES.some((name) => (change[name] ?? false) !== false);
  const result = answer.changed
    ? done(sets ? `${title} is set` : `the rules are removed from ${title}`)
    : nothingToDo(`${title} is already as requested`);
  await reportAs(options, change, result);
  warnOf([answer]);
}

async function list(options: AccessOptions): Promise<void> {
  const limits = await withAdmin(options, (admin) => admin.describeTopicLimits());
  const head = [
    "Prefix",
    "Partitions",
    "MaxPartitions",
    "MinReplication",
    "MaxRetention",
    "Protected",
    "Violations",
  ];
  const rows = limits.map((limit) => [
    limit.prefix || "(all)",
    limit.partitionsCount,
    limit.maxPartitions ?? "-",
    limit.minReplicationFactor ?? "-",
    limit.maxRetentionMs === undefined ? "-" : formatRetention(limit.maxRetentionMs),
    limit.deletionProtection ? "yes" : "no",
    limit.violationsCount,
  ]);
  await reportAll(options, limits, () =>
    [formatTable(head, rows), ...limits.flatMap(violationLines)].join("\n"),
  );
}

async function remove(prefix: string, options: AccessOptions): Promise<void> {
  const title = limitTitle({ prefix });
  const rules = Object.fromEntries(TOPIC_LIMIT_RULES.map((rule) => [rule, null]));
  const [change] = await withAdmin(options, (admin) =>
    admin.alterTopicLimits([{ prefix, ...rules }]),
  );
  const removed = change?.changed === true;
  const result = removed ? done(`${title} is removed`) : nothingToDo(`${title} does not exist`);
  await reportAs(options, { prefix, removed }, result);
}
