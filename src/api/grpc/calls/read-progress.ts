/**
 * When a client was last seen reading its stream. Node reports a write only when all of it has left,
 * which takes minutes on a slow link. In between, only the connection's count of bytes shows progress.
 */
import type { Http2Stream } from "node:http2";
import type { Socket } from "node:net";
import { LIMITS } from "../../../core/model/limits.ts";
import type { Clock } from "../../../ports/clock.ts";

/**
 * Streams take turns on their connection. A stream is not being read if the connection has sent this
 * many times its unread bytes, and none of its writes has completed.
 */
const TURNS_COUNT = 8;

export class ReadProgress {
  readonly #clock: Clock;
  readonly #sentBytes: () => number;
  #seenMs = 0;
  /** The connection's count at `restart`, and at `#seenMs`. */
  #startBytes = 0;
  #seenBytes = 0;

  constructor(clock: Clock, sentBytes: () => number) {
    this.#clock = clock;
    this.#sentBytes = sentBytes;
  }

  /** The client has read a whole message, or had nothing to read until now. */
  restart(): void {
    this.#seenMs = this.#clock.monotonicMs();
    this.#startBytes = this.#sentBytes();
    this.#seenBytes = this.#startBytes;
  }

  /** Samples the connection, and returns when the client was last seen reading. */
  seenMs(unreadBytes: number): number {
    const bytes = this.#sentBytes();
    const isOwn = bytes - this.#startBytes <= TURNS_COUNT * unreadBytes;
    if (isOwn && bytes - this.#seenBytes >= LIMITS.slowSenderBytes) {
      this.#seenMs = this.#clock.monotonicMs();
      this.#seenBytes = bytes;
    }
    return this.#seenMs;
  }
}

/** The bytes that the kernel has taken from the stream's connection. 0 if it has none. */
export function sentBytesOf(stream: Http2Stream | undefined): number {
  const socket: (Socket & { _handle?: { writeQueueSize?: number } }) | undefined =
    stream?.session?.destroyed === false ? stream.session.socket : undefined;
  return (socket?.bytesWritten ?? 0) - (socket?._handle?.writeQueueSize ?? 0);
}
