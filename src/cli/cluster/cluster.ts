/** `ottla cluster ...` */

import type { Command } from "commander";
import { integer } from "../arguments.ts";
import {
  type ClusterOptions,
  type OutputOptions,
  withAdmin,
  withCluster,
  withOutput,
} from "../common.ts";
import { writeJson, writeLine } from "../output.ts";
import { registerClusterJobs } from "../reassign/cluster-jobs.ts";
import { watch } from "../watch.ts";
import { registerCanStop } from "./cluster-can-stop.ts";
import { registerRecover } from "./cluster-recover.ts";
import { registerUpgrade } from "./cluster-upgrade.ts";
import { registerVoters } from "./cluster-voters.ts";
import { ClusterWatch } from "./cluster-watch.ts";
import { printCluster, withLag } from "./print-cluster.ts";
import { registerRestore } from "./restore/restore.ts";
import { registerSalvage } from "./salvage/salvage.ts";

interface Options extends ClusterOptions, OutputOptions {
  readonly watch: boolean;
}

interface UnregisterOptions extends ClusterOptions, OutputOptions {
  readonly id: number;
}

const INT32_MAX = 2_147_483_647;
const WATCH_MS = 500;

export function registerCluster(program: Command): void {
  const cluster = program
    .command("cluster")
    .description(
      "describe, rebalance, upgrade, recover or restore the cluster, and change its machines and voters",
    );
  withOutput(
    withCluster(
      cluster
        .command("describe")
        .description("show brokers, the active controller, the quorum's lag, and what is wrong")
        .option("--watch", "refresh twice a second and list changes, until Ctrl-C", false)
        .addHelpText(
          "after",
          `
--watch also counts each broker's leaders and replicas, and lists recent changes: brokers that join
or leave, controller changes and leader changes.

Examples:
  $ ottla cluster describe
  $ ottla cluster describe --watch
  $ ottla cluster describe --output json | jq .controllerId`,
        ),
    ),
  ).action((options: Options) =>
    withAdmin(options, async (admin) => {
      if (options.watch) {
        const shown = new ClusterWatch(admin, options.output);
        await watch((clear) => shown.show(clear), WATCH_MS);
        return;
      }
      const description = await admin.describeCluster({ includeProblems: true });
      if (options.output === "json") await writeJson(withLag(description));
      else await printCluster(description);
    }),
  );
  registerCanStop(cluster);
  registerVoters(cluster);
  registerClusterJobs(cluster);
  registerUpgrade(cluster);
  registerUnregister(cluster);
  registerRecover(cluster);
  registerRestore(cluster);
  registerSalvage(cluster);
}

function registerUnregister(cluster: Command): void {
  withOutput(
    withCluster(
      cluster
        .command("unregister")
        .description("remove a stopped broker from the cluster permanently")
        .requiredOption("--id <broker>", "the broker's node.id", integer(0, INT32_MAX))
        .addHelpText(
          "after",
          `
New topics are no longer placed on an unregistered broker. Its replicas are not moved, so their
partitions stay under-replicated; "ottla cluster decommission" moves them and then unregisters it.
A voter stays one until "ottla cluster voters" replaces it. If the broker is restarted, it registers
again.

Example:
  $ ottla cluster unregister --id 4`,
        ),
    ),
  ).action(async ({ id, ...options }: UnregisterOptions) => {
    await withAdmin(options, (admin) => admin.unregisterBroker(id));
    if (options.output === "json") await writeJson({ id, unregistered: true });
    else await writeLine(`broker ${id} is no longer registered`);
  });
}
