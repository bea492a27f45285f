/** Remembers the latest acknowledgements, so that a member can repeat one whose answer was lost. */

const KEPT_COUNT = 1_024;
/** Answered acknowledgements whose receipts are still stored, since the answers may be in flight. */
const ANSWERED_COUNT = 32;

/** Mixes the owner into the id, so that members that count their ids from 1 do not collide. */
export function receiptOf(owner: string, id: number): number {
  let hash = 0;
  for (let at = 0; at < owner.length; at++)
    hash = Math.imul(hash ^ owner.charCodeAt(at), 0x0100_0193);
  return Math.abs(id - (hash >>> 0) * 2 ** 21);
}

export class Receipts {
  /** Oldest first. */
  #all: number[];

  constructor(stored: readonly number[] = []) {
    this.#all = [...stored];
  }

  has(receipt: number): boolean {
    return this.#all.includes(receipt);
  }

  add(receipt: number): void {
    if (this.#all.push(receipt) >= 2 * KEPT_COUNT) this.#all = this.#all.slice(-KEPT_COUNT);
  }

  stored(unansweredCount: number): readonly number[] | undefined {
    return this.#all.length === 0
      ? undefined
      : this.#all.slice(-(unansweredCount + ANSWERED_COUNT));
  }
}
