/** Reads the committed records of a partition of an internal topic, without blocking the event loop. */

import type { ProposingProducer } from "../../core/coordinator/proposal-queue.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import type { Offset } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import {
  type Batch,
  compressionOf,
  isControl,
  isTransactional,
  lastOffset,
  recordsSection,
} from "../../core/record/batch.ts";
import { type Marker, readMarker } from "../../core/record/markers.ts";
import { visitRecords } from "../../core/record/records.ts";
import type { Ports } from "../../ports/ports.ts";
import type { LeaderReplica } from "../replication/leader-replica.ts";

/** Reading yields to the event loop after this long. */
const SLICE_MS = 2;

export interface ReadRecordsOptions {
  readonly leader: LeaderReplica;
  /** Exclusive; must be committed. */
  readonly upTo: Offset;
  readonly maxBytes: number;
  /** Returns true if the read should be abandoned. */
  readonly stopped: () => boolean;
  /** `producer` is given for the records of a transaction. */
  readonly visit: (key: Uint8Array, value: Uint8Array | null, producer?: ProposingProducer) => void;
  readonly visitMarker?: (marker: Marker) => void;
}

/**
 * Visits every record in `[from, upTo)` and returns the offset reached. Rejects like
 * `PartitionLog.read`.
 */
export async function readRecords(
  ports: Ports,
  from: Offset,
  options: ReadRecordsOptions,
): Promise<Offset> {
  const { leader, upTo, maxBytes, stopped } = options;
  let at = from;
  let sliceMs = ports.clock.monotonicMs();
  while (at < upTo && !stopped()) {
    const batches = await leader.log.read(at, { maxBytes, upTo });
    // Nothing is left of the rest: it was compacted away.
    if (batches.length === 0) return upTo;
    for (const batch of batches) {
      if (stopped()) return at;
      await visitBatch(ports, batch, options);
      at = Math.max(at + 1, lastOffset(batch.header) + 1);
      if (ports.clock.monotonicMs() - sliceMs >= SLICE_MS) {
        await ports.timers.yield();
        sliceMs = ports.clock.monotonicMs();
      }
    }
  }
  return at;
}

async function visitBatch(
  { codecs, logger }: Ports,
  batch: Batch,
  { leader, visit, visitMarker }: ReadRecordsOptions,
): Promise<void> {
  const { header } = batch;
  if (isControl(header)) {
    const marker = readMarker(batch);
    if (marker !== undefined) visitMarker?.(marker);
    return;
  }
  const { producerId, producerEpoch } = header;
  const producer = isTransactional(header) ? { producerId, producerEpoch } : undefined;
  const codec = compressionOf(header) ?? "none";
  let section = recordsSection(batch);
  if (codec !== "none") {
    section = await codecs.decompress(codec, section, LIMITS.decompressedBatchBytes);
  }
  visitRecords(header, section, (offset, _timestamp, key, value) => {
    if (key === null) return;
    try {
      visit(key, value, producer);
    } catch (thrown) {
      // One unreadable record must not prevent the rest from loading.
      const { code, message } = toOttlaError(thrown);
      if (code === "UNKNOWN_SERVER_ERROR") throw thrown;
      logger.error("skipping an unreadable record of an internal topic", {
        topic: leader.name.topic,
        partition: leader.name.partition,
        offset,
        code,
        cause: message,
      });
    }
  });
}
