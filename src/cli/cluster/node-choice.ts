/** `--id` and `--machine`, of which a command needs exactly one. */
import { type Command, Option } from "commander";
import { integer } from "../arguments.ts";

export interface NodeOptions {
  readonly id?: number;
  readonly machine?: string;
}

export const nodeId = integer(0, 0x7fff_ffff);

export function withNodeChoice(command: Command): Command {
  const machine = new Option(
    "--machine <name>",
    'every node of a machine, as "ottla cluster describe" names it',
  );
  return command
    .option("--id <broker>", "the broker's node.id", nodeId)
    .addOption(machine.conflicts("id"));
}

/** The broker's id, or the machine's name. */
export function chosenNode(command: Command, { id, machine }: NodeOptions): number | string {
  return (
    id ??
    machine ??
    command.error("error: required option '--id <broker>' or '--machine <name>' not specified")
  );
}
