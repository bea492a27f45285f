/**
 * A client's connection. Responses are sent in the order of the requests.
 *
 * As in Kafka, a connection serves one request at a time. The exception is Produce (`pipelines`):
 * the next batch is appended while earlier ones wait for their acknowledgement. For all other
 * requests a client can rely on Kafka's ordering: metadata is as fresh as the previous response,
 * and a heartbeat is handled after the join.
 *
 * A connection with too many in-flight requests or unread responses is not read, so TCP applies
 * backpressure. Stalled clients time out: see `overdueBecause`.
 *
 * After a client disconnects, its requests that change state still run in order, as in Kafka: a
 * client that produces with acks=0 or leaves its group does not wait for a response. Its other
 * requests are dropped, and no longer delay the ones behind them.
 */

import type { Piece } from "../../core/base/file-range.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { Identity } from "../../core/security/identity.ts";
import type { ByteStream } from "../../ports/byte-streams.ts";
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";
import type { AnswerReader } from "../../server/operations/answer-memory.ts";
import type { ProduceSender } from "../../server/operations/produce/writer.ts";
import { type FrameRefusal, FrameSplitter, type LoginFrames } from "./frames.ts";

/** The outcome of a request. */
export type Answer =
  | {
      readonly chunks: readonly Piece[];
      /** Other clients get the same bytes, so they take no memory of this connection. */
      readonly isShared?: boolean;
      /** See `ByteStream.write`. */
      readonly onSent?: (() => void) | undefined;
      /**
       * KIP-219: the response is sent at once, then the connection is muted for this long. Default
       * 0.
       */
      readonly throttleMs?: number;
    }
  /** Produce with acks=0 is not answered. */
  | { readonly chunks: undefined; readonly throttleMs?: number }
  /** The request is malformed, or a produce with acks=0 failed. The client is disconnected. */
  | { readonly close: string };

/** Handles the requests of a connection. */
export interface RequestServer {
  /** Whether the request may start before earlier pipelined requests are answered. */
  pipelines(frame: Uint8Array): boolean;
  /** Whether the request changes state, and so runs even after the client has disconnected. */
  changes(frame: Uint8Array): boolean;
  serve(frame: Uint8Array, connection: Connection): Answer | Promise<Answer>;
}

/** The server that owns the connections. */
export interface ConnectionHost {
  /** Requests wait while this is false. The server calls `onCapacity` when it becomes true. */
  readonly serves: boolean;
  /** Reports a change in the bytes of buffered requests, complete or not. */
  onHeld(connection: Connection, bytes: number): void;
  /** Reports a response that was written. */
  onQueued(bytes: number): void;
  /** Whether request memory is too full to keep reading from this connection. */
  mustWait(connection: Connection): boolean;
  /** Logs a bug in a handler. The client is disconnected and the broker keeps running. */
  onDefect(connection: Connection, error: unknown): void;
  onClosed(connection: Connection, reason: CloseReason): void;
}

export interface CloseReason {
  /** True if the broker closed the connection. Such closes are counted and logged. */
  readonly ours: boolean;
  readonly reason: string;
}

interface Slot {
  readonly bytes: number;
  readonly pipelines: boolean;
  readonly changes: boolean;
  answer: Answer | undefined;
}

export interface ConnectionOptions {
  readonly stream: ByteStream;
  /** The listener that the client connected to. */
  readonly listenerName: string;
  readonly host: ConnectionHost;
  readonly server: RequestServer;
  /** `socket.request.max.bytes` */
  readonly requestMaxBytes: number;
}

