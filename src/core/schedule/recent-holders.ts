/** The reservations that a leader has appended, until its index has them. */
import type { Offset } from "../model/ids.ts";
import type { Holder } from "./reservations.ts";

export class RecentHolders {
  readonly #holders = new Map<string, Holder>();
  readonly #batches: {
    readonly holders: ReadonlyMap<string, Holder>;
    readonly endOffset: Offset;
  }[] = [];
  #floor: Offset;

  constructor(logEndOffset: Offset) {
    this.#floor = logEndOffset;
  }

  /** An index that has reached this offset has every reservation that is not here. */
  get floor(): Offset {
    return this.#floor;
  }

  get(key: string): Holder | undefined {
    return this.#holders.get(key);
  }

  add(holders: ReadonlyMap<string, Holder>, endOffset: Offset): void {
    if (holders.size === 0) return;
    this.#batches.push({ holders, endOffset });
    for (const [key, holder] of holders) this.#holders.set(key, holder);
  }

  forget(indexOffset: Offset): void {
    const batches = this.#batches;
    const firstKept = batches.findIndex(({ endOffset }) => endOffset > indexOffset);
    for (const { endOffset, holders } of batches.splice(
      0,
      firstKept < 0 ? batches.length : firstKept,
    )) {
      this.#floor = endOffset;
      for (const [key, holder] of holders) {
        if (this.#holders.get(key) === holder) this.#holders.delete(key);
      }
    }
  }
}
