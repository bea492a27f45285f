/**
 * Reads one page of a topic through the gateway, independent of the client's protocol. Partitions
 * are merged by timestamp, and each keeps its own order.
 */

import type { RawRecord } from "../../../../client/index.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { HeldBack, Unchecked } from "../../../../core/record/search-notes.ts";
import { checkTimes, isSearch, tally, type Verdict } from "../filters/search.ts";
import type { Gateway } from "../gateway.ts";
import { GATEWAY_LIMITS } from "../limits.ts";
import { bytesOf, copyOf } from "../record-bytes.ts";
import type { Cursor, Order } from "./cursor.ts";
import type { Gap } from "./gaps.ts";
import { withHolders } from "./held-back.ts";
import { Overtaken } from "./leader-client.ts";
import { Merge } from "./merge.ts";
import { PageWindows } from "./page-windows.ts";
import type { Fetch } from "./partition-window.ts";
import {
  checkSameTopic,
  type ReadRequest,
  type ResolvedStart,
  resolveStart,
} from "./read-start.ts";

export interface PageRequest extends ReadRequest {
  /** A cursor has its own. */
  readonly order: Order;
  readonly limit: number;
  /** Of the keys and values. The first record is returned whatever its size. */
  readonly maxBytes?: number;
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

interface Scan {
  readonly page: Page;
  /** Where the page began. */
  readonly first: Cursor;
  /** Whether the partitions that have a leader are read to their end. */
  readonly isExhausted: boolean;
}

const CHUNK_GROWTH = 3;
const OVERTAKEN_ATTEMPTS_COUNT = 3;

/** Rejects with LEADER_NOT_AVAILABLE if a cursor has only leaderless partitions left to read. */
export async function readPage(gateway: Gateway, request: PageRequest): Promise<Page> {
  const { caller } = request;
  await gateway.topic(caller, request.topic);
  checkTimes(request, "until");
  await gateway.filters.match(request, []);
  const page = await scanPage(gateway, request);
  if (page.heldBack.length === 0) return page;
  const heldBack = await gateway.withAdmin(caller, (admin) => withHolders(admin, page.heldBack));
  return { ...page, heldBack };
}

async function scanPage(gateway: Gateway, request: PageRequest): Promise<Page> {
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
async function readLast(gateway: Gateway, request: PageRequest, count: number): Promise<Page> {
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
  const { caller, order, share, signal, topic } = request;
  const { memory } = gateway;
  return await gateway.boundedRead(async (aside) => {
    const match: Match = (records) => aside(gateway.filters.match(request, records));
    // If records are deleted during a scan, the start of the next attempt shows the gap.
    for (let attempt = 0; attempt < OVERTAKEN_ATTEMPTS_COUNT; attempt++) {
      share.delivered();
      const start = await resolveStart(gateway, request, order);
      const fetch: Fetch = (range) =>
        gateway.withLeaders(caller, (leaders) =>
          leaders.batches({ topic, topicId: start.topic.id, ...range }, request),
        );
      const windows = new PageWindows(gateway, request, start);
      try {
        const options = { ...gateway.slicerOptions(request), memory, order, fetch, signal };
        const found = await select(new Merge(options, windows.all), windows, match, request);
        checkSameTopic(await gateway.topic(caller, topic), start.cursor);
        windows.keep();
        return scanOf(start, windows, found);
      } catch (thrown) {
        if (!(thrown instanceof Overtaken)) throw thrown;
        checkSameTopic(await gateway.topic(caller, topic), start.cursor);
      } finally {
        share.dropBuffers();
      }
    }
    const message = `the records of ${topic} are deleted faster than they are read; try again, or lower limit`;
    throw new OttlaError("REQUEST_TIMED_OUT", message);
  });
}

type Match = (records: readonly RawRecord[]) => Promise<readonly Verdict[] | undefined>;
type Found = Pick<Page, "records" | "scanned" | "unchecked">;

/** Tests the merged records in chunks, and puts back those that follow the end of the page. */
async function select(
  merge: Merge,
  windows: PageWindows,
  match: Match,
  request: PageRequest,
): Promise<Found> {
  const { chunkBytes, pageBytes, scanCount } = GATEWAY_LIMITS;
  const { limit, maxBytes = Number.POSITIVE_INFINITY, share } = request;
  const records: RawRecord[] = [];
  let [bytes, payloadBytes, scanned] = [0, 0, 0];
  let unchecked: Unchecked | null = null;
  const isFull = () => records.length >= limit || bytes >= pageBytes || scanned >= scanCount;
  while (!isFull()) {
    // A search may need any number of records, so its chunks grow with its scan.
    const count = isSearch(request) ? limit + CHUNK_GROWTH * scanned : limit - scanned;
    const chunk = await merge.take(
      Math.min(count, scanCount - scanned),
      Math.max(1, Math.min(chunkBytes, pageBytes - bytes, maxBytes - payloadBytes)),
    );
    if (chunk.length === 0) break;
    const verdicts = await match(chunk);
    let at = 0;
    for (; at < chunk.length && !isFull(); at++) {
      const record = chunk[at] as RawRecord;
      const verdict = verdicts?.[at] ?? true;
      if (verdict === true) {
        payloadBytes += (record.key?.length ?? 0) + (record.value?.length ?? 0);
        if (payloadBytes > maxBytes && records.length > 0) break;
        records.push(copyOf(record));
        bytes += bytesOf(record);
      }
      unchecked = tally(unchecked, record, verdict);
      windows.of(record).markScanned(record);
      scanned++;
    }
    share.set("records", bytes);
    if (at === chunk.length) continue;
    for (const record of chunk.slice(at).reverse()) windows.of(record).putBack(record);
    break;
  }
  return { records, scanned, unchecked };
}

function scanOf(start: ResolvedStart, { all }: PageWindows, found: Found): Scan {
  const { cursor: first, gaps, heldBack } = start;
  const positions = new Map(first.positions);
  const unavailable = new Set(positions.keys());
  for (const { partition, position } of all) {
    positions.set(partition, position);
    unavailable.delete(partition);
  }
  const remaining = all.reduce((sum, window) => sum + window.remaining, 0);
  const page = {
    records: found.records,
    cursor: { ...first, positions },
    done: remaining === 0 && unavailable.size === 0,
    scanned: found.scanned,
    remaining,
    unchecked: found.unchecked,
    unavailablePartitions: [...unavailable],
    gaps,
    heldBack,
  };
  return { page, first, isExhausted: remaining === 0 };
}
