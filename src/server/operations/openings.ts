/**
 * A request for a partition waits while this broker is opening it as the leader. A client can also learn
 * of that role before the broker does, so a broker whose metadata may be too old first catches up. After
 * the wait or its timeout, the request is served or refused as usual.
 */
import type { MetadataImage } from "../../core/metadata/image.ts";
import {
  type BrokerId,
  type LeaderEpoch,
  NONE,
  type PartitionIndex,
  type TopicId,
} from "../../core/model/ids.ts";
import type { Timers } from "../../ports/clock.ts";
import type { ReplicaHost } from "../replication/replica-host.ts";
import type { ReplicaManager } from "../replication/replica-manager.ts";
import type { MetadataBarrier } from "./metadata-barrier.ts";

export interface OpeningsOptions {
  readonly self: BrokerId;
  readonly image: () => MetadataImage;
  readonly replicas: Pick<ReplicaManager, "get">;
  readonly barrier: Pick<MetadataBarrier, "pass">;
}

/** The partition of a request. The topic's id counts if there is one, and otherwise its name. */
export interface Wanted {
  readonly topic?: string | undefined;
  readonly topicId?: TopicId | undefined;
  readonly partition: PartitionIndex;
  /** The leader epoch that the client knows, if it says. */
  readonly currentLeaderEpoch?: LeaderEpoch | undefined;
  /** A follower can serve the request too. */
  readonly anyReplica?: boolean | undefined;
}

/** The wait of a request that has no timeout. */
export const OPENING_WAIT_MS = 5_000;
/** The longest wait, whatever a request's timeout. */
export const OPENING_LONGEST_MS = 30_000;
/**
 * A fetch waits this long even with a shorter `maxWaitMs`, which only limits the wait for records. It
 * waits no longer if it has other partitions to read.
 */
const FETCH_WAIT_MS = 1_000;
/** Further requests do not wait. */
const WAITING_COUNT = 100_000;

export class Openings {
  readonly #timers: Timers;
  readonly #options: OpeningsOptions;
  /** The waiting requests that want the same, in order of arrival. */
  readonly #queues = new Map<string, Set<() => void>>();
  #waitingCount = 0;

  constructor(timers: Timers, options: OpeningsOptions) {
    this.#timers = timers;
    this.#options = options;
  }

  /** Whether a request would wait, or let waiting ones go first. */
  delays(wanted: Wanted): boolean {
    return this.#isPending(wanted) || (this.#queues.size > 0 && this.#queues.has(keyOf(wanted)));
  }

  /**
   * Calls `serve` after the wait, or in this turn if there is none. Requests that want the same find the
   * partition open in the order of their arrival. `serve` must not throw, but may reject.
   */
  run<Result>(
    wanted: Wanted,
    timeoutMs: number,
    serve: () => Result | Promise<Result>,
  ): Promise<Result> {
    if (timeoutMs > 0 && this.#waitingCount < WAITING_COUNT && this.#isPending(wanted))
      return new Promise((resolve) => this.#wait(wanted, timeoutMs, () => resolve(serve())));
    this.#releaseIfOpen(wanted);
    return Promise.resolve(serve());
  }

  /** The wait of a fetch, for all of its partitions. Undefined if there is none. */
  beforeFetch(
    all: readonly Wanted[],
    maxWaitMs: number,
    anyReplica = false,
  ): Promise<unknown> | undefined {
    const pending = all.filter((wanted) => this.#isPending(wanted, anyReplica));
    if (pending.length === 0) return undefined;
    const timeoutMs = Math.max(FETCH_WAIT_MS, pending.length < all.length ? 0 : maxWaitMs);
    return Promise.all(pending.map((wanted) => this.run(wanted, timeoutMs, () => undefined)));
  }

  #wait(wanted: Wanted, timeoutMs: number, proceed: () => void): void {
    const key = keyOf(wanted);
    const queue = this.#queues.get(key) ?? new Set();
    let host: ReplicaHost | undefined;
    const leave = (): void => {
      if (!queue.delete(leave)) return;
      if (queue.size === 0) this.#queues.delete(key);
      this.#waitingCount--;
      timer.cancel();
      host?.onOpened.delete(end);
      proceed();
    };
    const end = (): void => {
      this.#releaseIfOpen(wanted);
      leave();
    };
    const awaitHost = (): void => {
      if (!queue.has(leave)) return;
      host = this.#hostOf(wanted);
      if (host?.isOpening) host.onOpened.add(end);
      else end();
    };
    this.#queues.set(key, queue.add(leave));
    this.#waitingCount++;
    const timer = this.#timers.after(Math.min(timeoutMs, OPENING_LONGEST_MS), end);
    if (this.#hostOf(wanted)?.isOpening) awaitHost();
    else this.#options.barrier.pass().then(awaitHost, awaitHost);
  }

  #releaseIfOpen(wanted: Wanted): void {
    const queue = this.#queues.size === 0 ? undefined : this.#queues.get(keyOf(wanted));
    if (queue !== undefined && !this.#isPending(wanted)) for (const leave of queue) leave();
  }

  /** Whether this broker is opening the partition as its leader, or newer metadata could make it so. */
  #isPending(wanted: Wanted, anyReplica = wanted.anyReplica): boolean {
    const { image, replicas, self } = this.#options;
    const { currentLeaderEpoch = NONE, partition } = wanted;
    const topicId = this.#idOf(wanted);
    const state = image().topics.get(topicId)?.partitions[partition];
    if (state === undefined || currentLeaderEpoch > state.leaderEpoch) return true;
    const host = replicas.get(topicId, partition);
    if (state.leader === self) return host?.isOpening === true;
    // Only a replica can have been elected, and a client that knew of that would have a newer epoch.
    return host !== undefined && currentLeaderEpoch < 0 && !(anyReplica && host.follower);
  }

  #hostOf(wanted: Wanted): ReplicaHost | undefined {
    return this.#options.replicas.get(this.#idOf(wanted), wanted.partition);
  }

  #idOf({ topic = "", topicId }: Wanted): TopicId {
    return topicId ?? this.#options.image().topicIds.get(topic) ?? "";
  }
}

function keyOf({ anyReplica, currentLeaderEpoch, partition, topic, topicId }: Wanted): string {
  return `${topicId ?? topic}/${partition}/${currentLeaderEpoch}/${anyReplica}`;
}
