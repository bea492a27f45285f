/** Decides when the rights and the quota of a record's owner allow its delivery. */
import type { ScheduleStop } from "../model/schedules.ts";
import type { PendingRecord } from "./records.ts";
import { deliveredBytes, idOfKey, type Owner } from "./records.ts";

export interface OwnerAccess {
  /** `audits` also logs and counts a denial. */
  mayWrite(owner: Owner, topic: string, audits: boolean): boolean;
  /** Counts produced bytes, which may be 0. Returns how long the owner must wait to be within its quota. */
  charge(owner: Owner, bytes: number): number;
}

export function denial(
  access: OwnerAccess,
  owner: Owner | undefined,
  topic: string,
): ScheduleStop | undefined {
  if (owner === undefined || access.mayWrite(owner, topic, false)) return undefined;
  const message = `${owner.principal} at ${owner.host} lacks the right to write on topic ${topic}`;
  return { reason: "unauthorized", message };
}

/** For the records of a shared lane. */
export function chargeRuns(access: OwnerAccess, records: readonly PendingRecord[]): void {
  for (const record of records) {
    const { cron, owner } = record.timing;
    if (cron !== undefined && owner !== undefined) access.charge(owner, bytesOf(record));
  }
}

/**
 * Lets the records of a parking lane pass. It pays for a batch first, and then waits for the bytes
 * that were counted before it. Waiting for a free quota would never end beside a busy producer.
 */
export class OwnerGate {
  readonly #access: OwnerAccess;
  readonly #owner: Owner;
  readonly #topic: string;
  #paid: { readonly bytes: number; readonly untilMs: number } | undefined;

  constructor(access: OwnerAccess, owner: Owner, topic: string) {
    this.#access = access;
    this.#owner = owner;
    this.#topic = topic;
  }

  stop(monotonicMs: number): ScheduleStop | undefined {
    const denied = denial(this.#access, this.#owner, this.#topic);
    if (denied !== undefined || this.#paid === undefined) return denied;
    // The quota may have been raised.
    if (monotonicMs >= this.#paid.untilMs || this.#access.charge(this.#owner, 0) === 0)
      return undefined;
    return {
      reason: "throttled",
      message: `${this.#owner.principal} is over its producer_byte_rate`,
    };
  }

  /** Returns undefined if the records may be delivered now. They are then paid for. */
  pass(records: readonly PendingRecord[], monotonicMs: number): ScheduleStop | undefined {
    const bytes = records.reduce((sum, record) => sum + bytesOf(record), 0);
    const paid = this.#paid ?? {
      bytes: 0,
      untilMs: monotonicMs + this.#access.charge(this.#owner, 0),
    };
    this.#access.charge(this.#owner, Math.max(0, bytes - paid.bytes));
    this.#paid = { bytes: Math.max(bytes, paid.bytes), untilMs: paid.untilMs };
    const stop = this.stop(monotonicMs);
    if (stop === undefined) this.#paid = undefined;
    return stop;
  }
}

function bytesOf({ content, key }: PendingRecord): number {
  return deliveredBytes(content, idOfKey(key));
}
