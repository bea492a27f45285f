/** Mutants of the limits on a streams transaction and its records. */
import type { Mutant } from "./mutant.ts";

export const STREAMS_PROGRESS_MUTANTS: readonly Mutant[] = [
  {
    name: "streams-ignores-the-time-of-a-batch",
    file: "src/streams/core/batch-size.ts",
    find: "Math.min(TARGET_MS, transactionTimeoutMs * TARGET_SHARE)",
    replace: "1e9",
    scenario: "streams-slow-codec",
    seeds: "cluster",
  },
  {
    name: "streams-slow-batch-shares-its-transaction",
    file: "src/streams/core/batch-size.ts",
    find: "return this.#abandonedCount > 1;",
    replace: "return false;",
    scenario: "streams-suddenly-slow",
    seeds: "cluster",
  },
  {
    name: "streams-closes-all-windows-at-once",
    file: "src/streams/processor/batch-meter.ts",
    find: "this.dueLimit = dueLimit;",
    replace: "",
    scenario: "streams-slow-closing",
    seeds: "cluster",
  },
  {
    name: "streams-repeats-an-expired-transaction",
    file: "src/streams/runtime/task-intake.ts",
    find: "task.batchSize.expired();",
    replace: "",
    scenario: "streams-slow-sends",
    seeds: "cluster",
  },
  {
    name: "streams-stores-state-of-any-size",
    file: "src/streams/processor/checked-state.ts",
    find: "this.#surelyFits(data.length, owner)",
    replace: "true",
    scenario: "streams-oversized-state",
    seeds: "cluster",
  },
  {
    name: "streams-limit-ignores-compression",
    file: "src/streams/runtime/record-limits.ts",
    find: 'limit.compression !== "none"',
    replace: "false",
    scenario: "streams-oversized-result",
    seeds: "cluster",
  },
  {
    name: "streams-commits-untimed-records",
    file: "src/streams/runtime/task.ts",
    find: "this.#untimed.get(topic)?.[0]?.offset",
    replace: "undefined",
    scenario: "streams-slow-timestamps",
    seeds: "cluster",
  },
  {
    name: "streams-stops-at-timer-state",
    file: "src/streams/processor/task-processor.ts",
    find: "if (!collectsFailures) throw named",
    replace: "throw named",
    scenario: "streams-timer-state",
    seeds: "cluster",
  },
];
