/** The entry point of the schema thread. */
import { serveJobs } from "../adapters/workers/job-worker.ts";
import { runJob } from "./run-job.ts";

serveJobs(runJob);
