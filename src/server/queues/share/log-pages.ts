/**
 * Reads the log for one share partition. Its members all want the same next offset, so they share
 * one read, and the page that it brings serves several fetches.
 */
import type { Offset } from "../../../core/model/ids.ts";
import { type Batch, isCompacted, isControl, lastOffset } from "../../../core/record/batch.ts";
import type { LogBatch, Span } from "../../../core/share-partition/window.ts";
import type { FetchMemory, IsolationLevel } from "../../operations/fetch/fetch-api.ts";
import type { ReadableReplica } from "../../replication/readable-replica.ts";
import { type WalkPorts, walkRecords } from "../../storage/open-batch.ts";

export interface PageBatch extends LogBatch {
  readonly batch: Batch;
}

const PAGE_BYTES = 512 * 1024;
/** Runs of consecutive offsets that are kept for one compacted batch. */
const SPANS_COUNT = 65_536;

export class LogPages {
  readonly #ports: WalkPorts;
  readonly #replica: ReadableReplica;
  #page: readonly PageBatch[] = [];
  #isolationLevel: IsolationLevel | undefined;
  #reading: Promise<void> | undefined;

  constructor(ports: WalkPorts, replica: ReadableReplica) {
    this.#ports = ports;
    this.#replica = replica;
  }

  /** The group may read the offsets below this one. */
  endOffset(isolationLevel: IsolationLevel): Offset {
    const { highWatermark, log } = this.#replica;
    return isolationLevel === "read_committed"
      ? log.lastStableOffset(highWatermark)
      : highWatermark;
  }

  /** The page's batches from the one that holds `offset`, or undefined if `load` is needed. */
  from(offset: Offset, isolationLevel: IsolationLevel): readonly PageBatch[] | undefined {
    const page = this.#page;
    if (isolationLevel !== this.#isolationLevel || offset < (page[0]?.first ?? 0)) return undefined;
    const at = page.findIndex(({ last }) => last >= offset);
    return at < 0 ? undefined : page.slice(at);
  }

  /** Joins the read that is in flight, which may be of another offset. Rejects as the log does. */
  load(
    offset: Offset,
    isolationLevel: IsolationLevel,
    memory: FetchMemory | undefined,
  ): Promise<void> {
    if (this.#reading !== undefined) return this.#reading.catch(() => undefined);
    memory?.hold(PAGE_BYTES);
    const maxBytes = Math.min(PAGE_BYTES, memory?.freeBytes() ?? PAGE_BYTES);
    this.#reading = this.#read(offset, isolationLevel, maxBytes).finally(() => {
      memory?.hold(-PAGE_BYTES);
      this.#reading = undefined;
    });
    return this.#reading;
  }

  drop(): void {
    this.#page = [];
  }

  async #read(offset: Offset, isolationLevel: IsolationLevel, maxBytes: number): Promise<void> {
    const log = this.#replica.unifiedLog.at(offset);
    if (log === undefined) return;
    const index = isolationLevel === "read_committed" ? log.aborted : undefined;
    const batches = await log.read(offset, { maxBytes, upTo: this.endOffset(isolationLevel) });
    const aborted = index?.match(batches.map(({ header }) => header));
    const page: PageBatch[] = [];
    for (const batch of batches) {
      const { header } = batch;
      const first = header.baseOffset;
      const last = lastOffset(header);
      let records: readonly Span[] = [{ first, last }];
      if (header.recordsCount === 0 || isControl(header) || aborted?.has(header)) records = [];
      else if (isCompacted(header)) records = await this.#recordsOf(batch);
      page.push({ first, last, sizeBytes: header.sizeBytes, records, batch });
    }
    this.#page = page;
    this.#isolationLevel = isolationLevel;
  }

  /** A compacted batch may span a million offsets, and clients make an object for each acquired one. */
  async #recordsOf(batch: Batch): Promise<Span[]> {
    const spans: { first: Offset; last: Offset }[] = [];
    await walkRecords(this.#ports, batch, ({ offset }) => {
      const previous = spans.at(-1);
      // Beyond the limit, the last span includes the gaps, which clients acknowledge as such.
      if (previous?.last === offset - 1 || (previous && spans.length >= SPANS_COUNT))
        previous.last = offset;
      else spans.push({ first: offset, last: offset });
      return false;
    });
    return spans;
  }
}
