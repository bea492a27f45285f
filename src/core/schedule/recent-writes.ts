/**
 * The ids that clients are changing on a leader. The index lags behind the log, so a record that it
 * shows as due may have been cancelled or replaced already. A claim asks here before it is appended.
 */

import { assert } from "../base/assert.ts";
import type { Offset } from "../model/ids.ts";

const REMEMBERED_COUNT = 100_000;

export class RecentWrites {
  readonly #writes = new Map<string, { openCount: number; endOffset: Offset }>();
  /** Any id may have been written below this offset. */
  #floor: Offset;

  constructor(logEndOffset: Offset) {
    this.#floor = logEndOffset;
  }

  /** The index must have reached this offset before it is read for a claim. */
  get floor(): Offset {
    return this.#floor;
  }

  /** Called before the write can be appended. */
  begin(key: string): void {
    const write = this.#writes.get(key);
    if (write === undefined) this.#writes.set(key, { openCount: 1, endOffset: 0 });
    else write.openCount++;
  }

  /** Called once the write is in the log, or never will be. */
  end(keys: readonly string[], logEndOffset: Offset): void {
    for (const key of keys) {
      const write = this.#writes.get(key);
      if (write === undefined) continue;
      assert(write.openCount > 0, "a write of an id ends once");
      write.openCount--;
      write.endOffset = logEndOffset;
    }
    if (this.#writes.size > REMEMBERED_COUNT) this.forget(logEndOffset);
  }

  /** Whether an index at `indexOffset` has the last write of the key. */
  isSeen(key: string, indexOffset: Offset): boolean {
    if (indexOffset < this.#floor) return false;
    const write = this.#writes.get(key);
    return write === undefined || (write.openCount === 0 && write.endOffset <= indexOffset);
  }

  /** Like `isSeen`, for a caller that has itself begun a write of the key. */
  areOthersSeen(key: string, indexOffset: Offset): boolean {
    const write = this.#writes.get(key);
    return write?.openCount === 1 && write.endOffset <= indexOffset;
  }

  forget(upTo: Offset): void {
    for (const [key, { endOffset, openCount }] of this.#writes) {
      if (openCount > 0 || endOffset > upTo) continue;
      this.#floor = Math.max(this.#floor, endOffset);
      this.#writes.delete(key);
    }
  }
}
