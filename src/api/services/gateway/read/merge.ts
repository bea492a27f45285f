/** Merges the partitions of one page by timestamp, and loads each of them when the merge needs it. */
import { abortedError } from "../../../../client/errors.ts";
import type { RawRecord } from "../../../../client/index.ts";
import { Heap } from "../../../../core/base/heap.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { GATEWAY_LIMITS } from "../limits.ts";
import { bytesOf } from "../record-bytes.ts";
import type { SlicerOptions } from "./batch-slices.ts";
import type { Order } from "./cursor.ts";
import type { Fetch, Need, PartitionWindow } from "./partition-window.ts";
import type { ReadMemory } from "./read-memory.ts";

export interface MergeOptions extends SlicerOptions {
  readonly memory: ReadMemory;
  readonly order: Order;
  readonly fetch: Fetch;
  readonly signal: AbortSignal;
}

const KIB = 1024;
/** What one partition loads at once, and what all partitions of a read do together. */
const FETCH_BYTES = { each: 512 * KIB, all: 16 * KIB * KIB };
const DECODED_BYTES = { each: 64 * KIB, all: 4 * KIB * KIB };
/** Fetches in flight. Each may bring a whole batch, so there is only one while memory is short. */
const FETCHES_COUNT = 4;

export class Merge {
  readonly #options: MergeOptions;
  readonly #windows: readonly PartitionWindow[];
  /** The windows that have a next record. */
  readonly #ready: Heap<PartitionWindow>;
  /** The windows that may hold the next record, and have none decoded. The merge must wait for them. */
  #starved: PartitionWindow[] = [];
  readonly #deadlineMs: number;
  #heldBytes = 0;
  #takenBytes = 0;

  constructor(options: MergeOptions, windows: readonly PartitionWindow[]) {
    this.#options = options;
    this.#windows = windows;
    this.#ready = new Heap(this.#isBefore);
    this.#deadlineMs = options.memory.ports.clock.monotonicMs() + GATEWAY_LIMITS.scanMs;
    for (const window of windows) this.#enqueue(window);
    this.#count(windows.reduce((sum, { bytes }) => sum + bytes, 0));
  }

  /**
   * Takes the next records, until they reach either limit. They share the memory of their batches.
   * Returns none at the end of the partitions, or of the page's scan.
   */
  async take(count: number, bytes: number): Promise<readonly RawRecord[]> {
    const records: RawRecord[] = [];
    const untilBytes = this.#takenBytes + bytes;
    for (;;) {
      this.#takeDecoded(records, count, untilBytes);
      const isFull = records.length >= count || this.#takenBytes >= untilBytes;
      if (isFull || this.#starved.length === 0 || this.#isSpent) return records;
      const hasDropped = await this.#load(count, bytes);
      // The records that were taken would keep the dropped batches in memory.
      if (hasDropped && records.length > 0) return records;
    }
  }

  readonly #isBefore = (left: PartitionWindow, right: PartitionWindow): boolean => {
    const difference = left.nextTimestamp - right.nextTimestamp || left.partition - right.partition;
    return this.#options.order === "oldest" ? difference < 0 : difference > 0;
  };

  /** A page that has not moved goes on, or its read would never end. */
  get #isSpent(): boolean {
    const isLate = this.#options.memory.ports.clock.monotonicMs() >= this.#deadlineMs;
    if (!isLate && this.#takenBytes < GATEWAY_LIMITS.scanBytes) return false;
    return this.#windows.some((window) => window.hasMoved);
  }

  #enqueue(window: PartitionWindow): void {
    if (window.next !== undefined) this.#ready.push(window);
    else if (window.needsLoad) this.#starved.push(window);
  }

  #takeDecoded(records: RawRecord[], count: number, untilBytes: number): void {
    const wantsMore = () => records.length < count && this.#takenBytes < untilBytes;
    while (this.#starved.length === 0 && this.#ready.size > 0 && wantsMore()) {
      const window = this.#ready.pop() as PartitionWindow;
      const rival = this.#ready.peek();
      do {
        const record = window.take();
        records.push(record);
        this.#takenBytes += bytesOf(record);
      } while (window.next && (!rival || this.#isBefore(window, rival)) && wantsMore());
      this.#enqueue(window);
    }
  }

  /** Returns whether it has dropped batches to save memory. */
  async #load(count: number, bytes: number): Promise<boolean> {
    const { fetch, memory, signal } = this.#options;
    const { length } = this.#windows;
    const need: Need = {
      count: Math.ceil(count / length),
      bytes: bytes / length,
      fetchBytes: Math.min(FETCH_BYTES.each, FETCH_BYTES.all / length),
      decodedBytes: Math.min(DECODED_BYTES.each, DECODED_BYTES.all / length),
    };
    const waiting = this.#starved;
    this.#starved = [];
    let hasDropped = false;
    while (waiting.length > 0) {
      if (signal.aborted) throw abortedError(signal);
      const group = waiting.splice(0, memory.isHalfFull ? 1 : FETCHES_COUNT);
      const heldBytes = () => group.reduce((sum, window) => sum + window.bytes, 0);
      const othersBytes = this.#heldBytes - heldBytes();
      const fetching = group.filter((window) => window.needsFetch);
      for (const window of fetching) window.fetchedMs = memory.ports.clock.monotonicMs();
      if (fetching.length > 0) await Promise.all(fetching.map((each) => each.fetch(fetch, need)));
      for (const window of group) {
        this.#count(othersBytes + heldBytes());
        await window.decode(this.#options, need, signal);
        this.#enqueue(window);
      }
      this.#count(othersBytes + heldBytes());
      hasDropped = this.#dropBatches() || hasDropped;
    }
    return hasDropped;
  }

  /** While memory is short, the partitions whose next records come last give up their batches. */
  #dropBatches(): boolean {
    const { memory } = this.#options;
    let hasDropped = false;
    while (!memory.dropKeptAboveHalf() && this.#heldBytes > memory.limits.leastKeptBytes) {
      const holders = this.#windows.filter((each) => each.holdsBatches);
      if (holders.length === 0) {
        if (this.#heldBytes > GATEWAY_LIMITS.readMemoryBytes) throw this.#tooLarge();
        break;
      }
      const last = holders.reduce((found, each) => (this.#isBefore(found, each) ? each : found));
      const othersBytes = this.#heldBytes - last.bytes;
      last.dropBatches();
      this.#count(othersBytes + last.bytes);
      hasDropped = true;
    }
    return hasDropped;
  }

  #tooLarge(): OttlaError {
    const message = `the next records of these ${this.#windows.length} partitions have more than ${GATEWAY_LIMITS.readMemoryBytes} bytes; read fewer partitions at once`;
    return new OttlaError("INVALID_REQUEST", message, { field: "partition" });
  }

  #count(heldBytes: number): void {
    const { share } = this.#options;
    this.#heldBytes = heldBytes;
    share.set("batch", 0);
    share.set("fetched", heldBytes);
    share.signal.throwIfAborted();
  }
}
