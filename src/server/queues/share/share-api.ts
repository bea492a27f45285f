/** The operations of a partition's leader for share groups (KIP-932), independent of any protocol. */
import type { ItemError } from "../../../core/metadata/commands.ts";
import type { TopicPartition } from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import type {
  AcknowledgementBatch,
  AcquiredRange,
} from "../../../core/share-partition/acknowledgements.ts";
import type { FetchMemory } from "../../operations/fetch/fetch-api.ts";
import type { LeaderHint } from "../../operations/leader-hint.ts";
import type { ShareConnection } from "./share-connection.ts";

/**
 * The session epoch is checked, and acknowledgements are applied, in the turn of the call. A client
 * may therefore acknowledge while its fetch waits, if it numbers its requests in order.
 */
export interface ShareApi {
  /** A new fetch of a session completes the one that is waiting. */
  shareFetch(request: ShareFetchRequest): PendingShareFetch;
  /** Settles when the acknowledgements are committed. Never rejects. */
  shareAcknowledge(request: ShareAcknowledgeRequest): Promise<ShareResult>;
}

export const OPEN_SESSION_EPOCH = 0;
export const CLOSE_SESSION_EPOCH = -1;

export interface SharePartitionRequest extends TopicPartition {
  /** Ascending and disjoint. They are applied together or not at all. */
  readonly acknowledgements: readonly AcknowledgementBatch[];
  /** Acknowledgements that are repeated with the same id are applied once, also by the next leader. */
  readonly id?: number | undefined;
  /** No work waits for the answer, so the write may wait `UNHURRIED_MS` for other acknowledgements. */
  readonly isUnhurried?: boolean | undefined;
}

export interface ShareAcknowledgeRequest {
  readonly connection: ShareConnection;
  /** Set by `CallerApi`. A session serves only the principal that opened it. */
  readonly principal?: string | undefined;
  /** Set by the guard: why the caller may not read a topic. A waiting fetch asks before it acquires. */
  readonly checkTopic?: ((topic: string) => ItemError | undefined) | undefined;
  readonly groupId: string;
  readonly memberId: string;
  /**
   * 0 opens a session (fetch only), and each later request of either kind adds 1. -1 closes the
   * session after its acknowledgements, and releases the member's other records.
   */
  readonly sessionEpoch: number;
  /** A fetch adds these partitions to its session. */
  readonly partitions: readonly SharePartitionRequest[];
  /** Kafka's `IsRenewAck`: false forbids renewals, and a fetch with true acquires nothing. */
  readonly isRenewal?: boolean | undefined;
  /**
   * The member is a *worker*: it reports when it starts a record, and takes its locks to the next
   * leader. Kafka's consumers do neither.
   */
  readonly isWorker?: boolean | undefined;
  /** The member cannot give reasons, so its dead letters get the ones that Kafka writes. */
  readonly isKafkaClient?: boolean | undefined;
}

export interface ShareFetchRequest extends ShareAcknowledgeRequest {
  /** Partitions that leave the session. Their records can still be acknowledged. */
  readonly forgotten: readonly TopicPartition[];
  /** The fetch completes as soon as it has acquired any record, or after this time. */
  readonly maxWaitMs: number;
  /** The first batch is returned whatever its size. */
  readonly maxBytes: number;
  /** 0 acquires nothing and does not wait. */
  readonly maxRecords: number;
  /** Kafka's `record_limit` mode. Otherwise the last batch is acquired whole, past `maxRecords`. */
  readonly isRecordLimitStrict: boolean;
  /** Default: the ranges are as long as possible. Otherwise they are cut at batches, near this size. */
  readonly batchSize?: number | undefined;
  /** Acquires nothing, and completes with `readyCount`. With `maxRecords` 0 it waits for an error. */
  readonly isWatch?: boolean | undefined;
  readonly skipsIsolated?: boolean | undefined;
  /** See `ShareFetch.topic_order` in ottla.proto. Default: the partitions take turns. */
  readonly priorities?: { readonly order: readonly string[]; readonly count: number } | undefined;
  readonly memory?: FetchMemory | undefined;
}

export interface PendingShareFetch {
  /** Never rejects. */
  readonly done: Promise<ShareResult>;
  /** Acquires nothing more, and completes once the acknowledgements are committed. */
  finish(): void;
}

export interface ShareResult {
  /** An error of the group or the session. `partitions` is then empty, and nothing was applied. */
  readonly error: ItemError | undefined;
  /** How long a lock lasts from its acquisition or renewal. */
  readonly lockDurationMs: number;
  /** A record with this delivery count is on its last delivery. */
  readonly deliveryCountLimit: number;
  /** How much longer than `lockDurationMs` this member's locks last. */
  readonly lockGraceMs?: number;
  readonly paused?: boolean;
  readonly forbidsRenewals?: boolean;
  /** Of a watch: about how many records it could have acquired. */
  readonly readyCount?: number;
  /** The index of the first topic that may have ready records. Without `priorities`, all count as one. */
  readonly readyRank?: number | undefined;
  /** The request's partitions, and the session's other partitions that have records or an error. */
  readonly partitions: readonly SharePartitionResult[];
}

export interface SharePartitionResult extends TopicPartition {
  /** Why nothing could be fetched. Never set by `shareAcknowledge`. */
  readonly error: ItemError | undefined;
  /** After REQUEST_TIMED_OUT or NOT_LEADER_OR_FOLLOWER, the acknowledgements may still be stored. */
  readonly acknowledgeError: ItemError | undefined;
  readonly leader: LeaderHint | undefined;
  /** A batch may have records outside `acquired`, which the client must skip. */
  readonly batches: readonly Batch[];
  /** Ascending. Each offset holds a record in `batches`. */
  readonly acquired: readonly AcquiredRange[];
}

export function refusedShare(error: ItemError): ShareResult {
  return { error, lockDurationMs: 0, deliveryCountLimit: 0, partitions: [] };
}

export function refusedShareFetch(error: ItemError): PendingShareFetch {
  return { done: Promise.resolve(refusedShare(error)), finish: () => undefined };
}

export function emptySharePartition({ topicId, partition }: TopicPartition): SharePartitionResult {
  return {
    topicId,
    partition,
    error: undefined,
    acknowledgeError: undefined,
    leader: undefined,
    batches: [],
    acquired: [],
  };
}
