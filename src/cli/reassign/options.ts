/** The options of the commands that move partitions. */
import { type Command, InvalidArgumentError, Option } from "commander";
import { parseQuantity } from "../../core/base/quantities.ts";
import { REASSIGNMENT_LIMITS } from "../../core/model/reassignment-limits.ts";
import { integer } from "../arguments.ts";
import { type ClusterOptions, type OutputOptions, withCluster, withOutput } from "../common.ts";

export interface JobOptions extends ClusterOptions, OutputOptions {}

export interface ExecuteOptions extends JobOptions {
  readonly throttle?: number;
  readonly maxMovesPerBroker?: number;
  readonly wait: boolean;
}

/** Bytes per second, such as `50000000`, `50MB` or `1.5GiB/s`. */
export function byteRate(text: string): number {
  const value = Number(parseQuantity(text.replace(/\/s$/i, ""), "bytes"));
  if (value >= 1 && Number.isSafeInteger(value)) return value;
  throw new InvalidArgumentError(
    "It must be 1 or more bytes per second, with an optional unit: kB, MB, GB, KiB, MiB or GiB.",
  );
}

export function jobCommand(
  parent: Command,
  usage: string,
  description: string,
  help: string,
): Command {
  return withOutput(withCluster(parent.command(usage).description(description)))
    .addOption(new Option("--json", "the same as --output json").implies({ output: "json" }))
    .addHelpText("after", help);
}

export function withExecution(command: Command): Command {
  const { defaultMovesPerBroker, movingCount } = REASSIGNMENT_LIMITS;
  return command
    .option(
      "--throttle <rate>",
      "bytes per second that each broker sends, and receives, such as 50MiB (default: no limit)",
      byteRate,
    )
    .option(
      "--max-moves-per-broker <n>",
      `replicas that each broker copies at once (default: ${defaultMovesPerBroker})`,
      integer(1, movingCount),
    )
    .option("--no-wait", "start the job and exit, without showing its progress");
}

export function withRackOption(command: Command): Command {
  return command.option("--allow-fewer-racks", "accept a partition on fewer racks", false);
}
