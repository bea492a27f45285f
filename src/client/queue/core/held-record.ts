/** A record that this member has acquired, and the acknowledgements that are sent for it. */
import type { OttlaError } from "../../../core/model/errors.ts";
import type { BrokerId, Offset, PartitionIndex, TopicId } from "../../../core/model/ids.ts";
import type {
  SharePartitionAcknowledgementsMessage,
  ShareResponse,
} from "../../cluster/messages.ts";

export type Outcome = "accept" | "release" | "reject";
export type AcknowledgementKind = "start" | "renew" | "outcome";

export interface QueuePartition {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
}

export interface LedPartition extends QueuePartition {
  /** The current leader, or -1 if it is not known. */
  readonly leader: BrokerId;
  /**
   * Whether locks and outcomes wait for its leader without a limit, because the leader restores the
   * locks after any outage. False once the partition is revoked or deleted, or the member closes.
   */
  readonly isAwaited: boolean;
}

/** What a broker promises for the locks that it gives. A lock must not keep the batches in memory. */
export type LockTerms = Omit<ShareResponse, "partitions">;

export interface HeldRecord {
  readonly place: LedPartition;
  readonly offset: Offset;
  readonly deliveryCount: number;
  readonly isLastDelivery: boolean;
  /** A worker died while it held the record. */
  readonly isSuspect: boolean;
  /** How many suspects the member may hold, this one included. 0 if it was running at no death. */
  readonly suspectLimit: number;
  /** That limit ends when the record has run this long. With 0, it does not end. */
  readonly isolationMs: number;
  /** How many deliveries in a row the application has left without an outcome. */
  readonly unsettledCount: number;
  readonly terms: LockTerms;
  /** The broker that gave the lock. Without `terms.keepsLocks`, only its stream can acknowledge. */
  readonly brokerId: BrokerId;
  /**
   * "waiting" has not reached the application. "delayed" is released at `limitAtMs`. "settling" has
   * an outcome that the broker has not confirmed.
   */
  state: "waiting" | "begun" | "delayed" | "settling" | "ended";
  /** Whether it is decoded, and waits only for a free handler. */
  isAhead: boolean;
  /** Whether a START is due or has no answer yet. */
  isStarting: boolean;
  /** When it reached the application, or else when it was acquired. */
  sinceMs: number;
  outcome: Outcome | undefined;
  reason: string;
  /** Of a release: the delay that the broker keeps, and whether the delivery does not count. */
  delayMs: number;
  uncounted: boolean;
  /** Of a release: whether the application left the record without an outcome. */
  unsettled: boolean;
  /** Its loop has got other failed records, so this delivery must not raise its unsettled count. */
  isPresumedHung: boolean;
  /** The application's loop that took the record, if one did. */
  loop: object | undefined;
  expiresAtMs: number;
  /** Infinity while a renewal is in flight, and after the broker has refused one. */
  renewAtMs: number;
  /** When the record is released if it has no outcome by then. */
  limitAtMs: number;
  /** Why the record ended without a confirmed outcome. */
  error: OttlaError | undefined;
}

/** The values of `ShareAcknowledgement.Type`. */
const TYPES = { accept: 1, release: 2, reject: 3, renew: 4, start: 5 } as const;

type Acknowledgement = SharePartitionAcknowledgementsMessage["ranges"][number];
type Range = { -readonly [Key in keyof Acknowledgement]: Acknowledgement[Key] };

/** Merges consecutive records of one partition into ranges, if their acknowledgements are the same. */
export function rangesOf(records: HeldRecord[], kind: AcknowledgementKind): Range[] {
  const ranges: Range[] = [];
  for (const record of records.sort((left, right) => left.offset - right.offset)) {
    const { delayMs, offset, uncounted } = record;
    const unsettled = kind === "start" ? record.isPresumedHung : record.unsettled;
    const type = TYPES[kind === "outcome" ? (record.outcome ?? "release") : kind];
    const reason = kind === "outcome" ? record.reason : "";
    const hasFailed = type === TYPES.release || type === TYPES.reject;
    const deliveryCount = hasFailed ? record.deliveryCount : 0;
    const last = ranges.at(-1);
    const isAlike =
      last?.type === type &&
      last.reason === reason &&
      last.delayMs === delayMs &&
      last.deliveryCount === deliveryCount &&
      last.uncounted === uncounted &&
      last.unsettled === unsettled;
    if (isAlike && last.lastOffset === offset - 1) last.lastOffset = offset;
    else
      ranges.push({
        firstOffset: offset,
        lastOffset: offset,
        type,
        reason,
        delayMs,
        deliveryCount,
        uncounted,
        unsettled,
      });
  }
  return ranges;
}

/** Whether the record's outcome gives it up without a dead letter. */
export function isSkipped({ isLastDelivery, outcome, terms, uncounted }: HeldRecord): boolean {
  const isExhausted = outcome === "release" && isLastDelivery && !uncounted;
  return terms.skipsFailed && (outcome === "reject" || isExhausted);
}

export function recordName({ offset, place }: HeldRecord): string {
  return `${place.topic}-${place.partition} at offset ${offset}`;
}
