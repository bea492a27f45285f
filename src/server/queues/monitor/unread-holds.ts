/** Learns from the coordinators which records consumer groups have not read: see `unreadStarts`. */
import type { UnreadStarts } from "../../../core/group/offsets/unread.ts";
import type { BrokerId, Offset, PartitionIndex } from "../../../core/model/ids.ts";
import type { Clock } from "../../../ports/clock.ts";
import type { ReplicaName } from "../../storage/log-api.ts";
import type { QueueLinks } from "./queue-links.ts";

/** An answer lacks the groups that began after it, so it counts only this long after the next was due. */
const OVERDUE_MS = 60_000;

export class UnreadHolds {
  readonly #clock: Clock;
  readonly #links: QueueLinks;
  readonly #intervalMs: number;
  /** By partition of `__consumer_offsets`. */
  readonly #answers = new Map<PartitionIndex, { starts: UnreadStarts; atMs: number }>();
  /** When retention first asked about each replica, and about any new one. */
  readonly #askedMs = new WeakMap<ReplicaName, number>();
  #lastAskedMs = Number.NEGATIVE_INFINITY;

  /** An answer costs a scan of all groups, so each coordinator is asked only once in `intervalMs`. */
  constructor(clock: Clock, links: QueueLinks, intervalMs: number) {
    this.#clock = clock;
    this.#links = links;
    this.#intervalMs = intervalMs;
  }

  /**
   * Whether a group may need a record below `endOffset`. It may, unless every coordinator has denied it
   * since retention first asked. Restores and mirrors bring old records together with their groups.
   */
  needs(replica: ReplicaName, endOffset: Offset, coordinatorsCount: number): boolean {
    const { partition, topicId } = replica;
    const nowMs = this.#clock.monotonicMs();
    if (!this.#askedMs.has(replica)) {
      this.#askedMs.set(replica, nowMs);
      this.#lastAskedMs = nowMs;
    }
    const askedMs = this.#askedMs.get(replica) ?? nowMs;
    const oldestMs = Math.max(askedMs, nowMs - this.#intervalMs - OVERDUE_MS);
    for (let at = 0; at < coordinatorsCount; at++) {
      const answer = this.#answers.get(at);
      if (answer === undefined || answer.atMs < oldestMs) return true;
      const offsets = answer.starts[topicId];
      if (offsets !== undefined && (offsets[partition] ?? 0) < endOffset) return true;
    }
    return false;
  }

  /** One partition at a time, which keeps the answers small. A broker that fails is left out of the round. */
  async ask(coordinators: readonly BrokerId[]): Promise<void> {
    const failed = new Set<BrokerId>();
    for (const [partition, brokerId] of coordinators.entries()) {
      const atMs = this.#clock.monotonicMs();
      const answeredMs = this.#answers.get(partition)?.atMs ?? -Infinity;
      const isFresh = answeredMs >= this.#lastAskedMs && atMs - answeredMs < this.#intervalMs;
      if (isFresh || failed.has(brokerId)) continue;
      const starts = (await this.#links.ask("unread", [partition], () => brokerId)).get(partition);
      if (starts) this.#answers.set(partition, { starts, atMs });
      else failed.add(brokerId);
    }
  }
}
