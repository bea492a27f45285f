/** Offset lookups by timestamp and by leader epoch, on a partition's leader. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { LeaderEpoch } from "../../../core/model/ids.ts";
import { NONE } from "../../../core/model/ids.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { nextRecord } from "../../replication/next-record.ts";
import { Semaphore } from "../../scheduling/semaphore.ts";
import type { TimestampedOffset } from "../../storage/log-api.ts";
import type { Partitions } from "../partitions.ts";
import { epochRefusal, partitionError } from "../partitions.ts";
import type {
  LeaderEpochOne,
  LeaderEpochResult,
  ListOffsetOne,
  ListOffsetResult,
} from "./offsets-api.ts";

/** Kafka's special timestamps. */
const LATEST = -1;
const EARLIEST = -2;
const MAX_TIMESTAMP = -3;

/** A lookup by time holds what it has read while it waits for the memory to decompress it. */
const TIME_LOOKUPS_COUNT = 16;
/** For each broker. */
const TIME_LOOKUPS = new WeakMap<Partitions, Semaphore>();

function timeLookupsOf(partitions: Partitions): Semaphore {
  const lookups = TIME_LOOKUPS.get(partitions) ?? new Semaphore(TIME_LOOKUPS_COUNT);
  TIME_LOOKUPS.set(partitions, lookups);
  return lookups;
}

export async function listOffset(
  partitions: Partitions,
  item: ListOffsetOne,
): Promise<ListOffsetResult> {
  const { topic, partition } = item;
  try {
    const leader = partitions.require(topic, partition);
    checkEpoch(leader, item.currentLeaderEpoch ?? NONE);
    const isByTime = item.timestamp !== LATEST && item.timestamp !== EARLIEST;
    const found = await (isByTime
      ? timeLookupsOf(partitions).run(() => lookUp(partitions.require(topic, partition), item))
      : lookUp(leader, item));
    return { topic, partition, ...found, error: undefined, leader: undefined };
  } catch (thrown) {
    return {
      topic,
      partition,
      timestamp: NONE,
      error: partitionError(topic, partition, thrown),
      offset: NONE,
      leaderEpoch: NONE,
      leader: partitions.hint(topic, partition),
    };
  }
}

export function leaderEpochEnd(partitions: Partitions, item: LeaderEpochOne): LeaderEpochResult {
  try {
    const leader = partitions.require(item.topic, item.partition);
    checkEpoch(leader, item.currentLeaderEpoch);
    const { log } = leader;
    const { epoch, endOffset } = log.epochs.endOfForClient(item.leaderEpoch, log.logEndOffset);
    if (epoch < 0) return { error: undefined, leaderEpoch: NONE, endOffset: NONE };
    return { error: undefined, leaderEpoch: epoch, endOffset };
  } catch (thrown) {
    const error = partitionError(item.topic, item.partition, thrown);
    return { error, leaderEpoch: NONE, endOffset: NONE };
  }
}

function checkEpoch(leader: LeaderReplica, known: LeaderEpoch): void {
  const stale = epochRefusal(known, leader);
  if (stale !== undefined) throw new OttlaError(stale.code, stale.message);
}

async function lookUp(leader: LeaderReplica, item: ListOffsetOne): Promise<TimestampedOffset> {
  const { log, highWatermark } = leader;
  const { timestamp, fromOffset } = item;
  const isCommitted = item.isolationLevel === "read_committed";
  const endOffset = isCommitted ? log.lastStableOffset(highWatermark) : highWatermark;
  switch (timestamp) {
    case EARLIEST: {
      let offset = log.logStartOffset;
      if (fromOffset !== undefined) {
        offset = (await nextRecord(leader, Math.max(offset, Math.min(fromOffset, highWatermark))))
          .offset;
      }
      return { offset, timestamp: NONE, leaderEpoch: log.epochs.epochAt(offset) };
    }
    case LATEST:
      checkSettled(leader);
      return {
        offset: endOffset,
        timestamp: NONE,
        leaderEpoch: leader.leaderEpoch,
      };
    default: {
      // Timestamps above 2^53 are valid, and match no record.
      if (timestamp < MAX_TIMESTAMP || !Number.isInteger(timestamp)) {
        throw new OttlaError(
          "INVALID_REQUEST",
          `timestamp ${timestamp}; expected -3, -2, -1 or milliseconds since 1970`,
          { field: "timestamp" },
        );
      }
      const found =
        timestamp === MAX_TIMESTAMP
          ? await log.offsetOfMaxTimestamp(endOffset)
          : await log.offsetForTimestamp(timestamp, endOffset);
      // The largest timestamp and "not found" depend on the whole log. A match stays the first one
      // regardless.
      if (found === undefined || timestamp === MAX_TIMESTAMP) checkSettled(leader);
      return found ?? { offset: NONE, timestamp: NONE, leaderEpoch: NONE };
    }
  }
}

/**
 * A new leader's high watermark may be behind its predecessor's. An error is better than a lower
 * offset.
 */
export function checkSettled(leader: LeaderReplica): void {
  if (leader.settled) return;
  const { topic, partition } = leader.name;
  throw new OttlaError(
    "OFFSET_NOT_AVAILABLE",
    `the high watermark of ${topic}-${partition} is catching up after an election`,
  );
}
