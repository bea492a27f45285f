/** One copy of a connector, as a process that is started again after a kill. */
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { LongRun } from "../compat/programs.ts";

export function connectCommand(file: string, servers: readonly string[]): string[] {
  const ottla = join(PACKAGE_ROOT, "dist/cli/ottla.cjs");
  return [process.execPath, ottla, "connect", file, "-b", servers.join()];
}

export class Copy {
  readonly name: string;
  readonly #exit = Promise.withResolvers<string>();
  /** Resolves, with the end of its output, if a process ends without being told to. */
  readonly exited: Promise<string> = this.#exit.promise;
  /** What the current process has printed. */
  output = "";
  readonly #command: readonly string[];
  readonly #logFile: string;
  #program: LongRun | undefined;

  constructor(name: string, command: readonly string[], directory: string) {
    this.name = name;
    this.#command = ["sh", "-c", 'exec "$@" 2>&1', "sh", ...command];
    this.#logFile = join(directory, `${name}.log`);
  }

  /** Does nothing while it runs, because two faults may hit it at once. */
  start(): void {
    if (this.#program !== undefined) return;
    this.output = "";
    const program = new LongRun(this.#command, (line) => {
      this.output += `${line}\n`;
      appendFileSync(this.#logFile, `${line}\n`);
    });
    this.#program = program;
    void program.ended.then(() => {
      if (this.#program !== program) return;
      this.#program = undefined;
      this.#exit.resolve(`${this.name}: ${this.output.trim().slice(-600)}`);
    });
  }

  async stop(signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    const program = this.#program;
    this.#program = undefined;
    await program?.stop(signal);
    appendFileSync(this.#logFile, `${new Date().toISOString()} -- ended by ${signal}\n`);
  }

  async freezeFor(ms: number): Promise<void> {
    const program = this.#program;
    const send = (signal: string) =>
      program && this.#program === program && process.kill(program.pid!, signal);
    send("SIGSTOP");
    await sleep(ms);
    send("SIGCONT");
  }
}
