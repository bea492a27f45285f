/**
 * Kafka's framing: a 4-byte length, then that many bytes. A frame within one chunk is a view of the
 * chunk. A frame that spans chunks gets a buffer of its own once enough of it has arrived, and the
 * stream can receive the rest in place. A request's length alone never allocates memory.
 */
import { concatBytes, readInt32 } from "../../core/base/bytes.ts";

const LENGTH_BYTES = 4;
/** API key, version, correlation id, and a client id that is null. */
const FRAME_LEAST_BYTES = 10;
/**
 * Small chunks are merged up to this size, because each chunk costs about 200 bytes of overhead.
 */
const PART_BYTES = 1_024;
/** A frame gets its buffer when this share of it has arrived, and at most this much is missing. */
const ALLOCATE_AT = { share: 1 / 32, missingBytes: 2 * 1024 * 1024 } as const;
/** A smaller frame takes few chunks, and is joined when it is complete. */
const ALLOCATED_LEAST_BYTES = 128 * 1024;

/** Why the stream is malformed. Nothing after that point can be read. */
export type FrameRefusal = "tls" | "http" | "too-large" | "too-large-for-login" | "too-small";

/** Limits for a client that has not logged in. */
export interface LoginFrames {
  readonly mostBytes: number;
  /** Frames are SASL messages without a request header, so they may be shorter than one. */
  readonly raw: boolean;
}

export interface TakenFrames {
  readonly frames: readonly Uint8Array[];
  readonly refusal: FrameRefusal | undefined;
}

export class FrameSplitter {
  login: LoginFrames | undefined;
  readonly #limitBytes: number;
  readonly #allocateAt: { readonly share: number; readonly missingBytes: number };
  /** The received chunks of the incomplete frame, including its length prefix. */
  #parts: Uint8Array[] = [];
  /** The buffer of the incomplete frame, which replaces `#parts`. */
  #frameBuffer: Uint8Array | undefined;
  #heldBytes = 0;
  /** The size of the incomplete frame; -1 until its length prefix has arrived. */
  #sizeBytes = -1;
  #first = true;

  /** A client trusts the length of a response, and allocates its buffer at once. */
  constructor(limitBytes: number, side: "broker" | "client" = "broker") {
    this.#allocateAt = side === "broker" ? ALLOCATE_AT : { share: 0, missingBytes: Infinity };
    this.#limitBytes = limitBytes;
  }

  /** The bytes received of the incomplete frame. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** The memory of the incomplete frame. */
  get allocatedBytes(): number {
    return this.#frameBuffer?.length ?? this.#heldBytes;
  }

  /** The place of the bytes that the incomplete frame lacks, if it has a buffer. */
  get space(): Uint8Array | undefined {
    return this.#frameBuffer?.subarray(this.#heldBytes);
  }

  /** Takes the next bytes of the stream; returns the frames that they complete, in order. */
  take(chunk: Uint8Array): TakenFrames {
    const frames: Uint8Array[] = [];
    let rest = chunk;
    while (rest.length > 0) {
      if (this.#sizeBytes < 0) {
        if (this.#heldBytes + rest.length < LENGTH_BYTES) {
          this.#hold(rest);
          break;
        }
        // At most three bytes: a length that spans chunks.
        if (this.#heldBytes > 0) rest = concatBytes([...this.#release(), rest]);
        const size = readInt32(rest, 0);
        const refusal = this.#refusal(rest, size);
        if (refusal !== undefined) return { frames, refusal };
        this.#first = false;
        this.#sizeBytes = size + LENGTH_BYTES;
      }
      const missing = this.#sizeBytes - this.#heldBytes;
      if (rest.length < missing) {
        this.#hold(rest);
        this.#allocateIfDue();
        break;
      }
      const frame = this.#heldBytes === 0 ? rest : this.#complete(rest.subarray(0, missing));
      frames.push(frame.subarray(LENGTH_BYTES, this.#sizeBytes));
      this.#sizeBytes = -1;
      if (rest.length === missing) break;
      rest = rest.subarray(missing);
    }
    return { frames, refusal: undefined };
  }

  #complete(last: Uint8Array): Uint8Array {
    this.#hold(last);
    return concatBytes(this.#release());
  }

  #allocateIfDue(): void {
    const size = this.#sizeBytes;
    if (this.#frameBuffer !== undefined || size < ALLOCATED_LEAST_BYTES) return;
    if (this.#heldBytes < size * this.#allocateAt.share) return;
    if (size - this.#heldBytes > this.#allocateAt.missingBytes) return;
    const parts = this.#release();
    this.#frameBuffer = new Uint8Array(size);
    for (const part of parts) this.#hold(part);
  }

  #hold(bytes: Uint8Array): void {
    const frame = this.#frameBuffer;
    const at = this.#heldBytes;
    this.#heldBytes += bytes.length;
    if (frame !== undefined) {
      const isInPlace = bytes.buffer === frame.buffer && bytes.byteOffset === at;
      if (!isInPlace) frame.set(bytes, at);
      return;
    }
    const last = this.#parts.at(-1);
    if (last !== undefined && last.length + bytes.length <= PART_BYTES) {
      this.#parts[this.#parts.length - 1] = concatBytes([last, bytes]);
    } else {
      // A view would retain memory that `allocatedBytes` does not count.
      this.#parts.push(2 * bytes.length < bytes.buffer.byteLength ? bytes.slice() : bytes);
    }
  }

  #release(): Uint8Array[] {
    const parts = this.#frameBuffer === undefined ? this.#parts : [this.#frameBuffer];
    this.#frameBuffer = undefined;
    this.#parts = [];
    this.#heldBytes = 0;
    return parts;
  }

  #refusal(bytes: Uint8Array, size: number): FrameRefusal | undefined {
    if (this.#first && looksLikeTls(bytes)) return "tls";
    if (this.#first && looksLikeHttp(bytes)) return "http";
    if (size > this.#limitBytes) return "too-large";
    if (this.login !== undefined && size > this.login.mostBytes) return "too-large-for-login";
    if (this.login?.raw === true && size >= 0) return undefined;
    return size < FRAME_LEAST_BYTES ? "too-small" : undefined;
  }
}

/** A handshake record (22) of version 3.x: read as a length, more than 350 MB. */
function looksLikeTls(bytes: Uint8Array): boolean {
  return bytes[0] === 0x16 && bytes[1] === 0x03;
}

/** Four capital letters or a blank, as every method begins: read as a length, more than 1 GB. */
function looksLikeHttp(bytes: Uint8Array): boolean {
  for (let at = 0; at < LENGTH_BYTES; at++) {
    const byte = bytes[at] as number;
    if ((byte < 0x41 || byte > 0x5a) && !(byte === 0x20 && at >= 3)) return false;
  }
  return true;
}
