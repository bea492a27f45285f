/** Reads the records that a rewind takes from consumers, so that they can be saved first. */

import type { CutOffsets } from "../../core/metadata/mirror-cuts.ts";
import type { Offset, PartitionIndex, ProducerId } from "../../core/model/ids.ts";
import { type Batch, isControl, isTransactional, lastOffset } from "../../core/record/batch.ts";
import { readMarker } from "../../core/record/markers.ts";
import { decodeRecords, type StoredRecord } from "../../core/record/records.ts";
import { openBatch } from "../../ports/codecs.ts";
import type { TargetContext } from "../requests.ts";
import type { MirrorLog, TargetTopic } from "../target.ts";

/** A transaction is `undecided` if this cluster lacks its marker. */
export type Outcome = "committed" | "undecided";

export interface RemovedRecords {
  /** At least one batch, with those of open and aborted transactions. */
  read(topic: TargetTopic, partition: PartitionIndex, offset: Offset): Promise<readonly Batch[]>;
  write(
    topic: string,
    partition: PartitionIndex,
    outcome: Outcome,
    records: readonly StoredRecord[],
  ): Promise<void>;
  /** Resolves once everything that was written is durable. */
  sync(): Promise<void>;
}

/**
 * Saves the records past the cut, and the earlier ones of the transactions that are open there. Aborted
 * records are left out. Returns the number of saved records.
 */
export async function saveRemoved(
  { ports }: TargetContext,
  removed: RemovedRecords,
  topic: TargetTopic & CutOffsets,
  logs: readonly MirrorLog[],
): Promise<number> {
  let savedCount = 0;
  for (const [partition, log] of logs.entries()) {
    const cut = topic.endOffsets[partition] ?? 0;
    const between = (from: Offset, to: Offset) =>
      batchesIn(removed, topic, partition, [
        Math.max(from, log.startOffset),
        Math.min(to, log.endOffset),
      ]);
    const stable = topic.stableOffsets[partition] ?? (await stableOffsetAt(cut, log, between));
    const batches = () => between(stable, Infinity);
    const markers = new Map<ProducerId, { offset: Offset; committed: boolean }[]>();
    for await (const batch of batches()) {
      const marker = readMarker(batch);
      if (marker === undefined) continue;
      const own = markers.get(marker.producerId) ?? [];
      own.push({ offset: batch.header.baseOffset, committed: marker.committed });
      markers.set(marker.producerId, own);
    }
    for await (const batch of batches()) {
      const { header } = batch;
      if (readMarker(batch) !== undefined) markers.get(header.producerId)?.shift();
      if (isControl(header) || header.recordsCount === 0) continue;
      const marker = markers.get(header.producerId)?.[0];
      // Compaction turns a committed transaction's batch into a plain one, but keeps its producer.
      const end = isTransactional(header)
        ? marker
        : { offset: marker?.offset ?? header.baseOffset, committed: true };
      if (end !== undefined && (end.offset < cut || !end.committed)) continue;
      const records = decodeRecords(header, await openBatch(batch, ports.codecs));
      await removed.write(
        topic.name,
        partition,
        end === undefined ? "undecided" : "committed",
        records,
      );
      savedCount += records.length;
    }
  }
  return savedCount;
}

/** A failover without a cut has not stored this. The whole log is read only if a transaction ends later. */
async function stableOffsetAt(
  cut: Offset,
  { lastStableOffset }: MirrorLog,
  between: (from: Offset, to: Offset) => AsyncGenerator<Batch>,
): Promise<Offset> {
  const open = new Map<ProducerId, Offset>();
  const ending = new Set<ProducerId>();
  for await (const { header } of between(cut, Infinity))
    if (isControl(header)) ending.add(header.producerId);
  for await (const { header } of between(0, ending.size > 0 ? cut : 0)) {
    const { baseOffset, producerId } = header;
    if (isControl(header)) open.delete(producerId);
    else if (ending.has(producerId) && !open.has(producerId)) open.set(producerId, baseOffset);
  }
  return Math.min(cut, lastStableOffset, ...open.values());
}

async function* batchesIn(
  removed: RemovedRecords,
  topic: TargetTopic,
  partition: PartitionIndex,
  [from, to]: readonly [Offset, Offset],
): AsyncGenerator<Batch> {
  for (let offset = from; offset < to;) {
    for (const batch of await removed.read(topic, partition, offset)) {
      if (batch.header.baseOffset >= to) return;
      yield batch;
      offset = lastOffset(batch.header) + 1;
    }
  }
}
