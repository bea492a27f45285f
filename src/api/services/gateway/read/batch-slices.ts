/**
 * Opens fetched batches for the gateway's readers, in slices that are quick to decode. One stored
 * batch can inflate to 64 MiB and hold nine million records, so a reader keeps only a part of it.
 */

import type { BatchSlice, BatchSlicer, SliceRequest } from "../../../../client/consumer/slices.ts";
import { Reader } from "../../../../core/base/varint.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import {
  type BatchHeader,
  compressionOf,
  lastOffset,
  recordsSection,
} from "../../../../core/record/batch.ts";
import { RecordCursor } from "../../../../core/record/record-cursor.ts";
import type { Ports } from "../../../../ports/ports.ts";
import { runInTurns } from "../../../../server/concurrency/in-turns.ts";
import { GATEWAY_LIMITS, HEADER_BYTES, RECORD_BYTES } from "../limits.ts";
import type { Order } from "./cursor.ts";
import type { LastInflated } from "./last-inflated.ts";
import type { ReadShare } from "./read-memory.ts";

/** The memory of a slice of a consumer once it is decoded. */
const SLICE_BYTES = 256 * 1024;
/** What a reader keeps of an inflated batch. It inflates the batch again for the next part. */
const PART_BYTES = LIMITS.smallBatchBytes;
/** Records that are skipped between two checks of the turn. */
const STEP_COUNT = 10_000;

export interface SlicerOptions {
  readonly ports: Pick<Ports, "codecs" | "memory" | "turns">;
  readonly share: ReadShare;
  /** Takes turns with others that wait to inflate a batch. */
  readonly owner: unknown;
  readonly last: LastInflated;
}

export interface WeighedSlice extends BatchSlice {
  /** Its memory once it is decoded. */
  readonly bytes: number;
}

type PartRequest = Omit<SliceRequest, "fromOffset">;

/** Whole records of a batch. */
interface Part {
  readonly section: Uint8Array;
  readonly recordsCount: number;
  /** In the order of the read. */
  readonly isLast: boolean;
  /** Where the next part begins, or backwards where it ends. */
  readonly nextOffset: number;
}

export function batchSlicer(options: SlicerOptions): BatchSlicer {
  const { ports, share } = options;
  const { turns } = ports;
  return async function* (request): AsyncGenerator<BatchSlice, never> {
    const { batch, signal } = request;
    share.set("fetched", share.held("fetched") - batch.bytes.length);
    const parts = new Parts(options, request);
    try {
      for (let from = request.fromOffset; ;) {
        share.isBusy = true;
        share.set("batch", batch.bytes.length);
        const part = await parts.at(from, "oldest");
        for (const slice of slicesOf(request, part, SLICE_BYTES)) {
          share.isBusy = true;
          if (!share.tryAdd("records", slice.bytes))
            await share.add("records", slice.bytes, signal);
          if (turns.isSpent) await turns.next("large");
          if (slice.isLast) share.set("batch", 0);
          share.isBusy = false;
          yield slice;
        }
        from = part.nextOffset;
      }
    } finally {
      share.isBusy = false;
    }
  };
}

export class Parts {
  readonly #options: SlicerOptions;
  readonly #request: PartRequest;
  /** The compressed size, until the inflated one is known. */
  #sizeBytes: number;

  constructor(options: SlicerOptions, request: PartRequest) {
    this.#options = options;
    this.#request = request;
    this.#sizeBytes = request.batch.bytes.length;
  }

  /** The part that begins at `offset`, or backwards ends there. An inflated one is added to the reader's share. */
  async at(offset: number, order: Order): Promise<Part> {
    const { last, owner, ports, share } = this.#options;
    const { codecs, memory } = ports;
    const { batch, signal } = this.#request;
    const { bytes, header } = batch;
    const compression = compressionOf(header) ?? "none";
    const isForward = order === "oldest";
    const isAtEdge = isForward ? offset <= header.baseOffset : offset > lastOffset(header);
    const cut = (section: Uint8Array, mostBytes: number): Part | Promise<Part> =>
      section.length <= mostBytes && isAtEdge
        ? { section, recordsCount: header.recordsCount, isLast: true, nextOffset: -1 }
        : runInTurns(
            ports,
            (isForward ? partFrom : partBefore)(header, section, offset, mostBytes),
          );
    if (compression === "none") return await cut(recordsSection(batch), bytes.length);
    for (let grantedBytes = 0; ;) {
      const inflate = async (maxBytes: number): Promise<Part | number> => {
        // Only large work, which runs alone, may hold on to a large batch.
        const kept = maxBytes > PART_BYTES ? last.find(bytes) : undefined;
        const inflated =
          kept ?? (await codecs.decompress(compression, recordsSection(batch), maxBytes));
        last.keep(bytes, inflated);
        this.#sizeBytes = inflated.length;
        const part = await cut(inflated, PART_BYTES);
        const { length } = part.section;
        if (length > grantedBytes && !share.tryAdd("batch", length)) return length;
        if (length === inflated.length) return part;
        return { ...part, section: new Uint8Array(part.section) };
      };
      const sizeBytes = last.find(bytes)?.length ?? this.#sizeBytes;
      const result = await memory.inflate(sizeBytes, inflate, { owner, signal });
      if (typeof result !== "number") return result;
      // A reader must not wait while it holds the memory for inflating, so it inflates again.
      await share.add("batch", result, signal);
      grantedBytes = result;
    }
  }
}

