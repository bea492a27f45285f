/**
 * Bounds the records that a gateway's reads, tails and subscriptions hold together. They hold them
 * while they wait for clients, which the broker's `WorkMemory` does not allow.
 */

import { ChangeSignal } from "../../../../client/change-signal.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { Pool } from "../../../../core/model/pool.ts";
import type { Ports } from "../../../../ports/ports.ts";
import type { WorkMemory } from "../../../../ports/work-memory.ts";
import type { ClientSpeed } from "../client-speed.ts";
import { GATEWAY_LIMITS } from "../limits.ts";
import { KeptReads } from "./kept-reads.ts";

/** A record's stages: in a fetched batch, in the open batch, as an object, and as JSON. */
export type Stage = "fetched" | "batch" | "records" | "decoded";

export type ReadLimits = Record<
  "readersBytes" | "readersMostBytes" | "smallReaderBytes" | "leastKeptBytes",
  number
>;

const CHECK_MS = 250;
const ENDED = new OttlaError("ABORTED", "the read has ended");

export class ReadMemory {
  readonly ports: Pick<Ports, "clock" | "timers">;
  readonly limits: ReadLimits;
  readonly shares = new Set<ReadShare>();
  readonly change = new ChangeSignal();
  readonly pool: Pool;
  /** What pages have left for their next pages. It gives way to every reader. */
  readonly kept: KeptReads;
  /** The readers that wait for memory. */
  readonly waiting = new Set<ReadShare>();
  /** One reader may pass the limits. Otherwise readers that each hold a part could all wait. */
  favored: ReadShare | undefined;

  constructor(
    ports: Pick<Ports, "clock" | "timers"> & { readonly memory?: WorkMemory },
    limits: ReadLimits = GATEWAY_LIMITS,
  ) {
    this.ports = ports;
    this.limits = limits;
    this.pool = new Pool(
      { name: "gateway_reads", max: limits.readersBytes, isShared: true },
      ports.memory?.pools,
    );
    this.kept = new KeptReads(ports.timers, this.pool);
  }

  /** Above half of the limit, memory is short: reads keep no batches that they can fetch again. */
  get isHalfFull(): boolean {
    return this.pool.held > this.pool.limit / 2;
  }

  /** Drops what pages have left until memory is no longer short. Returns false if it still is. */
  dropKeptAboveHalf(): boolean {
    while (this.isHalfFull) if (!this.kept.dropOldest()) return false;
    return true;
  }

  /** The reader must end its share. */
  open(client: ClientSpeed): ReadShare {
    const share = new ReadShare(this, client);
    this.shares.add(share);
    return share;
  }

  /** Runs a reader, and frees its share at the end. */
  async use<Result>(
    client: ClientSpeed,
    read: (share: ReadShare) => Promise<Result>,
  ): Promise<Result> {
    const share = this.open(client);
    try {
      return await read(share);
    } finally {
      share.end();
    }
  }
}

/** What one reader holds. */
export class ReadShare {
  readonly #memory: ReadMemory;
  readonly #client: ClientSpeed;
  readonly #stages = { fetched: 0, batch: 0, records: 0, decoded: 0 };
  readonly #ended = new AbortController();
  #bytes = 0;
  /** Set while a batch is being opened, which may have to wait for memory. */
  isBusy = false;

  constructor(memory: ReadMemory, client: ClientSpeed) {
    this.#memory = memory;
    this.#client = client;
  }

  /** Aborts with THROTTLING_QUOTA_EXCEEDED if the reader must give up. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  held(stage: Stage): number {
    return this.#stages[stage];
  }

  /**
   * Counts bytes that are in memory already. If they pass the hard limit, readers that wait for memory
   * give way, or else this share ends.
   */
  set(stage: Stage, bytes: number): void {
    const memory = this.#memory;
    if (this.signal.aborted) return;
    const moreBytes = Math.max(0, bytes) - this.#stages[stage];
    if (moreBytes > 0 && !this.#makeRoom(moreBytes, memory.limits.readersMostBytes, true)) {
      this.end(this.#refusal());
      return;
    }
    this.#stages[stage] += moreBytes;
    this.#bytes += moreBytes;
    memory.pool.add(moreBytes);
    if (moreBytes < 0) memory.change.notify();
  }

  /** Returns false, and adds nothing, if `add` would wait. */
  tryAdd(stage: Stage, bytes: number): boolean {
    this.signal.throwIfAborted();
    if (!this.#makeRoom(bytes, this.#memory.limits.readersBytes)) return false;
    this.set(stage, this.#stages[stage] + bytes);
    return true;
  }

  /** Waits until the bytes fit. Rejects with THROTTLING_QUOTA_EXCEEDED if that takes too long. */
  async add(stage: Stage, bytes: number, signal: AbortSignal): Promise<void> {
    const { change, ports, waiting } = this.#memory;
    const deadlineMs = ports.clock.monotonicMs() + GATEWAY_LIMITS.memoryWaitMs;
    while (!this.tryAdd(stage, bytes)) {
      signal.throwIfAborted();
      if (ports.clock.monotonicMs() >= deadlineMs) throw this.#refusal();
      waiting.add(this);
      // No event tells when another reader's client has stalled.
      await new Promise<void>((resolve) => {
        const check = ports.timers.after(CHECK_MS, resolve);
        void change.next.then(() => {
          check.cancel();
          resolve();
        });
      });
      waiting.delete(this);
    }
  }

  /** The reader has dropped or delivered all that it fetched. */
  dropBuffers(): void {
    this.set("fetched", 0);
    this.set("batch", 0);
  }

  /** The client has taken the reader's records, except for `keptBytes`. */
  delivered(keptBytes = 0): void {
    if (this.#memory.favored === this) this.#memory.favored = undefined;
    this.set("records", keptBytes);
    this.set("decoded", 0);
  }

  end(reason = ENDED): void {
    const memory = this.#memory;
    if (!memory.shares.delete(this)) return;
    memory.pool.add(-this.#bytes);
    if (memory.favored === this) memory.favored = undefined;
    this.#ended.abort(reason);
    memory.change.notify();
  }

  /** Cuts off stalled clients as far as that is needed. */
  #makeRoom(moreBytes: number, limitBytes: number, endsWaiting = false): boolean {
    const memory = this.#memory;
    const { smallReaderBytes } = memory.limits;
    const { pool } = memory;
    // Both limits fall by the same part while other pools are full.
    const presentBytes = limitBytes * (pool.limit / pool.max);
    const fits = (): boolean => pool.held + moreBytes <= presentBytes;
    while (!fits() && memory.kept.dropOldest());
    if (fits() || this.#bytes + moreBytes <= smallReaderBytes || memory.favored === this)
      return true;
    for (const share of memory.shares) {
      if (share === this || share.#bytes <= smallReaderBytes || !share.#client.isStalled) continue;
      share.#client.cutOff();
      share.end(this.#refusal());
      if (fits()) return true;
    }
    memory.favored ??= this;
    if (memory.favored === this) return true;
    // Readers behind stalled clients would otherwise keep every new reader out.
    for (const share of endsWaiting ? memory.waiting : []) {
      if (share === this || share.#bytes <= smallReaderBytes) continue;
      share.end(this.#refusal());
      if (fits()) return true;
    }
    return false;
  }

  #refusal(): OttlaError {
    const message = `the broker's readers hold more than ${this.#memory.limits.readersBytes} bytes of records, which is its limit; try again`;
    return new OttlaError("THROTTLING_QUOTA_EXCEEDED", message);
  }
}
