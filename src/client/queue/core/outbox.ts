/**
 * The starts, renewals and outcomes that have not been sent. Each is repeated at the partition's
 * current leader until one answers it.
 */

import { OttlaError } from "../../../core/model/errors.ts";
import { type BrokerId, NONE } from "../../../core/model/ids.ts";
import type { ShareResponse } from "../../cluster/messages.ts";
import { isUnreachable } from "../../errors.ts";
import { type Failure, failureAfter } from "./failure.ts";
import type { AcknowledgementKind, HeldRecord, LedPartition } from "./held-record.ts";
import { isOpen, type Locks } from "./locks.ts";

/** Acknowledgements of one partition, which a broker applies together or not at all. */
export interface Parcel {
  readonly kind: AcknowledgementKind;
  readonly place: LedPartition;
  /** Lets a leader recognize outcomes that it or its predecessor has applied. 0 for other kinds. */
  readonly id: number;
  giveUpAtMs: number;
  records: HeldRecord[];
  /** Where and when it was last sent. */
  brokerId: BrokerId;
  sentMs: number;
  failure: Failure | undefined;
}

export interface OutboxOptions {
  /** Random, because all members of a group share one space of ids. */
  readonly firstOutcomeId: number;
  readonly requestTimeoutMs: number;
}

export class Outbox {
  /** When `take` has something to do, unless a leader changes first. */
  dueAtMs = Number.POSITIVE_INFINITY;
  readonly #locks: Locks;
  readonly #options: OutboxOptions;
  readonly #parcels: Parcel[] = [];
  #lastId: number;

  constructor(locks: Locks, options: OutboxOptions) {
    this.#locks = locks;
    this.#options = options;
    this.#lastId = options.firstOutcomeId;
  }

  /** Returns the parcels to send now. `readyAtMs` tells from when a broker may be called. */
  take(readyAtMs: (brokerId: BrokerId) => number, nowMs: number): Parcel[] {
    const locks = this.#locks;
    this.#add("start", locks.takeStarts(), nowMs);
    this.#add("renew", locks.advance(nowMs), nowMs);
    this.#add("outcome", locks.takeOutcomes(), nowMs);
    this.dueAtMs = Number.POSITIVE_INFINITY;
    return this.#parcels.splice(0).filter((parcel) => {
      if (!this.#prune(parcel, nowMs)) return false;
      const brokerId = parcel.place.leader;
      const retryAtMs = brokerId === parcel.brokerId ? (parcel.failure?.retryAtMs ?? 0) : 0;
      const atMs = Math.max(retryAtMs, readyAtMs(brokerId));
      if (atMs > nowMs) {
        this.dueAtMs = Math.min(this.dueAtMs, atMs, parcel.giveUpAtMs);
        this.#parcels.push(parcel);
        return false;
      }
      parcel.brokerId = brokerId;
      parcel.sentMs = nowMs;
      return true;
    });
  }

  onConfirmed({ kind, records, sentMs }: Parcel, response: ShareResponse): void {
    for (const record of records) {
      if (kind === "outcome") this.#locks.end(record, undefined);
      else if (kind === "start") record.isStarting = false;
      else if (isOpen(record)) this.#locks.renewed(record, response, sentMs);
    }
  }

  onRefused(parcel: Parcel, error: OttlaError, response: ShareResponse, nowMs: number): void {
    const { kind, records } = parcel;
    const isNotHeld = error.code === "INVALID_RECORD_STATE";
    if (kind === "renew" && isNotHeld && response.forbidsRenewals) return;
    if (isNotHeld && records.length > 1) {
      // One lost lock makes the broker refuse the whole partition, so each record is sent alone.
      for (const record of records) this.#add(kind, [record], nowMs);
      return;
    }
    this.onFailed(parcel, error, nowMs);
  }

  /** The broker may have applied the parcel all the same. */
  onFailed(parcel: Parcel, error: OttlaError, nowMs: number): void {
    if (error.retriable || isUnreachable(error)) {
      parcel.failure = failureAfter(parcel.failure, error, nowMs);
      this.#parcels.push(parcel);
      return;
    }
    for (const record of parcel.records) {
      if (parcel.kind === "outcome" || isOpen(record)) this.#locks.end(record, error);
    }
  }

  /** Ends the records that are not part of a request in flight. */
  loseAll(error: OttlaError, nowMs: number): void {
    this.#add("outcome", this.#locks.takeOutcomes(), nowMs);
    const unsent = this.#parcels.flatMap(({ kind, records }) =>
      kind === "outcome" ? records : [],
    );
    for (const record of [...this.#locks.open(), ...unsent]) this.#locks.end(record, error);
  }

  #add(kind: AcknowledgementKind, all: readonly HeldRecord[], nowMs: number): void {
    if (all.length === 0) return;
    const isOutcome = kind === "outcome";
    for (const [place, records] of Map.groupBy(all, (record) => record.place)) {
      const { lockDurationMs } = (records[0] as HeldRecord).terms;
      const limitMs = Math.max(lockDurationMs, this.#options.requestTimeoutMs);
      this.#parcels.push({
        kind,
        place,
        id: isOutcome ? ++this.#lastId : 0,
        // Starts and renewals end with their records' locks.
        giveUpAtMs: isOutcome ? nowMs + limitMs : Number.POSITIVE_INFINITY,
        records,
        brokerId: NONE,
        sentMs: nowMs,
        failure: undefined,
      });
    }
  }

  /** Removes the records that the parcel is too late for. Returns whether any is left. */
  #prune(parcel: Parcel, nowMs: number): boolean {
    if (parcel.place.isAwaited) {
      parcel.giveUpAtMs = Math.max(parcel.giveUpAtMs, nowMs + this.#options.requestTimeoutMs);
    }
    const { failure, giveUpAtMs, kind, place, records } = parcel;
    if (nowMs >= giveUpAtMs) {
      const message = `no leader of ${place.topic}-${place.partition} can be reached`;
      const error = failure?.error ?? new OttlaError("REQUEST_TIMED_OUT", message);
      for (const record of records) this.#locks.end(record, error);
    }
    if (kind === "outcome") for (const record of records) this.#locks.endIfReplaced(record);
    parcel.records = records.filter(kind === "outcome" ? ({ state }) => state !== "ended" : isOpen);
    return parcel.records.length > 0;
  }
}
