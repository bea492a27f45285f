/** The steps that a restore and a mirror share. Their batches arrive with offsets and leader epochs. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { type Batch, hasValidCrc, lastOffset } from "../../../core/record/batch.ts";
import { readMarker } from "../../../core/record/markers.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";

export function requireMinIsr({ config, isr, log, name, underMinIsr }: LeaderReplica): void {
  if (!underMinIsr) return;
  const message = `${name.topic}-${name.partition} has ${isr.length} in-sync replicas, min.insync.replicas is ${config.minInsyncReplicas}`;
  throw log.diskFull ?? new OttlaError("NOT_ENOUGH_REPLICAS", message);
}

/** Checks what the log and the followers rely on, before anything is appended. */
export function checkCopiedBatches(
  { codecs }: Pick<Ports, "codecs">,
  leader: LeaderReplica,
  batches: readonly Batch[],
): void {
  let offset = leader.log.logEndOffset;
  let epoch = Math.max(0, leader.log.epochs.latest, leader.unifiedLog.tiered?.lastEpoch ?? 0);
  for (const batch of batches) {
    const { header } = batch;
    const invalid = (problem: string): OttlaError =>
      new OttlaError("INVALID_RECORD", `the batch for offset ${offset} ${problem}`, {
        field: "batches",
      });
    const own = header.leaderEpoch;
    if (header.baseOffset !== offset) throw invalid(`has the offset ${header.baseOffset}`);
    if (own < epoch || own > leader.leaderEpoch) {
      throw invalid(`has leader epoch ${own}; expected ${epoch} to ${leader.leaderEpoch}`);
    }
    if (header.sizeBytes > LIMITS.letterBatchBytes) {
      throw invalid(`has ${header.sizeBytes} bytes; the limit is ${LIMITS.letterBatchBytes}`);
    }
    if (!hasValidCrc(batch, codecs.crc32c)) throw invalid("fails its checksum");
    const { lastOffsetDelta, recordsCount } = header;
    if (lastOffsetDelta < 0 || recordsCount < 0 || recordsCount > lastOffsetDelta + 1) {
      throw invalid(`has ${recordsCount} records in ${lastOffsetDelta + 1} offsets`);
    }
    readMarker(batch);
    offset = lastOffset(header) + 1;
    epoch = own;
  }
}

export function committed(
  leader: LeaderReplica,
  endOffset: Offset,
  deadlineMs: number,
): Promise<void> {
  const { topic, partition } = leader.name;
  const message = `the copied records of ${topic}-${partition} are not replicated yet`;
  return new Promise((resolve, reject) => {
    leader.waitForHighWatermark({
      endOffset,
      deadlineMs,
      settle: (code) => (code === undefined ? resolve() : reject(new OttlaError(code, message))),
    });
  });
}
