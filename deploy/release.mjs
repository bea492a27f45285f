/**
 * `npm run release [-- DOCKER_BUILD_OPTIONS]` writes both tarballs to `dist-release`, and builds the
 * image `ottla:VERSION`. It publishes nothing.
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { npmCommand } from "./npm.mjs";

const OUT = "dist-release";

const { version } = JSON.parse(readFileSync("package.json", "utf8"));
const image = `ottla:${version}`;
run(["docker", "info"], "pipe");
const revision = run(
  ["git", "describe", "--always", "--dirty", "--abbrev=40", "--exclude=*"],
  "pipe",
);
if (revision.endsWith("-dirty")) console.warn("Warning: the release has uncommitted changes.");

rmSync(OUT, { recursive: true, force: true });
mkdirSync(OUT);
run(npmCommand("run", "--silent", "pack:client", "--", OUT), "pipe");
run(npmCommand("pack", "--silent", "--pack-destination", OUT), "pipe");
const labels = ["--build-arg", `VERSION=${version}`, "--build-arg", `REVISION=${revision}`];
run(["docker", "build", "--tag", image, ...labels, ...process.argv.slice(2), "."], "inherit");

console.log(`Release ${version} of commit ${revision}:`);
for (const name of readdirSync(OUT)) console.log(`  ${join(OUT, name)}`);
console.log(`  image ${image}`);

/** Returns the standard output if it is piped. A failure ends the script. */
function run([file, ...words], stdio) {
  const { error, status, stderr, stdout } = spawnSync(file, words, { stdio, encoding: "utf8" });
  if (status === 0) return stdout?.trim();
  const output = error?.message ?? `${stdout ?? ""}${stderr ?? ""}`;
  console.error(`The release stopped, because \`${file} ${words.join(" ")}\` failed.\n${output}`);
  process.exit(1);
}
