import type { ChildProcess } from "node:child_process";
import { eventually } from "../../tools/support/eventually.ts";

const TAIL_CHARACTERS = 8_000;

/** A long-running child process. A wait fails as soon as it exits, and shows its output. */
export class WatchedProcess {
  stdout = "";
  stderr = "";
  readonly child: ChildProcess;
  readonly #closed: Promise<number | null>;
  #exit: string | undefined;

  constructor(child: ChildProcess) {
    this.child = child;
    for (const name of ["stdout", "stderr"] as const) {
      child[name]?.on("data", (chunk) => {
        this[name] += chunk;
      });
    }
    this.#closed = new Promise((resolve) => {
      child.once("close", (code, signal) => {
        this.#exit = `the process exited with ${code ?? signal}`;
        resolve(code);
      });
    });
  }

  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    try {
      await eventually(what, async () => {
        const exit = this.#exit;
        if (await condition()) return true;
        if (exit !== undefined) throw new Error(`${exit} before: ${what}`);
        return false;
      });
    } catch (cause) {
      const tails = [this.stderr, this.stdout].map((text) => text.slice(-TAIL_CHARACTERS));
      throw new Error([(cause as Error).message, ...tails].join("\n"), { cause });
    }
  }

  untilPrinted(text: string): Promise<void> {
    return this.until(`it prints ${text}`, () => this.stdout.includes(text));
  }

  /** Returns the exit code, also if the process has already exited. */
  stop(signal: NodeJS.Signals = "SIGTERM"): Promise<number | null> {
    this.child.kill(signal);
    return this.#closed;
  }
}
