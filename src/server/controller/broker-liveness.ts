/**
 * Tracks which brokers are alive, from the heartbeats on this voter's own streams. Every voter does
 * this, active or not, so that a new controller knows at once which brokers died with the old one.
 */
import type { BrokerId, IncarnationId } from "../../core/model/ids.ts";

export type Verdict = "alive" | "unheard" | "broken" | "silent";

interface Incarnation {
  readonly brokerId: BrokerId;
  readonly incarnationId: IncarnationId;
  /** The streams on which this incarnation has sent a heartbeat. */
  readonly streams: Set<object>;
  lastHeardMs: number;
  brokenSinceMs: number;
}

/** For this long after a stall of its own, a voter takes the cluster's machines to be overloaded. */
const OVERLOADED_MS = 10_000;

export class BrokerLiveness {
  readonly #incarnations = new Map<string, Incarnation>();
  readonly #sessionTimeoutMs: number;
  readonly #reconnectMs: number;
  #stall = { atMs: Number.NEGATIVE_INFINITY, lateMs: 0 };

  constructor(options: { readonly sessionTimeoutMs: number; readonly reconnectMs: number }) {
    this.#sessionTimeoutMs = options.sessionTimeoutMs;
    this.#reconnectMs = options.reconnectMs;
  }

  heard(stream: object, brokerId: BrokerId, incarnationId: IncarnationId, nowMs: number): void {
    const key = `${brokerId}/${incarnationId}`;
    let incarnation = this.#incarnations.get(key);
    if (incarnation === undefined) {
      incarnation = {
        brokerId,
        incarnationId,
        streams: new Set(),
        lastHeardMs: nowMs,
        brokenSinceMs: 0,
      };
      this.#incarnations.set(key, incarnation);
    }
    incarnation.streams.add(stream);
    incarnation.lastHeardMs = nowMs;
  }

  ended(stream: object, nowMs: number): void {
    for (const incarnation of this.#incarnations.values()) {
      if (incarnation.streams.delete(stream) && incarnation.streams.size === 0)
        incarnation.brokenSinceMs = nowMs;
    }
  }

  /** This process stalled. Brokers on equally busy machines get more time, up to twice as much. */
  stalled(lateMs: number, nowMs: number): void {
    if (2 * lateMs >= this.#extraMs(nowMs)) this.#stall = { atMs: nowMs, lateMs };
  }

  #extraMs(nowMs: number): number {
    const { atMs, lateMs } = this.#stall;
    return nowMs - atMs < OVERLOADED_MS ? Math.min(2 * lateMs, this.#sessionTimeoutMs) : 0;
  }

  /** `unheard` means that the incarnation has never sent a heartbeat. The caller times that out. */
  verdict(brokerId: BrokerId, incarnationId: IncarnationId, nowMs: number): Verdict {
    const incarnation = this.#incarnations.get(`${brokerId}/${incarnationId}`);
    if (incarnation === undefined) return "unheard";
    if (incarnation.streams.size === 0 && nowMs - incarnation.brokenSinceMs >= this.#reconnectMs)
      return "broken";
    const silentMs = nowMs - incarnation.lastHeardMs - this.#extraMs(nowMs);
    return silentMs > this.#sessionTimeoutMs ? "silent" : "alive";
  }

  isHeardSince(brokerId: BrokerId, incarnationId: IncarnationId, sinceMs: number): boolean {
    const incarnation = this.#incarnations.get(`${brokerId}/${incarnationId}`);
    return incarnation !== undefined && incarnation.lastHeardMs >= sinceMs;
  }

  /** Whether any incarnation of the broker, registered or not, has an open session. */
  isConnected(brokerId: BrokerId): boolean {
    for (const incarnation of this.#incarnations.values()) {
      if (incarnation.brokerId === brokerId && incarnation.streams.size > 0) return true;
    }
    return false;
  }

  /** Forgets incarnations that ended long ago, unless they are still registered. */
  forget(nowMs: number, isRegistered: (id: BrokerId, incarnation: IncarnationId) => boolean): void {
    for (const [key, incarnation] of this.#incarnations) {
      const silentMs = nowMs - incarnation.lastHeardMs;
      const over = incarnation.streams.size === 0 && silentMs > 10 * this.#sessionTimeoutMs;
      if (over && !isRegistered(incarnation.brokerId, incarnation.incarnationId))
        this.#incarnations.delete(key);
    }
  }
}
