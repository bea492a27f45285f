import { describe } from "vitest";
import { RELEASES } from "../builds.ts";
import { testRollingUpgrade } from "./rolling-upgrade.ts";

describe.each(RELEASES.slice(-2))("a cluster of release $version", testRollingUpgrade);
