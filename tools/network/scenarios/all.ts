import { ADDRESSES } from "./addresses.ts";
import { DISTANCE } from "./distance.ts";
import { KILL_DEMO } from "./kill-demo.ts";
import { LOST_HOSTS } from "./lost-hosts.ts";
import { OUTAGES } from "./outages.ts";
import { PROXIES } from "./proxies.ts";
import type { Scenario } from "./scenario.ts";
import { THIN_LINKS } from "./thin-links.ts";

export const SCENARIOS: readonly Scenario[] = [
  KILL_DEMO,
  ...DISTANCE,
  ...THIN_LINKS,
  ...OUTAGES,
  ...LOST_HOSTS,
  ...ADDRESSES,
  ...PROXIES,
];
