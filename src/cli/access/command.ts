/** What `ottla user`, `ottla acl`, `ottla quota` and `ottla limit` share. */
import { type Command, Option } from "commander";
import type { AccessChange } from "../../client/index.ts";
import type { Result } from "../../core/model/outcome.ts";
import { type ClusterOptions, type OutputOptions, withCluster, withOutput } from "../common.ts";
import { note, report, writeJson, writeLine } from "../output.ts";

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

export function print({ output }: OutputOptions, json: object, text: string): Promise<void> {
  return output === "json" ? writeJson(json) : writeLine(text);
}

export function reportAs({ output }: OutputOptions, json: object, result: Result): Promise<void> {
  return output === "json" ? writeJson(json) : report(result);
}

export function warnOf(changes: readonly Pick<AccessChange, "warnings">[]): void {
  for (const warning of new Set(changes.flatMap(({ warnings }) => warnings)))
    note(`warning: ${warning}`);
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
