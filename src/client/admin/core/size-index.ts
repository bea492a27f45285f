/** Finds the nearest of many sizes, and removes it, without moving the others. */
export class SizeIndex {
  readonly #sizes: Float64Array;
  /** For a removed position, the distance to a later or earlier one that may remain. Otherwise 0. */
  readonly #later: Int32Array;
  readonly #earlier: Int32Array;

  /** `sizes` is in descending order, and is not changed. */
  constructor(sizes: Float64Array) {
    this.#sizes = sizes;
    this.#later = new Int32Array(sizes.length);
    this.#earlier = new Int32Array(sizes.length);
  }

  /** Returns a position, or undefined if all have been removed. */
  nearest(bytes: number): number | undefined {
    const sizes = this.#sizes;
    let low = 0;
    for (let high = sizes.length; low < high;) {
      const middle = (low + high) >>> 1;
      if ((sizes[middle] as number) >= bytes) low = middle + 1;
      else high = middle;
    }
    const above = remaining(this.#earlier, low - 1);
    const below = remaining(this.#later, low);
    if (above < 0) return below < sizes.length ? below : undefined;
    if (below >= sizes.length) return above;
    return (sizes[above] as number) - bytes < bytes - (sizes[below] as number) ? above : below;
  }

  remove(position: number): void {
    this.#later[position] = 1;
    this.#earlier[position] = -1;
  }
}

/** Follows the jumps from `start`, and shortens them for the next search. */
function remaining(jumps: Int32Array, start: number): number {
  let end = start;
  while (end >= 0 && end < jumps.length && jumps[end] !== 0) end += jumps[end] as number;
  for (let position = start; position !== end;) {
    const next = position + (jumps[position] as number);
    jumps[position] = end - position;
    position = next;
  }
  return end;
}
