/** `ottla connect`: connectors between topics, PostgreSQL and files. */
import type { Command } from "commander";
import { CONNECT_METRICS_PORT } from "../../core/model/connector-metrics.ts";
import { collect, integer } from "../arguments.ts";
import { type ClusterOptions, type OutputOptions, withCluster, withOutput } from "../common.ts";
import { withRegistry } from "../schema/connection.ts";
import type { RunOptions } from "./run.ts";

export function registerConnect(program: Command): void {
  const connect = program
    .command("connect")
    .usage("[command] [options] <file>")
    .description("copy from PostgreSQL, and to PostgreSQL or files, exactly once")
    .addHelpText("after", EXAMPLES);

  withRegistry(withOutput(withCluster(connect.command("run", { isDefault: true }))))
    .description("run the connectors of a file; the default command")
    .argument("<file>", "a YAML file that describes the connectors")
    .option("--check", "try the file, the rights and the database, and change nothing", false)
    .option("--only <name>", "only this connector; may be repeated", collect, [])
    .option("--metrics-host <host>", "address to serve /metrics on", "127.0.0.1")
    .option(
      "--metrics-port <n>",
      `its port (default: ${CONNECT_METRICS_PORT}, or a free one if that is in use)`,
      integer(0, 65_535),
    )
    .addHelpText("after", EXAMPLES)
    .action(async (file: string, options: RunOptions, command: Command) => {
      if (!options.check && options.output === "json")
        command.error("error: JSON output needs --check");
      const { checkFile, runFile } = await import("./run.ts");
      await (options.check ? checkFile : runFile)(file, options, command);
    });

  withOutput(withCluster(connect.command("status")))
    .description("show the state, lag and errors of connectors, and the WAL that their slots hold")
    .argument("[name]", "only this connector, with its copies")
    .addHelpText("after", "\nExamples:\n  $ ottla connect status\n  $ ottla connect status shop")
    .action(async (name: string | undefined, options: ClusterOptions & OutputOptions) => {
      await (await import("./status.ts")).showStatus(name, options);
    });

  withOutput(withCluster(connect.command("drop")))
    .description("drop a source's replication slot and publication, and forget its position")
    .argument("<file>", "the file that describes the source")
    .argument("<name>", "the source's name")
    .addHelpText(
      "after",
      `
Stop the connector first. Its topics stay. If it runs again, it compares each table with its
topic and writes the differences, so the topics get the current rows but not the steps between.

Examples:
  $ ottla connect drop connect.yaml shop`,
    )
    .action(async (file: string, name: string, options: RunOptions, command: Command) => {
      const { dropSource } = await import("./run.ts");
      await dropSource(file, { ...options, only: [name] }, command);
    });
}

const EXAMPLES = `
A file:
  fromPostgres:
    - { name: shop, urlEnv: DATABASE_URL, tables: [orders] }
  toFiles:
    - { name: lake, url: "s3://lake/shop", topics: [shop.public.orders] }

Examples:
  $ ottla connect connect.yaml --check
  $ ottla connect connect.yaml`;
