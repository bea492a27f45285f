/**
 * The feeds that have something to send to one follower. They take turns, but a coordinator's
 * partition goes first while the follower is in its ISR. On a slow link, each commit and lock would
 * otherwise wait for a frame of every busy partition.
 */
import type { BrokerId } from "../../core/model/ids.ts";
import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from "../../core/model/internal-topics.ts";
import type { PartitionFeed } from "./partition-feed.ts";

export class ReadyFeeds {
  readonly #followerId: () => BrokerId;
  readonly #urgent = new Set<PartitionFeed>();
  readonly #others = new Set<PartitionFeed>();

  constructor(followerId: () => BrokerId) {
    this.#followerId = followerId;
  }

  get size(): number {
    return this.#urgent.size + this.#others.size;
  }

  /** A feed that is already waiting keeps its place. */
  add(feed: PartitionFeed): void {
    if (this.#urgent.has(feed) || this.#others.has(feed)) return;
    const { isr, name } = feed.leader;
    const isState = name.topic === OFFSETS_TOPIC || name.topic === TRANSACTION_STATE_TOPIC;
    (isState && isr.includes(this.#followerId()) ? this.#urgent : this.#others).add(feed);
  }

  delete(feed: PartitionFeed): void {
    if (!this.#urgent.delete(feed)) this.#others.delete(feed);
  }

  /** Removes and returns the feed whose turn it is. */
  take(): PartitionFeed | undefined {
    const [feed] = this.#urgent.size > 0 ? this.#urgent : this.#others;
    if (feed !== undefined) this.delete(feed);
    return feed;
  }
}
