/** `@platformatic/kafka`, by the Node that it needs, whatever this runs on. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import type { ClientFacts } from "./client.ts";
import { PROGRAMS, programClient } from "./program-client.ts";
import { run } from "./programs.ts";

export const PLATFORMATIC_VERSION = "2.12.1";
const NODE_VERSION = "24.9.0";
const INSTALL_MS = 120_000;

/** Installs the client and a Node that it supports into the cache, unless they are there. */
export async function installPlatformatic(
  version: string,
  cacheDirectory = process.env["OTTLA_COMPAT_CACHE"] ?? join(homedir(), ".cache", "ottla-compat"),
): Promise<{ readonly directory: string; readonly node: string }> {
  const directory = join(cacheDirectory, `platformatic-${version}-node-${NODE_VERSION}`);
  const done = join(directory, "done");
  if (!existsSync(done)) {
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, "package.json"), JSON.stringify({ private: true }));
    const packages = [`node@${NODE_VERSION}`, `@platformatic/kafka@${version}`];
    const install = ["npm", "install", "--no-audit", "--no-fund", ...packages];
    await run(install, { directory, timeoutMs: INSTALL_MS });
    writeFileSync(done, "");
  }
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
    const command = [node, join(PROGRAMS, "platformatic.mjs"), directory];
    const { name } = platformatic;
    const without = { assign: "it consumes in groups only" };
    return { client: await programClient({ name, command, bootstrapServers, without }) };
  },
};
