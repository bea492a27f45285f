import type { Mutant } from "./mutant.ts";

export const LINK_MUTANTS: readonly Mutant[] = [
  {
    name: "unreachable-controller-stays",
    file: "src/core/raft/reach.ts",
    find: "contacts.filter(({ inbound }) => inbound)",
    replace: "contacts",
    scenario: "unreachable-controller",
    seeds: "cluster",
  },
  {
    name: "requests-wait-for-a-replaced-controller",
    file: "src/server/quorum/controller-session.ts",
    find: "this.#allowedSilenceMs(link)",
    replace: "this.#options.sessionTimeoutMs",
    scenario: "raised-session-timeout",
    seeds: "cluster",
  },
  {
    name: "isolated-leader-keeps-transactional-producers",
    file: "src/server/broker/partition-transactions.ts",
    find: "lifecycle.session.activeId === NONE",
    replace: "false",
    scenario: "transactions-leave-isolated-broker",
    seeds: "cluster",
  },
];
