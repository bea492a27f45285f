/**
 * A client's bidirectional stream, with backpressure on writes and a single end. grpc-js queues
 * without a limit, and ends a stream only after the client has read the whole queue. So a client
 * that stops reading is disconnected at the HTTP/2 level.
 */

import { Buffer } from "node:buffer";
import type { Http2Stream } from "node:http2";
import type { ServerDuplexStream } from "@grpc/grpc-js";
import { cutOff } from "../../../adapters/grpc/cut-off.ts";
import { SlowMessages } from "../../../adapters/system/slow-messages.ts";
import { lengthOf } from "../../../core/base/file-range.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Admitted } from "../../../server/concurrency/admission.ts";
import { eachInTurns } from "../../../server/concurrency/in-turns.ts";
import type { AnswerReader } from "../../../server/operations/answer-memory.ts";
import type { FetchMemory } from "../../../server/operations/fetch/fetch-api.ts";
import { admit, type Sender } from "./admit.ts";
import type { Received } from "./decoder.ts";
import { ReadProgress, sentBytesOf } from "./read-progress.ts";
import { serviceError, statusOf } from "./status.ts";

/** Backpressure starts when more than this is queued for a client. */
const QUEUE_BYTES = 2 * 1024 * 1024;
/** How often a handler hears of a request that is still arriving. */
const RECEIVING_MS = 500;

type Call = ServerDuplexStream<unknown, Buffer>;

export interface BidiHandlers<Request> {
  /** The next message waits for a promise that this returns. See `BidiStream.each`. */
  onMessage(request: Request): void | Promise<void>;
  /** Called repeatedly while a slow link delivers one request. */
  onReceiving?(): void;
  /**
   * Called when the client half-closes. The stream ends when the returned promise settles. Default:
   * it ends at once.
   */
  answered?(): Promise<unknown>;
  /** Called once, when the client has ended its side or the connection is lost. */
  onEnd(): void;
}

/** How a stream's requests and responses count against the limits of its listener. */
export interface StreamAccounts {
  /** It shows the progress within a message. */
  readonly http2Stream: Http2Stream;
  /** The oldest message that was received is no longer held. */
  onTaken(): void;
  onQueued(bytes: number): void;
}

interface PieceWriter {
  write(pieces: readonly Uint8Array[], onWritten: (error?: Error | null) => void): void;
}

