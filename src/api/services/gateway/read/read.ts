/**
 * Reads one page of a topic through the gateway, independent of the client's protocol. Partitions
 * are merged by timestamp, and each keeps its own order.
 */

import type { RawRecord } from "../../../../client/index.ts";
import { Heap } from "../../../../core/base/heap.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { Gateway } from "../gateway.ts";
import { GATEWAY_LIMITS } from "../limits.ts";
import { bytesOf } from "../record-bytes.ts";
import { BatchSource } from "./batch-source.ts";
import type { Cursor, Order } from "./cursor.ts";
import { type Range, type RangeRead, readRanges } from "./ranges.ts";
import { type PartitionStart, type ReadRequest, resolveStart } from "./read-start.ts";

export interface PageRequest extends ReadRequest {
  /** A cursor has its own. */
  readonly order: Order;
  readonly limit: number;
}

export interface Page {
  readonly records: readonly RawRecord[];
  readonly cursor: Cursor;
  /** Whether the available partitions have no further record in this order. */
  readonly done: boolean;
  readonly scanned: number;
  readonly unavailablePartitions: readonly number[];
}

/** What the partitions of one read load ahead, together. */
const WINDOWS = { bytes: 4 * 1024 * 1024, count: 10_000 };
const WINDOW_COUNT = 5_000;
/** A backward window is read whole, so the first one is small until record sizes are known. */
const FIRST_BACKWARD_COUNT = 128;
const WINDOW_GROWTH = 4;

export async function readPage(gateway: Gateway, request: PageRequest): Promise<Page> {
  const topic = await gateway.topic(request.caller, request.topic);
  await gateway.filters.match(request, []);
  request.share.delivered();
  return await gateway.boundedRead(async (aside) => {
    const source = new BatchSource(gateway, request);
    const match: Match = (records) => aside(gateway.filters.match(request, records));
    const read = async (each: PageRequest) => {
      const { available, cursor } = await resolveStart(source.consumer, topic, each, each.order);
      return {
        first: cursor,
        page: await new Merge(gateway, { source, match }, each, available).read(cursor),
      };
    };
    try {
      const { start } = request;
      if (start.type === "cursor")
        return (await read({ ...request, order: start.cursor.order })).page;
      if (start.type !== "last") return (await read(request)).page;
      const limit = Math.min(start.count, request.limit);
      const { first, page } = await read({ ...request, order: "newest", limit });
      if (request.order === "newest") return page;
      const cursor: Cursor = { ...first, order: "oldest" };
      return { ...page, records: page.records.toReversed(), cursor, done: true };
    } finally {
      await source.close();
    }
  });
}

type Match = (records: readonly RawRecord[]) => Promise<readonly boolean[] | undefined>;

interface Entry {
  readonly record: RawRecord;
  readonly matches: boolean;
}

/** One partition's part of a merge. */
class PartitionWindow {
  readonly #start: PartitionStart;
  readonly #forward: boolean;
  /** Loaded and not merged yet. The next entry is the last. */
  entries: Entry[] = [];
  /** Where the next load begins. */
  #edge: number;
  #size: number;

  constructor(start: PartitionStart, order: Order, size: number) {
    this.#start = start;
    this.#forward = order === "oldest";
    this.#edge = start.position;
    this.#size = this.#forward ? size : Math.min(size, FIRST_BACKWARD_COUNT);
  }

  get partition(): number {
    return this.#start.partition;
  }

