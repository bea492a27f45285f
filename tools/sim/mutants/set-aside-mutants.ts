/** Mutants of the reactions to a slow or unreachable broker. */
import type { Mutant } from "./mutant.ts";

export const SET_ASIDE_MUTANTS: readonly Mutant[] = [
  {
    name: "slow-broker-is-never-needed",
    file: "src/core/replica/partition-leader.ts",
    find: "dropAll(slowOnes, this.#copiesNeeded);",
    replace: "dropAll(slowOnes, 1);",
    scenario: "slow-disk-is-set-aside",
    seeds: "cluster",
  },
  {
    name: "new-controller-forgets-slow-brokers",
    file: "src/server/controller/set-aside-brokers.ts",
    find: "if (isNew) this",
    replace: "if (false) this",
    scenario: "slow-disk-is-set-aside",
    seeds: "cluster",
  },
  {
    name: "pings-are-not-timed",
    file: "src/server/lifecycle/peer-watch.ts",
    find: "Math.max(lastMs, nowMs - unansweredSinceMs)",
    replace: "0",
    scenario: "pausing-controller-is-set-aside",
    seeds: "cluster",
  },
  {
    name: "fencing-clears-slow-rounds",
    file: "src/core/metadata/broker-verdicts.ts",
    find: "history.round.isDisturbed = true;",
    replace: "history.slowRounds = [];",
    scenario: "often-fenced-broker-is-set-aside",
    seeds: "cluster",
  },
  {
    name: "handover-to-any-replica",
    file: "src/core/metadata/decide/brokers/hand-over.ts",
    find: "isCutOff ? [...isr, ...elr] : isr",
    replace: "replicas",
    scenario: "unreachable-leader-hands-over",
    seeds: "cluster",
  },
  {
    name: "balancing-prefers-a-broker-set-aside",
    file: "src/server/controller/partition-moves.ts",
    find: "this.#forElections(active.image)",
    replace: "active.image",
    scenario: "unreachable-leader-hands-over",
    seeds: "cluster",
  },
];
