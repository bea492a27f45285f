/** The records that a member holds: their deadlines, and which acknowledgements are due. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import {
  type HeldRecord,
  type LockTerms,
  type Outcome,
  type QueuePartition,
  recordName,
  UNSETTLED_LIMIT,
} from "./held-record.ts";
import { endangers, Isolation, isIsolated } from "./isolation.ts";

const NEVER = Number.POSITIVE_INFINITY;
/** The broker cuts a reason too. This limit keeps requests small. */
const REASON_CHARACTERS = 1_024;
/** Half of a character is not valid in a protobuf string. */
const LONE_SURROGATE = /\p{Surrogate}/gu;
/** How often a lock is looked at again while it is overdue and no leader answers. */
const OVERDUE_MS = 1_000;
/** A record that has waited this long for a handler goes back, because another worker may be free. */
const AHEAD_MS = 250;
/** The least time for decoding and starting a record. It outlasts a failover and a registry's retries. */
const PREPARING_MS = 60_000;
/** The broker's grace is longer than the time between renewals, so a block may last a whole lock. */
const RENEWALS_PER_LOCK = 4;
/** The broker takes a delay of 0 for none given. */
const LEAST_DELAY_MS = 1;

export type Acquisition = Pick<
  HeldRecord,
  | "place"
  | "offset"
  | "deliveryCount"
  | "isLastDelivery"
  | "isSuspect"
  | "suspectLimit"
  | "isolationMs"
  | "unsettledCount"
  | "terms"
>;

export interface LockOptions {
  readonly maxProcessingMs: number;
  readonly prefetch: number;
}

export interface LockEvents {
  /** The record's lock is gone, or is being given up, while the application may still work on it. */
  onLost(record: HeldRecord, error: OttlaError): void;
  /** The record has reached `maxProcessingMs`, and must be released. */
  onTimeout(record: HeldRecord, error: OttlaError): void;
  /** Repeated while a running record's lock has either expired, or waits for a leader to restore it. */
  onOverdue(record: HeldRecord, error: OttlaError): void;
  /** Called once for each record. Without `record.error`, its outcome is durable. */
  onEnded(record: HeldRecord): void;
}

export class Locks {
  /** Records that have not reached the application. */
  waitingCount = 0;
  /** Records that have not ended. */
  count = 0;
  /** The part of `prefetch` to use. It is 0 after a record waited too long, and quick jobs raise it. */
  aheadCount: number;
  /** No deadline is earlier than this. */
  dueAtMs = NEVER;
  readonly isolation = new Isolation();
  readonly #options: LockOptions;
  readonly #events: LockEvents;
  /** The latest delivery of each record that has not ended. */
  readonly #held = new Map<QueuePartition, Map<Offset, HeldRecord>>();
  #starts: HeldRecord[] = [];
  #outcomes: HeldRecord[] = [];
  #begunAtMs = -NEVER;

  constructor(options: LockOptions, events: LockEvents) {
    this.#options = options;
    this.#events = events;
    this.aheadCount = options.prefetch;
  }

