/** Mutants of the controller's reassignment job. */
import type { Mutant } from "./mutant.ts";

const file = "src/core/metadata/decide/partitions/reassignment-step.ts";

export const JOB_MUTANTS: readonly Mutant[] = [
  {
    name: "job-starts-every-move-at-once",
    file,
    find: "    if (move.to.some(isFull)) continue;\n",
    replace: "",
    scenario: "rebalance-failover",
    seeds: "cluster",
  },
  {
    name: "decommission-unregisters-a-running-broker",
    file,
    find: '  if (!broker.fenced) return [end("drained")];\n',
    replace: "",
    scenario: "decommission-failover",
    seeds: "cluster",
  },
];
