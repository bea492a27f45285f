/** The builds that the release tests compare: the working tree, and releases from git history. */
import { execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { mkdir, mkdtemp, rename, rm } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import type * as Sdk from "../../src/client/index.ts";
import { HIGHEST_METADATA_VERSION } from "../../src/core/model/metadata-version.ts";

const run = promisify(execFile);

/** A folder in test/release/fixtures. */
export interface FixtureSet {
  /** The folder's name. */
  readonly version: string;
  /** The highest `metadata.version` that the writing build supports. */
  readonly formatVersion: number;
}

export interface Release extends FixtureSet {
  readonly commit: string;
  /** Whether it has `ottla/streams`. */
  readonly hasStreams?: boolean;
}

/** Oldest first. Each has a folder in test/release/fixtures. */
export const RELEASES: readonly Release[] = [
  { version: "0.1.0", commit: "33b32d4bed45d4d3fd30c87dadc54f979684a392", formatVersion: 1 },
  { version: "0.2.0", commit: "cf368e457c3d0c5a8e6527d702c2f268bc3feb01", formatVersion: 7 },
  {
    version: "0.3.0",
    commit: "1a23f3f6e826a403ba35a10c6905612a8658d94f",
    formatVersion: 10,
    hasStreams: true,
  },
  {
    version: "0.4.0",
    commit: "2b44a480712671fac7ea637e080d2c1d1245706b",
    formatVersion: 11,
    hasStreams: true,
  },
  {
    version: "0.5.0",
    commit: "22994d2f5b83d2b491a559ce43d758cb210c657b",
    formatVersion: 12,
    hasStreams: true,
  },
  {
    version: "0.6.0",
    commit: "eafbb46d6973e95cd145517af138bcd177a3823a",
    formatVersion: 13,
    hasStreams: true,
  },
];

/** Programs and rolling upgrades are checked against this release alone. Stored data is checked for all. */
export const LAST_RELEASE: Release = RELEASES.at(-1)!;

/** Each format after the first has data from the build that introduced it, released or not. */
export const FORMATS: readonly FixtureSet[] = Array.from(
  { length: HIGHEST_METADATA_VERSION - 1 },
  (_, index) => ({ version: `format-${index + 2}`, formatVersion: index + 2 }),
);

/** npm scripts and vitest both run in the root of the repository. */
export const REPOSITORY: string = process.cwd();

export function fixturesOf({ version }: FixtureSet): string {
  return join(REPOSITORY, "test", "release", "fixtures", version);
}

/** A package directory with `dist` and `node_modules`. */
export interface Build {
  readonly root: string;
  /** The script of the `ottla` command. */
  readonly command: string;
  readonly sdk: typeof Sdk;
}

export function importFrom<Module>(root: string, file: string): Promise<Module> {
  return import(/* @vite-ignore */ pathToFileURL(join(root, file)).href);
}

export async function loadBuild(root: string): Promise<Build> {
  const { bin, exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const sdk = await importFrom<typeof Sdk>(root, exports["."].default);
  return { root, command: join(root, bin.ottla), sdk };
}

/** Builds the release on first use, and keeps it in the user's cache directory. */
export async function buildRelease(release: Release): Promise<Build> {
  const cache = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "ottla");
  const root = join(cache, `release-${release.commit}-${process.platform}-${process.arch}`);
  if (!existsSync(root)) {
    await requireCommit(release);
    await mkdir(cache, { recursive: true });
    // The directory gets its name last, so that an interrupted build is never used.
    const partial = await mkdtemp(join(cache, "partial-"));
    try {
      const archive = join(partial, "source.tar");
      await run("git", ["archive", "--output", archive, release.commit], { cwd: REPOSITORY });
      await run("tar", ["-xf", archive], { cwd: partial });
      await rm(archive);
      // The `prepare` script builds `dist`.
      const flags = ["--include=dev", "--prefer-offline", "--no-audit", "--no-fund"];
      await run("npm", ["ci", ...flags], { cwd: partial });
      await rename(partial, root).catch((thrown: unknown) => {
        // A concurrent run may have finished first.
        if (!existsSync(root)) throw thrown;
      });
    } finally {
      await rm(partial, { recursive: true, force: true });
    }
  }
  return loadBuild(root);
}

async function requireCommit({ commit, version }: Release): Promise<void> {
  try {
    await run("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: REPOSITORY });
  } catch (cause) {
    throw new Error(
      `Release ${version} is built from commit ${commit}, which is not in this checkout. Use a full git clone; in a shallow clone, run \`git fetch --unshallow\`.`,
      { cause },
    );
  }
}
