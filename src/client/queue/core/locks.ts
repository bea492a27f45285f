/** The records that a member holds: their deadlines, and which acknowledgements are due. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { type HeldRecord, type Outcome, type QueuePartition, recordName } from "./held-record.ts";

const NEVER = Number.POSITIVE_INFINITY;
/** The broker cuts a reason too. This limit keeps requests small. */
const REASON_CHARACTERS = 1_024;
/** Half of a character is not valid in a protobuf string. */
const LONE_SURROGATE = /\p{Surrogate}/gu;
/** How long a record on its last delivery keeps the member from fetching others. */
const ISOLATION_MS = 1_000;

export type Acquisition = Pick<
  HeldRecord,
  "place" | "offset" | "deliveryCount" | "isLastDelivery" | "keepsDelay" | "brokerId"
>;

export interface LockEvents {
  /** The record's lock is gone, or is being given up, while the application may still work on it. */
  onLost(record: HeldRecord, error: OttlaError): void;
  /** Called once for each record. Without `record.error`, its outcome is durable. */
  onEnded(record: HeldRecord): void;
}

export class Locks {
  /** Records that have not reached the application. */
  waitingCount = 0;
  /** Records that have not ended. */
  count = 0;
  /** No deadline is earlier than this. */
  dueAtMs = NEVER;
  readonly #maxProcessingMs: number;
  readonly #events: LockEvents;
  /** The records without an outcome. */
  readonly #open = new Map<QueuePartition, Map<Offset, HeldRecord>>();
  readonly #isolatedUntilMs = new Map<HeldRecord, number>();
  #unsent: HeldRecord[] = [];

  constructor(maxProcessingMs: number, events: LockEvents) {
    this.#maxProcessingMs = maxProcessingMs;
    this.#events = events;
  }

