/** Writes bytes and file ranges to a plaintext socket, in order. */
import { Buffer } from "node:buffer";
import fs from "node:fs";
import type { Socket } from "node:net";
import { promisify } from "node:util";
import { type FileRange, isBytes, type Piece } from "../../core/base/file-range.ts";
import { Semaphore } from "../../server/scheduling/semaphore.ts";
import type { Sendfile } from "./sendfile.ts";

/** Only an ordinary write can wait for a full socket, so this much of a range is then sent that way. */
const COPIED_BYTES = 16 * 1024;
/** Bounds the descriptors and the threads that all sockets use. A slow client holds none. */
const STEPS = new Semaphore(4);

const [open, read] = [promisify(fs.open), promisify(fs.read)];

export class RangeWriter {
  /** Not handed to the socket yet. */
  queuedBytes = 0;
  readonly #socket: Socket;
  readonly #sendfile: Sendfile;
  readonly #onIdle: () => void;
  readonly #queue: Piece[] = [];

  constructor(socket: Socket, sendfile: Sendfile, onIdle: () => void) {
    this.#socket = socket;
    this.#sendfile = sendfile;
    this.#onIdle = onIdle;
  }

  /** While this is true, all writes to the socket must go through `write`. */
  get isBusy(): boolean {
    return this.#queue.length > 0;
  }

  /** A range that cannot be sent ends the connection, because its response has begun. */
  write(pieces: readonly Piece[]): void {
    const wasBusy = this.isBusy;
    for (const piece of pieces) {
      this.#queue.push(piece);
      this.queuedBytes += piece.length;
    }
    if (!wasBusy) this.#drain().then(this.#onIdle, (error: Error) => this.#socket.destroy(error));
  }

  async #drain(): Promise<void> {
    for (let piece = this.#queue[0]; piece !== undefined; piece = this.#queue[0]) {
      await (isBytes(piece) ? this.#writeBytes(piece) : this.#writeRange(piece));
      this.#queue.shift();
    }
  }

  /** Resolves once the kernel has these bytes and all earlier ones. */
  #writeBytes(bytes: Uint8Array): Promise<void> {
    this.queuedBytes -= bytes.length;
    return new Promise((resolve, reject) => {
      this.#socket.write(bytes, (error) => (error ? reject(error) : resolve()));
    });
  }

  async #writeRange(range: FileRange): Promise<void> {
    if (this.#socket.writableLength > 0) await this.#writeBytes(Buffer.alloc(0));
    for (let doneBytes = 0; doneBytes < range.length; ) {
      const { sentBytes, next } = await STEPS.run(() => this.#step(range, doneBytes));
      this.queuedBytes -= sentBytes;
      if (next !== undefined) await this.#writeBytes(next);
      doneBytes += sentBytes + (next?.length ?? 0);
    }
  }

  /** Sends what the socket takes. If that is not all, reads the next bytes, which shows any disk error. */
  async #step(range: FileRange, doneBytes: number): Promise<{ sentBytes: number; next?: Buffer }> {
    const [at, count] = [range.at + doneBytes, range.length - doneBytes];
    let file: number | undefined;
    try {
      file = await open(range.path, "r");
      if (!range.isCurrent()) throw new Error(`${range.path} left its log during a response`);
      const sentBytes = await this.#sendfile(this.#socket, file, at, count);
      if (sentBytes === count) return { sentBytes };
      const next = Buffer.allocUnsafe(Math.min(COPIED_BYTES, count - sentBytes));
      const { bytesRead } = await read(file, next, 0, next.length, at + sentBytes);
      if (bytesRead === 0) throw new Error(`${range.path} ends before its last batch`);
      return { sentBytes, next: next.subarray(0, bytesRead) };
    } catch (thrown) {
      range.onUnreadable();
      throw thrown;
    } finally {
      if (file !== undefined) fs.close(file, () => undefined);
    }
  }
}
