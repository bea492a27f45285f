/** What `ottla user`, `ottla acl`, `ottla quota` and `ottla limit` share. */
import { type Command, Option } from "commander";
import { type ClusterOptions, type OutputOptions, withCluster, withOutput } from "../common.ts";
import { writeJson, writeLine } from "../output.ts";

export interface AccessOptions extends ClusterOptions, OutputOptions {}

/** `examples` are what follows the name of the parent command. */
export function offlineCommand(
  parent: Command,
  usage: string,
  description: string,
  ...examples: string[]
): Command {
  const lines = examples.map((each) => `\n  $ ottla ${parent.name()} ${each}`);
  return withOutput(parent.command(usage).description(description))
    .addOption(new Option("--json", "the same as --output json").implies({ output: "json" }))
    .addHelpText("after", `\nExamples:${lines.join("")}`);
}

export function accessCommand(...all: Parameters<typeof offlineCommand>): Command {
  return withCluster(offlineCommand(...all));
}

export function report({ output }: OutputOptions, json: object, text: string): Promise<void> {
  return output === "json" ? writeJson(json) : writeLine(text);
}

/** Prints one JSON line for each item, or else the table. */
export async function reportAll(
  { output }: OutputOptions,
  items: readonly object[],
  table: () => string,
): Promise<void> {
  if (output !== "json") await writeLine(table());
  else for (const item of items) await writeJson(item);
}
