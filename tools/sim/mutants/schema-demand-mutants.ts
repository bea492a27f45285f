/** Mutants of the check that a topic's records name its schema. */
import type { Mutant } from "./mutant.ts";

export const SCHEMA_DEMAND_MUTANTS: readonly Mutant[] = [
  {
    name: "schema-refused-without-catching-up",
    file: "src/server/operations/produce/schema-demands.ts",
    find: "await this.#registry.current();",
    replace: "if (this.#registry.known().versionsCount === 0) await this.#registry.current();",
    scenario: "demanded-schema-is-new",
    seeds: "cluster",
  },
  {
    name: "registry-outage-refuses-for-good",
    file: "src/server/operations/produce/schema-demands.ts",
    find: 'new OttlaError("LEADER_NOT_AVAILABLE", message)',
    replace: 'new OttlaError("INVALID_RECORD", message)',
    scenario: "demanded-schema-in-an-outage",
    seeds: "cluster",
  },
  {
    name: "written-batch-needs-the-registry",
    file: "src/server/operations/produce/produce.ts",
    find: "WAIVED_FOR_DUPLICATES.has(verdict.code)",
    replace: 'verdict.code === "MESSAGE_TOO_LARGE"',
    scenario: "demanded-schema-in-an-outage",
    seeds: "cluster",
  },
];
