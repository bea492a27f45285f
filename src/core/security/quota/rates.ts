/** Which quota applies to a client, and how long a client that exceeds it must wait. */
import type { ClientQuota, ClientQuotas, QuotaKey } from "./entity.ts";

export type ByteRateKey = "producer_byte_rate" | "consumer_byte_rate";

export interface AppliedQuota {
  readonly perSecond: number;
  /** Clients with the same bucket share the rate. */
  readonly bucket: string;
  readonly source: ClientQuota;
}

type Name = string | null | undefined;

export class QuotaTable {
  readonly #byUser = new Map<Name, Map<Name, ClientQuota>>();

  constructor(quotas: ClientQuotas) {
    for (const quota of quotas.values()) {
      const { clientId, ip, user } = quota.entity;
      if (ip !== undefined) continue;
      this.#byUser.set(user, (this.#byUser.get(user) ?? new Map()).set(clientId, quota));
    }
  }

  /**
   * The most specific entity that sets `key` wins: the named user, the default user, then no user.
   * Under each, the named client id comes before the default one, and that before none. A default
   * entity gives each user or client id its own bucket.
   */
  find(key: QuotaKey, user: string, clientId: string): AppliedQuota | undefined {
    for (const userName of [user, null, undefined]) {
      const byClient = this.#byUser.get(userName);
      if (byClient === undefined) continue;
      for (const clientName of [clientId, null, undefined]) {
        const source = byClient.get(clientName);
        const perSecond = source?.values[key];
        if (source === undefined || perSecond === undefined) continue;
        const bucket = JSON.stringify([
          userName === undefined ? null : user,
          clientName === undefined ? null : clientId.slice(0, BUCKET_CLIENT_ID_CHARACTERS),
        ]);
        return { perSecond, bucket, source };
      }
    }
    return undefined;
  }
}

/** Bounds a bucket's memory. Longer client ids with the same start share a bucket. */
const BUCKET_CLIENT_ID_CHARACTERS = 1_024;

/** Kafka's `throttle_time_ms` is an int32. */
const THROTTLE_MAX_MS = 2 ** 31 - 1;

/** It drains at the quota's rate, and a client may be `burstMs` ahead of it. */
export class LeakyBucket {
  #level = 0;
  #perSecond = 1;
  #atMs = 0;

  /** Adds an amount, which may be 0. Returns how long the client must wait to be within its quota. */
  add(amount: number, perSecond: number, burstMs: number, nowMs: number): number {
    this.#level = this.#levelAt(nowMs) + amount;
    this.#perSecond = perSecond;
    this.#atMs = nowMs;
    const waitMs = Math.ceil((this.#level * 1_000) / perSecond - burstMs);
    return Math.min(Math.max(0, waitMs), THROTTLE_MAX_MS);
  }

  isEmpty(nowMs: number): boolean {
    return this.#levelAt(nowMs) === 0;
  }

  #levelAt(nowMs: number): number {
    return Math.max(0, this.#level - ((nowMs - this.#atMs) * this.#perSecond) / 1_000);
  }
}
