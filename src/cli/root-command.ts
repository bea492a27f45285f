/** What all subcommands of `ottla` share: the style of their help, and their error handling. */

import { Command, CommanderError, Help, InvalidArgumentError, type Option } from "commander";
import { EXIT } from "../main/exit-codes.ts";
import { version } from "../main/version.ts";
import { hasColour, paint } from "./colour.ts";
import { CREDENTIAL_OPTIONS } from "./credentials.ts";
import { formatError, note } from "./output.ts";
import { adaptExamples } from "./suggestions.ts";

const SHARED_OPTIONS: ReadonlySet<string> = new Set([
  "timeoutMs",
  "bootstrapServer",
  "registryUrl",
  "profile",
  "output",
  "json",
  ...CREDENTIAL_OPTIONS,
  "help",
]);

/** Commander's help, but with a command's own options first and without "default: false" on flags. */
function helpOptions(): Partial<Help> {
  const plain = new Help();
  const isShared = (option: Option) => SHARED_OPTIONS.has(option.attributeName());
  return {
    styleTitle: (text) => paint("heading", text),
    styleOptionText: (text) => paint("command", text),
    styleSubcommandText: (text) => paint("command", text),
    visibleOptions(command) {
      const all = plain.visibleOptions(command);
      return [...all.filter((each) => !isShared(each)), ...all.filter(isShared)];
    },
    optionDescription: (option) =>
      plain.optionDescription(option).replace(/ \(default: (?:false|\[\])\)$/, ""),
  };
}

export function rootCommand(subcommands: readonly ((program: Command) => void)[]): Command {
  const program = new Command("ottla")
    .description("A Kafka-compatible distributed commit log, without a JVM.")
    .version(version())
    .showHelpAfterError("Run it with --help for its options and examples.")
    .configureHelp(helpOptions())
    .configureOutput({
      writeOut: (text) => process.stdout.write(adaptExamples(text)),
      writeErr: (text) => process.stderr.write(adaptExamples(text)),
      outputError: (text) => note(text.trimEnd()),
      getOutHasColors: () => hasColour(process.stdout),
      getErrHasColors: () => hasColour(process.stderr),
    })
    .addHelpText(
      "after",
      `
Examples:
  $ ottla dev                                        three brokers on this machine
  $ ottla topic create orders --partitions 6
  $ echo 'alice:2 apples' | ottla produce orders --key-separator :
  $ ottla consume orders --from beginning --exit-at-end

Exit codes: 0 done, 2 wrong usage, 3 refused, 4 cluster unreachable, 5 some records failed,
6 apply --check found a difference.`,
    );
  for (const register of subcommands) register(program);
  for (const command of [program, ...program.commands.flatMap(withSubcommands)]) {
    command.exitOverride();
    command.copyInheritedSettings(program);
  }
  return program;
}

function withSubcommands(command: Command): readonly Command[] {
  return [command, ...command.commands.flatMap(withSubcommands)];
}

/** Prints any error and returns the exit code. Never rejects. */
export async function runProgram(program: Command, words: readonly string[]): Promise<number> {
  try {
    await program.parseAsync(words, { from: "user" });
    return typeof process.exitCode === "number" ? process.exitCode : EXIT.DONE;
  } catch (thrown) {
    if (thrown instanceof InvalidArgumentError) {
      // A command throws this for an option that only the command can validate.
      note(`error: ${thrown.message}`);
      return EXIT.USAGE;
    }
    if (thrown instanceof CommanderError) {
      // Commander also throws after printing help or the version, with exit code 0.
      return thrown.exitCode === 0 ? EXIT.DONE : EXIT.USAGE;
    }
    const { text, exit } = formatError(thrown);
    note(text);
    return exit;
  }
}
