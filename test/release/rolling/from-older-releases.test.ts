// A file of its own, so that it runs at the same time as the upgrades from the recent releases.
import { RELEASES } from "../builds.ts";
import { testUpgrades } from "./upgrades.ts";

testUpgrades(RELEASES.slice(0, -3));
