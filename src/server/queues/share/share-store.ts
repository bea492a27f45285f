/** What a partition's leader needs from other brokers to serve share groups. */
import type { ItemError } from "../../../core/metadata/commands.ts";
import type { BrokerId } from "../../../core/model/ids.ts";
import type {
  ShareStateReadResult,
  ShareStateRequest,
  ShareStateResult,
  ShareStateWrite,
} from "../../../core/model/share-state.ts";
import type { BrokerBatch } from "../../../core/replica/share-messages.ts";

/** Each call is one attempt that settles within a bounded time. Only `prepareLetters` rejects. */
export interface ShareStore {
  /**
   * Asks the group's coordinator, which commits the leader epoch before it answers. A share group
   * without state for the partition gets `NO_SHARE_STATE`.
   */
  read(request: ShareStateRequest): Promise<ShareStateReadResult>;
  /** Settles without an error once the state is committed. */
  write(request: ShareStateWrite): Promise<ShareStateResult>;
  /** See `LetterTopics.prepare`. */
  prepareLetters(groupId: string, source: string, wanted: string): Promise<string>;
  /** Produces with `acks=all` on `leader`, which may be this broker. No ACL applies. */
  produce(leader: BrokerId, letters: BrokerBatch): Promise<{ error: ItemError | undefined }>;
}
