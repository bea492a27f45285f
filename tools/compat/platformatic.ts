/** `@platformatic/kafka`, which is not installed with the project. */
import { join } from "node:path";
import type { ClientFacts } from "./client.ts";
import { PROGRAMS, programClient } from "./program-client.ts";
import { CACHE_DIRECTORY, installPackages } from "./programs.ts";

const VERSION = "2.20.0";

/** Installs the client into the cache, unless it is there. Returns its directory. */
export async function installPlatformatic(cacheDirectory = CACHE_DIRECTORY): Promise<string> {
  const directory = join(cacheDirectory, `platformatic-${VERSION}`);
  await installPackages(directory, [`@platformatic/kafka@${VERSION}`]);
  return directory;
}

export const platformatic: ClientFacts = {
  name: "@platformatic/kafka",
  find: async ({ bootstrapServers, cacheDirectory }) => {
    let directory: string;
    try {
      directory = await installPlatformatic(cacheDirectory);
    } catch (thrown) {
      return { notRun: `npm cannot install it: ${String(thrown).slice(0, 300)}` };
    }
    // Each call is a new process, which would compile the client and parse all root certificates.
    const quick = ["env", `NODE_COMPILE_CACHE=${join(directory, "code")}`, "NODE_EXTRA_CA_CERTS="];
    const command = [...quick, process.execPath, join(PROGRAMS, "platformatic.mjs"), directory];
    const { name } = platformatic;
    const without = { assign: "it consumes in groups only" };
    return { client: await programClient({ name, command, bootstrapServers, without }) };
  },
};
