/** The fetched batches of one partition that wait for the target. */
import { assert } from "../../../core/base/assert.ts";
import { concatBytes } from "../../../core/base/bytes.ts";
import { NONE, type Offset } from "../../../core/model/ids.ts";

/** Its memory is in use while any of its pieces waits. */
export interface FetchResponse {
  readonly sentMs: number;
  readonly receivedMs: number;
  readonly bytesCount: number;
  readonly isThrottled: boolean;
  piecesCount: number;
}

interface Piece {
  readonly bytes: Uint8Array;
  readonly endOffset: Offset;
  readonly response: FetchResponse;
}

export class Pieces {
  /** When the last piece arrived. */
  servedAtMs = 0;
  readonly #waiting: Piece[] = [];

  get first(): Piece | undefined {
    return this.#waiting[0];
  }

  get endOffset(): Offset | undefined {
    return this.#waiting.at(-1)?.endOffset;
  }

  push(piece: Piece): void {
    assert(piece.endOffset > (this.endOffset ?? NONE), "pieces are in offset order");
    this.#waiting.push(piece);
    piece.response.piecesCount++;
    this.servedAtMs = piece.response.receivedMs;
  }

  /** The bytes of the oldest pieces, and of at least one if any waits. */
  peek(maxBytes: number): Uint8Array {
    const parts: Uint8Array[] = [];
    let leftBytes = maxBytes;
    for (const { bytes } of this.#waiting) {
      leftBytes -= bytes.length;
      if (parts.length > 0 && leftBytes < 0) break;
      parts.push(bytes);
    }
    return parts.length === 1 ? parts[0]! : concatBytes(parts);
  }

  /** Releases nothing, and returns false, unless a piece ends at `offset`. */
  releaseUpTo(offset: Offset): boolean {
    const piecesCount = this.#waiting.findIndex(({ endOffset }) => endOffset === offset) + 1;
    this.#release(piecesCount);
    return piecesCount > 0;
  }

  clear(): void {
    this.#release(this.#waiting.length);
  }

  #release(piecesCount: number): void {
    for (const { response } of this.#waiting.splice(0, piecesCount)) {
      assert(response.piecesCount > 0, "a piece is released once");
      response.piecesCount--;
    }
  }
}
