/** Runs record filters in a worker thread, so that an expensive expression cannot stall the broker. */
import type { JobOwner } from "../../../../adapters/workers/job-queue.ts";
import { JobThread } from "../../../../adapters/workers/job-thread.ts";
import type { RawRecord } from "../../../../client/index.ts";
import { Lru } from "../../../../core/base/lru.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { Ports } from "../../../../ports/ports.ts";
import { GATEWAY_LIMITS } from "../limits.ts";
import { bytesOf } from "../record-bytes.ts";
import type { Filter } from "./filter-expression.ts";
import { type FilterJob, packJob } from "./filter-job.ts";
import type { FilterAnswer } from "./filter-thread.ts";
import {
  type FilterInput,
  isSearch,
  type Search,
  type SearchDecoder,
  searchRecords,
  type Verdict,
} from "./search.ts";

export interface FilterRequest extends Search {
  readonly owner: JobOwner;
  /** Gives the search the decoded keys and values. The read returns the stored ones. */
  readonly decoder?: SearchDecoder | undefined;
}

const REMEMBERED_FILTERS_COUNT = 256;

export class Filters {
  readonly #thread: JobThread<FilterJob, FilterAnswer>;
  readonly #turns: Ports["turns"];
  /** What each filter reads of a value. Only the thread parses expressions, so its answers tell that. */
  readonly #members = new Lru<string, Filter["members"]>();

  constructor(ports: Pick<Ports, "timers" | "turns">) {
    this.#turns = ports.turns;
    this.#thread = new JobThread(ports.timers, {
      file: "api/services/gateway/filters/filter-thread.js",
      heapMb: GATEWAY_LIMITS.filterHeapMb,
      jobMs: GATEWAY_LIMITS.filterMs,
      idleMs: GATEWAY_LIMITS.clientIdleMs,
      exceeded: (limit, { recordsCount }) =>
        refusal(`needed more than ${limit} for ${recordsCount} records; simplify it`),
      busy: (reason) =>
        new OttlaError("THROTTLING_QUOTA_EXCEEDED", `the filter did not run: ${reason}; try again`),
    });
  }

  /**
   * Says which records match, or undefined if the request is no search. Rejects with
   * INVALID_REQUEST for an invalid or too costly filter, also if there are no records.
   */
  async match(
    request: FilterRequest,
    stored: readonly RawRecord[],
  ): Promise<readonly Verdict[] | undefined> {
    if (!isSearch(request)) return undefined;
    const { decoder, filter: expression = "", owner } = request;
    const evaluate = async (records: readonly RawRecord[], inputAt: InputAt) => {
      const verdicts: Verdict[] = [];
      do {
        if (this.#turns.isSpent) await this.#turns.next("small");
        const chunk = chunkOf(records, verdicts.length, inputAt);
        const job = packJob(expression, chunk, this.#members.get(expression));
        const answer = await this.#thread.run(job, owner);
        if ("invalid" in answer) throw refusal(`is not valid: ${answer.invalid}`);
        this.#members.set(expression, answer.members, 1);
        this.#members.trim(REMEMBERED_FILTERS_COUNT);
        verdicts.push(...answer.matches);
      } while (verdicts.length < records.length);
      return verdicts;
    };
    return await searchRecords(request, stored, { decoder, evaluate });
  }

  close(): void {
    this.#thread.close();
  }
}

type InputAt = (index: number) => FilterInput;

function chunkOf(
  records: readonly RawRecord[],
  start: number,
  inputAt: InputAt,
): readonly FilterInput[] {
  const chunk: FilterInput[] = [];
  for (let at = start, bytes = 0; at < records.length && bytes < GATEWAY_LIMITS.chunkBytes; at++) {
    const input = inputAt(at);
    chunk.push(input);
    // Decoded text can be far longer than the stored bytes.
    const textLength = (input.key?.length ?? 0) + (input.value?.length ?? 0);
    bytes += Math.max(bytesOf(records[at] as RawRecord), textLength);
  }
  return chunk;
}

function refusal(reason: string): OttlaError {
  return new OttlaError("INVALID_REQUEST", `filter ${reason}`, { field: "filter" });
}
