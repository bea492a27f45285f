/**
 * Reads one page of a topic through the gateway, independent of the client's protocol. Partitions
 * are merged by timestamp, and each keeps its own order.
 */

import type { RawRecord } from "../../../../client/index.ts";
import { Heap } from "../../../../core/base/heap.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { HeldBack, Unchecked } from "../../../../core/record/search-notes.ts";
import { checkTimes, isSearch, tally, type Verdict } from "../filters/search.ts";
import type { Gateway } from "../gateway.ts";
import { GATEWAY_LIMITS } from "../limits.ts";
import { bytesOf } from "../record-bytes.ts";
import { BatchSource } from "./batch-source.ts";
import type { Cursor, Order } from "./cursor.ts";
import type { Gap } from "./gaps.ts";
import { findHeldBack } from "./held-back.ts";
import { type Range, type RangeRead, readRanges } from "./ranges.ts";
import {
  checkSameTopic,
  type PartitionStart,
  type ReadRequest,
  type ResolvedStart,
  resolveStart,
  watchedPartitions,
} from "./read-start.ts";

export interface PageRequest extends ReadRequest {
  /** A cursor has its own. */
  readonly order: Order;
  readonly limit: number;
}

export interface Page {
  readonly records: readonly RawRecord[];
  readonly cursor: Cursor;
  /** Whether all partitions are known to have no further record in this order. */
  readonly done: boolean;
  readonly scanned: number;
  /** The offsets that are left to scan, in the partitions that have a leader. */
  readonly remaining: number;
  readonly unchecked: Unchecked | null;
  readonly heldBack: readonly HeldBack[];
  readonly unavailablePartitions: readonly number[];
  /** They lie before the records. */
  readonly gaps: readonly Gap[];
}

type ScannedPage = Omit<Page, "heldBack">;

interface Scan {
  readonly page: ScannedPage;
  /** Where the page began. */
  readonly first: Cursor;
  /** Whether the partitions that have a leader are read to their end. */
  readonly isExhausted: boolean;
}

/** What the partitions of one read load ahead, together. */
const WINDOWS = { bytes: 4 * 1024 * 1024, count: 10_000 };
const WINDOW_COUNT = 5_000;
/** A backward window is read whole, so the first one is small until record sizes are known. */
const FIRST_BACKWARD_COUNT = 128;
const WINDOW_GROWTH = 4;

const OVERTAKEN_ATTEMPTS_COUNT = 3;

/** Rejects with LEADER_NOT_AVAILABLE if a cursor has only leaderless partitions left to read. */
export async function readPage(gateway: Gateway, request: PageRequest): Promise<Page> {
  const { caller, signal } = request;
  const topic = await gateway.topic(caller, request.topic);
  checkTimes(request, "until");
  await gateway.filters.match(request, []);
  const watched = watchedPartitions(topic, request);
  const call = { signal, timeoutMs: GATEWAY_LIMITS.leaderWaitMs };
  const heldBack =
    watched.length === 0
      ? []
      : await gateway.withAdmin(caller, (admin) => findHeldBack(admin, watched, call));
  return { ...(await scanPage(gateway, request)), heldBack };
}

async function scanPage(gateway: Gateway, request: PageRequest): Promise<ScannedPage> {
  const { start, topic } = request;
  if (start.type === "last") return await readLast(gateway, request, start.count);
  if (start.type !== "cursor") return (await scan(gateway, request)).page;
  const { isExhausted, page } = await scan(gateway, { ...request, order: start.cursor.order });
  const [partition] = page.unavailablePartitions;
  if (partition === undefined || !isExhausted || page.scanned + page.gaps.length > 0) return page;
  const message = `${topic}-${partition} has no leader, so the read is incomplete; continue with the last cursor`;
  throw new OttlaError("LEADER_NOT_AVAILABLE", message);
}

