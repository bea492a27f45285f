/** What the coordinator knows about one transactional id. */
import {
  type PartitionIndex,
  type ProducerEpoch,
  partitionKey,
  type TopicId,
} from "../model/ids.ts";
import type { ProducerIdentity, TransactionState, TransactionVersion } from "./calls.ts";

/** The highest epoch that a producer gets. The one above it is left for the marker that fences it. */
export const LAST_PRODUCER_EPOCH: ProducerEpoch = 0x7ffe;

/** The id tells a deleted topic from a newer one with the same name. */
export interface TransactionPartition {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
}

/** What the markers of a decided transaction carry. */
export interface MarkerIdentity extends ProducerIdentity {
  readonly transactionVersion: TransactionVersion;
}

export type StoredState = Exclude<TransactionState, "PrepareEpochFence" | "Dead">;

export interface Transaction {
  /** The only identity that may begin or continue a transaction. */
  producer: ProducerIdentity;
  /**
   * The identity that the same producer had before its epoch was last raised. It identifies a repeated
   * request. Undefined once a transaction has begun, or if a new producer has taken over.
   */
  previous: ProducerIdentity | undefined;
  /** Set in PrepareCommit and PrepareAbort only. */
  marker: MarkerIdentity | undefined;
  state: StoredState;
  timeoutMs: number;
  /** By `keyOf`. After the decision, a partition is removed when it has its marker. */
  readonly partitions: Map<string, TransactionPartition>;
  /** In ms since the epoch. -1 in the state Empty. */
  startTimeMs: number;
  updateTimeMs: number;
}

export function keyOf({ topicId, partition }: Omit<TransactionPartition, "topic">): string {
  return partitionKey(topicId, partition);
}

export function isSameProducer(
  left: ProducerIdentity,
  right: ProducerIdentity | undefined,
): boolean {
  return left.producerId === right?.producerId && left.producerEpoch === right.producerEpoch;
}

/** Whether the transaction is decided and its markers are being written. */
export function isCompleting({ state }: Transaction): boolean {
  return state === "PrepareCommit" || state === "PrepareAbort";
}
