/**
 * Sits between a socket and an HTTP/2 client session with one stream, and carries that stream's DATA
 * frames and their flow control itself (RFC 9113, sections 4.1, 6.1 and 6.9). The session gets all
 * other frames: headers, settings, pings and resets.
 *
 * Node would allocate a buffer for every 64 KiB that it reads, and call into JavaScript for every frame
 * of 16 KiB. Here one read brings many frames.
 */
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { useReadBuffers } from "./read-buffers.ts";

/** length u24 · type u8 · flags u8 · stream id u32 */
const HEADER_BYTES = 9;
const [DATA, WINDOW_UPDATE] = [0, 8];
const [END_STREAM, PADDED] = [1, 8];
const [CONNECTION, STREAM] = [0, 1];
const UPDATE_BYTES = 4;
/** Every peer accepts frames of this size. */
const FRAME_BYTES = 16_384;
const FIRST_WINDOW_BYTES = 65_535;
const WITHOUT_RESERVED_BIT = 0x7fff_ffff;
/** All sockets read into this buffer. It is small enough to stay in the CPU's cache. */
const SHARED_BUFFER = Buffer.allocUnsafeSlow(256 * 1024);

interface Unsent {
  bytes: Buffer;
  readonly onWritten: () => void;
}

export class DataFrames extends Duplex {
  /** Gets the stream's bytes, which are valid only during the call. */
  onPayload: (bytes: Buffer) => void = () => undefined;
  readonly #socket: Socket;
  #windowBytes: number;
  /** The current frame's header, followed by the payload of a window update. */
  readonly #header = Buffer.alloc(HEADER_BYTES + UPDATE_BYTES);
  #headerBytes = 0;
  #missingBytes = 0;
  /** Received since the last window update. */
  #receivedBytes = 0;
  readonly #unsent: Unsent[] = [];
  #connectionCredit = FIRST_WINDOW_BYTES;
  /** Does not include `#initialWindowBytes`. */
  #streamCredit = 0;
  #initialWindowBytes = 0;

  /** `windowBytes` is the stream's window, as the session announces it. */
  constructor(socket: Socket, windowBytes: number) {
    super();
    this.#socket = socket;
    this.#windowBytes = windowBytes;
    socket.on("data", (chunk: Buffer) => this.#receive(chunk, chunk.length));
    useReadBuffers(socket, {
      buffer: () => SHARED_BUFFER,
      callback: (bytesCount) => this.#receive(SHARED_BUFFER, bytesCount),
    });
  }

  /** The peer has confirmed another window. A smaller one may already be used up. */
  resize(windowBytes: number): void {
    this.#windowBytes = windowBytes;
    this.#renewWindow();
  }

  /** Sets the peer's initial window. Nothing is sent before the first call. */
  allow(initialWindowBytes: number): void {
    this.#initialWindowBytes = initialWindowBytes;
    this.#flush();
  }

  /** `onWritten` is called once the bytes have left, or never if the connection ends first. */
  send(bytes: Buffer, onWritten: () => void): void {
    if (this.#unsent.push({ bytes, onWritten }) === 1) this.#flush();
  }

  override _read(): void {}

  /** Completes at once, so that no DATA frame gets between the pieces of one of the session's frames. */
  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    if (chunk.length > 0) this.#toSocket(chunk);
    done();
  }

  #toSocket(bytes: Buffer, onWritten?: () => void): void {
    if (this.#socket.writable) this.#socket.write(bytes, onWritten);
  }

  #flush(): void {
    for (let next = this.#unsent[0]; next !== undefined; next = this.#unsent[0]) {
      const credit = Math.min(
        this.#connectionCredit,
        this.#initialWindowBytes + this.#streamCredit,
      );
      if (credit <= 0) return;
      const size = Math.min(credit, FRAME_BYTES, next.bytes.length);
      const frame = newFrame(DATA, STREAM, size);
      next.bytes.copy(frame, HEADER_BYTES, 0, size);
      this.#connectionCredit -= size;
      this.#streamCredit -= size;
      const isLast = size === next.bytes.length;
      if (isLast) this.#unsent.shift();
      else next.bytes = next.bytes.subarray(size);
      this.#toSocket(frame, isLast ? next.onWritten : undefined);
    }
  }

  #receive(chunk: Buffer, end: number): true {
    const header = this.#header;
    for (let at = 0; at < end && !this.#socket.destroyed;) {
      if (this.#headerBytes < HEADER_BYTES) {
        while (this.#headerBytes < HEADER_BYTES && at < end) {
          header[this.#headerBytes++] = chunk[at++] as number;
        }
        if (this.#headerBytes < HEADER_BYTES || !this.#beginFrame()) break;
      }
      const piece = chunk.subarray(at, Math.min(end, at + this.#missingBytes));
      if (header[3] === DATA) this.onPayload(piece);
      else if (header[3] === WINDOW_UPDATE) header.set(piece, header.length - this.#missingBytes);
      else this.push(Buffer.from(piece));
      at += piece.length;
      this.#missingBytes -= piece.length;
      if (this.#missingBytes === 0) this.#endFrame();
    }
    return true;
  }

  /** Returns false, and breaks the connection, at a frame that no broker sends. */
  #beginFrame(): boolean {
    const header = this.#header;
    this.#missingBytes = header.readUIntBE(0, 3);
    let isValid = this.#missingBytes <= FRAME_BYTES;
    if (header[3] === DATA) {
      isValid &&= this.#numberAt(5) === STREAM && !this.#hasFlag(PADDED);
      this.#receivedBytes += this.#missingBytes;
    } else if (header[3] === WINDOW_UPDATE) isValid = this.#missingBytes === UPDATE_BYTES;
    else if (isValid) this.push(Buffer.from(header.subarray(0, HEADER_BYTES)));
    if (isValid) return true;
    const shown = header.toString("hex", 0, HEADER_BYTES);
    this.#socket.destroy(new Error(`the peer sent an unexpected HTTP/2 frame: ${shown}`));
    return false;
  }

  #endFrame(): void {
    this.#headerBytes = 0;
    if (this.#header[3] === WINDOW_UPDATE) {
      if (this.#numberAt(5) === CONNECTION) this.#connectionCredit += this.#numberAt(HEADER_BYTES);
      else this.#streamCredit += this.#numberAt(HEADER_BYTES);
      this.#flush();
    } else if (this.#header[3] === DATA && this.#hasFlag(END_STREAM)) {
      this.push(newFrame(DATA, STREAM, 0, END_STREAM));
    } else this.#renewWindow();
  }

  #renewWindow(): void {
    if (2 * this.#receivedBytes < this.#windowBytes) return;
    const updates = [CONNECTION, STREAM].map((id) => newFrame(WINDOW_UPDATE, id, UPDATE_BYTES));
    for (const update of updates) update.writeUInt32BE(this.#receivedBytes, HEADER_BYTES);
    this.#receivedBytes = 0;
    this.#toSocket(Buffer.concat(updates));
  }

  #numberAt(at: number): number {
    return this.#header.readUInt32BE(at) & WITHOUT_RESERVED_BIT;
  }

  #hasFlag(flag: number): boolean {
    return ((this.#header[4] as number) & flag) !== 0;
  }
}

/** The caller fills in the payload. */
function newFrame(type: number, streamId: number, payloadBytes: number, flags = 0): Buffer {
  const frame = Buffer.allocUnsafe(HEADER_BYTES + payloadBytes);
  frame.writeUInt32BE((payloadBytes << 8) | type, 0);
  frame[4] = flags;
  frame.writeUInt32BE(streamId, 5);
  return frame;
}
