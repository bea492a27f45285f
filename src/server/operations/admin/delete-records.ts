/** DeleteRecords on a partition's leader. */

import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { NONE } from "../../../core/model/ids.ts";
import { internalTopic } from "../../../core/model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../../../core/model/schemas-topic.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { Uploader } from "../../tiering/upload/uploader.ts";
import { checkSettled } from "../fetch/offset-lookup.ts";
import type { Partitions } from "../partitions.ts";
import { partitionError } from "../partitions.ts";
import type { DeleteRecordsOne, DeleteRecordsResult } from "./admin-api.ts";

export interface DeletionContext {
  readonly partitions: Partitions;
  /** Undefined without an object store. */
  readonly uploader?: Pick<Uploader, "deleteBefore"> | undefined;
}

/**
 * Raises the leader's log start offset, which followers adopt through replication. Settles once
 * every in-sync replica has it. Returns the retriable OFFSET_NOT_AVAILABLE if it depends on a high
 * watermark that a new leader does not know yet (as KIP-207 does for ListOffsets).
 */
export async function deleteRecordsOf(
  ports: Ports,
  { partitions, uploader }: DeletionContext,
  item: DeleteRecordsOne,
  timeoutMs: number,
): Promise<DeleteRecordsResult> {
  const { topic, partition } = item;
  try {
    const internal = internalTopic(topic);
    if (internal !== undefined) {
      const message = `records of internal topic ${topic} cannot be deleted: ${internal.owner} stores its state there`;
      throw new OttlaError("INVALID_TOPIC_EXCEPTION", message, { field: "topic" });
    }
    const leader = partitions.require(topic, partition);
    if (item.topicId !== undefined && item.topicId !== leader.name.topicId) {
      const message = `topic ${topic} has the id ${leader.name.topicId}, not the one that was named`;
      throw new OttlaError("PREVIEW_OUTDATED", message, { field: "topic_id" });
    }
    const readOnly = partitions.writeRefusal(leader);
    if (readOnly !== undefined) throw readOnly;
    checkDeletable(leader);
    // With a lagging high watermark, "all" would leave records that consumers have seen, and their
    // offsets would be out of range.
    if (item.beforeOffset === NONE || item.beforeOffset > leader.highWatermark)
      checkSettled(leader);
    const before: Offset = item.beforeOffset === NONE ? leader.highWatermark : item.beforeOffset;
    if (!Number.isSafeInteger(before) || before < 0) {
      throw new OttlaError(
        "OFFSET_OUT_OF_RANGE",
        `before_offset ${before}; expected 0 to ${leader.highWatermark}, or -1`,
        { field: "before_offset" },
      );
    }
    const limitMs = Math.max(0, timeoutMs);
    const deadlineMs = ports.clock.monotonicMs() + limitMs;
    const deleteLocally = (): Promise<void> => leader.deleteBefore(before, deadlineMs);
    // The remote start rises first: records that are only gone locally would be read from the store.
    // The leader refuses an offset above its high watermark.
    const work =
      uploader === undefined || before > leader.highWatermark
        ? deleteLocally()
        : uploader.deleteBefore(leader, before).then(deleteLocally);
    await within(ports, limitMs, work);
    const lowWatermark = Math.min(leader.lowWatermark, leader.unifiedLog.logStartOffset);
    return { topic, partition, error: undefined, lowWatermark, leader: undefined };
  } catch (thrown) {
    return {
      topic,
      partition,
      error: partitionError(topic, partition, thrown),
      lowWatermark: NONE,
      leader: partitions.hint(topic, partition),
    };
  }
}

/** A topic that is only compacted holds the latest value of each key, however old that is. */
function checkDeletable({ config, name }: LeaderReplica): void {
  const policy = config.cleanupPolicy;
  if (policy.includes("delete") || !policy.includes("compact")) return;
  const remedy =
    name.topic === SCHEMAS_TOPIC
      ? "delete subjects through the schema registry"
      : "write tombstones, or set cleanup.policy to compact,delete";
  throw new OttlaError(
    "POLICY_VIOLATION",
    `records of ${name.topic}-${name.partition} cannot be deleted by offset because cleanup.policy is compact; ${remedy}`,
    { field: "topic" },
  );
}

/**
 * Rejects with REQUEST_TIMED_OUT if the work takes longer, even on a hung disk. The work continues.
 */
export async function within(ports: Ports, limitMs: number, work: Promise<void>): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    const timer = ports.timers.after(limitMs, () => {
      reject(
        new OttlaError("REQUEST_TIMED_OUT", `the records were not deleted within ${limitMs} ms`),
      );
    });
    work
      .then(resolve, reject)
      .finally(() => timer.cancel())
      .catch(reject);
  });
}
