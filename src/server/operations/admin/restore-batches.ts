/** The leader's part of a restore: it appends batches at the offsets that they had in the backup. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset, PartitionIndex, TopicId } from "../../../core/model/ids.ts";
import { NONE } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { type Batch, hasValidCrc, lastOffset, splitBatches } from "../../../core/record/batch.ts";
import { buildMarker, readMarker } from "../../../core/record/markers.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { Tiering } from "../../tiering/tiering.ts";
import { type Partitions, topicRefusal } from "../partitions.ts";

export interface RestoreBatches {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** The request holds only if the log ends here. With -1, it only asks for the log's end. */
  readonly baseOffset: Offset;
  /** Any number of batches, with their offsets and leader epochs. Epoch -1 stands for the leader's. */
  readonly batches: Uint8Array;
  /** Raises the log start to this offset, once the log reaches it. */
  readonly startOffset: Offset;
  /** Aborts the open transactions, and waits until the whole log is committed. */
  readonly isLast: boolean;
}

export interface RestoredBatches {
  /** False if the log does not end at `baseOffset`. Nothing was changed then. */
  readonly isAppended: boolean;
  readonly endOffset: Offset;
}

type RestorePorts = Pick<Ports, "clock" | "codecs">;

/**
 * Resolves when the batches before this request are committed, so that two requests overlap. A new
 * leader may lack the last one, and then refuses the next with its own end.
 */
export async function restoreBatches(
  ports: RestorePorts,
  partitions: Partitions,
  tiering: Tiering | undefined,
  request: RestoreBatches,
  timeoutMs: number,
): Promise<RestoredBatches> {
  const { baseOffset, isLast, partition, startOffset, topic } = request;
  const leader = partitions.requireRestoring(topic, partition);
  const stale = topicRefusal(request.topicId, leader);
  if (stale !== undefined) throw new OttlaError("RESTORE_REFUSED", stale.message);
  const { log } = leader;
  if (baseOffset !== log.logEndOffset) return { isAppended: false, endOffset: log.logEndOffset };
  if (leader.underMinIsr) {
    const message = `${topic}-${partition} has ${leader.isr.length} in-sync replicas, min.insync.replicas is ${leader.config.minInsyncReplicas}`;
    throw log.diskFull ?? new OttlaError("NOT_ENOUGH_REPLICAS", message);
  }
  for (const batch of checkedBatches(ports, leader, request.batches)) {
    const { leaderEpoch } = batch.header;
    leader.append(batch, leaderEpoch === NONE ? leader.leaderEpoch : leaderEpoch);
  }
  if (isLast) abortOpenTransactions(ports, leader);
  const endOffset = log.logEndOffset;
  const deadlineMs = ports.clock.monotonicMs() + timeoutMs;
  await committed(leader, isLast ? endOffset : baseOffset, deadlineMs);
  if (startOffset <= leader.highWatermark) {
    // An upload may have begun below the start, at the empty batches that lead up to it.
    if (isLast && startOffset > 0) await tiering?.uploader.deleteBefore(leader, startOffset);
    if (isLast) await leader.deleteBefore(startOffset, deadlineMs);
    else if (startOffset > log.logStartOffset) await leader.raiseLogStart(startOffset);
  }
  return { isAppended: true, endOffset };
}

/** Checks what the log and the followers rely on, before anything is appended. */
function checkedBatches(
  { codecs }: RestorePorts,
  leader: LeaderReplica,
  bytes: Uint8Array,
): Batch[] {
  const batches = splitBatches(bytes);
  let offset = leader.log.logEndOffset;
  let epoch = Math.max(0, leader.log.epochs.latest);
  for (const batch of batches) {
    const { header } = batch;
    const invalid = (problem: string): OttlaError =>
      new OttlaError("INVALID_RECORD", `the batch for offset ${offset} ${problem}`, {
        field: "batches",
      });
    const own = header.leaderEpoch === NONE ? leader.leaderEpoch : header.leaderEpoch;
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
  return batches;
}

function abortOpenTransactions({ clock, codecs }: RestorePorts, leader: LeaderReplica): void {
  for (const { producerId, epoch, transactionStart } of leader.log.producers.entries()) {
    if (transactionStart === undefined) continue;
    const marker = { producerId, producerEpoch: epoch, committed: false, coordinatorEpoch: 0 };
    leader.append(buildMarker(marker, Math.floor(clock.wallMs()), codecs.crc32c));
  }
}

function committed(leader: LeaderReplica, endOffset: Offset, deadlineMs: number): Promise<void> {
  const { topic, partition } = leader.name;
  const message = `the restored records of ${topic}-${partition} are not replicated yet`;
  return new Promise((resolve, reject) => {
    leader.wait(-1, {
      endOffset,
      deadlineMs,
      settle: (code) => (code === undefined ? resolve() : reject(new OttlaError(code, message))),
    });
  });
}
