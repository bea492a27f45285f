import { RELEASES } from "../builds.ts";
import { testUpgrades } from "./upgrades.ts";

testUpgrades(RELEASES.slice(-3, -1));
