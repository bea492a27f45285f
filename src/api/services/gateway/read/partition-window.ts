/**
 * One partition's part of a paged read, in either order: the batches that are fetched, the slices of the
 * open one, and the next decoded records. It can outlive a page, so it refers to no request.
 */
import { bufferOf } from "../../../../adapters/system/buffer-of.ts";
import { PlainMessage } from "../../../../client/consumer/core/messages.ts";
import type { RawRecord } from "../../../../client/index.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import {
  type Batch,
  compressionOf,
  hasValidCrc,
  isControl,
  lastOffset,
} from "../../../../core/record/batch.ts";
import { visitRecords } from "../../../../core/record/records.ts";
import { bytesOf, copyOf, totalBytesOf } from "../record-bytes.ts";
import { Parts, type SlicerOptions, slicesOf, type WeighedSlice } from "./batch-slices.ts";
import type { Order } from "./cursor.ts";
import type { BatchRequest, Fetched } from "./leader-client.ts";
import type { PartitionStart } from "./read-start.ts";

/** What a page expects to need of each partition. */
export interface Need {
  readonly count: number;
  readonly bytes: number;
  /** The limit for one fetch, which whole batches may pass. */
  readonly fetchBytes: number;
  /** The memory of the records that are decoded at once. */
  readonly decodedBytes: number;
}

export type Fetch = (request: Omit<BatchRequest, "topic" | "topicId">) => Promise<Fetched>;

/** A low guess, because a second fetch costs less than records that no page returns. */
const FIRST_BYTES_PER_OFFSET = 16;
/** A backward fetch asks for this part of what it expects, so that it does not pass its end. */
const STEP_SHARE = 0.75;
/** A backward fetch that has this much after its first batch has started too early. */
const BACKWARD_BYTES = 2 * 1024 * 1024;
/** Roughly the memory of a window, and of a batch besides its bytes. */
const [WINDOW_BYTES, BATCH_BYTES] = [1_000, 300];

/** Positions are as in a cursor: backwards, a record's position is the offset after it. */
export class PartitionWindow {
  /** The monotonic time of its last fetch. */
  fetchedMs = 0;
  readonly #topic: string;
  readonly #order: Order;
  /** 1 forwards, and -1 backwards. */
  readonly #sign: number;
  #start: PartitionStart;
  /** Where the page must stop. */
  #end = 0;
  /** The position behind the last record that a page has scanned. */
  #passed: number;
  /** The next one is the last, here and in `#batches`. */
  #records: RawRecord[] = [];
  /** The position behind `#records`. */
  #edge: number;
  #part: { readonly slices: Iterator<WeighedSlice>; readonly end: number } | undefined;
  #batches: Batch[] = [];
  /** The position behind `#batches`. */
  #fetchedEnd: number;
  #bytesPerOffset = FIRST_BYTES_PER_OFFSET;
  #allFetchedBytes = 0;
  readonly #held = { fetched: 0, inflated: 0, lastInflated: 0, decoded: 0 };

  constructor(topic: string, order: Order, start: PartitionStart) {
    this.#topic = topic;
    this.#order = order;
    this.#sign = order === "oldest" ? 1 : -1;
    this.#start = start;
    this.#passed = this.#edge = this.#fetchedEnd = start.position;
    this.startPage(start);
  }

  get partition(): number {
    return this.#start.partition;
  }

  /** The memory that it keeps alive. */
  get bytes(): number {
    const { decoded, fetched, inflated } = this.#held;
    return WINDOW_BYTES + fetched + inflated + decoded;
  }

  /** The page's next record of this partition, if it is decoded. */
  get next(): RawRecord | undefined {
    const record = this.#records.at(-1);
    return record !== undefined && this.#isBefore(this.#positionOf(record), this.#end)
      ? record
      : undefined;
  }

  /** Without a next record, it sorts behind the others. */
  get nextTimestamp(): number {
    return this.next?.timestamp ?? this.#sign * Number.MAX_VALUE;
  }

  get needsLoad(): boolean {
    return this.#records.length === 0 && this.#isBefore(this.#edge, this.#end);
  }

  get needsFetch(): boolean {
    return !this.#isBefore(this.#edge, this.#fetchedEnd);
  }

  get holdsBatches(): boolean {
    return this.#held.fetched > 0;
  }

  get position(): number {
    return this.#isBefore(this.#head, this.#end) ? this.#head : this.#end;
  }

