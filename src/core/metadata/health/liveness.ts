/**
 * Tracks which brokers are alive, from the heartbeats on this voter's own streams. Every voter does
 * this, active or not, so that a new controller knows at once which brokers died with the old one.
 */

import type { BrokerId, IncarnationId } from "../../model/ids.ts";
import { SLOW } from "../../model/slow-brokers.ts";
import type { Heartbeat } from "../session-messages.ts";

export type Verdict = "alive" | "unheard" | "broken" | "silent";

interface Incarnation {
  readonly brokerId: BrokerId;
  readonly incarnationId: IncarnationId;
  /** The streams on which this incarnation has sent a heartbeat. */
  readonly streams: Set<object>;
  lastHeardMs: number;
  /** Until when it may reconnect, if it has no stream. */
  reconnectByMs: number;
  roundTripMs: number;
}

export interface BrokerLivenessOptions {
  readonly heartbeatIntervalMs: number;
  readonly sessionTimeoutMs: number;
  readonly sessionReconnectMs: number;
}

/** The news of the break and the heartbeat take one, TCP and HTTP/2 one each, and TLS up to two. */
const RECONNECT_ROUND_TRIPS_COUNT = 5;

export class BrokerLiveness {
  readonly #incarnations = new Map<string, Incarnation>();
  readonly #sessionTimeoutMs: number;
  readonly #reconnectMs: number;
  /** Early enough that the other voters have reported the same loss when the session times out. */
  readonly #overdueMs: number;
  #stall = { atMs: Number.NEGATIVE_INFINITY, lateMs: 0 };

  constructor(options: BrokerLivenessOptions) {
    this.#sessionTimeoutMs = options.sessionTimeoutMs;
    this.#reconnectMs = options.sessionReconnectMs;
    this.#overdueMs = (options.heartbeatIntervalMs + options.sessionTimeoutMs) / 2;
  }

  heard(
    stream: object,
    {
      brokerId,
      incarnationId,
      roundTripMs = 0,
    }: Pick<Heartbeat, "brokerId" | "incarnationId" | "roundTripMs">,
    nowMs: number,
  ): void {
    const key = `${brokerId}/${incarnationId}`;
    let incarnation = this.#incarnations.get(key);
    if (incarnation === undefined) {
      incarnation = {
        brokerId,
        incarnationId,
        streams: new Set(),
        lastHeardMs: nowMs,
        reconnectByMs: 0,
        roundTripMs,
      };
      this.#incarnations.set(key, incarnation);
    }
    incarnation.streams.add(stream);
    incarnation.lastHeardMs = nowMs;
    incarnation.roundTripMs = roundTripMs;
  }

  /** Returns the time that the broker has to reconnect, or undefined if it need not. */
  ended(stream: object, nowMs: number): number | undefined {
    for (const incarnation of this.#incarnations.values()) {
      if (!incarnation.streams.delete(stream) || incarnation.streams.size > 0) continue;
      const graceMs = this.#reconnectMs + RECONNECT_ROUND_TRIPS_COUNT * incarnation.roundTripMs;
      incarnation.reconnectByMs = nowMs + graceMs;
      return graceMs;
    }
    return undefined;
  }

  /** The brokers whose sessions are all broken or overdue, and the times of their last heartbeats. */
  lost(nowMs: number): ReadonlyMap<BrokerId, number> {
    const lost = new Map<BrokerId, number>();
    const heard: BrokerId[] = [];
    for (const { brokerId, lastHeardMs, streams } of this.#incarnations.values()) {
      if (streams.size > 0 && nowMs - lastHeardMs <= this.#overdueMs) heard.push(brokerId);
      else lost.set(brokerId, Math.max(lastHeardMs, lost.get(brokerId) ?? lastHeardMs));
    }
    for (const id of heard) lost.delete(id);
    return lost;
  }

  /** This process stalled. Brokers on equally busy machines get up to twice the time for a while. */
  stalled(lateMs: number, nowMs: number): void {
    if (2 * lateMs >= this.#extraMs(nowMs)) this.#stall = { atMs: nowMs, lateMs };
  }

  #extraMs(nowMs: number): number {
    const { atMs, lateMs } = this.#stall;
    return nowMs - atMs < SLOW.lastingMs ? Math.min(2 * lateMs, this.#sessionTimeoutMs) : 0;
  }

  /** `unheard` means that the incarnation has never sent a heartbeat. The caller times that out. */
  verdict(brokerId: BrokerId, incarnationId: IncarnationId, nowMs: number): Verdict {
    const incarnation = this.#incarnations.get(`${brokerId}/${incarnationId}`);
    if (incarnation === undefined) return "unheard";
    if (incarnation.streams.size === 0 && nowMs >= incarnation.reconnectByMs) return "broken";
    const silentMs = nowMs - incarnation.lastHeardMs - this.#extraMs(nowMs);
    return silentMs > this.#sessionTimeoutMs ? "silent" : "alive";
  }

  isHeardSince(brokerId: BrokerId, incarnationId: IncarnationId, sinceMs: number): boolean {
    const incarnation = this.#incarnations.get(`${brokerId}/${incarnationId}`);
    return incarnation !== undefined && incarnation.lastHeardMs >= sinceMs;
  }

  /** The shortest recent round trip that the incarnation has reported, or 0. */
  roundTripMs(brokerId: BrokerId, incarnationId: IncarnationId): number {
    return this.#incarnations.get(`${brokerId}/${incarnationId}`)?.roundTripMs ?? 0;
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