export class BidiStream<Request> implements AnswerReader {
  /** Whether `fail` has ended the stream. */
  hasFailed = false;
  /** Whether the client has sent `ottla-produce-feedback`. See `Produce` in ottla.proto. */
  givesFeedback = false;
  /** How long the client may leave a full queue unread. */
  slowReaderMs: number = LIMITS.slowReaderMs;
  /** Sends all messages without copying them. Default: they go through the call. */
  writer: PieceWriter | undefined;
  readonly #call: Call;
  readonly #ports: Ports;
  readonly #waiting: {
    readonly resolve: () => void;
    readonly reject: (error: OttlaError) => void;
  }[] = [];
  readonly #accounts: StreamAccounts | undefined;
  readonly #aborter = new AbortController();
  readonly #sender: Sender;
  readonly #progress: ReadProgress;
  #slowRequests: SlowMessages | undefined;
  #handlers: BidiHandlers<Request> | undefined;
  /** Settles when the messages that wait for their turn have reached the handler. */
  #admitting: Promise<void> | undefined;
  #paused = false;
  /** The handler paused the stream at its last message, and may still hold it. */
  #untakenCount = 0;
  #memory: FetchMemory | undefined;
  #queuedBytes = 0;
  #slow: Timer | undefined;
  /** `unreadSinceMs` at the start of `#slow`. */
  #slowSinceMs = 0;
  #sendStatus: (() => void) | undefined;
  #isLoggedOut = false;
  #ended: boolean = false;

  constructor(call: ServerDuplexStream<unknown, Buffer>, ports: Ports, accounts?: StreamAccounts) {
    this.#call = call;
    this.#accounts = accounts;
    this.#sender = { client: call.getPeer(), isUrgent: true, signal: this.#aborter.signal };
    this.#ports = ports;
    this.#progress = new ReadProgress(ports.clock, () => sentBytesOf(accounts?.http2Stream));
  }

  /**
   * Must be called in the event loop turn in which the stream was opened. If `open` throws, the
   * stream ends with that error. The queue limit shrinks when other streams use much of the shared
   * `memory`.
   */
  handle(open: () => BidiHandlers<Request>, memory?: FetchMemory): void {
    this.#memory = memory;
    const call = this.#call;
    call.on("data", (received: Received<Request>) => this.#onData(received));
    call.on("end", () => this.#onClientEnd());
    call.on("cancelled", () => this.#end(() => undefined));
    call.on("close", () => {
      this.#end(() => undefined);
      this.#slow?.cancel();
    });
    try {
      const handlers = open();
      this.#handlers = handlers;
      if (handlers.onReceiving === undefined) return;
      const onReceiving = (): void => handlers.onReceiving?.();
      this.#slowRequests = new SlowMessages(this.#ports.clock, RECEIVING_MS, onReceiving);
      this.#accounts?.http2Stream.on("data", this.#slowRequests.onPiece);
    } catch (thrown) {
      this.fail(thrown);
    }
  }

  /** Bytes that were written but that the client has not read. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  get unreadBytes(): number {
    return this.#call.destroyed ? 0 : this.#queuedBytes;
  }

  get unreadSinceMs(): number {
    return this.#progress.seenMs(this.#queuedBytes);
  }

  evict(): void {
    this.#ports.logger.warn("disconnected a client that does not read its responses", {
      client: this.#sender.client,
      queuedBytes: this.#queuedBytes,
    });
    if (this.#ended) cutOff(this.#call);
    else this.#end(() => cutOff(this.#call));
  }

  /** True while more than the window is queued; never if nothing is. */
  get full(): boolean {
    const freeBytes = this.#memory?.freeBytes() ?? QUEUE_BYTES;
    return this.#queuedBytes > Math.min(QUEUE_BYTES, freeBytes);
  }

  pause(): void {
    this.#paused = true;
    this.#call.pause();
  }

  resume(): void {
    this.#paused = false;
    this.#readOn();
  }

  #readOn(): void {
    if (this.#ended || this.#paused || this.#isLoggedOut) return;
    for (; this.#untakenCount > 0; this.#untakenCount--) this.#accounts?.onTaken();
    if (this.#admitting === undefined) this.#call.resume();
  }

  /** For `onMessage`: visits the items of a message, `size` in one turn of the event loop. */
  each<Item>(
    items: readonly Item[],
    visit: (item: Item) => void,
    size?: number,
  ): Promise<void> | undefined {
    return eachInTurns(this.#ports, items, (item) => (this.#ended ? undefined : visit(item)), size);
  }

  /** Queues a message; after the end it is dropped. */
  write(message: Buffer): void {
    this.writePieces([message]);
  }

  /** The pieces must not change before `onSent`, which is never called if the stream breaks. */
  writePieces(pieces: readonly Uint8Array[], onSent?: () => void): void {
    if (this.#ended) return;
    const length = lengthOf(pieces);
    if (this.#queuedBytes === 0) this.#progress.restart();
    this.#queuedBytes += length;
    const onWritten = (error?: Error | null): void => {
      if (!error) onSent?.();
      this.#written(length);
    };
    if (this.writer !== undefined) this.writer.write(pieces, onWritten);
    else this.#call.write(joined(pieces), onWritten);
    this.checkBackpressure();
    this.#accounts?.onQueued(length);
  }

  /** Re-evaluates backpressure, which also depends on the memory that other streams use. */
  checkBackpressure(): void {
    if (this.#ended) return;
    if (this.full) {
      if (this.#slow === undefined || this.#hasRead())
        this.#unlessRead(this.slowReaderMs, this.#tooSlow);
      return;
    }
    this.#slow?.cancel();
    this.#slow = undefined;
    for (const { resolve } of this.#waiting.splice(0)) resolve();
  }

  /**
   * Resolves when the queue has space; undefined if it has now. Rejects with CLOSED when the stream
   * ends.
   */
  drained(): Promise<void> | undefined {
    if (this.#ended) return Promise.reject(closed());
    if (!this.full) return undefined;
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }));
  }

  /** Ends the stream with the status of an error. */
  fail(thrown: unknown): void {
    const status = statusOf(thrown, this.#ports.logger);
    this.hasFailed ||= !this.#ended;
    this.#finish(() => this.#call.emit("error", serviceError(status)));
  }

  /** No further request reaches the handler. With feedback, the earlier ones are still answered. */
  onLogout(error: OttlaError): void {
    this.#isLoggedOut = true;
    if (this.givesFeedback) {
      this.#call.pause();
      // The status is OK, because a gRPC client may discard the responses that precede an error.
      this.#onClientEnd();
    } else this.fail(error);
  }

  #onData(received: Received<Request>): void {
    this.#slowRequests?.onMessage();
    if (this.#ended) return;
    const start = () => admit(this.#ports, received, this.#sender);
    try {
      const admitted = this.#admitting?.then(start) ?? start();
      const delivered =
        admitted instanceof Promise
          ? admitted.then((ready) => this.#deliver(ready))
          : this.#deliver(admitted);
      if (delivered !== undefined) this.#waitFor(delivered);
    } catch (thrown) {
      this.fail(thrown);
    }
  }

  #waitFor(delivered: Promise<void>): void {
    this.#call.pause();
    const admitting = delivered
      .catch((thrown: unknown) => this.fail(thrown))
      .then(() => {
        if (this.#admitting === admitting) this.#admitting = undefined;
        this.#readOn();
      });
    this.#admitting = admitting;
  }

  #deliver({ release, request }: Admitted<Request>): Promise<void> | undefined {
    const done = (): void => {
      release();
      if (this.#paused) this.#untakenCount++;
      else this.#accounts?.onTaken();
    };
    try {
      const handling =
        this.#ended || this.#isLoggedOut ? undefined : this.#handlers?.onMessage(request);
      if (handling instanceof Promise) return handling.finally(done);
    } catch (thrown) {
      release();
      throw thrown;
    }
    done();
    return undefined;
  }

  #onClientEnd(): void {
    if (this.#admitting !== undefined) {
      void this.#admitting.then(() => this.#onClientEnd());
      return;
    }
    const end = (): void => this.#finish(() => this.#call.end());
    const answered = this.#handlers?.answered?.();
    if (answered === undefined) end();
    else answered.then(end, (thrown: unknown) => this.fail(thrown));
  }

  #written(size: number): void {
    this.#queuedBytes -= size;
    if (this.#queuedBytes === 0 && !this.#call.destroyed) this.#sendStatus?.();
    if (this.#queuedBytes > 0) this.#progress.restart();
    if (this.#ended) return;
    // The client is reading, even if slowly, so the timeout restarts.
    this.#slow?.cancel();
    this.#slow = undefined;
    this.checkBackpressure();
  }

  /** Calls `onStalled` after a period of `limitMs` in which the client has read nothing. */
  #unlessRead(limitMs: number, onStalled: () => void): void {
    this.#slow?.cancel();
    this.#slowSinceMs = this.unreadSinceMs;
    this.#slow = this.#ports.timers.after(limitMs, () => {
      if (this.#hasRead()) this.#unlessRead(limitMs, onStalled);
      else onStalled();
    });
  }

  #hasRead(): boolean {
    return this.unreadSinceMs > this.#slowSinceMs;
  }

  readonly #tooSlow = (): void => {
    this.#slow = undefined;
    // Other stalled clients were disconnected meanwhile, which freed memory.
    if (!this.full) {
      this.checkBackpressure();
      return;
    }
    this.evict();
  };

  /** The call does not see what `writer` has queued. It would close early, and leave those bytes without a limit. */
  #finish(sendStatus: () => void): void {
    this.#end(() => {
      if (this.writer === undefined || this.#queuedBytes === 0) sendStatus();
      else this.#sendStatus = sendStatus;
    });
  }

  #end(how: () => void): void {
    if (this.#ended) return;
    this.#ended = true;
    if (this.#admitting !== undefined) this.#aborter.abort();
    this.#slow?.cancel();
    for (const { reject } of this.#waiting.splice(0)) reject(closed());
    how();
    // The stream only ends, and emits "close", once the client has read what is queued.
    this.#unlessRead(LIMITS.slowReaderMs, () => cutOff(this.#call));
    this.#handlers?.onEnd();
  }
}

function joined(pieces: readonly Uint8Array[]): Buffer {
  return pieces.length === 1 && pieces[0] instanceof Buffer ? pieces[0] : Buffer.concat(pieces);
}

function closed(): OttlaError {
  return new OttlaError("CLOSED", "the client's stream has ended");
}