  get needsLoad(): boolean {
    const { end, logStart } = this.#start;
    return this.entries.length === 0 && (this.#forward ? this.#edge < end : this.#edge > logStart);
  }

  get position(): number {
    const offset = this.entries.at(-1)?.record.offset;
    return offset === undefined ? this.#edge : offset + (this.#forward ? 0 : 1);
  }

  get hasMoved(): boolean {
    return this.position !== this.#start.position;
  }

  nextRange(topic: string, bytes: number): Range {
    const { end, logStart, partition } = this.#start;
    const common = { topic, partition, bytes, count: this.#size };
    if (this.#forward) return { ...common, keep: "oldest", from: this.#edge, to: end };
    const from = Math.max(logStart, this.#edge - this.#size);
    return { ...common, keep: "newest", from, to: this.#edge };
  }

  fill(read: RangeRead, matches: readonly boolean[] | undefined): void {
    const { records } = read;
    this.entries = records.map((record, index) => ({ record, matches: matches?.[index] ?? true }));
    if (this.#forward) this.entries.reverse();
    this.#edge = this.#forward ? read.to : read.from;
    // A window grows without a bound only while it is nearly empty, as in a compacted log.
    const most =
      records.length < this.#size / WINDOW_GROWTH ? Number.POSITIVE_INFINITY : WINDOW_COUNT;
    const overflowed = read.from > read.range.from;
    this.#size = overflowed ? read.to - read.from : Math.min(most, this.#size * WINDOW_GROWTH);
  }
}

class Merge {
  readonly #gateway: Gateway;
  readonly #source: BatchSource;
  readonly #match: Match;
  readonly #request: PageRequest;
  readonly #windows: readonly PartitionWindow[];
  /** The windows that have entries, by their next one. */
  readonly #ready: Heap<PartitionWindow>;
  #readBytes = 0;
  #windowBytes = 0;

  constructor(
    gateway: Gateway,
    { match, source }: { readonly source: BatchSource; readonly match: Match },
    request: PageRequest,
    available: readonly PartitionStart[],
  ) {
    this.#gateway = gateway;
    this.#source = source;
    this.#match = match;
    this.#request = request;
    const { filter, limit, order } = request;
    const wanted = filter === undefined ? 2 * limit : WINDOWS.count;
    const share = Math.ceil(Math.min(wanted, WINDOWS.count) / available.length) + 1;
    const size = Math.min(share, WINDOW_COUNT, filter === undefined ? limit + 1 : share);
    this.#windows = available.map((start) => new PartitionWindow(start, order, size));
    const sign = order === "oldest" ? 1 : -1;
    const timeOf = (window: PartitionWindow) => window.entries.at(-1)?.record.timestamp ?? 0;
    this.#ready = new Heap(
      (left, right) =>
        sign * (timeOf(left) - timeOf(right) || left.partition - right.partition) < 0,
    );
  }

  async read(first: Cursor): Promise<Page> {
    const { clock } = this.#gateway.ports;
    const { share } = this.#request;
    const { pageBytes, scanBytes, scanCount, scanMs } = GATEWAY_LIMITS;
    const deadlineMs = clock.monotonicMs() + scanMs;
    const records: RawRecord[] = [];
    let bytes = 0;
    let scanned = 0;
    let starved = this.#windows.filter((window) => window.needsLoad);
    while (records.length < this.#request.limit && bytes < pageBytes && scanned < scanCount) {
      // A partition without loaded records may hold the next one, so the merge must wait for it.
      if (starved.length > 0) {
        const spent = this.#readBytes >= scanBytes || clock.monotonicMs() >= deadlineMs;
        if (spent && (scanned > 0 || starved.some((window) => window.hasMoved))) break;
        share.set("records", bytes + this.#windowBytes);
        await this.#load(starved);
        starved = starved.filter((window) => window.needsLoad);
        continue;
      }
      const window = this.#ready.pop();
      const entry = window?.entries.pop();
      if (window === undefined || entry === undefined) break;
      if (window.entries.length > 0) this.#ready.push(window);
      else if (window.needsLoad) starved.push(window);
      scanned++;
      const sizeBytes = bytesOf(entry.record);
      this.#windowBytes -= sizeBytes;
      if (!entry.matches) continue;
      records.push(entry.record);
      bytes += sizeBytes;
    }
    share.set("records", bytes);
    const positions = new Map(first.positions);
    const unavailable = new Set(positions.keys());
    for (const { partition, position } of this.#windows) {
      positions.set(partition, position);
      unavailable.delete(partition);
    }
    const done = this.#windows.every((each) => each.entries.length === 0 && !each.needsLoad);
    const cursor = { ...first, positions };
    return { records, cursor, done, scanned, unavailablePartitions: [...unavailable] };
  }

  async #load(windows: readonly PartitionWindow[]): Promise<void> {
    const { ports } = this.#gateway;
    const { topic } = this.#request;
    const bytes = WINDOWS.bytes / this.#windows.length;
    const ranges = windows.map((window) => window.nextRange(topic, bytes));
    const patienceMs = GATEWAY_LIMITS.leaderWaitMs;
    const reads = await readRanges(this.#source, ranges, { clock: ports.clock, patienceMs });
    const late = reads.find(({ done }) => !done);
    if (late !== undefined) {
      const message = `the leader of ${topic}-${late.range.partition} delivered nothing for ${patienceMs} ms`;
      throw new OttlaError("REQUEST_TIMED_OUT", message);
    }
    const matches = await this.#match(reads.flatMap(({ records }) => records));
    let at = 0;
    for (const [index, read] of reads.entries()) {
      const window = windows[index] as PartitionWindow;
      window.fill(read, matches?.slice(at, at + read.records.length));
      at += read.records.length;
      this.#readBytes += read.readBytes;
      this.#windowBytes += read.bytes;
      if (window.entries.length > 0) this.#ready.push(window);
    }
  }
}
