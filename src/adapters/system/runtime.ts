import { spawnSync } from "node:child_process";
import { delimiter, join } from "node:path";
import { OttlaError } from "../../core/model/errors.ts";

/** Both also report a version of Node. */
const OTHER_RUNTIME = ["Bun", "Deno"].find((name) => name.toLowerCase() in process.versions);

export const IS_NODE: boolean = OTHER_RUNTIME === undefined;

/** For code that depends on the internals of Node or V8. `what` is the subject of the message. */
export function requireNode(what: string): void {
  if (IS_NODE) return;
  throw new OttlaError("UNSUPPORTED_RUNTIME", `${what} needs Node, but this is ${OTHER_RUNTIME}`);
}

/** The program that runs brokers: this one, or under another runtime the `node` on the PATH. */
export function nodeExecutable(): string {
  if (IS_NODE) return process.execPath;
  // `bun --bun` puts itself first on the PATH, under the name node.
  const words = [
    "--print",
    "process.versions.bun || process.versions.deno ? '' : process.execPath",
  ];
  for (const folder of (process.env["PATH"] ?? "").split(delimiter)) {
    const { status, stdout } = spawnSync(join(folder, "node"), words, { encoding: "utf8" });
    if (status === 0 && stdout.trim() !== "") return stdout.trim();
  }
  const message = `a broker needs Node, but this is ${OTHER_RUNTIME} and no working node is on the PATH`;
  throw new OttlaError("UNSUPPORTED_RUNTIME", message);
}
