/** Offset lookups by timestamp and by leader epoch, on a partition's leader. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { LeaderEpoch } from "../../../core/model/ids.ts";
import { NONE, type Offset } from "../../../core/model/ids.ts";
import { Semaphore } from "../../concurrency/semaphore.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { nextRecord } from "../../replication/next-record.ts";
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
const EARLIEST_LOCAL = -4;
const LATEST_TIERED = -5;
const EARLIEST_PENDING_UPLOAD = -6;

const NOT_FOUND: TimestampedOffset = { offset: NONE, timestamp: NONE, leaderEpoch: NONE };

/** A lookup by time holds what it has read while it waits for the memory to decompress it. */
const TIME_LOOKUPS_COUNT = 16;
/** For each broker. Lookups that may wait for the object store queue apart from the others. */
const TIME_LOOKUPS = new WeakMap<Partitions, Semaphore>();
const REMOTE_TIME_LOOKUPS = new WeakMap<Partitions, Semaphore>();

function timeLookupsOf(partitions: Partitions, { unifiedLog }: LeaderReplica): Semaphore {
  const all = unifiedLog.hasRemoteRecords ? REMOTE_TIME_LOOKUPS : TIME_LOOKUPS;
  const lookups = all.get(partitions) ?? new Semaphore(TIME_LOOKUPS_COUNT);
  all.set(partitions, lookups);
  return lookups;
}

export async function listOffset(
  partitions: Partitions,
  item: ListOffsetOne,
): Promise<ListOffsetResult> {
  const { topic, partition } = item;
  try {
    const leader = leaderOf(partitions, item);
    const isByTime = item.timestamp >= 0 || item.timestamp === MAX_TIMESTAMP;
    const found = await (isByTime
      ? timeLookupsOf(partitions, leader).run(() =>
          lookUp(partitions.require(topic, partition), item),
        )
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
    const { log, unifiedLog } = leaderOf(partitions, item);
    if (item.leaderEpoch !== NONE && !unifiedLog.knowsEpoch(item.leaderEpoch)) {
      const message = `the end of leader epoch ${item.leaderEpoch} is being read from the object store`;
      throw new OttlaError("REMOTE_STORAGE_UNAVAILABLE", message);
    }
    const { epoch, endOffset } = unifiedLog.epochEnd(item.leaderEpoch, log.logEndOffset);
    if (epoch < 0) return { error: undefined, leaderEpoch: NONE, endOffset: NONE };
    return { error: undefined, leaderEpoch: epoch, endOffset };
  } catch (thrown) {
    const error = partitionError(item.topic, item.partition, thrown);
    return { error, leaderEpoch: NONE, endOffset: NONE };
  }
}

/** A follower checks the epoch too, which tells the client whether it or the broker is behind. */
function leaderOf(partitions: Partitions, item: ListOffsetOne | LeaderEpochOne): LeaderReplica {
  const { currentLeaderEpoch = NONE, partition, topic } = item;
  const replica = partitions.readable(topic, partition, true);
  const stale = replica && epochRefusal(currentLeaderEpoch, replica);
  if (stale !== undefined) throw new OttlaError(stale.code, stale.message);
  return partitions.require(topic, partition);
}

async function lookUp(leader: LeaderReplica, item: ListOffsetOne): Promise<TimestampedOffset> {
  const { log, unifiedLog, highWatermark } = leader;
  const { timestamp, fromOffset } = item;
  const isCommitted = item.isolationLevel === "read_committed";
  const endOffset = isCommitted ? log.lastStableOffset(highWatermark) : highWatermark;
  switch (timestamp) {
    case EARLIEST: {
      let offset = unifiedLog.logStartOffset;
      if (fromOffset !== undefined) {
        offset = Math.max(offset, Math.min(fromOffset, highWatermark));
        // Lag is not worth a call to the object store.
        if (!unifiedLog.isRemote(offset)) offset = (await nextRecord(leader, offset)).offset;
      }
      return at(offset, unifiedLog.epochAt(offset));
    }
    case EARLIEST_LOCAL:
      return at(log.logStartOffset, log.epochs.epochAt(log.logStartOffset));
    case LATEST_TIERED:
    case EARLIEST_PENDING_UPLOAD: {
      const { tiered } = unifiedLog;
      if (tiered === undefined || tiered.endOffset <= tiered.startOffset) return NOT_FOUND;
      if (timestamp === LATEST_TIERED) return at(tiered.endOffset - 1, tiered.lastEpoch);
      const offset = Math.max(tiered.endOffset, log.logStartOffset);
      return at(
        offset,
        offset < log.logEndOffset ? unifiedLog.epochAt(offset) : leader.leaderEpoch,
      );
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
          `timestamp ${timestamp}; expected -6 to -1, or milliseconds since 1970`,
          { field: "timestamp" },
        );
      }
      const found =
        timestamp === MAX_TIMESTAMP
          ? await unifiedLog.offsetOfMaxTimestamp(endOffset)
          : await unifiedLog.offsetForTimestamp(timestamp, endOffset);
      // The largest timestamp and "not found" depend on the whole log. A match stays the first one
      // regardless.
      if (found === undefined || timestamp === MAX_TIMESTAMP) checkSettled(leader);
      return found ?? NOT_FOUND;
    }
  }
}

function at(offset: Offset, leaderEpoch: LeaderEpoch): TimestampedOffset {
  return { offset, timestamp: NONE, leaderEpoch };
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
