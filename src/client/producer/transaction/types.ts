/** What the application uses inside `Producer.transaction`. */
import type { GroupMetadata } from "../../consumer/group/metadata.ts";
import type { Bytes } from "../../serializers.ts";
import type { ProducerRecord, RecordInput, SendOptions } from "../records.ts";
import type { RecordMetadata } from "../send-jobs.ts";

/**
 * The group that a transaction commits offsets for: the result of `consumer.groupMetadata()`, or
 * only the `groupId` for a consumer that is not a member.
 */
export interface TransactionGroup {
  readonly groupId: string;
  readonly memberId?: string | undefined;
  readonly generationId?: number | undefined;
  readonly groupInstanceId?: string | undefined;
}

export interface TransactionOffset {
  readonly topic: string;
  readonly partition: number;
  /** The next offset to process: the last processed offset plus one. */
  readonly offset: number;
  /** Text stored with the offset. Default "". */
  readonly metadata?: string | undefined;
}

/** An open transaction. It ends when its callback returns or throws. */
export interface Transaction<Key = Bytes, Value = Bytes> {
  /**
   * Like `Producer.send`, but it need not be awaited: the commit waits for it. If it fails, the
   * transaction aborts, even if the application catches the error.
   */
  send(record: ProducerRecord<Key, Value>, options?: SendOptions): Promise<RecordMetadata>;
  /** Like `Producer.sendBatch`, with the same differences as `send`. */
  sendBatch(
    topic: string,
    records: readonly RecordInput<Key, Value>[],
    options?: SendOptions,
  ): Promise<readonly RecordMetadata[]>;
  /**
   * Commits a group's offsets if, and only if, the transaction commits. They are sent when the
   * callback has returned. Throws INVALID_ARGUMENT, or ILLEGAL_GENERATION if `group` is undefined
   * because the consumer is out of its group. Either also aborts the transaction.
   */
  sendOffsets(
    offsets: readonly TransactionOffset[],
    group: TransactionGroup | GroupMetadata | undefined,
  ): void;
}
