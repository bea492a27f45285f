/** The request and the result of producing one batch. */

import type { ItemError } from "../../../core/metadata/commands.ts";
import type { Offset, PartitionIndex } from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import type { Caller } from "../caller.ts";
import type { LeaderHint } from "../leader-hint.ts";

/** A client's connection or stream. Senders share a saturated broker equally. */
export interface ProduceSender {
  /** Once it is true, the client may repeat its unanswered batches through another sender. */
  readonly closed: boolean;
  /** Whether the listener's own memory limit counts this sender's requests until they are answered. */
  readonly isMemoryLimited?: boolean;
  /** While it is on, the listener stops reading this sender as soon as its protocol allows. */
  setBackpressure(isOn: boolean): void;
}

export interface PartitionProduce {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /** One RecordBatch v2; the broker keeps and patches these bytes. */
  readonly batch: Uint8Array;
  readonly acks: -1 | 0 | 1;
  /** Set by the leader when it has turned `acks` from 1 into -1. */
  readonly wasAcksOne?: boolean;
  /** How long to wait for the ISR, in ms. */
  readonly timeoutMs: number;
  /**
   * Answer UNKNOWN_PRODUCER_ID if the log has forgotten the producer, instead of accepting any sequence.
   * For clients that recover with a new producer id, and so keep their order and write no duplicates.
   */
  readonly refuseForgotten?: boolean;
  /** The producer has given up its earlier batches, or sent them to another cluster. */
  readonly startsAnywhere?: boolean;
  /** Dead letters hold jobs that their own topic accepted, so `max.message.bytes` does not apply. */
  readonly isLetters?: boolean | undefined;
  /** Required with a transactional batch, and ignored with any other. */
  readonly transaction?: ProduceTransaction | undefined;
  /** `CallerApi` sets it if the listener has not. Absent from the batches that brokers write. */
  readonly caller?: Caller;
  /** Absent from the batches that brokers write, which do not wait behind those of clients. */
  readonly sender?: ProduceSender;
  /** For `__scheduled`, set by the guard: why the caller may not write to a record's target. */
  readonly writeRefusal?: (topic: string) => ItemError | undefined;
  /**
   * For `__scheduled`, set by the broker: turns the validated batch into the one to store. It is
   * called once the partition's earlier batches are appended or refused.
   */
  readonly admit?: (batch: Batch) => Promise<Admitted>;
}

export interface Admitted {
  readonly batch: Batch;
  /** Treats acks=1 as acks=all. */
  readonly mustCommit: boolean;
  /** Not called if the batch is refused, or repeats one that is in the log. */
  readonly onAppended: () => void;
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