/** The records from `offset` on that fit `mostBytes`, and at least one if there is any. */
function* partFrom(
  header: BatchHeader,
  whole: Uint8Array,
  offset: number,
  mostBytes: number,
): Generator<undefined, Part> {
  const cursor = new RecordCursor(header, whole);
  let [start, end, recordsCount, isLast] = [0, 0, 0, true];
  for (let steps = 1; cursor.next(); steps++) {
    if (steps % STEP_COUNT === 0) yield;
    if (cursor.offset < offset) start = cursor.end;
    else if (recordsCount === 0 || cursor.end - start <= mostBytes) recordsCount++;
    else {
      isLast = false;
      break;
    }
    end = cursor.end;
  }
  const section = cursor.bytes.subarray(start, end);
  return { section, recordsCount, isLast, nextOffset: cursor.offset };
}

/** The last records below `offset` that fit `mostBytes`, and at least one if there is any. */
function* partBefore(
  header: BatchHeader,
  whole: Uint8Array,
  offset: number,
  mostBytes: number,
): Generator<undefined, Part> {
  const [first, last] = [new RecordCursor(header, whole), new RecordCursor(header, whole)];
  let [end, recordsCount] = [0, 0];
  first.next();
  for (let steps = 1; last.next() && last.offset < offset; steps++) {
    if (steps % STEP_COUNT === 0) yield;
    end = last.end;
    for (recordsCount++; recordsCount > 1 && end - first.start > mostBytes; recordsCount--) {
      first.next();
    }
  }
  const section = whole.subarray(first.start, end);
  return { section, recordsCount, isLast: first.start === 0, nextOffset: first.offset };
}

/**
 * Yields at least one slice, oldest first. A record above `mostBytes` is a slice of its own. Throws
 * CORRUPT_MESSAGE or MESSAGE_TOO_LARGE.
 */
export function* slicesOf(
  request: PartRequest,
  part: Part,
  mostBytes: number,
): Generator<WeighedSlice> {
  const whole = request.batch.header;
  const cursor = new RecordCursor({ ...whole, recordsCount: part.recordsCount }, part.section);
  const reader = new Reader(part.section);
  let [start, end, recordsCount, bytes, lastOffsetDelta] = [0, 0, 0, 0, 0];
  const slice = (isLast: boolean) => {
    const delta = isLast ? whole.lastOffsetDelta : lastOffsetDelta;
    const header = { ...whole, recordsCount, lastOffsetDelta: delta };
    return { header, section: part.section.subarray(start, end), isLast, bytes };
  };
  while (cursor.next()) {
    const headersCount = headersCountOf(cursor, reader);
    const sizeBytes = cursor.end - cursor.start;
    const weight = RECORD_BYTES + sizeBytes + headersCount * HEADER_BYTES;
    if (recordsCount > 0 && bytes + weight > mostBytes) {
      yield slice(false);
      [start, recordsCount, bytes] = [end, 0, 0];
    }
    if (sizeBytes > GATEWAY_LIMITS.readMemoryBytes || headersCount > GATEWAY_LIMITS.headersCount) {
      throw tooLarge(request, cursor.offset, `${sizeBytes} bytes and ${headersCount} headers`);
    }
    recordsCount++;
    bytes += weight;
    end = cursor.end;
    lastOffsetDelta = cursor.offset - whole.baseOffset;
  }
  yield slice(part.isLast);
}

/** A count that is malformed counts as 0 here, and fails when the record is decoded. */
function headersCountOf(cursor: RecordCursor, reader: Reader): number {
  reader.position = Math.max(cursor.keyStart, cursor.keyEnd);
  reader.skip(Math.max(0, reader.varint()));
  try {
    return Math.max(0, reader.varint());
  } catch {
    return 0;
  }
}

function tooLarge({ partition, topic }: PartRequest, offset: number, size: string): OttlaError {
  const { headersCount, readMemoryBytes } = GATEWAY_LIMITS;
  const message = `${topic}-${partition} at offset ${offset}: the record has ${size}, and this API reads up to ${readMemoryBytes} bytes and ${headersCount} headers; use the SDK or a Kafka client, or start at offset ${offset + 1}`;
  return new OttlaError("MESSAGE_TOO_LARGE", message);
}
