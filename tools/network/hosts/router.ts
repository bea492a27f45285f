/** Compiles and starts router.c, and sends it commands. */
import { type ChildProcessByStdio, spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { REPOSITORY } from "../../../test/release/builds.ts";
import { run } from "../../chaos/command.ts";

const SOURCE = join(REPOSITORY, "tools", "network", "hosts", "router.c");
/** The sizes of the tables in router.c. */
export const HOSTS_MAX = 16;
export const PIPES_MAX = 1024;

export class Router {
  readonly #process: ChildProcessByStdio<Writable, Readable, null>;
  readonly #answers: AsyncIterator<string>;

  private constructor(program: string) {
    this.#process = spawn(program, { stdio: ["pipe", "pipe", "inherit"] });
    // `ask` reports a router that has exited.
    this.#process.stdin.on("error", () => {});
    this.#answers = createInterface(this.#process.stdout)[Symbol.asyncIterator]();
  }

  static async start(directory: string): Promise<Router> {
    const program = join(directory, "router");
    await run(["cc", "-std=c23", "-O2", "-Wall", "-fno-strict-aliasing", "-o", program, SOURCE]);
    return new Router(program);
  }

  get pid(): number {
    return this.#process.pid as number;
  }

  async ask(...words: readonly (string | number)[]): Promise<number> {
    this.#process.stdin.write(`${words.join(" ")}\n`);
    const { done, value } = await this.#answers.next();
    if (done) throw new Error(`The router exited before it answered "${words.join(" ")}".`);
    return Number(value);
  }
}
