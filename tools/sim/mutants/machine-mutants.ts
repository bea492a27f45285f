/** Mutants of the rules for the loss of whole machines. */
import type { Mutant } from "./mutant.ts";

export const MACHINE_MUTANTS: readonly Mutant[] = [
  {
    name: "recovery-counts-on-lost-brokers",
    file: "src/server/recovery/lost-nodes.ts",
    find: "lostBrokers.includes(id)",
    replace: "false",
    scenario: "recover-from-lost-machines",
    seeds: "cluster",
  },
];
