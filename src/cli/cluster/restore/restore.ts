/** `ottla cluster restore` */
import type { Command } from "commander";
import { collect } from "../../arguments.ts";
import { withCluster, withOutput } from "../../common.ts";
import { UsageError } from "../../output.ts";
import type { RestoreCommandOptions } from "./run-restore.ts";

/** Long enough for a broker to restart. */
const TIMEOUT_MS = 120_000;

export function registerRestore(cluster: Command): void {
  const restore = cluster
    .command("restore")
    .description("fill an empty cluster from a backup, or bring one topic back")
    .argument("[url]", "the store, as in remote.log.storage.url")
    .option("--point <id>", "the restore point; default: the newest")
    .option("--cluster-id <id>", "the cluster that made the backup, if the store has several")
    .option("--topic <name>", "restore only this topic, into a running cluster")
    .option("--as <name>", "the new name of that topic")
    .option("--config <key=value>", "replace a setting of the restored topics; repeatable", collect)
    .option("--allow-incomplete", "accept a point that is marked incomplete", false)
    .option(
      "--allow-missing",
      "restore the rest if objects are lost, and list the missing offsets",
      false,
    )
    .option("--confirm", "restore although retention then deletes records", false)
    .option("--dry-run", "check the point and the cluster, and change nothing", false)
    .option("--cancel", "delete the topics of an unfinished restore", false)
    .addHelpText(
      "after",
      `
The command reads the store itself. Clients cannot use the restored topics until it has finished. If it
is interrupted, run it again, and it continues where it stopped.

Examples:
  $ ottla cluster restore file:///mnt/backups --dry-run
  $ ottla cluster restore 's3://backups/prod?region=eu-west-1'
  $ ottla cluster restore file:///mnt/backups --topic orders --as orders-restored
  $ ottla cluster restore file:///mnt/backups --allow-missing --config retention.ms=-1
  $ ottla cluster restore --cancel`,
    );
  withOutput(withCluster(restore, TIMEOUT_MS)).action(
    async (url: string | undefined, options: RestoreCommandOptions) => {
      const { as, cancel, dryRun, topic } = options;
      if (url === undefined && !cancel) throw new UsageError("missing required argument 'url'");
      if (cancel && dryRun) throw new UsageError("--cancel cannot be used with --dry-run");
      if (topic === undefined && as !== undefined) throw new UsageError("--as needs --topic");
      const { runRestore } = await import("./run-restore.ts");
      await runRestore(cancel ? undefined : url, options);
    },
  );
}