/** Reads backwards. If one page does not hold the records, it finds their start and reads from there. */
async function readLast(
  gateway: Gateway,
  request: PageRequest,
  count: number,
): Promise<ScannedPage> {
  const { clock } = gateway.ports;
  const deadlineMs = clock.monotonicMs() + GATEWAY_LIMITS.lastMs;
  const backwards = { ...request, order: "newest", limit: Math.min(count, request.limit) } as const;
  let step = await scan(gateway, backwards);
  if (request.order === "newest") return step.page;
  let leftCount = count - step.page.records.length;
  if (leftCount === 0 || step.isExhausted) {
    const { first, page } = step;
    const done = page.unavailablePartitions.length === 0;
    const cursor: Cursor = { ...first, order: "oldest", lacksStarts: true };
    return { ...page, records: page.records.toReversed(), cursor, done, remaining: 0 };
  }
  while (leftCount > 0 && !step.isExhausted) {
    if (clock.monotonicMs() >= deadlineMs) {
      const message = `last is ${count}, and a search of ${GATEWAY_LIMITS.lastMs} ms found only ${count - leftCount} records; lower it, start at a time, or read pages with the newest first`;
      throw new OttlaError("INVALID_REQUEST", message, { field: "last" });
    }
    const start = { type: "cursor", cursor: step.page.cursor } as const;
    step = await scan(gateway, { ...backwards, start, limit: leftCount });
    leftCount -= step.page.records.length;
  }
  const cursor: Cursor = { ...step.page.cursor, order: "oldest", lacksStarts: true };
  return (await scan(gateway, { ...request, start: { type: "cursor", cursor } })).page;
}

async function scan(gateway: Gateway, request: PageRequest): Promise<Scan> {
  const { caller, order, share, topic } = request;
  return await gateway.boundedRead(async (aside) => {
    const source = new BatchSource(gateway, request);
    const match: Match = (records) => aside(gateway.filters.match(request, records));
    try {
      // If records are deleted during a scan, the start of the next attempt shows the gap.
      for (let attempt = 0; attempt < OVERTAKEN_ATTEMPTS_COUNT; attempt++) {
        share.delivered();
        const start = await resolveStart(gateway, source.consumer, request, order);
        const scanned = await new Merge(gateway, { source, match }, request, start.available).read(
          start,
        );
        checkSameTopic(await gateway.topic(caller, topic), start.cursor);
        if (!(await source.takeOvertaken())) return scanned;
      }
      const message = `the records of ${topic} are deleted faster than they are read; try again, or lower limit`;
      throw new OttlaError("REQUEST_TIMED_OUT", message);
    } finally {
      await source.close();
    }
  });
}

type Match = (records: readonly RawRecord[]) => Promise<readonly Verdict[] | undefined>;

interface Entry {
  readonly record: RawRecord;
  readonly matches: Verdict;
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

  get remaining(): number {
    const { end, logStart } = this.#start;
    return Math.max(0, this.#forward ? end - this.position : this.position - logStart);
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

  fill(read: RangeRead, matches: readonly Verdict[] | undefined): void {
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
    const { limit, order } = request;
    const wanted = isSearch(request) ? WINDOWS.count : 2 * limit;
    const share = Math.ceil(Math.min(wanted, WINDOWS.count) / available.length) + 1;
    const size = Math.min(share, WINDOW_COUNT, isSearch(request) ? share : limit + 1);
    this.#windows = available.map((start) => new PartitionWindow(start, order, size));
    const sign = order === "oldest" ? 1 : -1;
    const timeOf = (window: PartitionWindow) => window.entries.at(-1)?.record.timestamp ?? 0;
    this.#ready = new Heap(
      (left, right) =>
        sign * (timeOf(left) - timeOf(right) || left.partition - right.partition) < 0,
    );
  }

  async read({ cursor: first, gaps }: ResolvedStart): Promise<Scan> {
    const { clock } = this.#gateway.ports;
    const { share } = this.#request;
    const { pageBytes, scanBytes, scanCount, scanMs } = GATEWAY_LIMITS;
    const deadlineMs = clock.monotonicMs() + scanMs;
    const records: RawRecord[] = [];
    let bytes = 0;
    let scanned = 0;
    let unchecked: Unchecked | null = null;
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
      unchecked = tally(unchecked, entry.record, entry.matches);
      if (entry.matches !== true) continue;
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
    const isExhausted = this.#windows.every((each) => each.entries.length === 0 && !each.needsLoad);
    const done = isExhausted && unavailable.size === 0;
    const cursor = { ...first, positions };
    const remaining = this.#windows.reduce((sum, window) => sum + window.remaining, 0);
    const unavailablePartitions = [...unavailable];
    const page = {
      records,
      cursor,
      done,
      scanned,
      remaining,
      unchecked,
      unavailablePartitions,
      gaps,
    };
    return { page, first, isExhausted };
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
