/** The messages of the `shares` channel, which the leader of a share partition or of `__scheduled` opens. */
import type { PartitionIndex, TopicId } from "../model/ids.ts";
import type {
  ShareStateReadResult,
  ShareStateRequest,
  ShareStateWrite,
} from "../model/share-state.ts";

/** A batch that a broker produces on a partition's leader: dead letters, or scheduled records that are due. */
export interface BrokerBatch {
  readonly topic: string;
  /** If it is given, a later topic of the same name refuses the batch. */
  readonly topicId?: TopicId;
  readonly partition: PartitionIndex;
  readonly batch: Uint8Array;
  /** The batch holds dead letters, and not scheduled records. */
  readonly isLetters?: boolean;
  /** The topic of the letters' jobs. */
  readonly source?: string;
}

export type ShareCall = ShareStateRequest | ShareStateWrite | BrokerBatch;

export interface SharesUp {
  readonly calls: readonly { readonly id: number; readonly call: ShareCall }[];
}

export interface SharesDown {
  /** Only the result of a read has a state. */
  readonly answers: readonly { readonly id: number; readonly result: ShareStateReadResult }[];
}
