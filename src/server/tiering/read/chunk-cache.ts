/**
 * A broker's downloaded chunks, within one memory limit that includes the downloads in flight.
 *
 * A new chunk is reserved until it has been read to its end, or for a short time. Downloads wait while
 * reserved chunks fill the cache. Without that, many readers would evict each other's chunks and
 * download each of them many times.
 */

import { Lru } from "../../../core/base/lru.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import type { AbortedIndex } from "../../../core/replica/transaction-index.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LogPart } from "../../replication/remote-part.ts";
import type { ReadLimits } from "../../storage/log-api.ts";
import { type ChunkPlace, readFrom } from "./chunk.ts";

const CACHE_BYTES = 64 * 1024 * 1024;
/** Limits the number of chunks. */
const SMALLEST_COST_BYTES = 128 * 1024;
/** The objects that describe one batch in memory. */
const BATCH_COST_BYTES = 400;
const RESERVED_MS = 2_000;
const IDLE_MS = 30_000;

/** One partition's chunks by base offset, including those that are not downloaded yet. */
export type Chunks = Map<Offset, Chunk>;

export class Chunk implements LogPart {
  readonly aborted: AbortedIndex;
  readonly baseOffset: Offset;
  readonly endOffset: Offset;
  readonly siblings: Chunks;
  readonly loaded: Promise<Chunk>;
  batches: readonly Batch[] | undefined;
  costBytes: number;
  usedMs = 0;
  reservedUntilMs = Number.POSITIVE_INFINITY;
  wasRead = false;
  /** Starts the download, or cancels it with an error. */
  admit: (refusal?: OttlaError) => void = () => undefined;
  readonly #cache: ChunkCache;

  constructor(cache: ChunkCache, siblings: Chunks, place: ChunkPlace, download: Download) {
    this.#cache = cache;
    this.siblings = siblings;
    this.aborted = place.aborted;
    this.baseOffset = place.baseOffset;
    this.endOffset = place.endOffset;
    this.costBytes = Math.max(SMALLEST_COST_BYTES, place.sizeBytes);
    this.loaded = new Promise<void>((resolve, reject) => {
      this.admit = (refusal) => (refusal === undefined ? resolve() : reject(refusal));
    })
      .then(download)
      .then(
        (batches) => cache.onLoaded(this, batches),
        (error: unknown) => {
          cache.remove(this);
          throw error;
        },
      );
  }

  read(from: Offset, limits: ReadLimits): readonly Batch[] {
    const all = this.batches ?? [];
    const batches = readFrom(all, from, limits);
    this.#cache.onRead(this, batches.at(-1) === all.at(-1));
    return batches;
  }
}

type Download = () => Promise<readonly Batch[]>;

export class ChunkCache {
  readonly #ports: Pick<Ports, "clock" | "timers">;
  readonly #limitBytes: number;
  /** Loading and loaded chunks. */
  readonly #held = new Lru<Chunk, Chunk>();
  readonly #waiting = new Set<Chunk>();
  #timer: Timer | undefined;

  constructor(ports: Pick<Ports, "clock" | "timers">, limitBytes: number = CACHE_BYTES) {
    this.#ports = ports;
    this.#limitBytes = limitBytes;
  }

  get heldBytes(): number {
    return this.#held.weight;
  }

  /** Read-ahead leaves a quarter of the cache to the chunks that readers wait for. */
  get hasSpareSpace(): boolean {
    const nowMs = this.#ports.clock.monotonicMs();
    let reservedBytes = 0;
    for (const chunk of this.#held.keys()) {
      if (chunk.reservedUntilMs > nowMs) reservedBytes += chunk.costBytes;
    }
    return this.#waiting.size === 0 && reservedBytes < this.#limitBytes * 0.75;
  }

  /** Downloads the chunk, unless it is among `chunks`. */
  get(chunks: Chunks, place: ChunkPlace, download: Download): Promise<Chunk> {
    const known = chunks.get(place.baseOffset);
    // An object that was uploaded again may have other blocks.
    if (known !== undefined && known.endOffset >= place.endOffset) return known.loaded;
    const chunk = new Chunk(this, chunks, place, download);
    chunks.set(chunk.baseOffset, chunk);
    this.#waiting.add(chunk);
    this.#admit();
    return chunk.loaded;
  }

  /** A download in flight keeps its memory until it ends. */
  drop(chunks: Chunks): void {
    for (const chunk of [...chunks.values()]) {
      if (this.#waiting.delete(chunk)) chunk.admit(new OttlaError("CLOSED", "the log was closed"));
      else if (chunk.batches !== undefined) this.#evict(chunk);
    }
    chunks.clear();
    this.#admit();
  }

  onLoaded(chunk: Chunk, batches: readonly Batch[]): Chunk {
    chunk.batches = batches;
    chunk.costBytes += batches.length * BATCH_COST_BYTES;
    this.#held.update(chunk, chunk, chunk.costBytes);
    chunk.usedMs = this.#ports.clock.monotonicMs();
    chunk.reservedUntilMs = chunk.usedMs + RESERVED_MS;
    if (chunk.siblings.get(chunk.baseOffset) !== chunk) this.#evict(chunk);
    this.#admit();
    return chunk;
  }

  onRead(chunk: Chunk, isAtEnd: boolean): void {
    if (this.#held.get(chunk) === undefined) return;
    chunk.usedMs = this.#ports.clock.monotonicMs();
    if (!chunk.wasRead) chunk.reservedUntilMs = chunk.usedMs + RESERVED_MS;
    chunk.wasRead = true;
    if (!isAtEnd) return;
    chunk.reservedUntilMs = 0;
    this.#admit();
  }

  remove(chunk: Chunk): void {
    this.#evict(chunk);
    this.#admit();
  }

  #evict(chunk: Chunk): void {
    this.#held.delete(chunk);
    if (chunk.siblings.get(chunk.baseOffset) === chunk) chunk.siblings.delete(chunk.baseOffset);
  }

  #admit(): void {
    for (const chunk of this.#waiting) {
      if (!this.#makeSpace(chunk.costBytes)) break;
      this.#waiting.delete(chunk);
      this.#held.set(chunk, chunk, chunk.costBytes);
      chunk.admit();
    }
    if (this.#held.size === 0) {
      this.#timer?.cancel();
      this.#timer = undefined;
    } else this.#timer ??= this.#ports.timers.every(RESERVED_MS / 4, () => this.#tick());
  }

  #makeSpace(bytes: number): boolean {
    const nowMs = this.#ports.clock.monotonicMs();
    const maxBytes = this.#limitBytes - bytes;
    const isFree = (chunk: Chunk): boolean => chunk.reservedUntilMs <= nowMs;
    this.#held.trim(maxBytes, isFree, (chunk) => this.#evict(chunk));
    return this.#held.size === 0 || this.#held.weight <= maxBytes;
  }

  #tick(): void {
    const idleSinceMs = this.#ports.clock.monotonicMs() - IDLE_MS;
    for (const chunk of this.#held.keys()) {
      if (chunk.batches !== undefined && chunk.usedMs < idleSinceMs) this.#evict(chunk);
    }
    this.#admit();
  }
}
