import { describe, it } from "vitest";
import type { Release } from "../builds.ts";
import { hasMirrors } from "../data/mirrors.ts";
import { expectMirrorContinues } from "./mixed-mirror.ts";
import { testRollingUpgrade } from "./rolling-upgrade.ts";
import { expectStreamsContinue } from "./streams-upgrade.ts";

/** Upgrades everything that each release has: a cluster, a streams application and a mirror. */
export function testUpgrades(releases: readonly Release[]): void {
  describe.each(releases)("a cluster of release $version", testRollingUpgrade);

  it.each(releases.filter(({ hasStreams }) => hasStreams))(
    "an application of $version ends with the batch results",
    expectStreamsContinue,
  );

  it.each(releases.filter(hasMirrors))(
    "a mirror continues with $version or the current build as its copier and as its target",
    expectMirrorContinues,
  );
}
