/**
 * Which producers one log remembers, and which it has forgotten. A producer is *active* while it may
 * still retry its last batch. That is decided by the broker's clock, because clients choose the
 * timestamps of their records.
 */
import type { Offset, ProducerEpoch, ProducerId } from "../model/ids.ts";
import { LIMITS } from "../model/limits.ts";
import { containsId, type ProducerIdRange, withIds } from "./producer-id-ranges.ts";

/** A producer whose writes span this much time is likely to write again. */
const LONG_LIVED_MS = 10_000;

export interface ProducerBatch {
  readonly baseSequence: number;
  readonly lastSequence: number;
  readonly baseOffset: Offset;
  readonly lastOffset: Offset;
  readonly timestamp: number;
}

export interface ProducerState {
  readonly producerId: ProducerId;
  readonly epoch: ProducerEpoch;
  /** Oldest first, at most `producerBatchesCount`. Empty after a marker that raised the epoch. */
  readonly batches: readonly ProducerBatch[];
  /** The first offset of the producer's open transaction. */
  readonly transactionStart?: Offset | undefined;
  readonly lastMarker?: ProducerMarker | undefined;
}

export interface ProducerMarker {
  readonly offset: Offset;
  readonly timestamp: number;
  readonly coordinatorEpoch: number;
}

export interface ProducerWrite {
  /** The producer's last write was at this time or before. */
  readonly writtenMs: number;
  /** The write was replayed or copied, so it may be much older than `writtenMs`. */
  readonly isReplayed: boolean;
}

interface Entry extends ProducerWrite {
  state: ProducerState;
  /** The sequence from which the log has seen every batch. */
  readonly firstSequence: number | undefined;
  /** The time from the first write to the last, up to `LONG_LIVED_MS`. */
  readonly livedMs: number;
  /** The producer is kept past its expiration. */
  isExpired: boolean;
}

/** Producers that were evicted although they may have been active, and the last write of any. */
interface EarlyEvictions {
  readonly ids: readonly ProducerIdRange[];
  readonly writtenMs: number;
}

/** What a snapshot holds beside the states. It may differ between replicas. */
export interface ProducerCoverage {
  /** Ids that may have written although they have no state. Absent: any id. */
  readonly lostIds?: readonly ProducerIdRange[] | undefined;
  /** The sequence from which the log has seen every batch, if it is not that of the oldest one kept. */
  readonly firstSequences: readonly (readonly [ProducerId, number])[];
  /** In the order of the states. Absent in checkpoints of older versions. */
  readonly writes?: {
    readonly writtenMs: readonly number[];
    readonly livedMs: readonly number[];
    readonly replayed: readonly number[];
  };
  readonly evictedEarly?: EarlyEvictions | undefined;
}

export interface Eviction {
  readonly keptCount: number;
  /** So many long-lived producers stay, however long they have been idle. */
  readonly longLivedCount: number;
  /** Producers that have written since then are active. */
  readonly activeSinceMs: number;
  /** A producer seems idle if its last batch was replayed and has an old timestamp. */
  readonly takes: "idle" | "seemingly idle" | "any";
}

function timestampOf({ batches, lastMarker }: ProducerState): number {
  return Math.max(batches.at(-1)?.timestamp ?? 0, lastMarker?.timestamp ?? 0);
}

/** A record timestamp is only a hint, so no guarantee may depend on this time. */
function likelyWrittenMs({ state, writtenMs, isReplayed }: Entry): number {
  return isReplayed ? Math.min(writtenMs, timestampOf(state)) : writtenMs;
}

export class ProducerTable {
  /** See `ProducerCoverage.lostIds`. */
  lostIds: readonly ProducerIdRange[] | undefined = [];
  /** Evictions since the reader of these counts last reset them. */
  readonly evictions = { idle: 0, early: 0 };
  /** Ordered by last write, least recent first. */
  readonly #entries = new Map<ProducerId, Entry>();
  #evictedEarly: EarlyEvictions | undefined;

  get size(): number {
    return this.#entries.size;
  }

  get(id: ProducerId): ProducerState | undefined {
    return this.#entries.get(id)?.state;
  }

  firstSequence(id: ProducerId): number | undefined {
    return this.#entries.get(id)?.firstSequence;
  }

  isExpired(id: ProducerId): boolean {
    return this.#entries.get(id)?.isExpired === true;
  }