  get remaining(): number {
    return Math.abs(this.#end - this.position);
  }

  get hasMoved(): boolean {
    return this.position !== this.#start.position;
  }

  /** The offsets that a page at `position` would skip. Infinite if it needs records that were scanned. */
  distanceTo(position: number): number {
    if (this.#isBefore(position, this.#passed)) return Number.POSITIVE_INFINITY;
    return Math.max(0, this.#sign * (position - this.#head));
  }

  /** Whether anything is fetched for a page at `position`. */
  reaches(position: number): boolean {
    return this.#isBefore(position, this.#fetchedEnd);
  }

  /** The page's start and end hide all other records, such as those that were deleted since the fetch. */
  startPage(start: PartitionStart): void {
    const { end, logStart, position } = start;
    this.#start = start;
    this.#end = this.#sign > 0 ? Math.max(end, position) : Math.min(logStart, position);
    this.#passed = position;
    while (this.#records.length > 0 && this.#isBefore(this.#head, position)) this.#records.pop();
    this.#advance(position);
  }

  /** Removes and returns `next`. */
  take(): RawRecord {
    return this.#records.pop() as RawRecord;
  }

  /** Undoes the `take` of a record. Its batch may no longer be counted, so the record is copied. */
  putBack(record: RawRecord): void {
    this.#records.push(copyOf(record));
    this.#held.decoded += bytesOf(record);
  }

  markScanned(record: RawRecord): void {
    this.#passed = this.#positionOf(record) + this.#sign;
  }

  /** Keeps only the decoded records. The rest is fetched again when it is needed. */
  dropBatches(): void {
    this.#records = this.#records.map(copyOf);
    this.#hold([], this.#edge, 0);
    this.#held.decoded = totalBytesOf(this.#records);
  }

  /** It asks for at most half as much again as it has fetched so far, unless the page needs more. */
  async fetch(fetch: Fetch, need: Need): Promise<void> {
    const neededBytes = Math.min(need.count * this.#bytesPerOffset, need.bytes);
    const wantedBytes = Math.max(neededBytes, this.#allFetchedBytes / 2);
    const bytes = Math.ceil(Math.min(wantedBytes, need.fetchBytes));
    if (this.#sign < 0) return await this.#fetchBackwards(fetch, bytes);
    const range = { partition: this.partition, from: this.#edge, to: this.#end };
    const fetched = await fetch({ ...range, moreBytes: (soFar) => (soFar.bytes > 0 ? 0 : bytes) });
    this.#bytesPerOffset = densityOf(fetched, range.from);
    this.#hold(fetched.batches.toReversed(), fetched.to, fetched.bytes);
  }

  /** Decodes the next records, if the fetched batches have any. It adds to the share's stage `batch`. */
  async decode(options: SlicerOptions, need: Need, signal: AbortSignal): Promise<void> {
    try {
      await this.#decode(options, need, signal);
    } catch (cause) {
      if (!(cause instanceof OttlaError) || cause.code !== "CORRUPT_MESSAGE") throw cause;
      const place = `${this.#topic}-${this.partition} at offset ${this.#edge}`;
      throw new OttlaError(cause.code, `${place}: ${cause.message}`, { cause });
    }
  }

  async #decode(options: SlicerOptions, need: Need, signal: AbortSignal): Promise<void> {
    const { ports, share } = options;
    const held = this.#held;
    const records: RawRecord[] = [];
    held.decoded = 0;
    held.inflated = this.#part === undefined ? 0 : held.lastInflated;
    // One more record than the page needs tells whether the page is the last.
    while (!this.needsFetch && records.length <= need.count && held.decoded < need.decodedBytes) {
      if (ports.turns.isSpent) await ports.turns.next("large");
      const slice: WeighedSlice | undefined = this.#part?.slices.next().value;
      if (slice === undefined) {
        await this.#openPart(options, need, signal);
        continue;
      }
      if (!share.tryAdd("batch", slice.bytes)) await share.add("batch", slice.bytes, signal);
      held.decoded += slice.bytes;
      for (const record of this.#recordsOf(slice)) {
        const position = this.#positionOf(record);
        if (this.#isBefore(position, this.#edge)) continue;
        records.push(record);
        this.#edge = position + this.#sign;
      }
    }
    this.#records = records.reverse();
    if (records.length === 0 && this.needsFetch) this.dropBatches();
  }

  /** The position of the next record, or of what is not decoded yet. */
  get #head(): number {
    const record = this.#records.at(-1);
    return record === undefined ? this.#edge : this.#positionOf(record);
  }

  #positionOf({ offset }: RawRecord): number {
    return this.#sign > 0 ? offset : offset + 1;
  }

  #isBefore(left: number, right: number): boolean {
    return this.#sign > 0 ? left < right : left > right;
  }

  #advance(position: number): void {
    if (this.#isBefore(this.#edge, position)) this.#edge = position;
  }

  #hold(batches: Batch[], end: number, bytes: number): void {
    this.#batches = batches;
    this.#fetchedEnd = end;
    this.#part = undefined;
    this.#allFetchedBytes += bytes;
    this.#held.fetched = bytes + batches.length * BATCH_BYTES;
    this.#held.inflated = 0;
  }

  /** A leader reads only forwards, so the start is estimated from the size of the last batches. */
  async #fetchBackwards(fetch: Fetch, bytes: number): Promise<void> {
    const to = this.#edge;
    for (let mostCount = to - this.#end; ;) {
      const from = to - Math.min(mostCount, Math.ceil(bytes / this.#bytesPerOffset));
      const moreBytes = (soFar: Fetched): number => {
        const freeBytes = BACKWARD_BYTES + (soFar.batches[0]?.bytes.length ?? 0) - soFar.bytes;
        const density = soFar.bytes > 0 ? densityOf(soFar, from) : this.#bytesPerOffset;
        return Math.max(0, Math.min(freeBytes, Math.ceil(STEP_SHARE * (to - soFar.to) * density)));
      };
      const fetched = await fetch({ partition: this.partition, from, to, moreBytes });
      this.#bytesPerOffset = densityOf(fetched, from);
      if (fetched.to >= to)
        return this.#hold([...fetched.batches], startOf(fetched, from), fetched.bytes);
      mostCount = Math.ceil((to - from) / 2);
    }
  }

  /** Passes the open part, and opens the next one. A batch stays in line until its last part is passed. */
  async #openPart(options: SlicerOptions, need: Need, signal: AbortSignal): Promise<void> {
    if (this.#part !== undefined) this.#advance(this.#part.end);
    this.#part = undefined;
    const batch = this.#batches.at(-1);
    if (batch === undefined) return this.#advance(this.#fetchedEnd);
    const { header } = batch;
    const end = this.#sign > 0 ? lastOffset(header) + 1 : header.baseOffset;
    if (isControl(header) || !this.#isBefore(this.#edge, end)) {
      this.#batches.pop();
      return this.#advance(end);
    }
    const request = { topic: this.#topic, partition: this.partition, batch, signal };
    if (!hasValidCrc(batch, options.ports.codecs.crc32c)) {
      throw new OttlaError("CORRUPT_MESSAGE", "the batch's CRC-32C does not match its contents");
    }
    if (compressionOf(header) === undefined) {
      throw new OttlaError("CORRUPT_MESSAGE", "the batch uses an unknown compression codec");
    }
    const part = await new Parts(options, request).at(this.#edge, this.#order);
    this.#held.lastInflated = compressionOf(header) === "none" ? 0 : part.section.length;
    this.#held.inflated += this.#held.lastInflated;
    const slices = slicesOf(request, part, need.decodedBytes);
    this.#part = {
      slices: this.#sign > 0 ? slices : [...slices].reverse().values(),
      end: part.isLast ? end : part.nextOffset,
    };
    if (part.isLast) this.#batches.pop();
  }

  /** In the order of the read. */
  #recordsOf({ header, section }: WeighedSlice): readonly RawRecord[] {
    const { partition } = this;
    const source = {
      topic: this.#topic,
      partition,
      fromOffset: 0,
      header,
      section: bufferOf(section),
    };
    const records: RawRecord[] = [];
    visitRecords(header, source.section, (offset, timestamp, key, value, headers) => {
      records.push(new PlainMessage(source, offset, timestamp, key, value, headers));
    });
    return this.#sign > 0 ? records : records.reverse();
  }
}

function startOf({ batches }: Fetched, from: number): number {
  return Math.min(from, batches[0]?.header.baseOffset ?? from);
}

/** Stored bytes per offset. */
function densityOf(fetched: Fetched, from: number): number {
  return fetched.bytes / (fetched.to - startOf(fetched, from));
}