  /** The lock began no earlier than `lockedMs`. */
  acquire(acquisition: Acquisition, lockedMs: number, nowMs: number): HeldRecord {
    const { suspectLimit, offset, place, terms } = acquisition;
    const earlier = this.#held.get(place)?.get(offset);
    if (earlier !== undefined && isOpen(earlier)) this.end(earlier, redeliveryError(earlier));
    const record: HeldRecord = {
      place,
      offset,
      deliveryCount: acquisition.deliveryCount,
      isLastDelivery: acquisition.isLastDelivery,
      isSuspect: acquisition.isSuspect,
      suspectLimit,
      isolationMs: acquisition.isolationMs,
      unsettledCount: acquisition.unsettledCount,
      terms,
      state: "waiting",
      isAhead: false,
      isStarting: false,
      sinceMs: nowMs,
      outcome: undefined,
      isPromised: false,
      reason: "",
      delayMs: 0,
      uncounted: false,
      unsettled: false,
      loop: undefined,
      expiresAtMs: NEVER,
      renewAtMs: NEVER,
      limitAtMs: nowMs + Math.max(this.#options.maxProcessingMs, PREPARING_MS),
      error: undefined,
    };
    this.#held.set(place, (this.#held.get(place) ?? new Map()).set(offset, record));
    this.waitingCount++;
    this.count++;
    this.renewed(record, terms, lockedMs);
    if (suspectLimit > 0 && !this.isolation.admit(record)) this.postpone(record, 0);
    else if (isIsolated(record)) this.#returnWaiting(this.open().filter((each) => each !== record));
    else if (nowMs < this.isolation.aloneUntilMs()) this.#returnWaiting([record]);
    return record;
  }

  /** Whether the record must run alone, and cannot yet. A death costs it nothing while it waits. */
  mustWait(record: HeldRecord, nowMs: number): boolean {
    if (!isIsolated(record) || record.state !== "waiting") return false;
    return this.open().some((other) => endangers(other, record, nowMs));
  }

  renewed(record: HeldRecord, { lockDurationMs, lockGraceMs }: LockTerms, nowMs: number): void {
    record.expiresAtMs = nowMs + lockDurationMs + lockGraceMs;
    record.renewAtMs = nowMs + lockDurationMs / RENEWALS_PER_LOCK;
    this.dueAtMs = Math.min(this.dueAtMs, record.renewAtMs, record.limitAtMs);
  }

  /** See `ShareRequest.receiving`. The ordinary renewals go on, because only they are confirmed. */
  onReceiving(record: HeldRecord, nowMs: number): void {
    const { forbidsRenewals, lockDurationMs, lockGraceMs } = record.terms;
    const isRenewed = !forbidsRenewals || record.state === "waiting";
    if (!isRenewed || nowMs >= record.expiresAtMs) return;
    record.expiresAtMs = Math.max(record.expiresAtMs, nowMs + lockDurationMs + lockGraceMs);
  }

  /** The answer to the record's START waits behind other records. No handler has the record yet. */
  onStartDelayed(record: HeldRecord, nowMs: number): void {
    record.limitAtMs = Math.max(record.limitAtMs, nowMs + PREPARING_MS);
  }

  /** No handler is free for the record. */
  keepAhead(record: HeldRecord, nowMs: number): void {
    if (record.state !== "waiting") return;
    record.isAhead = true;
    record.limitAtMs = nowMs + AHEAD_MS;
    this.dueAtMs = Math.min(this.dueAtMs, record.limitAtMs);
  }

  /** Hands the record to the application. Returns false if its lock is gone. */
  begin(record: HeldRecord, nowMs: number): boolean {
    if (record.state !== "waiting") return false;
    if (nowMs >= record.expiresAtMs) {
      this.end(record, lockError(record, "has an expired lock"));
      return false;
    }
    const { maxProcessingMs, prefetch } = this.#options;
    if (nowMs - this.#begunAtMs < AHEAD_MS && this.aheadCount < prefetch) this.aheadCount++;
    this.#begunAtMs = nowMs;
    this.waitingCount--;
    record.state = "begun";
    record.isAhead = false;
    record.sinceMs = nowMs;
    record.limitAtMs = nowMs + Math.max(maxProcessingMs, PREPARING_MS);
    this.dueAtMs = Math.min(this.dueAtMs, record.limitAtMs);
    this.#reportStart(record);
    return true;
  }

  /** A handler has the record, so `maxProcessingMs` counts from now. */
  onHandled(record: HeldRecord, nowMs: number): void {
    record.limitAtMs = nowMs + this.#options.maxProcessingMs;
    this.dueAtMs = Math.min(this.dueAtMs, record.limitAtMs);
  }

  /** The record waits for its batch, which does not count towards `maxProcessingMs`. */
  onQueued(record: HeldRecord): void {
    if (record.state === "begun") record.limitAtMs = NEVER;
  }

  /** Does nothing if the record has an outcome, or has ended. */
  settle(record: HeldRecord, outcome: Outcome, reason: string): void {
    if (!isOpen(record)) return;
    if (record.state === "waiting") this.waitingCount--;
    record.state = "settling";
    record.outcome = outcome;
    record.reason = reason.slice(0, REASON_CHARACTERS).replace(LONE_SURROGATE, "\ufffd");
    this.#outcomes.push(record);
  }

  /** Releases the record for a later delivery. Without a delay, the group's backoff applies. */
  releaseAfter(record: HeldRecord, reason: string, delayMs: number | undefined): void {
    if (record.state !== "begun") return;
    record.delayMs = delayMs === undefined ? 0 : Math.max(delayMs, LEAST_DELAY_MS);
    this.settle(record, "release", reason);
  }

  /** Releases the record without spending its delivery. With a reason, it keeps its unsettled count. */
  postpone(record: HeldRecord, delayMs: number, reason = "not handled"): void {
    if (!isOpen(record)) return;
    record.uncounted = true;
    record.delayMs = delayMs;
    this.settle(record, "release", reason);
  }

  /** Releases the record without spending its delivery, and tells the application if it has begun it. */
  handBack(record: HeldRecord, error: OttlaError): void {
    if (!isOpen(record)) return;
    record.uncounted = true;
    this.#takeAway(record, error);
  }

  /**
   * Releases a record that the application has left without an outcome. The first time in a row is
   * free, because a deploy is the likely cause. Each further time is a failed attempt.
   */
  abandon(record: HeldRecord, error: OttlaError): void {
    if (record.state !== "begun") return;
    const count = record.unsettledCount + 1;
    record.unsettled = true;
    record.uncounted = count === 1 || (record.isLastDelivery && count < UNSETTLED_LIMIT);
    // The broker raises an unsettled record's delay to the group's backoff.
    record.delayMs = count === 1 ? 0 : LEAST_DELAY_MS;
    this.#takeAway(record, error);
  }

  end(record: HeldRecord, error: OttlaError | undefined): void {
    if (record.state === "ended") return;
    const isBegun = record.state === "begun";
    if (record.state === "waiting") this.waitingCount--;
    const records = this.#held.get(record.place);
    if (records?.get(record.offset) === record) records.delete(record.offset);
    if (records?.size === 0) this.#held.delete(record.place);
    record.state = "ended";
    record.error = error;
    if (record.suspectLimit > 0) this.isolation.remove(record);
    this.count--;
    if (isBegun && error !== undefined) this.#events.onLost(record, error);
    this.#events.onEnded(record);
  }

  /** Ends a record that this member has acquired again, because its outcome would hit the new lock. */
  endIfReplaced(record: HeldRecord): void {
    if (this.#held.get(record.place)?.get(record.offset) === record) return;
    this.end(record, redeliveryError(record));
  }

  holdsAnyOf(place: QueuePartition): boolean {
    return this.#held.has(place);
  }

  /** The records without an outcome. */
  open(): HeldRecord[] {
    return [...this.#held.values()].flatMap((records) => [...records.values()].filter(isOpen));
  }

  /** The records that have started and have no outcome. */
  begun(): HeldRecord[] {
    return this.open().filter(({ state }) => state === "begun");
  }

  /** Asks the partition's current leader at once whether the lock still holds. */
  reclaim(record: HeldRecord, nowMs: number): void {
    if (record.state === "begun") this.#reportStart(record);
    if (record.renewAtMs !== NEVER) record.renewAtMs = nowMs;
    this.dueAtMs = Math.min(this.dueAtMs, nowMs);
  }

  takeStarts(): HeldRecord[] {
    const starts = this.#starts;
    this.#starts = [];
    return starts.filter(isOpen);
  }

  takeOutcomes(): HeldRecord[] {
    const outcomes = this.#outcomes;
    this.#outcomes = [];
    return outcomes;
  }

  /** Applies the deadlines that have passed, and returns the records whose locks must be renewed. */
  advance(nowMs: number): HeldRecord[] {
    if (nowMs < this.dueAtMs) return [];
    this.dueAtMs = NEVER;
    const renewals: HeldRecord[] = [];
    for (const record of this.open()) {
      if (nowMs >= record.expiresAtMs && awaitsLeader(record)) {
        record.expiresAtMs = nowMs + OVERDUE_MS;
        this.#events.onOverdue(
          record,
          lockError(record, "has a lock that was not renewed in time"),
        );
      }
      if (nowMs >= record.expiresAtMs) this.end(record, lockError(record, "has an expired lock"));
      else if (nowMs >= record.limitAtMs) this.#onLimit(record);
      if (!isOpen(record)) continue;
      // Locks that are nearly due are renewed too, so that one request renews many.
      const earlyMs = (record.expiresAtMs - nowMs) / RENEWALS_PER_LOCK / 4;
      if (nowMs + earlyMs >= record.renewAtMs) {
        record.renewAtMs = NEVER;
        renewals.push(record);
      }
      const { expiresAtMs, limitAtMs, renewAtMs } = record;
      this.dueAtMs = Math.min(this.dueAtMs, expiresAtMs, limitAtMs, renewAtMs);
    }
    return renewals;
  }

  #takeAway(record: HeldRecord, error: OttlaError): void {
    const isBegun = record.state === "begun";
    this.settle(record, "release", error.message);
    if (isBegun) this.#events.onLost(record, error);
  }

  #returnWaiting(records: readonly HeldRecord[]): void {
    for (const record of records) {
      if (record.state === "waiting") this.postpone(record, 0);
    }
  }

  #onLimit(record: HeldRecord): void {
    record.limitAtMs = NEVER;
    if (record.isAhead) {
      this.aheadCount = 0;
      this.postpone(record, 0);
    } else {
      const what = `was not acknowledged within maxProcessingMs (${this.#options.maxProcessingMs} ms)`;
      this.#events.onTimeout(record, lockError(record, what));
    }
  }

  #reportStart(record: HeldRecord): void {
    if (record.isStarting) return;
    record.isStarting = true;
    this.#starts.push(record);
  }
}

export function isOpen({ state }: HeldRecord): boolean {
  return state !== "settling" && state !== "ended";
}

/** Whether only a leader's answer can tell that the lock is lost. */
function awaitsLeader({ place, state, terms }: HeldRecord): boolean {
  return state === "begun" && place.isAwaited && !terms.forbidsRenewals;
}

function lockError(record: HeldRecord, what: string): OttlaError {
  return new OttlaError("INVALID_RECORD_STATE", `${recordName(record)} ${what}`);
}

function redeliveryError(record: HeldRecord): OttlaError {
  return lockError(record, "was delivered again");
}
