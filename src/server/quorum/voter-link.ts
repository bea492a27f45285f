/**
 * A broker's session stream to one voter. It reconnects automatically, carries heartbeats and
 * requests, and keeps the voter's last status.
 */

import { exponentialBackoffMs } from "../../core/base/backoff.ts";
import type { VoterAddress } from "../../core/config/broker-config.ts";
import type { ControllerRequestName, ItemError } from "../../core/metadata/commands.ts";
import type { Timer } from "../../ports/clock.ts";
import type { PeerChannels, PeerStream } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import type { ClockExchange } from "./cluster-clock.ts";

type ControllerUp = PeerChannels["controller"]["up"];
type ControllerDown = PeerChannels["controller"]["down"];
export type Heartbeat = Extract<ControllerUp, { readonly type: "heartbeat" }>;
export type VoterStatus = Extract<ControllerDown, { readonly type: "status" }>;

/** The outcome of one request attempt. `broken` means that the stream ended with no answer. */
export type RequestOutcome =
  | { readonly kind: "reply"; readonly body: unknown }
  | { readonly kind: "error"; readonly error: ItemError }
  | { readonly kind: "broken" }
  | { readonly kind: "timeout" };

interface PendingRequest {
  readonly timer: Timer;
  readonly settle: (outcome: RequestOutcome) => void;
}

export interface VoterLinkOptions {
  readonly voter: VoterAddress;
  readonly clocks: ClockExchange;
  readonly heartbeat: () => Heartbeat;
  /** Called when a status arrives, or when the stream ends and the status is cleared. */
  readonly onStatus: (link: VoterLink) => void;
  /** Called with the round trip of each heartbeat. */
  readonly onAnswer?: ((voter: VoterAddress, tookMs: number) => void) | undefined;
}

export const RECONNECT_LONGEST_MS = 500;
const RECONNECT_BACKOFF = { firstMs: 50, maxMs: RECONNECT_LONGEST_MS };
/** The shortest of this many round trips is the distance. The others include pauses and queues. */
const ROUND_TRIPS_COUNT = 8;
/**
 * On a thin link, more heartbeats would form a queue without end, and an ISR request would wait behind it.
 * With fewer, a distant voter would hear them too seldom.
 */
const UNANSWERED_COUNT = 4;

export class VoterLink {
  /** A new address is used for the next stream. */
  voter: VoterAddress;
  readonly #ports: Ports;
  readonly #options: VoterLinkOptions;
  readonly #pending = new Map<number, PendingRequest>();
  #stream: PeerStream<ControllerUp, ControllerDown> | undefined;
  #status: VoterStatus | undefined;
  #lastHeardMs = 0;
  /** When the latest heartbeats without an answer were sent. */
  #unansweredMs: readonly number[] = [];
  #roundTripsMs: readonly number[] = [];
  #lastRequestId = 0;
  #reconnectsCount = 0;
  #reconnect: Timer | undefined;
  #closed = false;

  constructor(ports: Ports, options: VoterLinkOptions) {
    this.voter = options.voter;
    this.#ports = ports;
    this.#options = options;
  }

  /** Undefined until the voter has sent a status on the current stream. */
  get status(): VoterStatus | undefined {
    return this.#status;
  }

