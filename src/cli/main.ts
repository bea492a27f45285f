#!/usr/bin/env node
import { EXIT } from "../main/exit-codes.ts";
import { endReaderless, isIgnored, note } from "./output.ts";
import { rootCommand, runProgram } from "./root-command.ts";

process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  if (isIgnored(error)) return;
  // A reader that closes the pipe (`ottla consume | head`) is not an error.
  const isDone = error.code === "EPIPE";
  if (!isDone) note(`error: standard output cannot be written: ${error.message}`);
  void endReaderless().then(() => process.exit(isDone ? EXIT.DONE : EXIT.REFUSED));
});

// Losing output on standard error does not stop the command.
process.stderr.on("error", () => undefined);

// A command that waits for something that can no longer happen has not succeeded.
process.on("beforeExit", () => {
  if (process.exitCode !== undefined) return;
  process.exitCode = EXIT.BROKEN;
  note("error: the command ended before it had finished; this is a bug in Ottla");
});

/** The subcommands that start most often. They start sooner without the code of the others. */
const STANDALONE = new Map([
  ["broker", async () => (await import("./broker/broker.ts")).registerBroker],
  ["produce", async () => (await import("./records/produce.ts")).registerProduce],
  ["consume", async () => (await import("./records/consume.ts")).registerConsume],
]);

/** The command is bundled as CommonJS, which has no top-level `await`. */
async function run(words: string[]): Promise<void> {
  const load = STANDALONE.get(words[0] ?? "");
  const program = load ? rootCommand([await load()]) : (await import("./program.ts")).makeProgram();
  process.exit(await runProgram(program, words));
}

void run(process.argv.slice(2));
