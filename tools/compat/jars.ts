/** The jars that a pom.xml lists, fetched by Maven into the cache. */
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { run } from "./programs.ts";

const INSTALL_MS = 180_000;

/** These JVMs run for seconds, so starting quickly matters more than compiling well. */
export const JAVA: readonly string[] = [
  "java",
  "-XX:TieredStopAtLevel=1",
  "-XX:+UseSerialGC",
  "-Xmx512m",
  "--enable-native-access=ALL-UNNAMED",
  "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
];

export const JAVAC: readonly string[] = [
  "javac",
  "-J-XX:TieredStopAtLevel=1",
  "-J-XX:+UseSerialGC",
  "--release=25",
];

export function examplePath(example: string, file: string): string {
  return join(PACKAGE_ROOT, "examples", example, file);
}

export function installJars(
  example: string,
  cacheDirectory: string,
  ...flags: string[]
): Promise<string> {
  return installPom(examplePath(example, "pom.xml"), cacheDirectory, ...flags);
}

/** Returns the class path. `flags` go to Maven. Rejects if the JDK, Maven or a jar is missing. */
export async function installPom(
  pom: string,
  cacheDirectory: string,
  ...flags: string[]
): Promise<string> {
  await run(["javac", "-version"]);
  const digest = createHash("sha256")
    .update(readFileSync(pom))
    .update(flags.join())
    .digest("hex")
    .slice(0, 12);
  const directory = join(cacheDirectory, `${basename(dirname(pom))}-${digest}`);
  const done = join(directory, "done");
  if (!existsSync(done)) {
    const copy = ["dependency:copy-dependencies", `-DoutputDirectory=${directory}`];
    await run(["mvn", "-q", "-B", "-f", pom, ...flags, ...copy], { timeoutMs: INSTALL_MS });
    writeFileSync(done, "");
  }
  return join(directory, "*");
}
