/**
 * Short-lived bytes that share buffers. Above 64 bytes, a `Uint8Array` of its own costs a `malloc`
 * and the collector's bookkeeping, which is many times the cost of copying a small message.
 */
const BUFFER_BYTES = 8 * 1024;
const SHARED_BYTES_MAX = 2 * 1024;
const ENCODER = new TextEncoder();
const ENCODED = new Uint8Array(SHARED_BYTES_MAX);

export class SmallBuffers {
  #buffer = new ArrayBuffer(0);
  #usedBytes = BUFFER_BYTES;

  /** Copies the first `size` bytes. The copy is never overwritten, and retains its neighbours. */
  copy(source: Uint8Array, size: number = source.length): Uint8Array {
    if (size > SHARED_BYTES_MAX) return source.slice(0, size);
    if (this.#usedBytes + size >= BUFFER_BYTES) {
      this.#buffer = new ArrayBuffer(BUFFER_BYTES);
      this.#usedBytes = 0;
    }
    const copy = new Uint8Array(this.#buffer, this.#usedBytes, size);
    this.#usedBytes += size;
    copy.set(size === source.length ? source : source.subarray(0, size));
    return copy;
  }

  /** As `copy`, for the UTF-8 of `text`. */
  encode(text: string): Uint8Array {
    const { read, written } = ENCODER.encodeInto(text, ENCODED);
    return read === text.length ? this.copy(ENCODED, written) : ENCODER.encode(text);
  }
}
