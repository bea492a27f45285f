/** The entry point of the schema thread. */
import { serveJobs } from "../adapters/job-thread.ts";
import { canRead } from "./formats.ts";
import type { Outcome, SchemaJob } from "./jobs.ts";
import { SCHEMA_LIMITS } from "./limits.ts";
import { SchemaCache } from "./schema-cache.ts";
import { SchemaError } from "./types.ts";

const cache = new SchemaCache(SCHEMA_LIMITS.workerCachedSchemas, SCHEMA_LIMITS.workerCachedBytes);

function run(job: SchemaJob): unknown {
  const schema = cache.parse(job.source);
  switch (job.kind) {
    case "describe":
      return schema.describe(job.options);
    case "inline":
      return schema.inlined();
    case "canRead":
      return canRead(schema, cache.parse(job.writer), job.options);
    case "decode":
      return job.payloads.map((payload) => outcomeOf(() => schema.decodeJson(payload)));
    case "encode":
      // The copy keeps Buffer's shared pool out of the message.
      return job.texts.map((text) =>
        outcomeOf(() => new Uint8Array(schema.encodeJson(text, job.options))),
      );
  }
}

function outcomeOf<Value>(work: () => Value): Outcome<Value> {
  try {
    return { value: work() };
  } catch (thrown) {
    if (!(thrown instanceof SchemaError)) throw thrown;
    return { error: { kind: thrown.kind, message: thrown.message, path: thrown.path } };
  }
}

serveJobs((job: SchemaJob) => outcomeOf(() => run(job)));
