/**
 * Times how long each replica of a partition takes to make the leader's appends durable. All store
 * the same bytes, so the comparison is fair under any load.
 */
import type { BrokerId, Offset } from "../model/ids.ts";
import { usualWaitMs, type Wait } from "../model/set-aside.ts";
import type { PartitionLeader } from "./partition-leader.ts";

/** One append at a time is timed. -1 stands for none in both `endOffset` and `longestMs`. */
interface Timing {
  endOffset: Offset;
  sinceMs: number;
  isCommitted: boolean;
  longestMs: number;
}

export class WriteWaits {
  readonly #leader: BrokerId;
  readonly #timings = new Map<BrokerId, Timing>();
  #isIdle = true;

  constructor(leader: BrokerId) {
    this.#leader = leader;
    this.start(leader);
  }

  start(id: BrokerId): void {
    this.#timings.set(id, { endOffset: -1, sinceMs: 0, isCommitted: false, longestMs: -1 });
  }

  stop(id: BrokerId): void {
    this.#timings.delete(id);
  }

  onAppend(endOffset: Offset, nowMs: number): void {
    this.#isIdle = false;
    for (const timing of this.#timings.values()) {
      if (timing.endOffset >= 0) continue;
      timing.endOffset = endOffset;
      timing.sinceMs = nowMs;
      timing.isCommitted = false;
    }
  }

  /** A follower that gets only committed records is timed from the commit, or it would seem slower. */
  onCommitted(
    leader: Pick<PartitionLeader, "highWatermark" | "getsOnlyCommitted">,
    nowMs: number,
  ): void {
    for (const [id, timing] of this.#timings) {
      if (timing.isCommitted || timing.endOffset > leader.highWatermark) continue;
      timing.isCommitted = true;
      if (leader.getsOnlyCommitted(id)) timing.sinceMs = nowMs;
    }
  }

  onDurable(id: BrokerId, durableEnd: Offset, nowMs: number): void {
    const timing = this.#timings.get(id);
    if (timing === undefined || timing.endOffset < 0 || durableEnd < timing.endOffset) return;
    timing.endOffset = -1;
    timing.longestMs = Math.max(timing.longestMs, nowMs - timing.sinceMs);
  }

  /** The longest wait since the last call, finished or not, for each replica that `counts`. */
  take(nowMs: number, counts: (id: BrokerId) => boolean): readonly Wait[] {
    if (this.#isIdle) return [];
    this.#isIdle = true;
    const longest: [BrokerId, number][] = [];
    for (const [id, timing] of this.#timings) {
      const pendingMs = timing.endOffset < 0 ? -1 : nowMs - timing.sinceMs;
      if (pendingMs >= 0) this.#isIdle = false;
      if (counts(id)) longest.push([id, Math.max(timing.longestMs, pendingMs)]);
      timing.longestMs = -1;
    }
    return longest.flatMap(([brokerId, waitMs]): Wait | [] => {
      const usualMs = usualWaitMs(longest, brokerId);
      if (waitMs < 0 || usualMs === undefined) return [];
      const cause = brokerId === this.#leader ? "disk" : "replication";
      // Only a second follower shows that the delay does not come from the leader's own network.
      if (cause === "replication" && longest.length < 3) return [];
      return { brokerId, cause, waitMs, usualMs: Math.max(0, usualMs) };
    });
  }
}
