/** Computes where an offset reset puts a partition. */
import type { TopicPartition } from "../../../client/index.ts";
import { OttlaError } from "../../../core/model/errors.ts";

export type ResetTarget =
  | { readonly type: "earliest" | "latest" | "current" }
  | { readonly type: "offset"; readonly offset: number }
  | { readonly type: "timestamp"; readonly timestampMs: number }
  | { readonly type: "shift"; readonly by: number };

export interface ResetPartition extends TopicPartition {
  /** Null if no offset is committed. */
  readonly committed: number | null;
  readonly logStart: number;
  readonly logEnd: number;
  /** For a timestamp target: the first record at or after it, or null if there is none. */
  readonly atTimestamp?: number | null;
}

export interface PlannedOffset extends TopicPartition {
  readonly currentOffset: number | null;
  readonly newOffset: number;
  /** Why the offset differs from the requested one, or "" if it does not. */
  readonly note: string;
}

/** Throws INVALID_REQUEST for a shift when no offset is committed. */
export function planOffset(partition: ResetPartition, target: ResetTarget): PlannedOffset {
  const { committed, logEnd, logStart } = partition;
  switch (target.type) {
    case "earliest":
      return planned(partition, logStart);
    case "latest":
      return planned(partition, logEnd);
    case "current":
      if (committed !== null) return planned(partition, committed);
      return planned(partition, logEnd, "no committed offset; using the log end offset");
    case "offset":
      return within(partition, target.offset);
    case "timestamp": {
      const { atTimestamp = null } = partition;
      if (atTimestamp !== null) return within(partition, atTimestamp);
      return planned(
        partition,
        logEnd,
        "no record at or after that time; using the log end offset",
      );
    }
    case "shift":
      if (committed === null) {
        const message = `nothing is committed for ${partition.topic}-${partition.partition}, so there is nothing to shift`;
        throw new OttlaError("INVALID_REQUEST", message, { field: "to" });
      }
      return within(partition, committed + target.by);
  }
}

function within(partition: ResetPartition, wanted: number): PlannedOffset {
  const { logEnd, logStart } = partition;
  if (wanted < logStart)
    return planned(partition, logStart, `${wanted} is below the log start offset`);
  if (wanted > logEnd) return planned(partition, logEnd, `${wanted} is above the log end offset`);
  return planned(partition, wanted);
}

function planned(partition: ResetPartition, newOffset: number, note = ""): PlannedOffset {
  const { committed, topic } = partition;
  return { topic, partition: partition.partition, currentOffset: committed, newOffset, note };
}

export interface TopicScope {
  readonly topic: string;
  /** Undefined means all partitions. */
  readonly partitions: readonly number[] | undefined;
}
