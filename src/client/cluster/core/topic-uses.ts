/** Decides when a client forgets a topic: once none of its parts has used the topic for a while. */

/** Lets a call finish with the metadata that it asked for. */
const UNUSED_TOPIC_MS = 10_000;

export class TopicUses {
  readonly #users: ((topic: string) => boolean)[] = [];
  /** When each topic was last seen or found in use. Oldest first. */
  readonly #seenMs = new Map<string, number>();

  addUser(uses: (topic: string) => boolean): void {
    this.#users.push(uses);
  }

  see(topic: string, nowMs: number): void {
    this.#seenMs.delete(topic);
    this.#seenMs.set(topic, nowMs);
  }

  /** Returns each unused topic once. */
  takeUnused(nowMs: number): string[] {
    const unused: string[] = [];
    for (const [topic, seenMs] of this.#seenMs) {
      if (nowMs - seenMs < UNUSED_TOPIC_MS) break;
      this.#seenMs.delete(topic);
      if (this.#users.some((uses) => uses(topic))) this.#seenMs.set(topic, nowMs);
      else unused.push(topic);
    }
    return unused;
  }
}
