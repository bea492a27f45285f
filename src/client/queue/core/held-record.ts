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

/** One loop of the application over the consumer's messages. */
export interface Loop {
  /** False if the application calls `next` on the result of `messages()` itself. */
  isForAwait: boolean;
  /** The latest record, until the loop asks for the next. */
  record?: HeldRecord | undefined;
  /** Whether it has ever asked for a record before settling the last, as a batch or a pool does. */
  holdsSeveral?: boolean;
  isEnded?: boolean;
  /** Whether a `break` or a throw ended it before any shutdown. */
  isLeft?: boolean;
}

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
  /** "waiting" has not reached the application. "settling" has an outcome that is not confirmed. */
  state: "waiting" | "begun" | "settling" | "ended";
  /** Whether it is decoded, and waits only for a free handler. */
  isAhead: boolean;
  /** Whether a START is due or has no answer yet. */
  isStarting: boolean;
  /** When it reached the application, or else when it was acquired. */
  sinceMs: number;
  outcome: Outcome | undefined;
  /** Whether the application has a promise of the outcome's confirmation. */
  isPromised: boolean;
  reason: string;
  /** Of a release: the delay, or 0 for the group's backoff, and whether the delivery does not count. */
  delayMs: number;
  uncounted: boolean;
  /** Of a release: whether the application left the record without an outcome. */
  unsettled: boolean;
  /** The application's loop that took the record, if one did. */
  loop: Loop | undefined;
  expiresAtMs: number;
  /** Infinity while a renewal is in flight, and after the broker has refused one. */
  renewAtMs: number;
  /** When the record is released if it has no outcome by then. */
  limitAtMs: number;
  /** Why the record ended without a confirmed outcome. */
  error: OttlaError | undefined;
}

/** A record spends its last attempt by having no outcome only if that happens this often in a row. */
export const UNSETTLED_LIMIT = 10;
/** How long a record waits after a failure that is not allowed to spend its last attempt. */
export const SPARED_DELAY_MS = 60_000;

/** The values of `ShareAcknowledgement.Type`. */
const TYPES = { accept: 1, release: 2, reject: 3, renew: 4, start: 5 } as const;

type Acknowledgement = SharePartitionAcknowledgementsMessage["ranges"][number];
type Range = { -readonly [Key in keyof Acknowledgement]: Acknowledgement[Key] };

/** Merges consecutive records of one partition into ranges, if their acknowledgements are the same. */
export function rangesOf(records: HeldRecord[], kind: AcknowledgementKind): Range[] {
  const ranges: Range[] = [];
  for (const record of records.sort((left, right) => left.offset - right.offset)) {
    const { offset } = record;
    // Without a dead-letter topic the broker would drop the record, so it stays in the queue.
    const isKept = record.terms.skipsFailed && isFinalFailure(record);
    const outcome = isKept ? "release" : (record.outcome ?? "release");
    const delayMs = isKept ? Math.max(record.delayMs, SPARED_DELAY_MS) : record.delayMs;
    const uncounted = isKept || record.uncounted;
    const type = TYPES[kind === "outcome" ? outcome : kind];
    const unsettled = kind === "outcome" && record.unsettled;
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

/** Whether the record is done, and the application cannot be waiting to hear that this is durable. */
export function isUnhurried({ isPromised, outcome }: HeldRecord): boolean {
  return outcome === "accept" && !isPromised;
}

/** Whether the record's outcome asks for a dead letter. */
export function isFinalFailure({ isLastDelivery, outcome, uncounted }: HeldRecord): boolean {
  return outcome === "reject" || (outcome === "release" && isLastDelivery && !uncounted);
}

export function recordName({ offset, place }: HeldRecord): string {
  return `${place.topic}-${place.partition} at offset ${offset}`;
}
