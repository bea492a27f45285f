/** The current build continues a streams application from the state that each release stored. */
import { describe, expect, it } from "vitest";
import { FORMATS, loadBuild, RELEASES, REPOSITORY } from "../builds.ts";
import { continueStreams, recordedResults } from "./streams.ts";
import { finishBacklogFixture, hasWatermarks } from "./streams-backlog.ts";

const build = await loadBuild(REPOSITORY);
const releases = RELEASES.filter(({ hasStreams }) => hasStreams);

describe.each(releases)("a streams application of $version", (release) => {
  it("continues from its state directory, and restores nothing", async () => {
    const continued = await continueStreams(build, release, { hasLocalState: true });
    expect(continued).toEqual({ results: recordedResults(release), restoredCount: 0 });
  });

  it("continues from its changelogs without the state directory", async () => {
    const continued = await continueStreams(build, release, { hasLocalState: false });
    expect(continued.results).toEqual(recordedResults(release));
    expect(continued.restoredCount).toBeGreaterThan(0);
  });
});

describe.each([...RELEASES, ...FORMATS].filter(hasWatermarks))(
  "the watermarks, table history and unread repartition records of $version",
  (fixtures) => {
    it.each([true, false])("lead to the batch results (state directory: %s)", (hasLocalState) =>
      finishBacklogFixture(build, fixtures, { hasLocalState }),
    );
  },
);
