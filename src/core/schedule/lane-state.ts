/**
 * What a lane does next, and when.
 *
 * A *claim* moves due records out of the pending set and into one batch with a producer id and a
 * sequence, in one atomic append. The batch is sent only once the claim is committed, and until the
 * target has acknowledged it. Any leader, deposed or new, therefore sends the same batch, and the
 * target's check of sequences writes it once.
 */

import { assert } from "../base/assert.ts";
import { utf8 } from "../base/bytes.ts";
import { partitionOfKey } from "../base/murmur2.ts";
import type { ErrorCode } from "../model/errors.ts";
import type { ProducerId, TopicId } from "../model/ids.ts";
import { RETIRED_PRODUCER_IDS } from "../model/ids.ts";
import { compareDue, type DuePlace } from "../model/schedules.ts";
import { earlier, type Taken } from "./due-records.ts";
import { FIRST_PLACE, LAST_PLACE } from "./index-draft.ts";
import type { Claim } from "./records.ts";

export interface LaneStart {
  readonly home: TopicId;
  /** `__scheduled` was a mirror. */
  readonly isPromoted?: boolean;
  readonly hasClaim: boolean;
  readonly isParking: boolean;
  readonly partitionsCount: number;
}

export interface LaneView {
  readonly monotonicMs: number;
  /** Records up to this time are due. */
  readonly nowMs: number;
  /** `blocked`: the partition cannot be written, or the owner of a parking lane must wait. */
  readonly target: "missing" | "blocked" | "open";
  readonly partitionsCount: number;
}

export type LaneStep = "drop" | "resend" | "clear claim" | "rest" | "wait" | "end" | "deliver";

/** The least time between two claims that are not full. It bounds the fixed cost of small batches. */
export const PACE_MS = 25;
/** A timer counts monotonic time, so the wall clock is read again this often. */
export const LONGEST_SLEEP_MS = 1_000;
const RETRY_MS = 20;
/** The next claim replaces a delivered one. A lane that stays idle this long writes a tombstone. */
const IDLE_MS = 1_000;
/** An empty parking lane keeps its producer id this long, because its owner may soon be throttled again. */
const KEPT_MS = 600_000;
const WARN_AFTER_MS = 10_000;
const WARN_EVERY_MS = 60_000;
const SEQUENCE_MODULUS = 0x8000_0000;
const EPOCHS_COUNT = 32_000;
const NEVER = Number.POSITIVE_INFINITY;

export class LaneState {
  /** The id of `__scheduled`. */
  readonly #home: TopicId;
  /**
   * After two switches, a log can have one retired producer id from both clusters. An epoch for each
   * cluster keeps the target from taking a claim for a repeat of the other producer's batch.
   */
  readonly #producerEpoch: number | undefined;
  readonly #isParking: boolean;
  /** No pending record lies before this place, except those that the running step has read. */
  #from = LAST_PLACE;
  /** Like `#from`, but past the records that clients are changing. */
  #freeFrom = LAST_PLACE;
  /** Where the running step began to read. */
  #reading = LAST_PLACE;
  /** Set while the lane reads on past records that clients are changing. It returns to them afterwards. */
  #skipTo: DuePlace | undefined;
  #claim: "unsent" | "sent" | "none";
  #unsent: Claim | undefined;
  /** Each leadership takes new ids, so it needs no sequence from an earlier one. */
  #producer: { readonly id: ProducerId; readonly sequence: number } | undefined;
  #sentMs = 0;
  #notBeforeMs = 0;
  #failure: { readonly sinceMs: number; warnedMs: number; cause: string | undefined } | undefined;
  #stalls = 0;
  /** When the lane last had records. */
  #steppedMs = 0;
  #partitionsCount: number;
  #sweepFrom: DuePlace | undefined;

  constructor({ hasClaim, home, isParking, isPromoted, partitionsCount }: LaneStart) {
    this.#isParking = isParking;
    this.#partitionsCount = partitionsCount;
    this.#home = home;
    this.#producerEpoch = isPromoted ? 1 + partitionOfKey(utf8(home), EPOCHS_COUNT) : undefined;
    this.#claim = hasClaim ? "unsent" : "none";
  }

  /** What the log's claim needs: to be sent, to be cleared, or nothing. */
  get claim(): "unsent" | "sent" | "none" {
    return this.#claim;
  }

  get unsentCount(): number {
    return this.#unsent?.recordsCount ?? 0;
  }

  /** Why the last step failed. */
  get failure(): string | undefined {
    return this.#failure?.cause;
  }

