/**
 * Writes responses to a socket in steps, each once the kernel has taken the last. File ranges need that
 * to stay in order. TLS gains from it, because Node copies all of a write twice before it sends any.
 */
import type { Socket } from "node:net";
import { type FileRange, isBytes, lengthOf, type Piece } from "../../core/base/file-range.ts";
import type { SendRange } from "./sendfile.ts";

/** A step takes pieces until it has this much. Its copies then stay in the processor's cache. */
export const STEP_BYTES = 192 * 1024;

interface Response {
  /** The next one last. */
  readonly pieces: Piece[];
  readonly onSent: (() => void) | undefined;
}

export class StepwiseWriter {
  /** Not handed to the socket yet. */
  queuedBytes = 0;
  readonly #socket: Socket;
  readonly #sendRange: SendRange | undefined;
  readonly #onIdle: () => void;
  readonly #queue: Response[] = [];

  constructor(socket: Socket, sendRange: SendRange | undefined, onIdle: () => void) {
    this.#socket = socket;
    this.#sendRange = sendRange;
    this.#onIdle = onIdle;
  }

  /** While this is true, all writes to the socket must go through `write`. */
  get isBusy(): boolean {
    return this.#queue.length > 0;
  }

  /** No piece is empty. A range that cannot be sent ends the connection, because its response has begun. */
  write(pieces: readonly Piece[], onSent?: () => void): void {
    this.queuedBytes += lengthOf(pieces);
    // As after an ordinary write, the caller first sees all of it queued.
    if (this.#queue.push({ pieces: pieces.toReversed(), onSent }) === 1)
      process.nextTick(this.#step);
  }

  /** With promises in place of this callback, each step of TLS would wait for a turn of the event loop. */
  readonly #step = (error?: Error | null): void => {
    if (error || this.#socket.destroyed) return;
    while (this.#queue[0]?.pieces.length === 0) this.#queue.shift()?.onSent?.();
    const pieces = this.#queue[0]?.pieces ?? [];
    const next = pieces.at(-1);
    if (next === undefined) this.#onIdle();
    else if (isBytes(next)) this.#writeBytes(pieces);
    else if (this.#socket.writableLength > 0) this.#socket.write("", this.#step);
    else
      this.#writeRange(pieces).then(
        () => this.#step(),
        (thrown) => this.#socket.destroy(thrown),
      );
  };

  #writeBytes(pieces: Piece[]): void {
    this.#socket.cork();
    for (let stepBytes = 0, isLast = false; !isLast;) {
      const bytes = pieces.pop() as Uint8Array;
      const next = pieces.at(-1);
      stepBytes += bytes.length;
      this.queuedBytes -= bytes.length;
      isLast = stepBytes >= STEP_BYTES || next === undefined || !isBytes(next);
      this.#socket.write(bytes, isLast ? this.#step : undefined);
    }
    this.#socket.uncork();
  }

  async #writeRange(pieces: Piece[]): Promise<void> {
    if (this.#sendRange === undefined) throw new Error("this socket takes no file ranges");
    const range = pieces.pop() as FileRange;
    const rest = await this.#sendRange(this.#socket, range);
    this.queuedBytes -= range.length - lengthOf(rest);
    pieces.push(...rest.toReversed());
  }
}
