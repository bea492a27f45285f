/**
 * The limit on the producer states of all logs of a broker. Above half of it, the logs with the most
 * states evict idle producers. At three quarters, leaders refuse new producers. The last quarter is
 * for logs with few states, and for states that cannot be refused, such as a follower's. If it fills
 * too, active producers are evicted, and are refused until they can no longer retry.
 */
import { OttlaError } from "../model/errors.ts";
import type { ProducerId } from "../model/ids.ts";
import { LIMITS } from "../model/limits.ts";
import type { ProducerTable } from "./producer-table.ts";

export interface ProducerLimits {
  /** `max.producer.states` */
  readonly maxCount: number;
  /** `producer.id.active.ms` */
  readonly activeMs: number;
}

/** A state takes about 300 bytes with one batch, and 650 bytes with five. */
const HEAP_BYTES_PER_STATE = 2_048;
const DEFAULT_MAX_COUNT = 2_000_000;
/** A checkpoint holds all states of its log, and is encoded in one step. */
const LOG_MAX_COUNT = 120_000;
/** More than a log keeps for ever, so that every log can take new producers. */
const LOG_MIN_COUNT = 2 * LIMITS.producersKeptCount;
const REFUSAL_SHARE = 3 / 4;
/** Evicting well below the limit makes the next eviction of active producers rare. */
const AFTER_OVERFLOW_SHARE = 7 / 8;

export function defaultProducerStatesCount(heapLimitBytes = Number.POSITIVE_INFINITY): number {
  return Math.min(DEFAULT_MAX_COUNT, Math.floor(heapLimitBytes / HEAP_BYTES_PER_STATE));
}

/** Evicts active producers too, if the idle ones are not enough. */
function evictTo(table: ProducerTable, keptCount: number, activeSinceMs: number): void {
  table.evict({ keptCount, longLivedCount: 0, activeSinceMs, takes: "seemingly idle" });
  table.evict({ keptCount, longLivedCount: 0, activeSinceMs, takes: "any" });
}

export class ProducerBudget {
  readonly limits: ProducerLimits;
  readonly #tables = new Set<ProducerTable>();
  /** The most states of one log. */
  readonly #logMaxCount: number;
  /** Expiry, truncation and closed logs count only from the next `trim`. */
  #count = 0;
  /** Above the limit only if states that cannot be evicted fill it. */
  #overflowCount: number;
  #refusedCount = 0;

  constructor(limits: ProducerLimits) {
    this.limits = limits;
    this.#logMaxCount = Math.min(LOG_MAX_COUNT, limits.maxCount);
    this.#overflowCount = limits.maxCount;
  }

  get count(): number {
    return this.#count;
  }

  add(table: ProducerTable, nowMs: number): void {
    this.#tables.add(table);
    this.onGrown(table, table.size, nowMs);
  }

  remove(table: ProducerTable): void {
    this.#tables.delete(table);
  }

  /** A log that is still loading has not been added, and only the limit of one log applies to it. */
  onGrown(table: ProducerTable, addedCount: number, nowMs: number): void {
    const before = table.size - addedCount;
    if (table.size > this.#logMaxCount) {
      evictTo(table, this.#logMaxCount * AFTER_OVERFLOW_SHARE, nowMs - this.limits.activeMs);
    }
    if (!this.#tables.has(table)) return;
    this.#count += table.size - before;
    if (this.#count > this.#overflowCount) this.trim(nowMs);
  }

  /** Throws THROTTLING_QUOTA_EXCEEDED unless the log may take a producer that it does not know. */
  admit(table: ProducerTable, id: ProducerId, nowMs: number): void {
    const reason = this.#refusal(table, id, nowMs);
    if (reason === undefined) return;
    this.#refusedCount++;
    throw new OttlaError("THROTTLING_QUOTA_EXCEEDED", `producer ${id} must wait: ${reason}`);
  }

  /** Evicts what is above the limits. Call it about every second. */
  trim(nowMs: number): void {
    const { maxCount, activeMs } = this.limits;
    const activeSinceMs = nowMs - activeMs;
    this.#recount();
    const overflows = this.#count > maxCount;
    const share = Math.min(this.#shareOf(maxCount / 2), LIMITS.producersPerPartitionCount);
    const rule = { keptCount: share, longLivedCount: share / 2, activeSinceMs };
    this.#evict(share, (table) => table.evict({ ...rule, takes: "idle" }));
    // Neither the idle producers of smaller logs nor a replay of old batches may cause refusals.
    if (this.#isFull) {
      this.#evict(LIMITS.producersKeptCount, (table) =>
        table.evict({ ...rule, keptCount: 0, takes: "idle" }),
      );
    }
    const fullCount = this.#isFull ? share : this.#logMaxCount * REFUSAL_SHARE;
    this.#evict(fullCount, (table) => table.evict({ ...rule, takes: "seemingly idle" }));
    if (overflows) {
      const kept = Math.max(this.#shareOf(maxCount * AFTER_OVERFLOW_SHARE), LOG_MIN_COUNT);
      this.#evict(kept, (table) => evictTo(table, kept, activeSinceMs));
    }
    this.#overflowCount = this.#count > maxCount ? this.#count / AFTER_OVERFLOW_SHARE : maxCount;
  }

  /** Returns the evictions and the refused batches since the last call. */
  takeCounts(): { idle: number; early: number; refused: number } {
    const counts = { idle: 0, early: 0, refused: this.#refusedCount };
    this.#refusedCount = 0;
    for (const { evictions } of this.#tables) {
      counts.idle += evictions.idle;
      counts.early += evictions.early;
      evictions.idle = 0;
      evictions.early = 0;
    }
    return counts;
  }

  get #isFull(): boolean {
    return this.#count >= this.limits.maxCount * REFUSAL_SHARE;
  }

  #refusal(table: ProducerTable, id: ProducerId, nowMs: number): string | undefined {
    const { maxCount, activeMs } = this.limits;
    if (table.mayMissRetry(id, nowMs - activeMs)) {
      return `its state may have been evicted within producer.id.active.ms (${activeMs}), so a retry would not be recognized`;
    }
    const reservedCount = (maxCount * (1 - REFUSAL_SHARE)) / 2 / this.#tables.size;
    if (this.#isFull && table.size >= Math.max(reservedCount, LOG_MIN_COUNT)) {
      return `the broker has ${this.#count} producer states, and takes new ones up to three quarters of max.producer.states (${maxCount})`;
    }
    const logCount = this.#logMaxCount * REFUSAL_SHARE;
    if (table.size < logCount) return undefined;
    return `the partition has ${table.size} producer states, and takes new ones up to ${logCount}`;
  }

  #evict(fromCount: number, evict: (table: ProducerTable) => void): void {
    for (const table of this.#tables) if (table.size >= fromCount) evict(table);
    this.#recount();
  }

  #recount(): void {
    this.#count = 0;
    for (const { size } of this.#tables) this.#count += size;
  }

  /** The most states that each log may have, for all of them to have at most `totalCount`. */
  #shareOf(totalCount: number): number {
    if (this.#count <= totalCount) return Number.POSITIVE_INFINITY;
    const sizes = Uint32Array.from(this.#tables, ({ size }) => size).sort();
    let left = totalCount;
    let logsCount = sizes.length;
    for (const size of sizes) {
      if (size * logsCount > left) break;
      left -= size;
      logsCount--;
    }
    return left / logsCount;
  }
}