  /**
   * A record on its last delivery may be one that kills the process. Records that are acquired
   * beside it would lose a delivery too, so nothing is fetched before this time.
   */
  isolatedUntilMs(): number {
    let untilMs = 0;
    for (const each of this.#isolatedUntilMs.values()) untilMs = Math.max(untilMs, each);
    return untilMs;
  }

  acquire(acquisition: Acquisition, lockDurationMs: number, nowMs: number): HeldRecord {
    const { brokerId, deliveryCount, isLastDelivery, keepsDelay, offset, place } = acquisition;
    const earlier = this.#open.get(place)?.get(offset);
    if (earlier !== undefined) this.end(earlier, lockError(earlier, "was delivered again"));
    const record: HeldRecord = {
      place,
      offset,
      deliveryCount,
      isLastDelivery,
      keepsDelay,
      brokerId,
      state: "waiting",
      outcome: undefined,
      reason: "",
      delayMs: 0,
      uncounted: false,
      expiresAtMs: NEVER,
      renewAtMs: NEVER,
      limitAtMs: nowMs + this.#maxProcessingMs,
      error: undefined,
    };
    this.#open.set(place, (this.#open.get(place) ?? new Map()).set(offset, record));
    // With a limit of one delivery, every record is on its last, and none is a suspect.
    if (isLastDelivery && deliveryCount > 1)
      this.#isolatedUntilMs.set(record, nowMs + ISOLATION_MS);
    this.waitingCount++;
    this.count++;
    this.renewed(record, lockDurationMs, nowMs);
    return record;
  }

  renewed(record: HeldRecord, lockDurationMs: number, nowMs: number): void {
    record.expiresAtMs = nowMs + lockDurationMs;
    record.renewAtMs = nowMs + lockDurationMs / 2;
    this.dueAtMs = Math.min(this.dueAtMs, record.renewAtMs, record.limitAtMs);
  }

  /** Hands the record to the application. Returns false if its lock is gone. */
  begin(record: HeldRecord, nowMs: number): boolean {
    if (record.state !== "waiting") return false;
    if (nowMs >= record.expiresAtMs) {
      this.end(record, lockError(record, "has an expired lock"));
      return false;
    }
    this.waitingCount--;
    record.state = "begun";
    record.limitAtMs = nowMs + this.#maxProcessingMs;
    return true;
  }

  /** Does nothing if the record has an outcome, waits for its release, or has ended. */
  settle(record: HeldRecord, outcome: Outcome, reason: string): void {
    if (!isOpen(record) || (record.state === "delayed" && outcome !== "release")) return;
    this.#close(record);
    record.state = "settling";
    record.outcome = outcome;
    record.reason = reason.slice(0, REASON_CHARACTERS).replace(LONE_SURROGATE, "\ufffd");
    this.#unsent.push(record);
  }

  /** Releases the record for a later delivery. If the broker cannot keep the delay, the lock does. */
  releaseAfter(record: HeldRecord, reason: string, delayMs: number, nowMs: number): void {
    if (record.state !== "begun") return;
    if (record.keepsDelay || record.isLastDelivery || delayMs === 0) {
      record.delayMs = delayMs;
      this.settle(record, "release", reason);
      return;
    }
    const atMs = nowMs + delayMs;
    record.state = "delayed";
    record.reason = reason;
    record.limitAtMs = atMs;
    this.dueAtMs = Math.min(this.dueAtMs, atMs);
  }

  /** Releases a record that has no outcome, and tells the application if it has begun it. */
  giveUp(record: HeldRecord, error: OttlaError): void {
    const isBegun = record.state === "begun";
    this.settle(record, "release", record.reason === "" ? error.message : record.reason);
    if (isBegun) this.#events.onLost(record, error);
  }

  /** Like `giveUp`, but the delivery does not count, unless its handler has already failed. */
  handBack(record: HeldRecord, error: OttlaError): void {
    if (record.state === "waiting" || record.state === "begun") record.uncounted = true;
    this.giveUp(record, error);
  }

  end(record: HeldRecord, error: OttlaError | undefined): void {
    if (record.state === "ended") return;
    const isBegun = record.state === "begun";
    if (isOpen(record)) this.#close(record);
    record.state = "ended";
    record.error = error;
    this.#isolatedUntilMs.delete(record);
    this.count--;
    if (isBegun && error !== undefined) this.#events.onLost(record, error);
    this.#events.onEnded(record);
  }

  /** The records without an outcome. */
  open(): HeldRecord[] {
    return [...this.#open.values()].flatMap((records) => [...records.values()]);
  }

  /** Ends the matching records that are not part of a request in flight. */
  lose(matches: (record: HeldRecord) => boolean, error: OttlaError): void {
    for (const record of [...this.open(), ...this.#unsent]) {
      if (matches(record)) this.end(record, error);
    }
  }

  takeOutcomes(): HeldRecord[] {
    if (this.#unsent.length === 0) return [];
    const unsent = this.#unsent;
    this.#unsent = [];
    return unsent.filter(({ state }) => state === "settling");
  }

  /** Applies the deadlines that have passed, and returns the records whose locks must be renewed. */
  advance(nowMs: number): HeldRecord[] {
    if (nowMs < this.dueAtMs) return [];
    this.dueAtMs = NEVER;
    const renewals: HeldRecord[] = [];
    for (const record of this.open()) {
      if (nowMs >= record.expiresAtMs) this.end(record, lockError(record, "has an expired lock"));
      else if (nowMs >= record.limitAtMs) {
        const what = `was not acknowledged within maxProcessingMs (${this.#maxProcessingMs} ms)`;
        this.giveUp(record, lockError(record, what));
      } else {
        // Locks that are nearly due are renewed too, so that one request renews many.
        const earlyMs = (record.expiresAtMs - nowMs) / 4;
        if (nowMs + earlyMs >= record.renewAtMs) {
          record.renewAtMs = NEVER;
          renewals.push(record);
        }
        const { expiresAtMs, limitAtMs, renewAtMs } = record;
        this.dueAtMs = Math.min(this.dueAtMs, expiresAtMs, limitAtMs, renewAtMs);
      }
    }
    return renewals;
  }

  #close(record: HeldRecord): void {
    if (record.state === "waiting") this.waitingCount--;
    const records = this.#open.get(record.place);
    records?.delete(record.offset);
    if (records?.size === 0) this.#open.delete(record.place);
  }
}

export function isOpen({ state }: HeldRecord): boolean {
  return state !== "settling" && state !== "ended";
}

function lockError(record: HeldRecord, what: string): OttlaError {
  return new OttlaError("INVALID_RECORD_STATE", `${recordName(record)} ${what}`);
}