  open(): void {
    if (this.#closed || this.#stream !== undefined) return;
    const stream = this.#ports.network.open(this.voter, "controller");
    this.#stream = stream;
    this.#unansweredMs = [];
    this.#lastHeardMs = this.#ports.clock.monotonicMs();
    stream.onMessage = (message) => {
      if (this.#stream === stream) this.#onMessage(message);
    };
    stream.onEnd = () => {
      if (this.#stream === stream) this.#onEnd();
    };
    this.sendHeartbeat();
  }

  sendHeartbeat(heartbeat: Heartbeat = this.#options.heartbeat()): void {
    const { clocks } = this.#options;
    const roundTripMs = this.#roundTripsMs.length > 0 ? Math.min(...this.#roundTripsMs) : undefined;
    const stamp = clocks.stamp();
    this.#unansweredMs = [...this.#unansweredMs, stamp.sentMs ?? 0].slice(-UNANSWERED_COUNT);
    this.#stream?.send({ roundTripMs, ...stamp, ...heartbeat });
  }

  /** Whether the next regular heartbeat must wait for an answer. */
  get isBackedUp(): boolean {
    return this.#unansweredMs.length === UNANSWERED_COUNT;
  }

  /**
   * Drops the stream if it has been silent for `silenceMs`. A frozen peer keeps its sockets open,
   * so the broker would otherwise never reach a replacement at the same address.
   */
  dropIfSilent(silenceMs: number): void {
    if (this.#stream === undefined) return;
    if (this.#ports.clock.monotonicMs() - this.#lastHeardMs < silenceMs) return;
    this.#stream.close();
    this.#onEnd();
  }

  /** Deducts `ms` from the time for which the voter has been silent. */
  excuseSilence(ms: number): void {
    this.#lastHeardMs = Math.min(this.#lastHeardMs + ms, this.#ports.clock.monotonicMs());
  }

  /** Marks the voter as inactive after it refused a request, until its next status arrives. */
  demote(): void {
    if (this.#status?.active === true) this.#status = { ...this.#status, active: false };
  }

  request(name: ControllerRequestName, body: unknown, timeoutMs: number): Promise<RequestOutcome> {
    const stream = this.#stream;
    if (stream === undefined) return Promise.resolve({ kind: "broken" });
    const id = ++this.#lastRequestId;
    return new Promise((settle) => {
      const timer = this.#ports.timers.after(timeoutMs, () => {
        this.#pending.delete(id);
        settle({ kind: "timeout" });
      });
      this.#pending.set(id, { timer, settle });
      // The remaining time may be fractional, and the wire format takes an integer.
      stream.send({ type: "request", id, name, body, timeoutMs: Math.ceil(timeoutMs) });
    });
  }

  close(): void {
    this.#closed = true;
    this.#options.clocks.close();
    this.#reconnect?.cancel();
    this.#stream?.close();
    this.#stream = undefined;
    this.#status = undefined;
    this.#failPending();
  }

  #onMessage(message: ControllerDown): void {
    this.#lastHeardMs = this.#ports.clock.monotonicMs();
    this.#reconnectsCount = 0;
    if (message.type === "status") {
      // A status that the voter sends unasked repeats its last echo.
      const isAnswer = message.echoMs !== this.#status?.echoMs;
      this.#status = message;
      // This node's own controller echoes nothing.
      const answeredMs = message.echoMs || Number.POSITIVE_INFINITY;
      this.#unansweredMs = this.#unansweredMs.filter((sentMs) => sentMs > answeredMs);
      if (message.echoMs && isAnswer) {
        const tookMs = Math.max(0, Math.floor(this.#lastHeardMs) - message.echoMs);
        this.#roundTripsMs = [...this.#roundTripsMs, tookMs].slice(-ROUND_TRIPS_COUNT);
        this.#options.onAnswer?.(this.voter, tookMs);
      }
      this.#options.clocks.receive(this.voter.id, message);
      this.#options.onStatus(this);
      return;
    }
    const pending = this.#pending.get(message.id);
    if (pending === undefined) return;
    this.#pending.delete(message.id);
    pending.timer.cancel();
    pending.settle(
      message.error === null
        ? { kind: "reply", body: message.body }
        : { kind: "error", error: message.error },
    );
  }

  #onEnd(): void {
    this.#options.clocks.close();
    this.#stream = undefined;
    this.#status = undefined;
    this.#failPending();
    if (this.#closed) return;
    const backoffMs = exponentialBackoffMs(RECONNECT_BACKOFF, this.#reconnectsCount++);
    const jitterMs = this.#ports.random.below(Math.ceil(backoffMs / 4));
    this.#reconnect = this.#ports.timers.after(backoffMs + jitterMs, () => this.open());
    this.#options.onStatus(this);
  }

  #failPending(): void {
    const pending = [...this.#pending.values()];
    this.#pending.clear();
    for (const { timer, settle } of pending) {
      timer.cancel();
      settle({ kind: "broken" });
    }
  }
}
