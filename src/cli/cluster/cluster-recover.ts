/** `ottla cluster recover` */
import type { Command } from "commander";
import { exitCodeOf } from "../../main/exit-codes.ts";
import { integer } from "../arguments.ts";
import { type BrokerOptions, brokerConfig, withBrokerConfig } from "../broker/broker-options.ts";
import { type OutputOptions, withOutput } from "../common.ts";
import { note, writeJson, writeLine } from "../output.ts";
import { formatRecovery, recoveryReport } from "./print-recovery.ts";

interface Options extends BrokerOptions, OutputOptions {
  readonly execute: boolean;
  readonly verify: boolean;
  readonly despiteClone: boolean;
  readonly surviving?: readonly number[];
  readonly lost?: readonly number[];
}

const nodeId = integer(0, 2_147_483_647);

function nodeIds(text: string, earlier: readonly number[] = []): readonly number[] {
  return [...earlier, ...text.split(",").map((id) => nodeId(id.trim()))];
}

export function registerRecover(cluster: Command): void {
  const recover = cluster
    .command("recover")
    .description("make a stopped broker the only voter, after a majority of voters is lost");
  withOutput(withBrokerConfig(recover))
    .option(
      "--surviving <id,...>",
      "other voters that still have their data; default: none",
      nodeIds,
    )
    .option(
      "--lost <id,...>",
      "brokers that are not voters and are lost too; default: none",
      nodeIds,
    )
    .option("--no-verify", "do not read the logs; a damaged log then counts as intact")
    .option("--despite-clone", "accept what a clone has written to the object store", false)
    .option("--execute", "carry out the recovery; without it, nothing is changed", false)
    .addHelpText(
      "after",
      `
Run it on one surviving voter, while that broker is stopped. It reads the same options and environment
as ottla broker, and prints what the broker holds and what may be lost. After --execute, start the
broker with the same settings: it forms a quorum alone. Then start the other brokers, empty or with
their old data. Records that only the lost brokers had are lost. Tiered records are found again in the
object store, which the command reads too.

The other voters count as lost, and all other brokers as alive. Correct that with --surviving and --lost.

The exit code is 3 if the broker is running, or if the cluster still has a majority.

Examples:
  $ ottla cluster recover --config broker.properties
  $ ottla cluster recover --config broker.properties --execute
  $ ottla cluster recover --config broker.properties --lost 1002,1003 --execute`,
    )
    .action(async (options: Options) => {
      const given = await brokerConfig(options);
      const { placeData } = await import("../../main/data-location.ts");
      const { withContainerHost } = await import("../../main/container-host.ts");
      const { recoverCluster } = await import("../../main/recover-cluster.ts");
      const { config } = await placeData(withContainerHost(given.config), given);
      const { execute, surviving: survivingVoters = [], lost: lostBrokers = [], verify } = options;
      if (verify && process.stderr.isTTY)
        note("Checking every log for damage; --no-verify skips this.");
      const recovery = await recoverCluster(config, {
        execute,
        survivingVoters,
        lostBrokers,
        verify,
        despiteClone: options.despiteClone,
      });
      const { before, image, objection } = recovery.plan;
      if (objection !== undefined && execute) {
        // The message has its own advice, and the general advice of its code would mislead.
        note(`error: ${objection.message} (${objection.code})`);
        process.exitCode = exitCodeOf(objection.code);
        return;
      }
      const report = recoveryReport(recovery);
      if (options.output === "json") await writeJson(report);
      else await writeLine(formatRecovery(report));
      const [from, to] = [before.image.metadataVersion, image.metadataVersion];
      if (from !== to)
        note(
          `warning: the recovery migrates the cluster from metadata.version ${from} to ${to}, so start every node with this release`,
        );
      if (objection !== undefined)
        note(`warning: --execute would be refused: ${objection.message}`);
    });
}
