/** `ottla partition ...` */

import { type Command, Option } from "commander";
import { topicPartition } from "../arguments.ts";
import {
  type ClusterOptions,
  type OutputOptions,
  withAdmin,
  withCluster,
  withOutput,
} from "../common.ts";
import { formatTable, UsageError, writeJson, writeLine } from "../output.ts";
import { registerReassign } from "../reassign/reassign.ts";
import { registerMoveDir } from "./move-dir.ts";

interface ElectOptions extends ClusterOptions, OutputOptions {
  readonly type: "preferred" | "unclean";
  readonly all: boolean;
}

export function registerPartition(program: Command): void {
  const partition = program.command("partition").description("manage individual partitions");
  registerReassign(partition);
  withOutput(
    withCluster(
      partition
        .command("elect-leader")
        .description("trigger leader elections")
        .argument("[partitions...]", "partitions, as TOPIC:PARTITION")
        .option("--all", "all partitions that need an election", false)
        .addOption(
          new Option(
            "--type <type>",
            "preferred: elect the first replica; unclean: allow an out-of-sync replica",
          )
            .choices(["preferred", "unclean"])
            .default("preferred"),
        )
        .addHelpText(
          "after",
          `
An unclean election may lose acknowledged records; it is counted and logged.

Examples:
  $ ottla partition elect-leader orders:0 orders:1
  $ ottla partition elect-leader --all
  $ ottla partition elect-leader orders:0 --type unclean`,
        ),
    ),
  ).action(async (words: readonly string[], options: ElectOptions) => {
    if ((words.length === 0) !== options.all) {
      throw new UsageError("specify partitions as TOPIC:PARTITION, or --all");
    }
    const partitions = words.map(topicPartition);
    const elected = await withAdmin(options, (admin) =>
      admin.electLeaders({ type: options.type, ...(options.all ? {} : { partitions }) }),
    );
    if (options.output === "json") {
      for (const each of elected) await writeJson(each);
      return;
    }
    const rows = elected.map(({ topic, partition: number, leader }) => [topic, number, leader]);
    await writeLine(formatTable(["Topic", "Partition", "Leader"], rows));
  });
  registerMoveDir(partition);
}
