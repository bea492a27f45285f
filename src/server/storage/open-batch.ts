import type { Offset } from "../../core/model/ids.ts";
import { type Batch, compressionOf } from "../../core/record/batch.ts";
import { RecordCursor } from "../../core/record/record-cursor.ts";
import { decodeRecords, type RecordHeader } from "../../core/record/records.ts";
import type { Timers } from "../../ports/clock.ts";
import { type Codecs, openBatch } from "../../ports/codecs.ts";
import type { Ports } from "../../ports/ports.ts";

/** Records visited between two looks at the clock. */
const STEP_RECORDS_COUNT = 16_384;

export type WalkPorts = Pick<Ports, "codecs" | "memory" | "turns">;

/**
 * Calls `visit` for each record until it returns true. A batch may decompress to 64 MiB and ten million
 * records, so this waits for the broker's work memory and pauses between steps. `visit` must copy the
 * bytes that it keeps. Rejects as `openBatch` does.
 */
export async function walkRecords(
  { codecs, memory, turns }: WalkPorts,
  batch: Batch,
  visit: (record: RecordCursor) => boolean,
): Promise<void> {
  const walk = async (maxBytes?: number): Promise<void> => {
    if (turns.isSpent) await turns.next("large");
    const cursor = new RecordCursor(batch.header, await openBatch(batch, codecs, maxBytes));
    for (let count = 1; cursor.next() && !visit(cursor); count++) {
      if (count % STEP_RECORDS_COUNT === 0 && turns.isSpent) await turns.next("large");
    }
  };
  const isPlain = compressionOf(batch.header) === "none";
  await (isPlain ? walk() : memory.inflate(batch.bytes.length, walk));
}

/** The headers of the batch's first record. Rejects as `openBatch` does. */
export async function firstHeaders(
  ports: WalkPorts,
  batch: Batch,
): Promise<readonly RecordHeader[]> {
  let headers: readonly RecordHeader[] = [];
  await walkRecords(ports, batch, ({ bytes, end, start }) => {
    const [record] = decodeRecords({ ...batch.header, recordsCount: 1 }, bytes.slice(start, end));
    headers = record?.headers ?? [];
    return true;
  });
  return headers;
}

/** Offset of the last record that is left in the batch; -1 if there is none. */
export async function lastRecordOffset(
  batch: Batch,
  codecs: Codecs,
  timers: Timers,
): Promise<Offset> {
  if (batch.header.recordsCount === 0) return -1;
  const cursor = new RecordCursor(batch.header, await openBatch(batch, codecs));
  for (let count = 1; cursor.next(); count++) {
    if (count % STEP_RECORDS_COUNT === 0) await timers.yield();
  }
  return cursor.offset;
}
