/** Takes the commands from docs/migrating-from-kafka.md, so that the drill tests what readers type. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PACKAGE_ROOT } from "../../../src/adapters/system/package-root.ts";

const GUIDE = "docs/migrating-from-kafka.md";
const PRINTED_SOURCE = "127.0.0.1:29092";
/** In the guide's order. */
const STEPS = ["dryRun", "copy", "status", "verify", "rehearse", "promote"] as const;

export type Guide = Readonly<Record<(typeof STEPS)[number], readonly string[]>>;

/** Only the addresses and the path of `ottla` differ from the guide. A shell reads the quotes. */
export function guideCommands(source: string, target: string): Guide {
  const lines =
    readFileSync(join(PACKAGE_ROOT, GUIDE), "utf8").match(/(?<=\$ npx ottla ).*/g) ?? [];
  if (lines.length !== STEPS.length)
    throw new Error(`${GUIDE} has ${lines.length} commands; expected ${STEPS.join(", ")}`);
  const ottla = [process.execPath, join(PACKAGE_ROOT, "dist", "cli", "ottla.cjs")];
  const commands = lines.map((line, at) => {
    const script = `exec "$0" "$1" ${line.replace(PRINTED_SOURCE, source)} -b ${target}`;
    return [STEPS[at], ["sh", "-c", script, ...ottla]];
  });
  return Object.fromEntries(commands) as Guide;
}
