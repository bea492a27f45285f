/**
 * `npm run release:record -- NAME` writes a folder of test/release/fixtures. NAME is a release that
 * `builds.ts` lists, or `format-N` for the highest format of the built working tree.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { formatSnapshot, snapshotFileOf, takeSnapshot } from "./api/snapshot.ts";
import {
  buildRelease,
  FORMATS,
  fixturesOf,
  LAST_RELEASE,
  loadBuild,
  RELEASES,
  REPOSITORY,
} from "./builds.ts";
import { SHUTDOWNS } from "./data/manifest.ts";
import { hasMirrors, writeMirrorFixture } from "./data/mirrors.ts";
import { writeStreamsFixture } from "./data/streams.ts";
import { hasWatermarks, writeBacklogFixture } from "./data/streams-backlog.ts";
import { writeFixture } from "./data/write-fixture.ts";

// A new cluster starts at the highest level, so the working tree cannot write an older format.
const choices = [...RELEASES, ...FORMATS.slice(-1)];
const fixtures = choices.find(({ version }) => version === process.argv[2]);
if (fixtures === undefined) {
  const names = choices.map(({ version }) => version).join(", ");
  console.error(`Name a release in test/release/builds.ts, or the highest format: ${names}`);
  process.exit(2);
}
const release = RELEASES.find((each) => each === fixtures);
const build = await (release === undefined ? loadBuild(REPOSITORY) : buildRelease(release));
mkdirSync(fixturesOf(fixtures), { recursive: true });
if (release === LAST_RELEASE) {
  for (const older of RELEASES) rmSync(snapshotFileOf(older), { force: true });
  writeFileSync(snapshotFileOf(release), formatSnapshot(await takeSnapshot(build.root)));
}
for (const shutdown of SHUTDOWNS) await writeFixture(build, fixtures, shutdown);
if (release?.hasStreams) await writeStreamsFixture(build, release);
if (hasWatermarks(fixtures)) await writeBacklogFixture(build, fixtures);
if (hasMirrors(fixtures)) await writeMirrorFixture(build, fixtures);
console.log(`Wrote ${fixturesOf(fixtures)}`);
