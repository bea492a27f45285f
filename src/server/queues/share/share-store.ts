/** What a partition's leader needs from other brokers to serve share groups. */
import type { ItemError } from "../../../core/metadata/commands.ts";
import type { BrokerId, PartitionIndex } from "../../../core/model/ids.ts";
import type {
  ShareStateReadResult,
  ShareStateRequest,
  ShareStateResult,
  ShareStateWrite,
} from "../../../core/model/share-state.ts";

export interface DeadLetterBatch {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /** One record batch without a producer id. */
  readonly batch: Uint8Array;
  /** See `ProduceOne.isLetters`. */
  readonly isLetters?: boolean;
}

/** Each call is one attempt that settles within a bounded time and never rejects. */
export interface ShareStore {
  /**
   * Asks the group's coordinator, which commits the leader epoch before it answers. A share group
   * without state for the partition gets `NO_SHARE_STATE`.
   */
  read(request: ShareStateRequest): Promise<ShareStateReadResult>;
  /** Settles without an error once the state is committed. */
  write(request: ShareStateWrite): Promise<ShareStateResult>;
  /** Produces with `acks=all` on `leader`, which may be this broker. No ACL applies. */
  produce(leader: BrokerId, letters: DeadLetterBatch): Promise<{ error: ItemError | undefined }>;
}
