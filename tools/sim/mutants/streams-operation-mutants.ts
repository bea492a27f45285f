/** Mutants of the rules for describing an application and for sending its kept records back. */
import type { Mutant } from "./mutant.ts";

const CHANGE = "src/streams/runtime/admin/kept-change.ts";

export const STREAMS_OPERATION_MUTANTS: readonly Mutant[] = [
  {
    name: "streams-counts-markers-as-lag",
    file: "src/streams/runtime/admin/describe.ts",
    find: "input.end - nextOffset",
    replace: "input.end - input.offset",
    scenario: "streams-describe",
    seeds: "cluster",
  },
  {
    name: "streams-hides-a-restoration",
    file: "src/streams/runtime/core/wait-rows.ts",
    find: 'state === "restoring" || awaited !== null',
    replace: "awaited !== null",
    scenario: "streams-describe-restoring",
    seeds: "cluster",
  },
  {
    name: "streams-shows-a-former-members-wait",
    file: "src/streams/runtime/admin/task-descriptions.ts",
    find: "row?.memberId === owner?.memberId",
    replace: "owner !== undefined",
    scenario: "streams-describe-waits",
    seeds: "cluster",
  },
  {
    name: "streams-redrives-do-not-fence",
    file: CHANGE,
    find: "-streams.redrive`",
    replace: "-streams.redrive`.concat(String(operator.clock.wallMs()))",
    scenario: "streams-redrive-once",
    seeds: "cluster",
  },
  {
    name: "streams-redrives-a-partly-processed-record",
    file: CHANGE,
    find: "request.partlyProcessed !== true",
    replace: "false",
    scenario: "streams-redrive",
    seeds: "cluster",
  },
  {
    name: "streams-redrives-to-a-foreign-topic",
    file: CHANGE,
    find: "read.has(name)",
    replace: "true",
    scenario: "streams-redrive",
    seeds: "cluster",
  },
  {
    name: "streams-redrives-into-retention",
    file: CHANGE,
    find: "(timestamp ?? Infinity) <",
    replace: "Infinity <",
    scenario: "streams-redrive",
    seeds: "cluster",
  },
  {
    name: "streams-marks-a-refused-record",
    file: CHANGE,
    find: "marks = this.#marks.after(entries, new Set());",
    replace: "",
    scenario: "streams-redrive",
    seeds: "cluster",
  },
  {
    name: "streams-discard-ignores-hidden-records",
    file: CHANGE,
    find: "!isVisible &&",
    replace: "false &&",
    scenario: "streams-kept-expiry",
    seeds: "cluster",
  },
  {
    name: "streams-redrives-over-a-newer-row",
    file: "src/streams/runtime/admin/kept-change.ts",
    find: "if (isCompacted)",
    replace: "if (false)",
    scenario: "streams-redrive-to-a-table",
    seeds: "cluster",
  },
];
