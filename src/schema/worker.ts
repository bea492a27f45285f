/** The broker's access to the schema formats. All work runs in a thread that starts on first use. */
import type { JobOwner } from "../adapters/workers/job-queue.ts";
import { JobThread } from "../adapters/workers/job-thread.ts";
import { SCHEMA_LIMITS } from "../core/model/schema-limits.ts";
import {
  type CheckOptions,
  type DescribeOptions,
  type Difference,
  type EncodeOptions,
  type SchemaDescription,
  SchemaError,
  type SchemaSource,
} from "../core/model/schema-types.ts";
import type { Timers } from "../ports/clock.ts";
import type { Outcome, SchemaJob } from "./jobs.ts";

export type WorkerLimits = Record<Extract<keyof typeof SCHEMA_LIMITS, `worker${string}`>, number>;

type Thread = Pick<JobThread<SchemaJob, Outcome<unknown>>, "run" | "close">;

/** Every method rejects with a `SchemaError`. */
export class SchemaWorker {
  readonly #thread: Thread;
  readonly #maxQueued: number;
  #queued = 0;
  #closed = false;

  constructor(timers: Timers, overrides: Partial<WorkerLimits> = {}, thread?: Thread) {
    const limits = { ...SCHEMA_LIMITS, ...overrides };
    this.#maxQueued = limits.workerQueuedJobs;
    this.#thread =
      thread ??
      new JobThread<SchemaJob, Outcome<unknown>>(timers, {
        file: "schema/thread.js",
        heapMb: limits.workerHeapMb,
        jobMs: limits.workerJobMs,
        idleMs: limits.workerIdleMs,
        exceeded: (limit) =>
          new SchemaError(
            "TOO_COSTLY",
            `the schema needed more than ${limit}; simplify it or its patterns`,
          ),
        busy: (reason) => new SchemaError("BUSY", `${reason}; try again`),
      });
  }

  /** Parses, validates and prints a schema. */
  describe(
    source: SchemaSource,
    options: DescribeOptions = {},
    owner?: JobOwner,
  ): Promise<SchemaDescription> {
    return this.#run({ kind: "describe", source, options }, owner);
  }

  /** Avro only: the text with the types of its references defined in it. */
  inline(source: SchemaSource): Promise<string | undefined> {
    return this.#run({ kind: "inline", source });
  }

  /** Lists the reasons why `reader` cannot read what `writer` wrote. None means compatible. */
  canRead(
    reader: SchemaSource,
    writer: SchemaSource,
    options: CheckOptions = {},
    owner?: JobOwner,
  ): Promise<readonly Difference[]> {
    return this.#run({ kind: "canRead", source: reader, writer, options }, owner);
  }

  /** Decodes each payload to JSON text, or only the first ones. One that does not fit fails alone. */
  decode(
    source: SchemaSource,
    payloads: readonly Uint8Array[],
    owner?: JobOwner,
  ): Promise<readonly Outcome<string>[]> {
    // Posting a view would copy the whole buffer behind it.
    const copies = payloads.map((payload) => new Uint8Array(payload));
    return this.#run({ kind: "decode", source, payloads: copies }, owner);
  }

  /** Encodes each JSON text to a payload, or only the first ones. One that does not fit fails alone. */
  encode(
    source: SchemaSource,
    texts: readonly string[],
    options: EncodeOptions = {},
    owner?: JobOwner,
  ): Promise<readonly Outcome<Uint8Array>[]> {
    return this.#run({ kind: "encode", source, texts, options }, owner);
  }

  /** Refuses new jobs, and ends the thread after the queued ones. */
  close(): void {
    this.#closed = true;
    if (this.#queued === 0) this.#thread.close();
  }

  async #run<Value>(job: SchemaJob, owner?: JobOwner): Promise<Value> {
    if (this.#closed) throw new SchemaError("BUSY", "the broker is shutting down");
    if (this.#queued >= this.#maxQueued) {
      throw new SchemaError("BUSY", `${this.#maxQueued} schema jobs are already queued; try again`);
    }
    this.#queued++;
    try {
      const outcome = await this.#thread.run(job, owner);
      if ("value" in outcome) return outcome.value as Value;
      throw new SchemaError(outcome.error.kind, outcome.error.message, outcome.error.path);
    } finally {
      if (--this.#queued === 0 && this.#closed) this.#thread.close();
    }
  }
}
