/** Mutants of the admission of writes. */
import type { Mutant } from "./mutant.ts";

export const OVERLOAD_MUTANTS: readonly Mutant[] = [
  {
    name: "uncommitted-bytes-not-counted",
    file: "src/server/operations/produce/produce.ts",
    find: "this.#gate.onAppended(leader, request);",
    replace: "",
    scenario: "write-flood",
    seeds: "cluster",
  },
  {
    name: "batch-overtakes-waiting-ones",
    file: "src/server/operations/produce/produce.ts",
    find: "this.#waiting.hasEarlier(leader, request) ||",
    replace: "",
    scenario: "write-flood",
    seeds: "cluster",
  },
  {
    name: "full-uplink-counts-as-slow",
    file: "src/server/lifecycle/uplink-watch.ts",
    find: "inFlightBytes < OVERLOAD.window.leastBytes",
    replace: "true",
    scenario: "full-uplink-moves-nothing",
    seeds: "cluster",
  },
];
