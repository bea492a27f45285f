// A file of its own, so that it runs at the same time as the upgrade from the latest release.
import { describe } from "vitest";
import { RELEASES } from "../builds.ts";
import { testRollingUpgrade } from "./rolling-upgrade.ts";

describe.each(RELEASES.slice(0, -1))("a cluster of release $version", testRollingUpgrade);
