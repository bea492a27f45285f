/** Mutants of the retries of `Consumer.run`. */
import type { Mutant } from "./mutant.ts";

export const BACKOFF_MUTANTS: readonly Mutant[] = [
  {
    name: "key-in-backoff-keeps-its-handler",
    file: "src/client/consumer/keyed-run.ts",
    find: "    slots.release();\n    const taken",
    replace: "    const taken",
    scenario: "backoff-of-keys",
    seeds: "cluster",
  },
  {
    name: "partition-in-backoff-keeps-its-handler",
    file: "src/client/consumer/partition-retries.ts",
    find: "totalMs >= LEAVE_AFTER_MS",
    replace: "false",
    scenario: "backoff-of-partitions",
    seeds: "cluster",
  },
  {
    name: "partition-in-backoff-fills-the-buffer",
    file: "src/client/consumer/core/fetch-core.ts",
    find: " && !state.stalled",
    replace: "",
    scenario: "backoff-of-partitions",
    seeds: "cluster",
  },
];
