/** What clients have used of one kind of quota. */
import { type ClientQuotas, type QuotaKey, quotaEntityKey } from "./entity.ts";
import { type AppliedQuota, LeakyBucket, QuotaTable } from "./rates.ts";

/** Clients choose their ids freely, so the number of buckets needs a bound. */
export const BUCKETS_COUNT = 10_000;
const SWEEP_MS = 1_000;

export interface QuotaClient {
  readonly principal: string;
  readonly clientId: string;
}

export class QuotaUsage {
  readonly #key: QuotaKey;
  readonly #burstMs: number;
  readonly #buckets = new Map<string, LeakyBucket>();
  #table: { readonly of: ClientQuotas; readonly table: QuotaTable } | undefined;
  #sweptMs = Number.NEGATIVE_INFINITY;

  constructor(key: QuotaKey, burstMs: number) {
    this.#key = key;
    this.#burstMs = burstMs;
  }

  get bucketsCount(): number {
    return this.#buckets.size;
  }

  find(quotas: ClientQuotas, { clientId, principal }: QuotaClient): AppliedQuota | undefined {
    if (this.#table?.of !== quotas) this.#table = { of: quotas, table: new QuotaTable(quotas) };
    return this.#table.table.find(this.#key, principal.slice(principal.indexOf(":") + 1), clientId);
  }

  /** Adds an amount, which may be 0. Returns how long the client must wait to be within its quota. */
  add(quota: AppliedQuota, amount: number, nowMs: number): number {
    return this.#bucketOf(quota, nowMs).add(amount, quota.perSecond, this.#burstMs, nowMs);
  }

  /** Beyond the limit, new clients share one bucket for each entity that has the quota. */
  #bucketOf(quota: AppliedQuota, nowMs: number): LeakyBucket {
    const buckets = this.#buckets;
    const known = buckets.get(quota.bucket);
    if (known !== undefined) return known;
    if (buckets.size >= BUCKETS_COUNT) this.#sweep(nowMs);
    const name = buckets.size < BUCKETS_COUNT ? quota.bucket : quotaEntityKey(quota.source.entity);
    const bucket = buckets.get(name) ?? new LeakyBucket();
    buckets.set(name, bucket);
    return bucket;
  }

  #sweep(nowMs: number): void {
    if (nowMs - this.#sweptMs < SWEEP_MS) return;
    this.#sweptMs = nowMs;
    for (const [name, bucket] of this.#buckets)
      if (bucket.isEmpty(nowMs)) this.#buckets.delete(name);
  }
}
