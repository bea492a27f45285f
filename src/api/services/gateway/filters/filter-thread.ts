/** The entry point of the filter thread. It answers each job in turn. */
import { serveJobs } from "../../../../adapters/workers/job-worker.ts";
import { compileFilter, type FilterInput } from "./filter-expression.ts";

export interface FilterJob {
  readonly expression: string;
  readonly records: readonly FilterInput[];
}

export type FilterAnswer = { readonly matches: readonly boolean[] } | { readonly invalid: string };

function answer({ expression, records }: FilterJob): FilterAnswer {
  try {
    return { matches: records.map(compileFilter(expression)) };
  } catch (thrown) {
    return { invalid: (thrown as Error).message };
  }
}

serveJobs(answer);
