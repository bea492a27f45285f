/** `ottla monitor`: measures a cluster as a client sees it. */

import { type Command, Option } from "commander";
import { MONITOR_TOPIC } from "../../core/model/internal-topics.ts";
import { integer } from "../arguments.ts";
import { withCluster, withOutput } from "../common.ts";
import type { MonitorOptions } from "./run.ts";

export function registerMonitor(program: Command): void {
  withOutput(withCluster(program.command("monitor")))
    .description("probe every broker; export availability, latency and loss")
    .option("--once", "run a smoke test and exit", false)
    .option("--topic <name>", "the probe topic, which the monitor manages", MONITOR_TOPIC)
    .option("--interval-ms <n>", "time between probes of a partition", integer(10, 60_000), 100)
    .option("--probe-timeout-ms <n>", "a slower probe fails", integer(10, 60_000), 2_000)
    .option("--metrics-host <host>", "address to serve /metrics on", "127.0.0.1")
    .option("--metrics-port <n>", "its port; 0 picks a free one", integer(0, 65_535), 9592)
    .addOption(new Option("--json", "the same as --output json").implies({ output: "json" }))
    .addHelpText(
      "after",
      `
Keeps a partition of the probe topic led by every broker, writes records to each and reads them
back. With --once it exits with 0 if every broker served its probes within --timeout-ms, with 5 if
a broker is down or failed or a record was lost or duplicated, and with 4 if no broker responds.

Examples:
  $ ottla monitor --metrics-host 0.0.0.0
  $ ottla monitor --once --json`,
    )
    .action(async (options: MonitorOptions, command: Command) => {
      if (!options.once && options.output === "json") {
        command.error("error: JSON output needs --once");
      }
      const { runExporter, runOnce } = await import("./run.ts");
      await (options.once ? runOnce(options) : runExporter(options));
    });
}
