/** What the HTTP APIs cost a broker that never gets a request for them. */

import { orderOf } from "../in-turn.ts";
import { type Build, startBuild } from "./clusters.ts";
import type { Readings } from "./comparison.ts";
import { residentMegabytes, wait } from "./programs.ts";

const IDLE_MS = 500;

/** Starts one broker with `http.apis` on and one with it off, and returns the differences. */
export async function unusedHttpCost(build: Build, round: number): Promise<Readings> {
  const cost = { httpStart: 0, httpMemory: 0 };
  for (const sign of orderOf([1, -1], round)) {
    const apis = sign === 1 ? "records,admin,console,registry" : "";
    const properties = { ...build.properties, "http.apis": apis };
    const began = performance.now();
    await using cluster = await startBuild({ ...build, properties }, 1);
    cost.httpStart += sign * (performance.now() - began);
    await wait(IDLE_MS);
    cost.httpMemory += sign * residentMegabytes([cluster.pidOf(1) as number]);
  }
  return cost;
}
