/** gRPC's length-prefixed messages: a compression flag, a 32-bit length, and the message. */
import { Buffer } from "node:buffer";
import { OttlaError } from "../../core/model/errors.ts";
import type { OutgoingMessage } from "./direct-writer.ts";

const PREFIX_BYTES = 5;

export function prefixed(message: OutgoingMessage): Buffer {
  const bytes = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  message.copy(bytes, PREFIX_BYTES);
  return bytes;
}

/** Splits a stream into messages. A message that lies within one chunk is a view of that chunk. */
export class MessageSplitter {
  readonly #maxBytes: number;
  readonly #prefix = Buffer.alloc(PREFIX_BYTES);
  #prefixBytes = 0;
  /** A message that spans chunks, and how much of it has arrived. */
  #partial: Buffer | undefined;
  #partialBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** The place of the bytes that an incomplete message lacks. They may be received there. */
  get space(): Buffer | undefined {
    return this.#partial?.subarray(this.#partialBytes);
  }

  /** Takes bytes that were received into `space`. Returns the message if they complete it. */
  takeInPlace(bytesCount: number): Buffer[] {
    const message = this.#partial as Buffer;
    this.#partialBytes += bytesCount;
    if (this.#partialBytes < message.length) return [];
    this.#partial = undefined;
    return [message];
  }

  /** Returns the messages that end in `chunk`. Throws at a compressed or oversized message. */
  take(chunk: Buffer): Buffer[] {
    const messages: Buffer[] = [];
    for (let at = 0; at < chunk.length; ) {
      if (this.#partial === undefined) {
        while (this.#prefixBytes < PREFIX_BYTES && at < chunk.length) {
          this.#prefix[this.#prefixBytes++] = chunk[at++] as number;
        }
        if (this.#prefixBytes < PREFIX_BYTES) break;
        this.#prefixBytes = 0;
        const length = this.#length();
        if (at + length <= chunk.length) {
          messages.push(chunk.subarray(at, at + length));
          at += length;
          continue;
        }
        this.#partial = Buffer.allocUnsafeSlow(length);
        this.#partialBytes = 0;
      }
      const copied = chunk.copy(this.#partial, this.#partialBytes, at);
      at += copied;
      this.#partialBytes += copied;
      if (this.#partialBytes < this.#partial.length) break;
      messages.push(this.#partial);
      this.#partial = undefined;
    }
    return messages;
  }

  #length(): number {
    if (this.#prefix[0] !== 0) {
      throw new OttlaError("INVALID_REQUEST", "a message is compressed; expected no compression");
    }
    const length = this.#prefix.readUInt32BE(1);
    if (length <= this.#maxBytes) return length;
    const message = `a message has ${length} bytes, the limit is ${this.#maxBytes}`;
    throw new OttlaError("INVALID_REQUEST", message);
  }
}
