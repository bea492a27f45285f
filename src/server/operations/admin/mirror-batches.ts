/** The leader's part of mirroring: it appends batches at the offsets that they have in the source. */

import { LETTERS_SOURCES } from "../../../core/config/letter-keys.ts";
import { frozenError } from "../../../core/metadata/decide/mirror-cuts.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { letterOriginOf } from "../../../core/metadata/letter-origins.ts";
import { mirrorOf, type StoredMark } from "../../../core/metadata/mirrors.ts";
import { isDefaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { NONE, type Offset, RETIRED_PRODUCER_IDS } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { jobTopicOf } from "../../../core/queue/letter-headers.ts";
import { isControl, splitBatches } from "../../../core/record/batch.ts";
import { fillDeletedGap, isDeletedGap } from "../../../core/replica/mirror-gaps.ts";
import type {
  MirrorAppend,
  MirrorAppended,
  MirrorLog,
} from "../../../core/replica/mirror-messages.ts";
import {
  type CleanedEnds,
  cleanedEndsAfter,
  continuingRewound,
} from "../../../core/replica/mirror-rewinds.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { firstHeaders } from "../../storage/open-batch.ts";
import type { MetadataBarrier } from "../metadata-barrier.ts";
import { partitionError, topicRefusal } from "../partitions.ts";
import type { Traffic } from "../traffic.ts";
import { checkCopiedBatches, committed, requireMinIsr } from "./copied-batches.ts";
import { type DeletionContext, within } from "./delete-records.ts";

export interface MirrorBatchesContext extends DeletionContext {
  readonly ports: Ports;
  readonly image: () => MetadataImage;
  readonly barrier: Pick<MetadataBarrier, "pass">;
  readonly traffic: Traffic;
}

/** One slow partition delays the others of its request by no more than this. */
const ITEM_MS = 5_000;
const POLL_MS = 25;

const cleanedEnds = new WeakMap<LeaderReplica, CleanedEnds>();

/** A leader knows nothing of the batches that it inherited. */
function cleanedEndsOf(leader: LeaderReplica): CleanedEnds {
  const { logEndOffset } = leader.log;
  return cleanedEnds.get(leader) ?? { removedEnd: logEndOffset, decidedEnd: logEndOffset };
}

/** Each result describes a log that is committed to its end. */
export async function mirrorBatches(
  context: MirrorBatchesContext,
  appends: readonly MirrorAppend[],
  timeoutMs: number,
): Promise<MirrorAppended[]> {
  const { barrier, image, partitions, ports } = context;
  const deadlineMs = ports.clock.monotonicMs() + Math.min(timeoutMs, ITEM_MS);
  let passed: Promise<boolean> | undefined;
  const answer = async (one: MirrorAppend): Promise<MirrorAppended> => {
    try {
      // A probe or a refusal must reflect the switch that the caller has just made.
      if (one.baseOffset === NONE || mirrorOf(image(), one.topicId)?.state !== "mirroring") {
        passed ??= barrier.pass();
        if (!(await passed))
          throw new OttlaError(
            "LEADER_NOT_AVAILABLE",
            "the broker cannot confirm that its metadata is current",
          );
      }
      if (one.anyReplica) return describeReplica(context, one);
      const leftMs = deadlineMs - ports.clock.monotonicMs();
      return await partitions.openings.run(one, leftMs, () =>
        mirrorPartition(context, one, deadlineMs),
      );
    } catch (thrown) {
      return { error: partitionError(one.topic, one.partition, thrown) };
    }
  };
  const answers: Promise<MirrorAppended>[] = [];
  for (const one of appends) {
    if (answers.length > 0 && ports.turns.isSpent) await ports.turns.next("small", appends);
    answers.push(answer(one));
  }
  return await Promise.all(answers);
}

function describeReplica(
  { partitions }: MirrorBatchesContext,
  { partition, topic }: MirrorAppend,
): MirrorLog {
  const { highWatermark, log, unifiedLog } =
    partitions.readable(topic, partition, true) ?? partitions.require(topic, partition);
  // A cleaning that was interrupted leaves no note of how far it got, but it never reads the active segment.
  const isCompacted = log.config.cleanupPolicy.includes("compact");
  const cleanedEnd = isCompacted
    ? (log.segments.at(-1)?.baseOffset ?? 0)
    : log.compaction.cleanedOffset;
  return {
    isAppended: false,
    startOffset: unifiedLog.logStartOffset,
    lastStableOffset: log.lastStableOffset(highWatermark),
    endOffset: log.logEndOffset,
    lastEpoch: log.epochs.latest,
    fixedEnd: Math.max(cleanedEnd, unifiedLog.tiered?.endOffset ?? 0),
  };
}

async function mirrorPartition(
  context: MirrorBatchesContext,
  one: MirrorAppend,
  deadlineMs: number,
): Promise<MirrorLog> {
  const { image, partitions, ports } = context;
  const { baseOffset, partition, startOffset, topic } = one;
  if (isDefaultLetterTopic(topic)) await requireLetterSources(context, one);
  let leader = partitions.require(topic, partition);
  while (
    !leader.hasMatchedFollowers ||
    leader.log.queuedBytes + one.batches.length > LIMITS.appendQueueBytes
  ) {
    if (ports.clock.monotonicMs() >= deadlineMs) {
      const awaited = leader.hasMatchedFollowers ? "disk" : "followers";
      throw new OttlaError(
        "REQUEST_TIMED_OUT",
        `the leader of ${topic}-${partition} waits for its ${awaited}`,
      );
    }
    await ports.timers.sleep(POLL_MS);
    leader = partitions.require(topic, partition);
  }
  const stale = topicRefusal(one.topicId, leader);
  if (stale !== undefined) throw new OttlaError(stale.code, stale.message);
  const mark = mirrorOf(image(), one.topicId);
  if (baseOffset !== NONE && mark?.state !== "mirroring") {
    throw new OttlaError(
      "MIRROR_REFUSED",
      `topic ${topic} is ${mark?.state ?? "not a mirror"}, and takes no copied records`,
    );
  }
  if (baseOffset !== NONE && mark?.cut?.isFrozen) throw frozenError(topic);
  const { log, unifiedLog } = leader;
  const isAppended = mark !== undefined && baseOffset === log.logEndOffset;
  if (isAppended && one.batches.length > 0) append(context, leader, mark, one);
  const endOffset = mark?.state === "promoted" ? copiedEnd(leader, mark) : log.logEndOffset;
  const lastEpoch =
    endOffset === unifiedLog.tiered?.endOffset
      ? unifiedLog.tiered.lastEpoch
      : unifiedLog.epochAt(endOffset - 1);
  await committed(leader, log.logEndOffset, deadlineMs);
  if (isAppended && startOffset > unifiedLog.logStartOffset && startOffset <= endOffset) {
    await within(ports, ITEM_MS, raiseStart(context, leader, startOffset));
  }
  const lastStableOffset = Math.min(endOffset, log.lastStableOffset(leader.highWatermark));
  const cleaned = mark?.cut && { cleaned: cleanedEndsOf(leader) };
  return {
    isAppended,
    startOffset: unifiedLog.logStartOffset,
    lastStableOffset,
    endOffset,
    lastEpoch,
    ...cleaned,
    ...(baseOffset === NONE && log.appendTimes.length > 0 && { appendTimes: log.appendTimes }),
  };
}

/**
 * The topic's sources decide who may read it, and the copier brings them separately from the letters.
 * All letters of a batch have one source.
 */
async function requireLetterSources(
  { image, ports }: MirrorBatchesContext,
  { batches, topic }: MirrorAppend,
): Promise<void> {
  const sources = letterOriginOf(image(), topic)?.sources;
  if (sources === undefined || batches.length === 0) return;
  for (const batch of splitBatches(batches)) {
    if (isControl(batch.header) || batch.header.recordsCount === 0) continue;
    const source = jobTopicOf(await firstHeaders(ports, batch));
    if (source === undefined || sources.includes(source)) continue;
    const message = `a dead letter of topic ${source} waits until ${LETTERS_SOURCES} of ${topic} is copied`;
    throw new OttlaError("LEADER_NOT_AVAILABLE", message);
  }
}

function append(
  { image, ports, traffic }: MirrorBatchesContext,
  leader: LeaderReplica,
  { ownEpoch }: StoredMark,
  { appendTimes, batches: bytes }: MirrorAppend,
): void {
  requireMinIsr(leader);
  let batches = splitBatches(bytes);
  let recordsCount = 0;
  for (const { header } of batches) {
    const { baseOffset, leaderEpoch, producerId } = header;
    if (leaderEpoch >= ownEpoch) {
      const message = `the batch for offset ${baseOffset} has leader epoch ${leaderEpoch}; the mirror takes epochs below ${ownEpoch} until FollowTopics raises that`;
      throw new OttlaError("UNKNOWN_LEADER_EPOCH", message, { field: "batches" });
    }
    if (producerId >= 0 && producerId < RETIRED_PRODUCER_IDS) {
      const message = `the batch for offset ${baseOffset} has producer id ${producerId}; expected -1, or at least ${RETIRED_PRODUCER_IDS}`;
      throw new OttlaError("INVALID_RECORD", message, { field: "batches" });
    }
    recordsCount += header.recordsCount;
  }
  checkCopiedBatches(ports, leader, batches);
  const { producers } = leader.log;
  const rewind = image().topics.get(leader.name.topicId)?.rewind;
  if (rewind?.endOffsets[leader.name.partition] !== undefined)
    batches = continuingRewound(batches, rewind.epoch, producers, ports.codecs.crc32c);
  cleanedEnds.set(leader, cleanedEndsAfter(cleanedEndsOf(leader), batches, producers));
  leader.takeAppendTimes(appendTimes);
  let from = 0;
  for (const [at, { header }] of batches.entries()) {
    if (!isDeletedGap(header)) continue;
    // The earlier batches decide which transactions are open.
    if (at > from) leader.appendPlaced(batches.slice(from, at));
    const later = batches.slice(at + 1);
    leader.appendPlaced(
      fillDeletedGap(
        header,
        later,
        leader.log.producers,
        ports.clock.wallMs(),
        ports.codecs.crc32c,
      ),
    );
    from = at + 1;
  }
  if (from < batches.length) leader.appendPlaced(batches.slice(from));
  const counted = traffic.of(leader.name.topic);
  counted.messagesIn += recordsCount;
  counted.bytesIn += bytes.length;
}

/** The mark keeps the ends once they are reported, because retention deletes the epochs that show them. */
function copiedEnd(
  { log, name, unifiedLog }: LeaderReplica,
  { endOffsets, ownEpoch }: StoredMark,
): Offset {
  if (endOffsets !== null) return endOffsets[name.partition] ?? 0;
  if (unifiedLog.knowsEpoch(ownEpoch - 1))
    return unifiedLog.epochEnd(ownEpoch - 1, log.logEndOffset).endOffset;
  throw new OttlaError(
    "OFFSET_NOT_AVAILABLE",
    `the epochs of ${name.topic}-${name.partition} are being read from the object store`,
  );
}

/** The remote start rises first: records that are only gone locally would be read from the store. */
async function raiseStart(
  { uploader }: MirrorBatchesContext,
  leader: LeaderReplica,
  offset: Offset,
): Promise<void> {
  await uploader?.deleteBefore(leader, offset);
  if (!leader.closed) await leader.raiseLogStart(offset);
}
