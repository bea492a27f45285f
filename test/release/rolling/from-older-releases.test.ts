// A file of its own, so that it runs at the same time as the upgrades from the latest releases.
import { describe } from "vitest";
import { RELEASES } from "../builds.ts";
import { testRollingUpgrade } from "./rolling-upgrade.ts";

describe.each(RELEASES.slice(0, -2))("a cluster of release $version", testRollingUpgrade);
