import { commandLine, type Options } from "../../lib/command-line.ts";

const DEFAULT_REGISTRY_URL = "http://127.0.0.1:9292";

/** Names the broker that serves the page, unless the command finds it by default. */
export const REGISTRY_OPTION: Options = {
  "registry-url": location.origin === DEFAULT_REGISTRY_URL ? undefined : location.origin,
};

export function schemaCommand(
  verb: string,
  names: readonly string[] = [],
  options: Options = {},
): string {
  return commandLine(`schema ${verb}`, names, { ...options, ...REGISTRY_OPTION });
}
