/**
 * The leader's side of a coordinator's lag query: high watermarks, and record timestamps at given
 * offsets. Only batch headers are used, and recent batches come from the tail cache.
 */
import { timestampWithin } from "../../../core/group/offsets/lag.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { NONE, type Offset, type PartitionIndex, type TopicId } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type {
  AnsweredPartition,
  AskedPartition,
  OffsetsQuestion,
} from "../../../core/replica/offsets-messages.ts";
import type { PeerChannels, PeerStream } from "../../../ports/peer-network.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { nextRecord } from "../../replication/next-record.ts";

export type LeaderLookup = (
  topicId: TopicId,
  partition: PartitionIndex,
) => LeaderReplica | undefined;

type AnsweringStream = PeerStream<PeerChannels["offsets"]["down"], PeerChannels["offsets"]["up"]>;

const SLICE_MS = 2;

/** Omits partitions that this broker does not lead. */
export async function answerOffsets(
  ports: Ports,
  lookup: LeaderLookup,
  asked: readonly AskedPartition[],
): Promise<readonly AnsweredPartition[]> {
  const { clock, timers } = ports;
  const answers: AnsweredPartition[] = [];
  let sliceMs = clock.monotonicMs();
  for (const { lossEpoch, offsets, partition, shareGroupId, topicId } of asked) {
    const leader = lookup(topicId, partition);
    if (leader === undefined || leader.leaderEpoch < (lossEpoch ?? NONE)) continue;
    // Read first: a record that is stable now cannot be aborted while the offsets are looked up.
    const stableOffset = leader.log.lastStableOffset(leader.highWatermark);
    const timestamps: number[] = [];
    const skippedCounts: number[] = [];
    for (const offset of offsets) {
      const { timestamp, skippedCount } = await waitingAt(ports, leader, offset);
      timestamps.push(timestamp);
      skippedCounts.push(skippedCount);
      if (clock.monotonicMs() - sliceMs < SLICE_MS) continue;
      await timers.yield();
      sliceMs = clock.monotonicMs();
    }
    const { highWatermark, log } = leader;
    const { logStartOffset } = leader.unifiedLog;
    answers.push({
      topicId,
      partition,
      logStartOffset,
      highWatermark,
      timestamps,
      ...(skippedCounts.some((count) => count > 0) && { skippedCounts }),
      ...(log.producers.hasTransactions && { unstableCount: highWatermark - stableOffset }),
      ...(shareGroupId !== undefined && { lockedCount: leader.lockedCountOf(shareGroupId) }),
      ...(lossEpoch !== undefined && { lossOffset: leader.unifiedLog.epochStart(lossEpoch) }),
    });
  }
  return answers;
}

/** Serves one coordinator's stream, one question after the other. */
export function serveOffsets(ports: Ports, stream: AnsweringStream, lookup: LeaderLookup): void {
  let answering: Promise<void> = Promise.resolve();
  let waitingCount = 0;
  let open = true;
  stream.onEnd = () => {
    open = false;
  };
  const answer = async ({ id, partitions }: OffsetsQuestion): Promise<void> => {
    waitingCount--;
    if (open) stream.send({ id, partitions: await answerOffsets(ports, lookup, partitions) });
  };
  stream.onMessage = (question) => {
    waitingCount++;
    if (
      waitingCount > LIMITS.offsetsQuestionsCount ||
      sizeOf(question) > LIMITS.offsetsAskedCount
    ) {
      open = false;
      stream.close();
      return;
    }
    answering = answering
      .then(() => answer(question))
      .catch((error: unknown) => {
        ports.logger.error("failed to answer a coordinator's lag query", { error });
      });
  };
}

/** Partitions and offsets of a question. */
export function sizeOf({ partitions }: Pick<OffsetsQuestion, "partitions">): number {
  let size = partitions.length;
  for (const { offsets } of partitions) size += offsets.length;
  return size;
}

/** The first record that waits for a consumer at some offset. */
interface Waiting {
  /** -1 if there is no such record, or its timestamp is unknown. */
  readonly timestamp: number;
  /** The markers and aborted records before it. */
  readonly skippedCount: number;
}

const NOTHING_WAITS: Waiting = { timestamp: NONE, skippedCount: 0 };

async function waitingAt(
  { logger }: Ports,
  leader: LeaderReplica,
  offset: Offset,
): Promise<Waiting> {
  const { highWatermark, unifiedLog } = leader;
  const from = Math.max(offset, unifiedLog.logStartOffset);
  if (from >= highWatermark) return NOTHING_WAITS;
  // A scrape never calls the object store.
  if (unifiedLog.isRemote(from))
    return { timestamp: unifiedLog.remoteTimestampAt(from), skippedCount: 0 };
  try {
    const next = await nextRecord(leader, from);
    const timestamp = next.header === undefined ? NONE : timestampWithin(next.header, next.offset);
    // Offsets that retention removed count as lag, unless no record is left at all.
    return { timestamp, skippedCount: next.offset - (next.header === undefined ? offset : from) };
  } catch (thrown) {
    const error = toOttlaError(thrown);
    if (!(thrown instanceof OttlaError)) throw thrown;
    // The log changed or went offline. Report no timestamp rather than a wrong one.
    logger.debug("the time of an offset is not known", { code: error.code, offset });
    return NOTHING_WAITS;
  }
}
