/** `ottla cluster salvage` */
import type { Command } from "commander";
import { withCluster, withOutput } from "../../common.ts";
import type { SalvageOptions } from "./run-salvage.ts";

export function registerSalvage(cluster: Command): void {
  const salvage = cluster
    .command("salvage")
    .description("save the tiered records that the cluster keeps but cannot serve")
    .argument("<url>", "the store, as in remote.log.storage.url")
    .option("--topic <name>", "only this topic; its id works too")
    .option("--save-to <directory>", "where to create the directory for the records", ".")
    .addHelpText(
      "after",
      `
Use it for the alert OttlaObjectsUnaccountedFor. It changes neither the cluster nor the store. The files
have the format of "ottla consume --output json". The exit code is 5 if an object is missing or damaged.

Examples:
  $ ottla cluster salvage file:///mnt/store
  $ ottla cluster salvage 's3://store/prod?region=eu-west-1' --topic orders --save-to /mnt/saved`,
    );
  withOutput(withCluster(salvage)).action(async (url: string, options: SalvageOptions) => {
    const { runSalvage } = await import("./run-salvage.ts");
    await runSalvage(url, options);
  });
}
