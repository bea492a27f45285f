/**
 * How far the replicas of a compacted partition have cleaned their logs. Below its cleaned offset a
 * replica has no transactional batches, and no deleted keys, so it needs no markers or tombstones there. These go only below the
 * cleaned offsets of all replicas, in sync or not.
 */
import type { BrokerId, Offset } from "../model/ids.ts";

/**
 * A follower that has heard nothing for this long, and for `delete.retention.ms`, suspects that it was
 * moved off and back. Shorter pauses happen in a working fetch, so a removed replica counts this long.
 */
export const SHORTEST_ABSENCE_MS = 30_000;

export interface CleanedOffsets {
  /** 0 if the log was never cleaned. */
  readonly cleanedOffset: Offset;
  /**
   * An offset that all other replicas have cleaned up to. The replica's leader or follower role sets
   * it. It is not stored, so it is 0 until they have reported.
   */
  othersCleanedOffset: Offset;
  /** Called after a cleaning. The replica's role sets it, to tell the others without an append. */
  onCleaned?: (() => void) | undefined;
}

/** The leader's record of what its followers have reported in this leader epoch. */
export class FollowersCleaned {
  readonly #self: BrokerId;
  readonly #log: CleanedOffsets;
  #offsets = new Map<BrokerId, Offset>();

  constructor(self: BrokerId, replicas: readonly BrokerId[], log: CleanedOffsets) {
    this.#self = self;
    this.#log = log;
    this.onReplicas(replicas);
  }

  /** The minimum over all replicas, which the leader sends to its followers. */
  get allCleanedOffset(): Offset {
    return Math.min(this.#log.cleanedOffset, this.#log.othersCleanedOffset);
  }

  onReplicas(replicas: readonly BrokerId[]): void {
    const followers = replicas.filter((id) => id !== this.#self);
    this.#offsets = new Map(followers.map((id) => [id, this.#offsets.get(id) ?? 0]));
    this.#publish();
  }

  /** Counts these replicas too. */
  add(replicas: readonly BrokerId[]): void {
    this.onReplicas([...this.#offsets.keys(), ...replicas]);
  }

  /** True if the follower's offset has changed. */
  onReport(id: BrokerId, cleanedOffset: Offset): boolean {
    if ((this.#offsets.get(id) ?? cleanedOffset) === cleanedOffset) return false;
    this.#offsets.set(id, cleanedOffset);
    this.#publish();
    return true;
  }

  /** The next leader may have other followers. */
  close(): void {
    this.#log.othersCleanedOffset = 0;
  }

  #publish(): void {
    this.#log.othersCleanedOffset = Math.min(...this.#offsets.values());
  }
}
