/**
 * Decides which items of a sequence may run: any number at once, but one at a time and in order for
 * each key. Its window reaches from the oldest unfinished item to the newest item.
 */
import { assert } from "../../../core/base/assert.ts";
import { Heap } from "../../../core/base/heap.ts";

export interface WindowLimits {
  readonly maxItems: number;
  readonly maxBytes: number;
}

export interface Job<Item> {
  readonly item: Item;
  /** True once `drop` has removed the item from the window. */
  readonly isDropped: boolean;
}

interface Entry<Item> extends Job<Item> {
  readonly key: string | undefined;
  readonly bytes: number;
  readonly sequence: number;
  isDropped: boolean;
  isFinished: boolean;
  nextInWindow: Entry<Item> | undefined;
  nextOfKey: Entry<Item> | undefined;
}

export class KeyScheduler<Item> {
  readonly #limits: WindowLimits;
  /** The newest unfinished entry of each key. */
  readonly #lastOfKey = new Map<string, Entry<Item>>();
  readonly #started = new Set<Entry<Item>>();
  readonly #ready = new Heap<Entry<Item>>((left, right) => left.sequence < right.sequence);
  #first: Entry<Item> | undefined;
  #last: Entry<Item> | undefined;
  #sequence = 0;
  #size = 0;
  #bytes = 0;
  #isFull = false;

  constructor(limits: WindowLimits) {
    this.#limits = limits;
  }

  /** The oldest unfinished item. Every item before it is finished or dropped. */
  get oldest(): Item | undefined {
    return this.#first?.item;
  }

  /** The items in the window, including finished ones after the oldest. */
  get size(): number {
    return this.#size;
  }

  /**
   * Tells the caller to stop adding. It turns true at either limit and false at half of both, so
   * that the source is not stopped and restarted for every item.
   */
  get isFull(): boolean {
    return this.#isFull;
  }

  get hasReady(): boolean {
    return this.#ready.size > 0;
  }

  /** True if the window is empty and no dropped job still holds its key. */
  get isIdle(): boolean {
    return this.#first === undefined && this.#started.size === 0;
  }

  /** An item without a key waits for no other item. */
  add(key: string | undefined, item: Item, bytes: number): void {
    this.#append({
      item,
      key,
      bytes,
      sequence: this.#sequence++,
      isDropped: false,
      isFinished: false,
      nextInWindow: undefined,
      nextOfKey: undefined,
    });
  }

  /** Starts the oldest item whose key is free. The job holds its key until `finish`. */
  start(): Job<Item> | undefined {
    const entry = this.#ready.pop();
    if (entry !== undefined) this.#started.add(entry);
    return entry;
  }

  finish(job: Job<Item>): void {
    const entry = this.#stop(job);
    entry.isFinished = true;
    if (entry.nextOfKey !== undefined) this.#ready.push(entry.nextOfKey);
    else if (entry.key !== undefined) this.#lastOfKey.delete(entry.key);
    this.#slide();
  }

  /** Lets a job start again, before the later items of its key. A dropped job only frees its key. */
  putBack(job: Job<Item>): void {
    if (job.isDropped) this.finish(job);
    else this.#ready.push(this.#stop(job));
  }

  /** Removes items from the window. A job that has started still holds its key until it ends. */
  drop(isObsolete: (item: Item) => boolean): void {
    let entry = this.#first;
    this.#first = undefined;
    this.#last = undefined;
    this.#size = 0;
    this.#bytes = 0;
    this.#isFull = false;
    this.#lastOfKey.clear();
    while (this.#ready.size > 0) this.#ready.pop();
    for (const started of this.#started) {
      started.nextOfKey = undefined;
      if (started.key !== undefined) this.#lastOfKey.set(started.key, started);
    }
    while (entry !== undefined) {
      const next = entry.nextInWindow;
      entry.nextInWindow = undefined;
      if (!this.#started.has(entry)) entry.nextOfKey = undefined;
      if (isObsolete(entry.item)) entry.isDropped = true;
      else this.#append(entry);
      entry = next;
    }
    this.#slide();
  }

  #append(entry: Entry<Item>): void {
    if (this.#last === undefined) this.#first = entry;
    else this.#last.nextInWindow = entry;
    this.#last = entry;
    this.#size++;
    this.#bytes += entry.bytes;
    this.#isFull ||= this.#size >= this.#limits.maxItems || this.#bytes >= this.#limits.maxBytes;
    if (entry.isFinished || this.#started.has(entry)) return;
    const before = entry.key === undefined ? undefined : this.#lastOfKey.get(entry.key);
    if (before === undefined) this.#ready.push(entry);
    else before.nextOfKey = entry;
    if (entry.key !== undefined) this.#lastOfKey.set(entry.key, entry);
  }

  #stop(job: Job<Item>): Entry<Item> {
    const entry = job as Entry<Item>;
    assert(this.#started.delete(entry), "only a started job ends");
    return entry;
  }

  #slide(): void {
    while (this.#first?.isFinished === true) {
      this.#size--;
      this.#bytes -= this.#first.bytes;
      this.#first = this.#first.nextInWindow;
    }
    if (this.#first === undefined) this.#last = undefined;
    const { maxBytes, maxItems } = this.#limits;
    if (this.#size <= maxItems / 2 && this.#bytes <= maxBytes / 2) this.#isFull = false;
  }
}
