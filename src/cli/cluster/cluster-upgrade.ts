/** `ottla cluster upgrade` */
import type { Command } from "commander";
import type { ClusterUpgrade } from "../../client/index.ts";
import { integer } from "../arguments.ts";
import {
  type ClusterOptions,
  type OutputOptions,
  withAdmin,
  withCluster,
  withOutput,
} from "../common.ts";
import { writeJson, writeLine } from "../output.ts";

interface Options extends ClusterOptions, OutputOptions {
  readonly to?: number;
  readonly dryRun: boolean;
}

/** A feature level is an int16 in Kafka's protocol. */
const LEVEL_MAX = 32_767;

export function registerUpgrade(cluster: Command): void {
  const upgrade = cluster
    .command("upgrade")
    .description("raise metadata.version after every broker runs the new release")
    .option("--to <level>", "the level; default: the highest supported", integer(1, LEVEL_MAX))
    .option("--dry-run", "check that the upgrade is possible, and change nothing", false)
    .addHelpText(
      "after",
      `
Until the level is raised, brokers write only the old formats and can be rolled back. The level cannot
be lowered again. If a registered broker does not support it, the command names that broker and exits
with 3.

Examples:
  $ ottla cluster upgrade --dry-run
  $ ottla cluster upgrade`,
    );
  withOutput(withCluster(upgrade)).action(async (options: Options) => {
    const { dryRun, to } = options;
    const result = await withAdmin(options, (admin) =>
      admin.upgradeCluster({ metadataVersion: to, validateOnly: dryRun }),
    );
    if (options.output === "json") await writeJson({ ...result, dryRun });
    else await writeLine(describe(result, options) + affectedTopicsText(result));
  });
}

/** Lines to append to the result of an upgrade; "" if no topic is concerned. */
export function affectedTopicsText(result: ClusterUpgrade): string {
  return spareReplicaText(result) + dormantTieringText(result);
}

function spareReplicaText({ topicsWithoutSpareReplica: topics }: ClusterUpgrade): string {
  if (topics === undefined) return "";
  return `
At this level, acks=1 means acks=all. These topics need every replica for that, so they refuse writes while one of their brokers restarts:
${topics.map((topic) => `  ${topic}`).join("\n")}
Give each more replicas than its min.insync.replicas, or lower that setting. To keep Kafka's acks=1, which can lose records, set leader.acks.enable=true on the topic once the level is raised.`;
}

function dormantTieringText({ dormantTieringTopics: topics }: ClusterUpgrade): string {
  if (topics === undefined) return "";
  return `
These topics got remote.storage.enable=true while it had no effect. They are not tiered, and keep their local data:
${topics.map((topic) => `  ${topic}`).join("\n")}
To tier one, check its local.retention.ms and local.retention.bytes. Then set remote.storage.enable=true again, once the brokers have an object store.`;
}

function describe(result: ClusterUpgrade, { dryRun, to }: Options): string {
  const { metadataVersion: level, previousMetadataVersion: previous } = result;
  if (level !== previous) {
    return `metadata.version ${dryRun ? "can be" : "was"} raised from ${previous} to ${level}`;
  }
  const highest = to === undefined ? ", the highest level that the brokers support" : "";
  return `metadata.version is already ${level}${highest}`;
}