  /** Set while records from this place on may belong to added partitions. */
  get sweepFrom(): DuePlace | undefined {
    return this.#sweepFrom;
  }

  get #endMs(): number {
    return this.#isParking ? this.#steppedMs + KEPT_MS : NEVER;
  }

  get hasProducer(): boolean {
    return this.#producer !== undefined;
  }

  get lowerBound(): DuePlace {
    return earlier(this.#from, this.#reading);
  }

  /** Whether nothing is left to deliver. */
  get isEmpty(): boolean {
    return this.lowerBound.dueMs === LAST_PLACE.dueMs && this.#claim !== "unsent";
  }

  /** The due time of the oldest record that is not delivered, as far as it is known. */
  get oldestDueMs(): number {
    const { dueMs } = this.lowerBound;
    return Math.min(
      this.#unsent?.dueMs ?? NEVER,
      dueMs === FIRST_PLACE.dueMs ? LAST_PLACE.dueMs : dueMs,
    );
  }

  /** Whether the target has the records up to `dueMs`, apart from those that clients are changing. */
  hasDelivered(dueMs: number): boolean {
    const unsentMs = this.#claim === "unsent" ? (this.#unsent?.dueMs ?? 0) : NEVER;
    return dueMs < Math.min(unsentMs, this.#freeFrom.dueMs, this.#reading.dueMs);
  }

  /** Whether a claim of records that are due now would follow all others, and needs no step before it. */
  isIdle({ nowMs, target }: LaneView): boolean {
    const isBusy = this.#claim === "unsent" || (this.#failure ?? this.#sweepFrom) !== undefined;
    return !isBusy && this.hasProducer && target === "open" && this.#from.dueMs > nowMs;
  }

  /** A client waits, so the next claim is not paced. Returns whether the next step may be earlier now. */
  onAwaited(): boolean {
    if (this.#failure !== undefined || this.#notBeforeMs === 0) return false;
    this.#notBeforeMs = 0;
    return true;
  }

  /** Until the next step. Infinity if there is none. */
  waitMs({ monotonicMs, nowMs, target }: LaneView): number {
    const { dueMs } = this.#from;
    let waitMs =
      dueMs === LAST_PLACE.dueMs
        ? Math.max(this.#endMs, this.#sentMs + IDLE_MS) - monotonicMs
        : dueMs - nowMs;
    if (this.#claim === "sent") waitMs = Math.min(waitMs, this.#sentMs + IDLE_MS - monotonicMs);
    if (this.#claim === "unsent" || target === "missing" || this.#sweepFrom !== undefined)
      waitMs = 0;
    return Math.max(0, waitMs, this.#notBeforeMs - monotonicMs);
  }

  /** A new claim would overwrite an unsent one, so that goes first. */
  beginStep({ monotonicMs, nowMs, target }: LaneView): LaneStep {
    this.#notBeforeMs = monotonicMs + PACE_MS;
    if (target === "missing") return "drop";
    if (this.#claim === "unsent") return "resend";
    if (this.#claim === "sent" && this.#from.dueMs > nowMs) {
      return monotonicMs < this.#sentMs + IDLE_MS ? "rest" : "clear claim";
    }
    if (this.isEmpty) return monotonicMs < this.#endMs ? "rest" : "end";
    this.#steppedMs = monotonicMs;
    return target === "blocked" ? "wait" : "deliver";
  }

  onStepDone(): void {
    this.#failure = undefined;
  }

  /** Returns whether to log the failure. */
  onStepFailed(monotonicMs: number, cause: string | undefined): boolean {
    this.#from = this.lowerBound;
    this.#freeFrom = this.#from;
    this.#reading = LAST_PLACE;
    this.#failure ??= { sinceMs: monotonicMs, warnedMs: Number.NEGATIVE_INFINITY, cause };
    this.#failure.cause = cause;
    const { sinceMs, warnedMs } = this.#failure;
    const lastedMs = monotonicMs - sinceMs;
    this.#notBeforeMs = monotonicMs + Math.min(RETRY_MS + lastedMs / 4, LONGEST_SLEEP_MS);
    if (lastedMs < WARN_AFTER_MS || monotonicMs < warnedMs + WARN_EVERY_MS) return false;
    this.#failure.warnedMs = monotonicMs;
    return true;
  }

  /** Returns whether the next step may be earlier now. */
  onAdded(place: DuePlace): boolean {
    this.#freeFrom = earlier(this.#freeFrom, place);
    this.#skipTo &&= earlier(this.#skipTo, place);
    if (compareDue(place, this.#from) >= 0) return false;
    this.#from = place;
    return true;
  }

  /** The target or the owner's rights may have changed. Returns whether the next step may be earlier now. */
  onMetadata({ partitionsCount, target }: LaneView): boolean {
    const hasGrown = partitionsCount > this.#partitionsCount;
    this.#partitionsCount = partitionsCount;
    // A copy, by which `onSwept` recognizes a sweep that has started over.
    if (hasGrown) this.#sweepFrom = { ...this.lowerBound };
    else if (this.#failure === undefined && target !== "missing") return false;
    this.#notBeforeMs = 0;
    return true;
  }

  /** Returns where to read the index. Records that are added meanwhile are read by the next step. */
  beginRead(): DuePlace {
    assert(this.#reading === LAST_PLACE, "a lane has one read at a time");
    this.#reading = this.#from;
    this.#from = LAST_PLACE;
    return this.#skipTo ?? this.#reading;
  }

  endRead({ more, next, nextFree = next, outcome }: Omit<Taken, "free">): void {
    this.#freeFrom = earlier(this.#from, nextFree);
    const hasSkipped = this.#skipTo !== undefined;
    const skips = more !== undefined && (hasSkipped || outcome === "stalled");
    this.#skipTo = skips ? earlier(this.#from, more) : undefined;
    this.#from = earlier(this.#from, hasSkipped ? this.#reading : next);
    this.#reading = LAST_PLACE;
    this.#stalls = outcome === "stalled" && !skips ? this.#stalls + 1 : 0;
    if (outcome === "full") this.#notBeforeMs = 0;
    else this.#notBeforeMs += Math.min(this.#stalls * PACE_MS, 100);
  }

  onSwept(from: DuePlace, end: DuePlace): void {
    if (from === this.#sweepFrom)
      this.#sweepFrom = end.dueMs === LAST_PLACE.dueMs ? undefined : end;
  }

  onProducerId(id: ProducerId): void {
    this.#producer = { id, sequence: 0 };
  }

  /** Its sequence is used up only by `onClaimed`, because the append may fail. */
  newClaim(recordsCount: number, dueMs: number): Claim {
    assert(this.#producer !== undefined, "a claim needs a producer id");
    const { id: producerId, sequence } = this.#producer;
    return {
      home: this.#home,
      producerId,
      producerEpoch: this.#producerEpoch,
      sequence,
      recordsCount,
      dueMs,
    };
  }

  onClaimed(claim: Claim): void {
    const { producerId, recordsCount, sequence } = claim;
    assert(
      producerId === this.#producer?.id && sequence === this.#producer.sequence,
      "a claim continues its producer's sequence",
    );
    this.#producer = { id: producerId, sequence: (sequence + recordsCount) % SEQUENCE_MODULUS };
    this.#claim = "unsent";
    this.#unsent = claim;
  }

  /** Returns the log's claim as the target would recognize it. */
  resend(stored: Claim): Claim {
    const { home, producerId } = stored;
    assert(this.#claim === "unsent", "only an unsent claim is sent again");
    this.#unsent = stored;
    // A restore or a mirror has changed the producer ids in the target's log, which may hold this batch.
    const isRestored = home !== this.#home;
    return isRestored ? { ...stored, producerId: producerId + RETIRED_PRODUCER_IDS } : stored;
  }

  onSent(monotonicMs: number): void {
    assert(this.#claim === "unsent", "a batch is claimed before it is sent");
    this.#claim = "sent";
    // Another cluster's claim is cleared at once. After a switch back, it would be sent under its old id.
    const isInherited = (this.#unsent?.home ?? this.#home) !== this.#home;
    this.#unsent = undefined;
    this.#sentMs = isInherited ? monotonicMs - IDLE_MS : monotonicMs;
  }

  onClaimCleared(): void {
    this.#claim = "none";
    this.#unsent = undefined;
  }
}

export function isSequenceGap(code: ErrorCode): boolean {
  return (
    code === "OUT_OF_ORDER_SEQUENCE_NUMBER" ||
    code === "UNKNOWN_PRODUCER_ID" ||
    code === "INVALID_PRODUCER_EPOCH"
  );
}

/**
 * Whether a batch that met a gap may be sent under a new producer id. A deposed leader of the target
 * also sees a gap, while its successor may have the batch. `confirmedEpoch` is the target's leader
 * epoch after the refusal, if the controller has answered.
 */
export function mayReclaim(sentEpoch: number, confirmedEpoch: number | undefined): boolean {
  return confirmedEpoch === sentEpoch;
}
