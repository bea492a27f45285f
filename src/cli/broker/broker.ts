/** `ottla broker`: runs the brokers of one machine until it receives a stop signal. */

import { type Command, Option } from "commander";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import { brokerExitCodeOf, formatInOneLine } from "../../main/exit-codes.ts";
import { limitHeapGrowth } from "../../main/heap-growth.ts";
import { PROCESSES_MAX } from "../../main/machine/core/layout.ts";
import { collectAtRest } from "../../main/resting-heap.ts";
import type { RunBrokerOptions } from "../../main/run-broker.ts";
import { lowerV8ThreadPriority } from "../../main/v8-threads.ts";
import { integer } from "../arguments.ts";
import { note } from "../output.ts";
import { type BrokerOptions, brokerConfig, withBrokerConfig } from "./broker-options.ts";

interface Options extends BrokerOptions {
  readonly processes: number;
  readonly exitWithParent: boolean;
  readonly supervised?: boolean;
}

export function registerBroker(program: Command): void {
  withBrokerConfig(program.command("broker"))
    .description("run one broker, or several, until SIGTERM or Ctrl-C")
    .addOption(
      new Option("--processes <n>", "how many brokers to run on this machine")
        .env("OTTLA_PROCESSES")
        .argParser(integer(1, PROCESSES_MAX))
        .default(1),
    )
    .addOption(new Option("--supervised", "run as one of those processes").hideHelp())
    .option("--exit-with-parent", "stop when the parent process closes the IPC channel", false)
    .addOption(new Option("--output <format>", "the log is always JSON").choices(["json"]))
    .addHelpText(
      "after",
      `
Settings also come from the environment: OTTLA_LOG_DIRS, KAFKA_LOG_DIRS or KAFKA_CFG_LOG_DIRS sets
log.dirs ("_" means ".", "__" means "_", "___" means "-"). --set overrides the environment, which
overrides the file. A security setting that Ottla does not support prevents startup.

A broker uses at most two cores. --processes runs several from one configuration, and restarts any
that dies. With node.id=1 they are brokers 1, 1001, 2001 and so on, each on the next higher ports.
You can raise the number at any start. To lower it, decommission the last brokers first.

On SIGTERM, Ctrl-C or a closed terminal, the broker shuts down gracefully: it transfers its
leaderships first. A second signal, at least one second later, stops it immediately. With nohup, it
keeps running when the terminal closes.

If the broker cannot start, it prints the cause and the fix in one line. Exit codes: 2 invalid
configuration, 3 refused by this machine or the cluster, 10 log.dirs is read-only, 11 log.dirs
belongs to another user, 12 log.dirs is full, 13 log.dirs belongs to another broker or cluster, 14
not enough memory, 15 clock skew against the other brokers, 70 fatal error while running, 1 bug.

Examples:
  $ ottla broker --config broker.properties
  $ ottla broker --config broker.properties --processes 4
  $ ottla broker --set node.id=1 --set log.dirs=/var/lib/ottla
  $ OTTLA_NODE_ID=1 OTTLA_LOG_DIRS=/var/lib/ottla ottla broker`,
    )
    .action(async (options: Options) => {
      try {
        // Code that is loaded before a V8 flag changes cannot be cached.
        limitHeapGrowth();
        collectAtRest();
        process.exitCode = await (options.supervised ? runSupervised() : run(options));
      } catch (thrown) {
        const { code } = toOttlaError(thrown);
        // An unexpected error is a bug, so it is printed in full.
        if (code === "UNKNOWN_SERVER_ERROR") throw thrown;
        note(formatInOneLine(thrown));
        process.exitCode = brokerExitCodeOf(code);
      }
    });
}

async function run(options: Options): Promise<number> {
  const given = await brokerConfig(options);
  const { placeData, thisHost } = await import("../../main/data-location.ts");
  const { resolveOverrides } = await import("../../main/resolve-overrides.ts");
  const { withInternalPort } = await import("../../main/internal-port.ts");
  const { withContainerHost } = await import("../../main/container-host.ts");
  const { checkCount } = await import("../../main/machine/core/membership.ts");
  const { readStoredBrokers } = await import("../../main/machine/stored-brokers.ts");
  const { withPrivateListeners } = await import("../../main/private-listeners.ts");
  const bound = withPrivateListeners(withContainerHost(given.config), thisHost.inImage);
  const placed = await placeData(bound, given);
  const resolved = await resolveOverrides(placed.config);
  const warnings = [...given.warnings, ...placed.warnings, ...resolved.warnings];
  const config = await withInternalPort(resolved.config);
  const { exitWithParent, processes: count } = options;
  const { brokerIds: stored } = await readStoredBrokers(config.logDirs);
  checkCount(config.nodeId, count, stored);
  const common = { exitWithParent, withoutEffect: given.withoutEffect, warnings };
  if (count === 1) return await runHere(config, common);
  const { runMachine } = await import("../../main/machine/run-machine.ts");
  return await runMachine(config, { ...common, count, stored });
}

async function runSupervised(): Promise<number> {
  const { connectToSupervisor } = await import("../../main/machine/supervisor-link.ts");
  const supervisor = await connectToSupervisor();
  return await runHere(supervisor.config, { exitWithParent: true, supervisor });
}

async function runHere(config: BrokerConfig, options: RunBrokerOptions): Promise<number> {
  lowerV8ThreadPriority();
  const { runBroker } = await import("../../main/run-broker.ts");
  return await runBroker(config, options);
}
