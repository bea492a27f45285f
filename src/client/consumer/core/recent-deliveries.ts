/**
 * The last items of one iterator. A stream that is made of the iterator reads ahead, so these may
 * still be in its buffers when it fails.
 */
import type { Offset } from "../../../core/model/ids.ts";
import type { PartitionState } from "./partition-state.ts";

interface Recent {
  state: PartitionState;
  seeks: number;
  from: Offset;
}

/** Each stage of a Node stream buffers 16 objects on each side. */
const KEPT_COUNT = 256;

export class RecentDeliveries {
  /** A ring, whose entries are reused. */
  readonly #items: Recent[] = [];
  #next = 0;

  add(state: PartitionState, from: Offset): void {
    const item = this.#items[this.#next];
    if (item === undefined) this.#items.push({ state, seeks: state.seeks, from });
    else {
      item.state = state;
      item.seeks = state.seeks;
      item.from = from;
    }
    this.#next = (this.#next + 1) % KEPT_COUNT;
  }

  /** Removes the items, and returns each partition's oldest offset since its last seek. */
  takeOldest(): Map<PartitionState, Offset> {
    const oldest = new Map<PartitionState, Offset>();
    for (const { from, seeks, state } of this.#items.splice(0)) {
      if (seeks === state.seeks) oldest.set(state, Math.min(oldest.get(state) ?? from, from));
    }
    this.#next = 0;
    return oldest;
  }
}
