/** `ottla cluster recover` reads the metadata and the object store of every release, without a controller. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { loadBuild, RELEASES, REPOSITORY } from "../builds.ts";
import { extract } from "./archive.ts";
import { REMOTE_STORAGE_METADATA_VERSION } from "./levels.ts";
import { clusterFor, filesOf, type Manifest, onceOpened, readContents } from "./manifest.ts";

const build = await loadBuild(REPOSITORY);

it.each(RELEASES)("a recovery keeps the contents of release $version", async (release) => {
  const files = filesOf(release, "killed");
  const { contents }: Manifest = JSON.parse(readFileSync(files.manifest, "utf8"));
  await using cluster = await clusterFor(release.formatVersion);
  extract(files.archive, cluster.dataOf(1));
  if (release.formatVersion >= REMOTE_STORAGE_METADATA_VERSION) extract(files.store, cluster.store);
  const words = ["cluster", "recover", "--config", "broker.properties", "--execute"];
  const { stderr } = await promisify(execFile)(process.execPath, [build.command, ...words], {
    cwd: dirname(cluster.dataOf(1)),
  });
  const opened = onceOpened(contents);
  expect(stderr.includes("migrates")).toBe(opened.metadataVersion > contents.metadataVersion);
  await cluster.start(1, build);
  expect(await readContents(build, cluster.bootstrapServers)).toEqual(opened);
});