export class Connection implements AnswerReader, ProduceSender {
  readonly stream: ByteStream;
  readonly listenerName: string;
  /** The client's name and version from ApiVersions, for the log. */
  clientSoftware = "";
  /** From the client's SASL login, or else from its certificate. Undefined if it is anonymous. */
  identity: Identity | undefined;
  readonly #ports: Ports;
  readonly #host: ConnectionHost;
  readonly #server: RequestServer;
  readonly #splitter: FrameSplitter;
  /** Complete requests that have not started. */
  #waiting: Uint8Array[] = [];
  /** In-flight requests, in order. */
  readonly #running: Slot[] = [];
  #runningBytes = 0;
  #waitingBytes = 0;
  #heldBytes = 0;
  #paused = false;
  #hasBackpressure = false;
  #closing = false;
  #closed = false;
  #pumping = false;
  #muted: Timer | undefined;
  readonly #closers = new Set<() => void>();
  #heardMs: number;
  /** When the incomplete request began, or last grew by `LIMITS.slowSenderBytes`. */
  #grownMs = 0;
  /** The size of that request at that time. */
  #grownBytes = 0;
  /** When the queue of unread responses last changed, and its size then. */
  #unreadSinceMs = 0;
  #unreadBytes = 0;
  #sentBytes = 0;
  /** The size of the last response, if it is shared. */
  #sharedBytes = 0;

  constructor(ports: Ports, options: ConnectionOptions) {
    const { stream, requestMaxBytes } = options;
    this.#ports = ports;
    this.stream = stream;
    this.listenerName = options.listenerName;
    this.#host = options.host;
    this.#server = options.server;
    this.#splitter = new FrameSplitter(requestMaxBytes);
    this.#heardMs = ports.clock.monotonicMs();
    stream.onData = (chunk) => this.#onData(chunk);
    stream.nextBuffer = () => this.#splitter.space;
    stream.onDrain = () => this.#onDrain();
    stream.onEnd = (reason) => this.#onEnd({ ours: false, reason });
  }

  get closed(): boolean {
    return this.#closed;
  }

  get isMemoryLimited(): boolean {
    return !this.#closed;
  }

  /** Bytes of its requests that are in memory. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  get unreadBytes(): number {
    return Math.max(0, this.stream.queuedBytes - this.#sharedBytes);
  }

  get unreadSinceMs(): number {
    return this.#unreadSinceMs;
  }

  evict(): void {
    this.abort("the client does not read its responses, and the memory for responses is full");
  }

  /** Whether a request has been received in part. */
  get hasPartialRequest(): boolean {
    return this.#splitter.heldBytes > 0;
  }

  get isProducing(): boolean {
    return this.#running[0]?.pipelines === true;
  }

  /** Requests that are not answered, whether they have begun or not. */
  get openRequestsCount(): number {
    return this.#running.length + this.#waiting.length;
  }

