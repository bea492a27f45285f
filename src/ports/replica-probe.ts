/** The JSON requests and responses of `ProbeReplicas`, a method of the gateway channel. */
import type { BrokerId, Offset, PartitionIndex, TopicId } from "../core/model/ids.ts";

export interface ReplicaProbe {
  readonly topicId: TopicId;
  readonly partitions: readonly PartitionIndex[];
  /** Starts or renews the tap of each replica that is a leader. */
  readonly tap?: boolean;
  /** Asks for the steps that the tap recorded for the record at this offset. */
  readonly stepsOf?: Offset;
}

export interface RecordStep {
  readonly type: "appended" | "durable" | "replicated" | "committed" | "acknowledged";
  /** The follower for `replicated`, otherwise the leader. */
  readonly brokerId: BrokerId;
  /** Since the append, on the leader's monotonic clock. */
  readonly atMs: number;
}

/** A replica that is offline, or between two roles, is left out of the response. */
export interface ProbedReplica {
  readonly partition: PartitionIndex;
  readonly logStartOffset: Offset;
  readonly logEndOffset: Offset;
  readonly highWatermark: Offset;
  readonly steps?: readonly RecordStep[];
}
