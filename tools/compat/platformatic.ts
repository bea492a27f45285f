/** `@platformatic/kafka`, by the Node that it needs, whatever this runs on. */
import { join } from "node:path";
import type { ClientFacts } from "./client.ts";
import { PROGRAMS, programClient } from "./program-client.ts";
import { CACHE_DIRECTORY, installPackages } from "./programs.ts";

export const PLATFORMATIC_VERSION = "2.12.1";
const NODE_VERSION = "24.9.0";

/** Installs the client and a Node that it supports into the cache, unless they are there. */
export async function installPlatformatic(
  version: string,
  cacheDirectory = CACHE_DIRECTORY,
): Promise<{ readonly directory: string; readonly node: string }> {
  const directory = join(cacheDirectory, `platformatic-${version}-node-${NODE_VERSION}`);
  await installPackages(directory, [`node@${NODE_VERSION}`, `@platformatic/kafka@${version}`]);
  return { directory, node: join(directory, "node_modules", ".bin", "node") };
}

export const platformatic: ClientFacts = {
  name: "@platformatic/kafka",
  find: async ({ bootstrapServers, cacheDirectory }) => {
    let installed: Awaited<ReturnType<typeof installPlatformatic>>;
    try {
      installed = await installPlatformatic(PLATFORMATIC_VERSION, cacheDirectory);
    } catch (thrown) {
      return { notRun: `npm cannot install it: ${String(thrown).slice(0, 300)}` };
    }
    const { directory, node } = installed;
    // Each call is a new process, which would compile the client and parse all root certificates.
    const quick = ["env", `NODE_COMPILE_CACHE=${join(directory, "code")}`, "NODE_EXTRA_CA_CERTS="];
    const command = [...quick, node, join(PROGRAMS, "platformatic.mjs"), directory];
    const { name } = platformatic;
    const without = { assign: "it consumes in groups only" };
    return { client: await programClient({ name, command, bootstrapServers, without }) };
  },
};
