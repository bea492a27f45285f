/** How long brokers that restarted after an outage stay fenced while other replicas are missing. */
import type { Awaited } from "../../core/metadata/log-ends.ts";
import type { BrokerId, IncarnationId } from "../../core/model/ids.ts";

/** The wait for the next broker, counted from the last one that became ready. */
const NEXT_BROKER_MS = 3_000;
/** The longest wait, for a broker that is running but still recovers its logs. */
const LONGEST_MS = 10_000;

export interface Peers {
  isStarting(id: BrokerId): boolean;
  isHeardSince(id: BrokerId, sinceMs: number): boolean;
}

export class ElectionWait {
  #readySinceMs = new Map<IncarnationId, number>();

  /** `ready` are the incarnations that have reported their log ends. */
  isOver(ready: readonly IncarnationId[], awaited: Awaited, peers: Peers, nowMs: number): boolean {
    this.#readySinceMs = new Map(ready.map((id) => [id, this.#readySinceMs.get(id) ?? nowMs]));
    const firstMs = Math.min(...this.#readySinceMs.values());
    const lastMs = Math.max(...this.#readySinceMs.values());
    if (nowMs - firstMs >= LONGEST_MS) return true;
    if ([...awaited.needed].some((id) => peers.isStarting(id))) return false;
    if ([...awaited.leaders].some((id) => !peers.isHeardSince(id, lastMs))) return false;
    return awaited.unreported.size === 0 || nowMs - lastMs >= NEXT_BROKER_MS;
  }
}
