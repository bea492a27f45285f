/** Runs record filters in a worker thread, so that an expensive expression cannot stall the broker. */
import { JobThread } from "../adapters/job-thread.ts";
import type { RawRecord } from "../client/index.ts";
import { OttlaError } from "../model/errors.ts";
import type { Timers } from "../ports/clock.ts";
import type { FilterInput } from "./filter-expression.ts";
import type { FilterAnswer, FilterJob } from "./filter-thread.ts";
import { GATEWAY_LIMITS } from "./limits.ts";

export class Filters {
  readonly #thread: JobThread<FilterJob, FilterAnswer>;

  constructor(timers: Timers) {
    this.#thread = new JobThread(timers, {
      name: "record-filter",
      file: "gateway/filter-thread.js",
      heapMb: GATEWAY_LIMITS.filterHeapMb,
      jobMs: GATEWAY_LIMITS.filterMs,
      idleMs: GATEWAY_LIMITS.clientIdleMs,
      exceeded: (limit, { records }) =>
        refusal(`needed more than ${limit} for ${records.length} records; simplify it`),
    });
  }

  /** Says which records match. Rejects with INVALID_REQUEST for an invalid or too costly filter. */
  async match(expression: string, records: readonly RawRecord[]): Promise<readonly boolean[]> {
    const answer = await this.#thread.run({ expression, records: records.map(inputOf) });
    if ("invalid" in answer) throw refusal(`is not valid: ${answer.invalid}`);
    return answer.matches;
  }

  close(): void {
    this.#thread.close();
  }
}

function inputOf({ headers, key, offset, partition, timestamp, value }: RawRecord): FilterInput {
  return {
    partition,
    offset,
    timestamp,
    key: key?.toString() ?? null,
    value: value?.toString() ?? null,
    headers: headers.map((header) => [header.key, header.value?.toString() ?? null]),
  };
}

function refusal(reason: string): OttlaError {
  return new OttlaError("INVALID_REQUEST", `filter ${reason}`, { field: "filter" });
}
