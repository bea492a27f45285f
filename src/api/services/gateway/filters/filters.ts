/** Runs record filters in a worker thread, so that an expensive expression cannot stall the broker. */
import type { JobOwner } from "../../../../adapters/workers/job-queue.ts";
import { JobThread } from "../../../../adapters/workers/job-thread.ts";
import type { RawRecord } from "../../../../client/index.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { Ports } from "../../../../ports/ports.ts";
import { GATEWAY_LIMITS } from "../limits.ts";
import { bytesOf } from "../record-bytes.ts";
import type { FilterInput } from "./filter-expression.ts";
import type { FilterAnswer, FilterJob } from "./filter-thread.ts";

interface FilterDecoder {
  forFilter(filter: string, records: readonly RawRecord[]): Promise<readonly RawRecord[]>;
}

export interface FilterRequest {
  readonly owner: JobOwner;
  /** A CEL expression. */
  readonly filter?: string | undefined;
  /** Gives the filter the decoded keys and values. The read returns the stored ones. */
  readonly decoder?: FilterDecoder | undefined;
}

/** One job. Copying it to the thread blocks the event loop. */
const CHUNK_BYTES = 512 * 1024;

export class Filters {
  readonly #thread: JobThread<FilterJob, FilterAnswer>;
  readonly #turns: Ports["turns"];

  constructor(ports: Pick<Ports, "timers" | "turns">) {
    this.#turns = ports.turns;
    this.#thread = new JobThread(ports.timers, {
      file: "api/services/gateway/filters/filter-thread.js",
      heapMb: GATEWAY_LIMITS.filterHeapMb,
      jobMs: GATEWAY_LIMITS.filterMs,
      idleMs: GATEWAY_LIMITS.clientIdleMs,
      exceeded: (limit, { records }) =>
        refusal(`needed more than ${limit} for ${records.length} records; simplify it`),
      busy: (reason) =>
        new OttlaError("THROTTLING_QUOTA_EXCEEDED", `the filter did not run: ${reason}; try again`),
    });
  }

  /**
   * Says which records match, or undefined if the request has no filter. Rejects with
   * INVALID_REQUEST for an invalid or too costly filter, also if there are no records.
   */
  async match(
    { decoder, filter, owner }: FilterRequest,
    stored: readonly RawRecord[],
  ): Promise<readonly boolean[] | undefined> {
    if (filter === undefined) return undefined;
    const records = (await decoder?.forFilter(filter, stored)) ?? stored;
    const matches: boolean[] = [];
    do {
      if (this.#turns.isSpent) await this.#turns.next("small");
      const job = { expression: filter, records: chunkOf(records, matches.length) };
      const answer = await this.#thread.run(job, owner);
      if ("invalid" in answer) throw refusal(`is not valid: ${answer.invalid}`);
      matches.push(...answer.matches);
    } while (matches.length < records.length);
    return matches;
  }

  close(): void {
    this.#thread.close();
  }
}

function chunkOf(records: readonly RawRecord[], start: number): readonly FilterInput[] {
  const chunk: FilterInput[] = [];
  for (let at = start, bytes = 0; at < records.length && bytes < CHUNK_BYTES; at++) {
    const record = records[at] as RawRecord;
    chunk.push(inputOf(record));
    bytes += bytesOf(record);
  }
  return chunk;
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
