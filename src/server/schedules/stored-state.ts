/** What the leader of a partition of `__scheduled` has stored, for admitting a client's batch. */
import type { MetadataImage } from "../../core/metadata/image.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Offset } from "../../core/model/ids.ts";
import { boundTopic } from "../../core/schedule/binding.ts";
import { RecentHolders } from "../../core/schedule/recent-holders.ts";
import { type Binding, bindingKey, laneTarget, type Timing } from "../../core/schedule/records.ts";
import type { Holder } from "../../core/schedule/reservations.ts";
import type { TimeBounds } from "../../core/schedule/steady-clock.ts";
import type { Ports } from "../../ports/ports.ts";
import type { LeaderReplica } from "../replication/leader-replica.ts";
import type { ScheduleIndex } from "./schedule-index.ts";

export interface StoredStateOptions {
  readonly leader: LeaderReplica;
  /** Undefined while it is closed. */
  readonly index: () => ScheduleIndex | undefined;
  readonly image: () => MetadataImage;
  readonly now: () => TimeBounds;
}

/** The keys to look up, each with the lane of the client's record. */
export type Wanted = ReadonlyMap<string, string>;

/** Producers slow down while the index is further behind, because deliveries wait for it. */
const LAG_COUNT = 20_000;
const LAG_WAIT_MS = 1_000;
const LOOK_MS = 20;
const CLAIM_WAIT_MS = 1_000;
/** A lane that did not claim in time may be stuck, so batches do not wait for any during this time. */
const NO_CLAIM_WAIT_MS = 5_000;

/** One batch uses it at a time. Lookups reject with a retriable error at their deadline. */
export class StoredState {
  readonly #ports: Ports;
  readonly #options: StoredStateOptions;
  readonly #recent: RecentHolders;
  #waitsForClaimsFromMs = 0;

  constructor(ports: Ports, options: StoredStateOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#recent = new RecentHolders(options.leader.log.logEndOffset);
  }

  /** Applies backpressure to a batch that arrived at `arrivedMs`. */
  async waitForIndex(arrivedMs: number): Promise<void> {
    const { index, leader } = this.#options;
    const leftMs = arrivedMs + LAG_WAIT_MS - this.#ports.clock.monotonicMs();
    if (leftMs > 0) await index()?.reach(leader.highWatermark - LAG_COUNT, leftMs);
  }

  /**
   * Lets the lanes claim the due runs of these ids. A lane skips an id while a client writes it, so
   * overlapping writes could otherwise hold a run back until it merges with the next.
   */
  async waitForClaims(keys: readonly string[], deadlineMs: number): Promise<void> {
    const { clock, timers } = this.#ports;
    const startedMs = clock.monotonicMs();
    if (keys.length === 0 || startedMs < this.#waitsForClaimsFromMs) return;
    const nowMs = this.#options.now().earliestMs;
    while (clock.monotonicMs() < startedMs + CLAIM_WAIT_MS) {
      const entries = await this.#read(0, deadlineMs, (index) => index.entries(keys));
      if (
        ![...entries.values()].some(
          ({ pending }) => pending !== undefined && pending.dueMs <= nowMs,
        )
      )
        return;
      await timers.sleep(LOOK_MS);
    }
    this.#waitsForClaimsFromMs = clock.monotonicMs() + NO_CLAIM_WAIT_MS;
  }

  /** The pending records of ids that the caller has already hidden from the lanes. */
  async timings(wanted: Wanted, deadlineMs: number): Promise<Map<string, Timing>> {
    const timings = new Map<string, Timing>();
    if (wanted.size === 0) return timings;
    const { logEndOffset } = this.#options.leader.log;
    return await this.#read(logEndOffset, deadlineMs, async (index) => {
      // Most receipts do not exist, and one read finds that out for all.
      for (const key of (await index.entries([...wanted.keys()])).keys()) {
        const timing = await index.timing(key);
        if (timing !== undefined) timings.set(key, timing);
      }
      return await this.#ofSameTopics(index, timings, wanted);
    });
  }

  /** The holders of deduplication ids, including those that are not committed yet. */
  async holders(wanted: Wanted, deadlineMs: number): Promise<Map<string, Holder>> {
    if (wanted.size === 0) return new Map();
    const recent = this.#recent;
    // The second bound limits the memory of the recent holders.
    const offset = Math.max(recent.floor, this.#options.leader.log.logEndOffset - LAG_COUNT);
    return await this.#read(offset, deadlineMs, async (index) => {
      recent.forget(index.offset);
      const keys = [...wanted.keys()];
      const holders = await index.holders(keys.filter((key) => !recent.get(key)));
      for (const key of keys) {
        const holder = recent.get(key);
        if (holder !== undefined) holders.set(key, holder);
      }
      return await this.#ofSameTopics(index, holders, wanted);
    });
  }

  onAppended(holders: ReadonlyMap<string, Holder>): void {
    this.#recent.add(holders, this.#options.leader.log.logEndOffset);
  }

  /** Removes what belongs to a deleted topic of the same name. */
  async #ofSameTopics<Found extends { readonly lane: string }>(
    index: ScheduleIndex,
    found: Map<string, Found>,
    wanted: Wanted,
  ): Promise<Map<string, Found>> {
    if (found.size === 0) return found;
    const home = this.#options.leader.name.topicId;
    const lanes = new Set([...found.values()].map(({ lane }) => lane));
    const image = this.#options.image();
    const moved = [...lanes].filter(
      (lane) => !image.topics.has(laneTarget(lane).topicId) || laneTarget(lane).home !== home,
    );
    const bindings = await index.heads<Binding>(moved.map(bindingKey));
    const topicIdOf = memoized((lane) => laneTarget(lane).topicId);
    const boundIdOf = memoized(
      (lane) => boundTopic(image, home, lane, bindings.get(bindingKey(lane))).topicId,
    );
    for (const [key, { lane }] of found) {
      if (boundIdOf(lane) !== topicIdOf(wanted.get(key) as string)) found.delete(key);
    }
    return found;
  }

  /** Calls `read` once the index has reached `offset`. */
  async #read<Result>(
    offset: Offset,
    deadlineMs: number,
    read: (index: ScheduleIndex) => Promise<Result>,
  ): Promise<Result> {
    const { clock, timers } = this.#ports;
    const { leader } = this.#options;
    const name = `${leader.name.topic}-${leader.name.partition}`;
    for (;;) {
      const index = this.#options.index();
      if (index !== undefined && (await index.reach(offset, 10 * LOOK_MS))) {
        return await read(index).catch((thrown: unknown) => {
          const { message } = toOttlaError(thrown);
          throw new OttlaError("LEADER_NOT_AVAILABLE", `the index of ${name} failed: ${message}`);
        });
      }
      if (leader.underMinIsr) {
        throw new OttlaError("NOT_ENOUGH_REPLICAS", `${name} has too few in-sync replicas`);
      }
      if (leader.closed || clock.monotonicMs() >= deadlineMs) {
        throw new OttlaError("LEADER_NOT_AVAILABLE", `${name} is loading its index`);
      }
      await timers.sleep(LOOK_MS);
    }
  }
}

/** A batch has many records and few lanes. */
function memoized<Result>(ofLane: (lane: string) => Result): (lane: string) => Result {
  const results = new Map<string, Result>();
  return (lane) => {
    if (!results.has(lane)) results.set(lane, ofLane(lane));
    return results.get(lane) as Result;
  };
}
