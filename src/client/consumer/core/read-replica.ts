/** Follower fetching (KIP-392): chooses the replica that one partition is fetched from. */
import { type BrokerId, NONE } from "../../../core/model/ids.ts";

/**
 * How long the consumer fetches from a follower before it asks the leader again, and how long it
 * stays with the leader after a follower has failed. The choice expires because a follower that is
 * cut off from its leader returns no new records and no error.
 */
const LEASE_MS = 30_000;

export class ReadReplica {
  #preferred: BrokerId = NONE;
  #expiresAtMs = 0;

  /** The follower that the leader named; -1 when fetching from the leader. */
  get preferred(): BrokerId {
    return this.#preferred;
  }

  /** When to ask the leader for a preferred replica again. */
  get expiresAtMs(): number {
    return this.#expiresAtMs;
  }

  prefer(follower: BrokerId, nowMs: number): void {
    this.#preferred = follower;
    this.#expiresAtMs = nowMs + LEASE_MS;
  }

  /** Returns to the leader and does not ask it for a while, because it would name the same follower. */
  fallBack(nowMs: number): void {
    this.#preferred = NONE;
    this.#expiresAtMs = nowMs + LEASE_MS;
  }

  /** Returns to the leader and asks it with the next fetch. */
  reset(nowMs: number): void {
    this.#preferred = NONE;
    this.#expiresAtMs = nowMs;
  }

  /** Decides where a new fetch goes and which rack it names. A leader names no follower without a rack. */
  beginFetch(
    leader: BrokerId,
    rack: string | undefined,
    nowMs: number,
  ): { readonly source: BrokerId; readonly clientRack: string | undefined } {
    const source = this.#preferred === NONE ? leader : this.#preferred;
    if (source !== leader) return { source, clientRack: rack };
    if (rack === undefined || this.#expiresAtMs > nowMs) return { source, clientRack: undefined };
    this.#expiresAtMs = Number.POSITIVE_INFINITY;
    return { source, clientRack: rack };
  }
}
