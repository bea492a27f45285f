/** Reads ranges of offsets from several partitions at once, in bounded memory. */
import type { RawRecord, TopicPartition } from "../../../../client/index.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { Clock } from "../../../../ports/clock.ts";
import { GATEWAY_LIMITS } from "../limits.ts";
import { bytesOf } from "../record-bytes.ts";
import type { BatchSource } from "./batch-source.ts";

export interface Range extends TopicPartition {
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
  /** Which end of the range is kept if it has more than `count` records or `bytes`. */
  readonly keep: "oldest" | "newest";
  readonly count: number;
  readonly bytes: number;
}

/** The part of a range that was read: all records from `from` up to `to`, oldest first. */
export class RangeRead {
  readonly range: Range;
  readonly records: RawRecord[] = [];
  from: number;
  to: number;
  bytes = 0;
  /** Includes the records that were not kept. */
  readBytes = 0;
  done = false;

  constructor(range: Range) {
    this.range = range;
    this.from = range.from;
    this.to = range.to;
  }

  add(messages: readonly RawRecord[]): void {
    const { range, records } = this;
    for (const message of messages) {
      if (message.offset >= range.to) this.done = true;
      if (this.done) break;
      records.push(copyOf(message));
      const bytes = bytesOf(message);
      this.bytes += bytes;
      this.readBytes += bytes;
      if (range.keep === "oldest" && (records.length >= range.count || this.bytes >= range.bytes)) {
        this.to = message.offset + 1;
      }
      this.done = message.offset + 1 >= this.to;
    }
    while (range.keep === "newest" && this.bytes > range.bytes && records.length > 1) {
      const dropped = records.shift() as RawRecord;
      this.bytes -= bytesOf(dropped);
      this.from = dropped.offset + 1;
    }
  }
}

/** How often positions are checked while no record arrives. */
const CHECK_MS = 10;

/** A range whose leader delivers nothing for `patienceMs` is returned with `done` false. */
export async function readRanges(
  source: BatchSource,
  ranges: readonly Range[],
  { clock, patienceMs }: { readonly clock: Clock; readonly patienceMs: number },
): Promise<readonly RangeRead[]> {
  const { consumer, share, turns } = source;
  const earlierBytes = share.held("records");
  const reads = ranges.map((range) => new RangeRead(range));
  const open = new Map(reads.map((read) => [keyOf(read.range), read]));
  const finish = (read: RangeRead): void => {
    const { partition, topic } = read.range;
    read.done = true;
    open.delete(keyOf(read.range));
    consumer.pause([{ topic, partition }]);
  };
  source.assign(ranges.map(({ from: offset, partition, topic }) => ({ topic, partition, offset })));
  let heldBytes = 0;
  let progressMs = clock.monotonicMs();
  while (open.size > 0 && clock.monotonicMs() - progressMs < patienceMs) {
    const batch = await source.next(CHECK_MS);
    if (batch === undefined) {
      if (share.isBusy) progressMs = clock.monotonicMs();
      // A range can end in offsets without records: compacted ones, markers, aborted transactions.
      for (const read of open.values()) {
        const { partition, to, topic } = read.range;
        if ((consumer.position({ topic, partition }) ?? 0) >= to) finish(read);
      }
      continue;
    }
    const read = open.get(keyOf(batch));
    if (read === undefined) continue;
    if (turns.isSpent) await turns.next("large");
    progressMs = clock.monotonicMs();
    heldBytes -= read.bytes;
    read.add(batch.messages);
    heldBytes += read.bytes;
    share.set("records", earlierBytes + heldBytes);
    if (heldBytes > GATEWAY_LIMITS.readMemoryBytes) throw tooLarge(ranges.length);
    if (read.done) finish(read);
  }
  return reads;
}

function tooLarge(partitionsCount: number): OttlaError {
  const message = `the next records of these ${partitionsCount} partitions have more than ${GATEWAY_LIMITS.readMemoryBytes} bytes; read fewer partitions at once`;
  return new OttlaError("INVALID_REQUEST", message, { field: "partition" });
}

function keyOf({ partition, topic }: TopicPartition): string {
  return `${topic}:${partition}`;
}

/** A record shares the memory of its whole batch, which keeping it would keep alive. */
function copyOf(record: RawRecord): RawRecord {
  const copy = (bytes: Buffer | null) => bytes && Buffer.from(bytes);
  const { offset, partition, timestamp, topic } = record;
  const headers = record.headers.map(({ key, value }) => ({ key, value: copy(value) }));
  return {
    topic,
    partition,
    offset,
    timestamp,
    key: copy(record.key),
    value: copy(record.value),
    headers,
  };
}