  /** `callback` runs when the client has gone, unless the returned function was called before. */
  whenClosed(callback: () => void): () => void {
    if (this.#closed) callback();
    this.#closers.add(callback);
    return () => this.#closers.delete(callback);
  }

  /** Undefined lifts the limits, once the client has logged in. */
  limitFrames(limits: LoginFrames | undefined): void {
    this.#splitter.login = limits;
  }

  setBackpressure(isOn: boolean): void {
    if (isOn === this.#hasBackpressure) return;
    this.#hasBackpressure = isOn;
    this.#pump();
  }

  /** Called when request memory is available again, or the server begins to serve. */
  onCapacity(): void {
    if (!this.#closed) this.#pump();
  }

  /**
   * The reason to disconnect the client, if any: it was idle for `idleMs`, read nothing of a response
   * for `unreadMs`, or stalled within a request for `LIMITS.slowReaderMs`.
   */
  overdueBecause(
    nowMs: number,
    { idleMs, unreadMs }: { readonly idleMs: number; readonly unreadMs: number },
  ): string | undefined {
    const { queuedBytes } = this.stream;
    const sentBytes = queuedBytes > 0 ? (this.stream.sentBytes ?? 0) : 0;
    // Any change is progress: answers may be added as fast as others are read.
    const hasMoved = queuedBytes !== this.#unreadBytes || sentBytes !== this.#sentBytes;
    if (hasMoved || queuedBytes === 0) this.#unreadSinceMs = nowMs;
    this.#unreadBytes = queuedBytes;
    this.#sentBytes = sentBytes;
    if (nowMs - this.#unreadSinceMs > unreadMs) return "the client does not read its responses";
    const silentMs = nowMs - this.#heardMs;
    const owesRequest = this.#splitter.heldBytes > 0 && !this.#paused;
    if (owesRequest && nowMs - this.#grownMs > LIMITS.slowReaderMs) {
      return "the client does not finish its request";
    }
    const idle = this.openRequestsCount === 0 && queuedBytes === 0;
    return idle && silentMs > idleMs ? "idle" : undefined;
  }

  /** Answers the in-flight requests, accepts no more, and then closes. */
  finish(): void {
    this.#dropWaiting();
    this.#closing = true;
    if (this.#running.length === 0) this.stream.end();
    else this.#adjustReading();
  }

  /** Disconnects the client at once. */
  abort(reason: string): void {
    this.#onEnd({ ours: true, reason });
    this.stream.destroy();
  }

  #onData(chunk: Uint8Array): void {
    if (this.#closed || this.#closing) return;
    this.#heardMs = this.#ports.clock.monotonicMs();
    const { frames, refusal } = this.#splitter.take(chunk);
    this.#noteGrowth(frames.length > 0);
    for (const frame of frames) {
      this.#waiting.push(frame);
      this.#waitingBytes += frame.length;
    }
    this.#pump();
    if (refusal !== undefined) this.#refuse(refusal);
  }

  /**
   * A trickle of bytes does not count as progress, or a slow sender could hold its memory for ever.
   */
  #noteGrowth(another: boolean): void {
    const { heldBytes } = this.#splitter;
    const began = another || this.#grownBytes === 0;
    if (!began && heldBytes - this.#grownBytes < LIMITS.slowSenderBytes) return;
    this.#grownBytes = heldBytes;
    this.#grownMs = this.#heardMs;
  }

  #refuse(refusal: FrameRefusal): void {
    if (this.#closed) return;
    const reasons: Readonly<Record<FrameRefusal, string>> = {
      tls: "the client speaks TLS on a plaintext listener",
      http: "the client speaks HTTP, not the Kafka protocol",
      "too-large": "a request is larger than socket.request.max.bytes",
      "too-large-for-login": "a request is too large for a client that has not logged in",
      "too-small": "a request is shorter than a request header",
    };
    this.abort(reasons[refusal]);
  }

  /** Starts the requests that may start, then pauses or resumes reading. */
  #pump(): void {
    // A request that is served at once is answered from within this loop, which then goes on.
    if (this.#pumping) return;
    this.#pumping = true;
    let begun = 0;
    while (begun < this.#waiting.length) {
      const frame = this.#waiting[begun] as Uint8Array;
      if (!this.#mayBegin(frame)) break;
      begun++;
      this.#waitingBytes -= frame.length;
      this.#begin(frame);
    }
    this.#pumping = false;
    if (begun > 0) this.#waiting = this.#waiting.slice(begun);
    this.#account();
    this.#adjustReading();
  }

  #mayBegin(frame: Uint8Array): boolean {
    if (!this.#host.serves || this.#muted !== undefined || this.#hasBackpressure) return false;
    if (this.stream.queuedBytes > LIMITS.kafkaUnreadBytes) return false;
    const last = this.#running.at(-1);
    if (last === undefined) return true;
    return (
      last.pipelines &&
      this.#running.length < LIMITS.kafkaRequestsPerConnectionCount &&
      this.#runningBytes + frame.length <= LIMITS.kafkaBytesPerConnection &&
      this.#server.pipelines(frame)
    );
  }

  #begin(frame: Uint8Array): void {
    const pipelines = this.#server.pipelines(frame);
    const changes = this.#server.changes(frame);
    const slot: Slot = { bytes: frame.length, pipelines, changes, answer: undefined };
    this.#running.push(slot);
    this.#runningBytes += slot.bytes;
    try {
      const served = this.#server.serve(frame, this);
      if (served instanceof Promise) {
        served.then(
          (answer) => this.#settle(slot, answer),
          (thrown: unknown) => this.#fail(slot, thrown),
        );
      } else this.#settle(slot, served);
    } catch (thrown) {
      this.#fail(slot, thrown);
    }
  }

  #fail(slot: Slot, thrown: unknown): void {
    this.#host.onDefect(this, thrown);
    this.#settle(slot, { close: "the request failed" });
  }

  #settle(slot: Slot, answer: Answer): void {
    slot.answer = answer;
    if (this.#running[0] === slot) this.#flush();
  }

  /** Sends the answers that are next in order. */
  #flush(): void {
    let sent = 0;
    for (;;) {
      const slot = this.#running[0];
      if (slot?.answer === undefined) break;
      this.#running.shift();
      this.#runningBytes -= slot.bytes;
      sent++;
      this.#send(slot.answer);
    }
    if (sent === 0) return;
    // Waiting for a response is not idling: a JoinGroup may take minutes.
    this.#heardMs = this.#ports.clock.monotonicMs();
    if (this.#closing && this.#running.length === 0) this.stream.end();
    this.#pump();
  }

  #send(answer: Answer): void {
    if (this.#closed) return;
    if ("close" in answer) {
      this.abort(answer.close);
      return;
    }
    const { throttleMs = 0 } = answer;
    if (throttleMs > 0) this.#mute(throttleMs);
    if (answer.chunks === undefined) return;
    const beforeBytes = this.stream.queuedBytes;
    if (beforeBytes === 0) this.#unreadSinceMs = this.#ports.clock.monotonicMs();
    this.stream.write(answer.chunks, answer.onSent);
    const addedBytes = this.stream.queuedBytes - beforeBytes;
    this.#sharedBytes = answer.isShared === true ? addedBytes : 0;
    this.#host.onQueued(addedBytes);
  }

  #mute(throttleMs: number): void {
    this.#muted?.cancel();
    this.#muted = this.#ports.timers.after(throttleMs, () => {
      this.#muted = undefined;
      this.#pump();
    });
  }

  #onDrain(): void {
    if (!this.#closed) this.#pump();
  }

  #account(): void {
    if (this.#closed) return;
    const held = this.#runningBytes + this.#waitingBytes + this.#splitter.allocatedBytes;
    const change = held - this.#heldBytes;
    if (change === 0) return;
    this.#heldBytes = held;
    this.#host.onHeld(this, change);
  }

  /**
   * Pauses reading while a complete request waits, so that TCP applies backpressure to a client
   * that sends ahead. While requests are only in flight, reading continues so that a disconnect is
   * noticed.
   */
  #adjustReading(): void {
    if (this.#closed) return;
    const isAhead = this.#waiting.length > 0 || (this.#hasBackpressure && !this.hasPartialRequest);
    const pause = this.#closing || isAhead || this.#host.mustWait(this);
    if (pause === this.#paused) return;
    this.#paused = pause;
    if (pause) this.stream.pause();
    else {
      // Time spent paused does not count against the client.
      this.#heardMs = this.#ports.clock.monotonicMs();
      this.#grownMs = this.#heardMs;
      this.stream.resume();
    }
  }

  #dropWaiting(): void {
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#account();
  }

  #onEnd(reason: CloseReason): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#muted?.cancel();
    this.#muted = undefined;
    this.#waiting = reason.ours ? [] : this.#waiting.filter((each) => this.#server.changes(each));
    // A JoinGroup may take minutes. A LeaveGroup behind it must not wait, or the group waits for
    // this member.
    if (this.#running[0]?.changes === false) {
      this.#running.length = 0;
      this.#runningBytes = 0;
    }
    this.#host.onHeld(this, -this.#heldBytes);
    this.#heldBytes = 0;
    for (const callback of [...this.#closers]) callback();
    this.#host.onClosed(this, reason);
    this.#pump();
  }
}
