/** Decides when to believe that a topic does not exist. */
import type { OttlaError } from "../../../core/model/errors.ts";

/** A topic does not exist once brokers have reported it as unknown for this long. */
export const UNKNOWN_TOPIC_MS = 3_000;

export class UnknownTopics {
  readonly #sinceMs = new Map<string, number>();

  /**
   * Records a topic's metadata error, and returns true if retrying will not help. A new topic may
   * not have reached the broker that answered. LEADER_NOT_AVAILABLE, as from a broker that is
   * starting, does not count as unknown.
   */
  isFinal(topic: string, refusal: OttlaError, nowMs: number): boolean {
    if (!refusal.retriable) return true;
    if (refusal.code === "LEADER_NOT_AVAILABLE") {
      this.#sinceMs.delete(topic);
      return false;
    }
    const sinceMs = this.#sinceMs.get(topic) ?? nowMs;
    this.#sinceMs.set(topic, sinceMs);
    return nowMs - sinceMs >= UNKNOWN_TOPIC_MS;
  }

  /** Forgets the topics that the client no longer asks for. */
  retain(isWanted: (topic: string) => boolean): void {
    for (const topic of this.#sinceMs.keys()) if (!isWanted(topic)) this.#sinceMs.delete(topic);
  }

  /** Resets the timer, because the topic exists or may have been created since. */
  forget(topic: string): void {
    this.#sinceMs.delete(topic);
  }
}
