/** The messages of the `shares` channel, which the leader of a share partition opens. */
import type { PartitionIndex } from "../model/ids.ts";
import type {
  ShareStateReadResult,
  ShareStateRequest,
  ShareStateWrite,
} from "../model/share-state.ts";

/** A batch for a dead-letter topic, sent to that partition's leader. */
export interface DeadLetters {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly batch: Uint8Array;
}

export type ShareCall = ShareStateRequest | ShareStateWrite | DeadLetters;

export interface SharesUp {
  readonly calls: readonly { readonly id: number; readonly call: ShareCall }[];
}

export interface SharesDown {
  /** Only the result of a read has a state. */
  readonly answers: readonly { readonly id: number; readonly result: ShareStateReadResult }[];
}
