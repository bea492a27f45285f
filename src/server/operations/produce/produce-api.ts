/** The request and the result of producing one batch. */

import type { ItemError } from "../../../core/metadata/commands.ts";
import type { Offset, PartitionIndex } from "../../../core/model/ids.ts";
import type { LeaderHint } from "../leader-hint.ts";
import type { Writer } from "./writer.ts";

export interface PartitionProduce<From extends Writer = Writer> {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /** One RecordBatch v2; the broker keeps and patches these bytes. */
  readonly batch: Uint8Array;
  readonly acks: -1 | 0 | 1;
  /** How long to wait for the ISR, in ms. */
  readonly timeoutMs: number;
  /** Required with a transactional batch, and ignored with any other. */
  readonly transaction?: ProduceTransaction | undefined;
  readonly writer: From;
  /** For `__scheduled`, set by the guard: why the caller may not write to a record's target. */
  readonly writeRefusal?: (topic: string) => ItemError | undefined;
}

export interface ProduceTransaction {
  readonly transactionalId: string;
  /**
   * The flow, as in `transaction.version`. With 1 the client has added the partition to its
   * transaction, and the broker verifies that. With 2 the broker adds it (KIP-890).
   */
  readonly version: 1 | 2;
}

export interface ProduceResult {
  readonly error: ItemError | undefined;
  /** -1 with an error. */
  readonly baseOffset: Offset;
  /** -1 unless LogAppendTime. */
  readonly logAppendTimeMs: number;
  readonly logStartOffset: Offset;
  /** With NOT_LEADER_OR_FOLLOWER: the leader, if it is known. */
  readonly leader: LeaderHint | undefined;
  /** The indexes of the records that were not stored because of their deduplication id. */
  readonly duplicates?: readonly number[];
  /** The duplicates that have another fingerprint than the stored record. */
  readonly conflicts?: readonly number[];
  /** The records that caused the batch to be refused (KIP-467). */
  readonly recordErrors?: readonly { readonly batchIndex: number; readonly message: string }[];
}
