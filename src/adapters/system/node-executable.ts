import { spawnSync } from "node:child_process";
import { delimiter, join } from "node:path";
import { OttlaError } from "../../core/model/errors.ts";
import { IS_NODE, OTHER_RUNTIME } from "./runtime.ts";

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
