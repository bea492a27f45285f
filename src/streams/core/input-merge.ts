/** Merges a task's inputs by timestamp, so that results do not depend on which was fetched first. */
interface Queue<Item> {
  readonly topic: string;
  items: Item[];
  head: number;
}

export class InputMerge<Item extends { readonly timestamp: number }> {
  readonly #queues: readonly Queue<Item>[];
  readonly #hasUnfetched: (topic: string) => boolean;

  /** On a tie, the topic that comes first in `topics` wins. */
  constructor(topics: readonly string[], hasUnfetched: (topic: string) => boolean) {
    this.#queues = topics.map((topic) => ({ topic, items: [], head: 0 }));
    this.#hasUnfetched = hasUnfetched;
  }

  add(topic: string, items: readonly Item[]): void {
    const queue = this.#queue(topic);
    queue.items = queue.items.slice(queue.head).concat(items);
    queue.head = 0;
  }

  queued(topic: string): number {
    const { items, head } = this.#queue(topic);
    return items.length - head;
  }

  get isReady(): boolean {
    return this.#next() !== undefined;
  }

  get isCaughtUp(): boolean {
    return this.#queues.every(({ items, topic }) => !items.length && !this.#hasUnfetched(topic));
  }

  /** Takes records in order for as long as `admits` agrees. */
  take(admits: (item: Item) => boolean): Item[] {
    const taken: Item[] = [];
    for (let queue = this.#next(); queue !== undefined; queue = this.#next()) {
      const item = queue.items[queue.head]!;
      if (!admits(item)) break;
      taken.push(item);
      if (++queue.head < queue.items.length) continue;
      queue.items = [];
      queue.head = 0;
    }
    return taken;
  }

  /** Undefined while an empty input has unfetched records, which may be older (KIP-695). */
  #next(): Queue<Item> | undefined {
    let oldest: Queue<Item> | undefined;
    for (const queue of this.#queues) {
      const item = queue.items[queue.head];
      if (item === undefined) {
        if (this.#hasUnfetched(queue.topic)) return undefined;
      } else if (oldest === undefined || item.timestamp < oldest.items[oldest.head]!.timestamp) {
        oldest = queue;
      }
    }
    return oldest;
  }

  #queue(topic: string): Queue<Item> {
    return this.#queues.find((queue) => queue.topic === topic)!;
  }
}
