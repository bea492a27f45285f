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

/** Splits a stream into messages, which it copies out of the chunks. */
export class MessageSplitter {
  readonly #maxBytes: number;
  readonly #prefix = Buffer.alloc(PREFIX_BYTES);
  #prefixBytes = 0;
  /** The current message, and how much of it has arrived. */
  #partial: Buffer | undefined;
  #partialBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Returns the messages that end in `chunk`. Throws at a compressed or oversized message. */
  take(chunk: Buffer): Buffer[] {
    const messages: Buffer[] = [];
    for (let at = 0; at < chunk.length;) {
      if (this.#partial === undefined) {
        while (this.#prefixBytes < PREFIX_BYTES && at < chunk.length) {
          this.#prefix[this.#prefixBytes++] = chunk[at++] as number;
        }
        if (this.#prefixBytes < PREFIX_BYTES) break;
        this.#prefixBytes = 0;
        this.#partial = Buffer.allocUnsafe(this.#length());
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
