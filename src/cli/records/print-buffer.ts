/** Collects printed output in one reused buffer, so that printing a record allocates nothing. */

const INITIAL_BYTES = 128 * 1024;
/** The most UTF-8 bytes for one UTF-16 code unit. */
const BYTES_PER_UNIT = 3;

export class PrintBuffer {
  #bytes = Buffer.allocUnsafeSlow(INITIAL_BYTES);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  add(piece: Uint8Array | string): void {
    if (typeof piece === "string") {
      this.#reserve(piece.length * BYTES_PER_UNIT);
      this.#length += this.#bytes.write(piece, this.#length);
    } else {
      this.#reserve(piece.length);
      // Most formats end with one byte, for which `set` is slow.
      if (piece.length === 1) this.#bytes[this.#length] = piece[0] as number;
      else this.#bytes.set(piece, this.#length);
      this.#length += piece.length;
    }
  }

  /** A view of the first bytes. It is valid until they are dropped. */
  head(count: number): Uint8Array {
    return this.#bytes.subarray(0, count);
  }

  drop(count: number): void {
    this.#bytes.copyWithin(0, count, this.#length);
    this.#length -= count;
  }

  #reserve(count: number): void {
    if (this.#length + count <= this.#bytes.length) return;
    const grown = Buffer.allocUnsafeSlow(Math.max(this.#length + count, this.#bytes.length * 2));
    grown.set(this.head(this.#length));
    this.#bytes = grown;
  }
}
