/** Mutants of the controller's reassignment job and automatic repair. */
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
    find: '  if (isRunning) return [end("drained")];\n',
    replace: "",
    scenario: "decommission-failover",
    seeds: "cluster",
  },
  {
    name: "stopping-broker-registers-again",
    file: "src/server/quorum/controller-session.ts",
    find: "if (this.#wantShutdown) {",
    replace: "if (this.#wantShutdown && this.#isRegistered) {",
    scenario: "decommissioned-broker-stops-slowly",
    seeds: "cluster",
  },
  {
    name: "repair-counts-brokers-instead-of-machines",
    file: "src/core/metadata/decide/repair/outage.ts",
    find: "topology.machinesCountOf(down)",
    replace: "down.length",
    scenario: "repair-lost-machine",
    seeds: "cluster",
  },
  {
    name: "spread-ignores-machines",
    file: "src/core/placement/spread.ts",
    find: "if (place.machine === own.machine) onMachine++;",
    replace: "",
    scenario: "repair-lost-machine",
    seeds: "cluster",
  },
  {
    name: "repair-during-a-wide-outage",
    file: "src/core/metadata/decide/repair/outage.ts",
    find: "failuresCount > 1",
    replace: "failuresCount > 2",
    scenario: "repair-holds-off",
    seeds: "cluster",
  },
  {
    name: "repair-fills-a-disk",
    file: "src/core/metadata/decide/repair/plan-repair.ts",
    find: "evacuate(draft, leaves, onFull)",
    replace: "evacuate(draft, leaves)",
    scenario: "repair-holds-off",
    seeds: "cluster",
  },
  {
    name: "repair-without-delay",
    file: "src/core/metadata/decide/repair/decide-repair.ts",
    find: "facts.unchangedMs(id) >= facts.afterMs",
    replace: "facts.unchangedMs(id) >= 0",
    scenario: "repair-broker-returns",
    seeds: "cluster",
  },
  {
    name: "repair-outlasts-the-outage",
    file: "src/core/metadata/decide/repair/decide-repair.ts",
    find: "if (!isNeeded)",
    replace: "if (false)",
    scenario: "repair-broker-returns",
    seeds: "cluster",
  },
  {
    name: "registration-restarts-the-repair-delay",
    file: "src/server/controller/auto-repair.ts",
    find: "fenced !== this.#changes.get(id)?.fenced",
    replace: "true",
    scenario: "repair-crash-loop",
    seeds: "cluster",
  },
];
