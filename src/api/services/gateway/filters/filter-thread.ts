/** The entry point of the filter thread. It answers each job in turn. */
import { serveJobs } from "../../../../adapters/workers/job-worker.ts";
import { compileFilter } from "./filter-expression.ts";
import type { FilterInput, Verdict } from "./search.ts";

export interface FilterJob {
  readonly expression: string;
  readonly records: readonly FilterInput[];
}

export type FilterAnswer = { readonly matches: readonly Verdict[] } | { readonly invalid: string };

function answer({ expression, records }: FilterJob): FilterAnswer {
  try {
    return { matches: records.map(compileFilter(expression)) };
  } catch (thrown) {
    return { invalid: (thrown as Error).message };
  }
}

// A filter can fail on every record, and a stack trace costs more than the evaluation.
Error.stackTraceLimit = 0;
serveJobs(answer);