  /** Whether the log may have evicted the producer after a write at or after `activeSinceMs`. */
  mayMissRetry(id: ProducerId, activeSinceMs: number): boolean {
    return containsId(this.#evictedSince(activeSinceMs)?.ids ?? [], id);
  }

  /** Stores the state as the most recent one. Returns whether the producer is new. */
  put(state: ProducerState, firstSequence: number | undefined, write: ProducerWrite): boolean {
    const { writtenMs, isReplayed } = write;
    const old = this.#entries.get(state.producerId);
    const spanMs = old === undefined ? 0 : old.livedMs + Math.max(0, writtenMs - old.writtenMs);
    const livedMs = Math.min(spanMs, LONG_LIVED_MS) | 0;
    const entry = { state, firstSequence, writtenMs, isReplayed, livedMs, isExpired: false };
    this.#entries.delete(state.producerId);
    this.#entries.set(state.producerId, entry);
    return old === undefined;
  }

  /** See `ProducerStates.expire`. */
  expire(beforeMs: number): void {
    const gone: Entry[] = [];
    for (const entry of this.#entries.values()) {
      const { state } = entry;
      if (state.transactionStart !== undefined) continue;
      entry.isExpired ||= likelyWrittenMs(entry) < beforeMs;
      if (entry.writtenMs >= beforeMs) continue;
      if (this.size - gone.length > LIMITS.producersKeptCount) gone.push(entry);
      // The last batch is enough to continue, and keeping only that saves memory in every partition.
      else if (state.batches.length > 1) {
        entry.state = { ...state, batches: state.batches.slice(-1) };
      }
    }
    this.#forget(gone);
  }

  /** Evicts short-lived producers first, and the least recent first. An open transaction stays. */
  evict({ keptCount, longLivedCount, activeSinceMs, takes }: Eviction): void {
    const excess = this.size - Math.max(Math.floor(keptCount), LIMITS.producersKeptCount);
    if (excess <= 0) return;
    const shortLived: Entry[] = [];
    const longLived: Entry[] = [];
    let left = this.size;
    for (const entry of this.#entries.values()) {
      if (shortLived.length === excess || left-- === LIMITS.producersKeptCount) break;
      if (entry.state.transactionStart !== undefined) continue;
      const writtenMs = takes === "idle" ? entry.writtenMs : likelyWrittenMs(entry);
      if (takes === "any" || writtenMs < activeSinceMs) {
        (entry.livedMs < LONG_LIVED_MS ? shortLived : longLived).push(entry);
      } else if (takes === "idle" || !entry.isReplayed) break;
    }
    const surplus = longLived.slice(0, Math.max(0, longLived.length - longLivedCount));
    const gone = shortLived.concat(surplus).slice(0, excess);
    const early = gone.filter(({ writtenMs }) => writtenMs >= activeSinceMs);
    this.#forget(gone);
    this.evictions.idle += gone.length - early.length;
    this.evictions.early += early.length;
    if (early.length === 0) return;
    const before = this.#evictedSince(activeSinceMs) ?? { ids: [], writtenMs: 0 };
    this.#evictedEarly = {
      ids: withIds(before.ids, early.map(idOf)),
      writtenMs: early.reduce((last, one) => Math.max(last, one.writtenMs), before.writtenMs),
    };
  }

  /** Least recent first. */
  states(): ProducerState[] {
    return Array.from(this.#entries.values(), ({ state }) => state);
  }

  coverage(): ProducerCoverage {
    const entries = [...this.#entries.values()];
    const firstSequences: [ProducerId, number][] = [];
    for (const { state, firstSequence } of entries) {
      if (firstSequence === undefined || firstSequence === state.batches[0]?.baseSequence) continue;
      firstSequences.push([state.producerId, firstSequence]);
    }
    const writes = {
      writtenMs: entries.map(({ writtenMs }) => Math.ceil(writtenMs)),
      livedMs: entries.map(({ livedMs }) => livedMs),
      replayed: entries.map(({ isReplayed }) => Number(isReplayed)),
    };
    return { lostIds: this.lostIds, firstSequences, writes, evictedEarly: this.#evictedEarly };
  }

  /** No write of the snapshot was after `latestMs`. */
  restore(
    states: readonly ProducerState[],
    coverage: ProducerCoverage | undefined,
    latestMs: number,
  ): void {
    const { lostIds, writes, evictedEarly: early } = coverage ?? {};
    const firstSequences = new Map(coverage?.firstSequences);
    this.lostIds = lostIds;
    this.#evictedEarly = early && { ...early, writtenMs: Math.min(early.writtenMs, latestMs) };
    this.#entries.clear();
    states.forEach((state, at) => {
      this.#entries.set(state.producerId, {
        state,
        firstSequence: firstSequences.get(state.producerId) ?? state.batches[0]?.baseSequence,
        writtenMs: Math.min(writes?.writtenMs[at] ?? latestMs, latestMs),
        isReplayed: writes?.replayed[at] !== 0,
        livedMs: writes?.livedMs[at] ?? 0,
        isExpired: false,
      });
    });
  }

  #evictedSince(sinceMs: number): EarlyEvictions | undefined {
    const early = this.#evictedEarly;
    return early !== undefined && early.writtenMs >= sinceMs ? early : undefined;
  }

  #forget(entries: readonly Entry[]): void {
    const ids = entries.map(idOf);
    for (const id of ids) this.#entries.delete(id);
    this.lostIds &&= withIds(this.lostIds, ids);
  }
}

function idOf({ state }: Entry): ProducerId {
  return state.producerId;
}
