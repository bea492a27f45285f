/** The name service of the hosts: a file that replaces /etc/hosts in the script's mount namespace. */
import { existsSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { run } from "../../chaos/command.ts";

/** The file is overwritten at a fixed length, so that a lookup never finds it truncated. */
const FILE_BYTES = 4_096;

export class Names {
  readonly #file: string;
  readonly #addresses = new Map<string, string>();

  private constructor(file: string) {
    this.#file = file;
  }

  static async mount(directory: string): Promise<Names> {
    const names = new Names(join(directory, "hosts"));
    writeFileSync(names.#file, "");
    // A JVM looks up the machine's own name.
    for (const name of ["localhost", hostname()]) names.set(name, "127.0.0.1");
    await run(["mount", "--bind", names.#file, "/etc/hosts"]);
    if (existsSync("/etc/nsswitch.conf")) {
      // The machine's resolver may be reachable through a Unix socket, and must not be asked.
      const sources = join(directory, "nsswitch.conf");
      writeFileSync(sources, "passwd: files\ngroup: files\nhosts: files\n");
      await run(["mount", "--bind", sources, "/etc/nsswitch.conf"]);
    }
    return names;
  }

  set(name: string, address: string): void {
    this.#addresses.set(name, address);
    const lines = [...this.#addresses].map(([each, at]) => `${at} ${each}\n`).join("");
    writeFileSync(this.#file, lines.padEnd(FILE_BYTES, "\n"), { flag: "r+" });
  }
}
