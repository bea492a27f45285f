/** The leader's part of a restore: it appends batches at the offsets that they had in the backup. */

import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset, PartitionIndex, TopicId } from "../../../core/model/ids.ts";
import { NONE } from "../../../core/model/ids.ts";
import { placeBatch, splitBatches } from "../../../core/record/batch.ts";
import type { AppendTimes } from "../../../core/replica/append-times.ts";
import type { Ports } from "../../../ports/ports.ts";
import { abortRetiredTransactions } from "../../replication/retired-transactions.ts";
import type { Tiering } from "../../tiering/tiering.ts";
import { type Partitions, topicRefusal } from "../partitions.ts";
import { checkCopiedBatches, committed, requireMinIsr } from "./copied-batches.ts";

export interface RestoreBatches {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** The request holds only if the log ends here. With -1, it only asks for the log's end. */
  readonly baseOffset: Offset;
  /** Any number of batches, with their offsets and leader epochs. Epoch -1 stands for the leader's. */
  readonly batches: Uint8Array;
  /** Those of the whole backup. */
  readonly appendTimes: AppendTimes;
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
  requireMinIsr(leader);
  const { leaderEpoch } = leader;
  const batches = splitBatches(request.batches).map((batch) =>
    batch.header.leaderEpoch === NONE
      ? placeBatch(batch, { baseOffset: batch.header.baseOffset, leaderEpoch })
      : batch,
  );
  checkCopiedBatches(ports, leader, batches);
  if (batches.length > 0) {
    leader.takeAppendTimes(request.appendTimes);
    leader.appendPlaced(batches);
  }
  if (isLast) abortRetiredTransactions(ports, leader);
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
