/** The entry point of the filter thread. It answers each job in turn. */
import { serveJobs } from "../../../../adapters/workers/job-worker.ts";
import { compileFilter, type Filter } from "./filter-expression.ts";
import { type FilterJob, mapJob } from "./filter-job.ts";
import type { Verdict } from "./search.ts";

export type FilterAnswer =
  | { readonly matches: readonly Verdict[]; readonly members: Filter["members"] }
  | { readonly invalid: string };

/** A search sends many jobs with the same expression. */
let last = { expression: "true", test: compileFilter("true") };

function answer(job: FilterJob): FilterAnswer {
  const { expression } = job;
  try {
    if (expression !== last.expression) last = { expression, test: compileFilter(expression) };
    return { matches: mapJob(job, last.test), members: last.test.members };
  } catch (thrown) {
    return { invalid: (thrown as Error).message };
  }
}

// A filter can fail on every record, and a stack trace costs more than the evaluation.
Error.stackTraceLimit = 0;
serveJobs(answer);
