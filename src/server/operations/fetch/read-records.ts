/**
 * Reads for clients that advance by record offsets and ignore a batch's last offset, such as kafkajs and
 * sarama. A compacted batch may span a million removed offsets (record/dense-batches.ts), and a read stops
 * at the end of a segment. Given only that batch, such a client repeats the fetch for ever or advances
 * one offset per request.
 */
import type { Offset } from "../../../core/model/ids.ts";
import { type Batch, isCompacted, lastOffset } from "../../../core/record/batch.ts";
import type { PartitionLog, ReadLimits } from "../../storage/log-api.ts";

type Read = ReturnType<PartitionLog["read"]>;

/** Like `PartitionLog.read`, but continues until it has a record at or above `from`, if the log has one. */
export function readRecords(
  log: Pick<PartitionLog, "read">,
  from: Offset,
  limits: ReadLimits,
): Read {
  const read = log.read(from, limits);
  const isDone = !(read instanceof Promise) && (read.length === 0 || bringsRecord(read, from));
  return isDone ? read : readOn(log, from, limits, read);
}

async function readOn(
  log: Pick<PartitionLog, "read">,
  from: Offset,
  limits: ReadLimits,
  read: Read,
): Promise<readonly Batch[]> {
  const found: Batch[] = [];
  let batches = await read;
  for (;;) {
    for (const batch of batches) found.push(batch);
    const last = batches.at(-1);
    if (last === undefined || bringsRecord(batches, from)) return found;
    batches = await log.read(lastOffset(last.header) + 1, limits);
  }
}

/** A compacted batch that begins before `from` does not count: its header does not say which records remain. */
function bringsRecord(batches: readonly Batch[], from: Offset): boolean {
  return batches.some(
    ({ header }) => header.recordsCount > 0 && (header.baseOffset >= from || !isCompacted(header)),
  );
}
