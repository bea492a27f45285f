import { cluster, ownListener, securityOf } from "../../lib/cluster.ts";
import { commandLine, type Options } from "../../lib/command-line.ts";
import { credentialOptions } from "../../lib/credentials.ts";
import { session } from "../../lib/session.ts";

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
  // The registry is on the console's own listener.
  const credentials =
    cluster.value &&
    credentialOptions({ ...securityOf(cluster.value), grpc: ownListener() }, session.value);
  return commandLine(`schema ${verb}`, names, { ...options, ...REGISTRY_OPTION, ...credentials });
}
