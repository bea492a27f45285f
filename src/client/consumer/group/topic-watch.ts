/**
 * Watches the ids and partition counts of topics, and the topics that match a pattern. It refreshes them on
 * request and after `maxAgeMs`.
 */

import { isDefaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { type OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { OFFSETS_TOPIC } from "../../../core/model/internal-topics.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { Timer } from "../../../ports/clock.ts";
import { type ClusterClient, RETRY_LIMITS } from "../../cluster/cluster-client.ts";
import { retryDelayMs } from "../../cluster/core/retry-delay.ts";
import { UnknownTopics } from "../../cluster/core/unknown-topics.ts";
import { errorFrom, isDenied } from "../../errors.ts";

export interface TopicWatchOptions {
  readonly maxAgeMs: number;
  readonly signal: AbortSignal;
  /**
   * `names` are the topics that match the pattern; undefined without one. `request` is as in
   * `watch`.
   */
  readonly onTopics: (
    names: readonly string[] | undefined,
    counts: ReadonlyMap<string, number>,
    request: number | undefined,
  ) => void;
  /** No broker has ever answered, or the login or a subscribed topic was refused. */
  readonly onUnreachable: (error: OttlaError) => void;
}

/** A pattern never matches internal topics (Kafka's exclude.internal.topics). */
const INTERNAL_TOPICS: ReadonlySet<string> = new Set([
  OFFSETS_TOPIC,
  "__transaction_state",
  "__scheduled",
]);
/** Retry interval for a subscribed topic that does not exist. */
const MISSING_RETRY_MS = 1_000;

export class TopicWatch {
  readonly #cluster: ClusterClient;
  readonly #options: TopicWatchOptions;
  readonly #unknownTopics = new UnknownTopics();
  #pattern: RegExp | undefined;
  /** Any topic may match a pattern, also one that only the broker evaluates. */
  #listsAll = false;
  #names: readonly string[] = [];
  #request: number | undefined;
  /** The last request that was answered. */
  #answered: number | undefined;
  #refreshing = false;
  #wanted = false;
  #timer: Timer | undefined;

  constructor(cluster: ClusterClient, options: TopicWatchOptions) {
    this.#cluster = cluster;
    this.#options = options;
    options.signal.addEventListener("abort", () => this.#timer?.cancel(), { once: true });
    cluster.keepTopics(this.#watches);
  }

  readonly #watches = (topic: string): boolean => this.#names.includes(topic);

  get pattern(): RegExp | undefined {
    return this.#pattern;
  }

  /** A string is a pattern for the broker. */
  follow(what: readonly string[] | RegExp | string): void {
    // The `g` and `y` flags would make `test` stateful.
    this.#pattern =
      what instanceof RegExp ? new RegExp(what.source, what.flags.replace(/[gy]/g, "")) : undefined;
    this.#listsAll = !Array.isArray(what);
    if (this.#listsAll) this.refreshNow();
  }

  /** Stops refreshing until the next `follow` or `watch`. */
  stop(): void {
    this.follow([]);
    this.#names = [];
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Sets the watched topics. A new topic or an unanswered request triggers a refresh at once. */
  watch(names: readonly string[], request: number | undefined): void {
    // This runs on every drain, so skip the comparison if the array is the same.
    const known = names === this.#names ? undefined : new Set(this.#names);
    const isNew = known !== undefined && names.some((name) => !known.has(name));
    this.#names = names;
    if (request !== undefined && request !== this.#answered) {
      if (request === this.#request) return;
      this.#request = request;
      this.refreshNow();
    } else if (isNew) this.refreshNow();
  }

  refreshNow(): void {
    this.#wanted = true;
    if (this.#refreshing || this.#options.signal.aborted) return;
    this.#refreshing = true;
    this.#refreshWhileWanted().catch(() => undefined);
  }

  async #refreshWhileWanted(): Promise<void> {
    const { signal } = this.#options;
    const sinceMs = this.#cluster.nowMs();
    while (this.#wanted && !signal.aborted) {
      this.#wanted = false;
      try {
        await this.#refresh();
      } catch (thrown) {
        this.#wanted = true;
        const error = toOttlaError(thrown);
        if (isDenied(error) || !this.#cluster.wasReached) {
          this.#options.onUnreachable(error);
        }
        const waitMs = retryDelayMs(this.#cluster.nowMs() - sinceMs, RETRY_LIMITS);
        await this.#cluster.environment.timers.sleep(waitMs, signal);
      }
    }
    // Cleared in the same tick as the loop's check, or a request in between would be lost.
    this.#refreshing = false;
  }

  async #refresh(): Promise<void> {
    const { onTopics, signal } = this.#options;
    const pattern = this.#pattern;
    const names = this.#names;
    const request = this.#request;
    const counts = new Map<string, number>();
    const refusals = new Map<string, OttlaError>();
    const ask = async (topics: readonly string[], all: boolean): Promise<void> => {
      const response = await this.#cluster.find(
        "Metadata",
        { topics, noTopics: !all && topics.length === 0, allowAutoTopicCreation: false },
        { timeoutMs: this.#cluster.options.requestTimeoutMs, signal, hedge: true },
      );
      this.#cluster.remember(response);
      for (const { error, name } of response.topics) {
        if (error === null) this.#see(name, counts);
        else refusals.set(name, errorFrom(error));
      }
    };
    if (this.#listsAll) await ask([], true);
    // Ask for unlisted topics by name, because a broker that is starting may return an incomplete
    // list.
    const others = names.filter((name) => !counts.has(name));
    const most = LIMITS.topicsPerRequestCount;
    for (let at = 0; at < others.length; at += most) await ask(others.slice(at, at + most), false);
    const nowMs = this.#cluster.nowMs();
    this.#unknownTopics.retain(this.#watches);
    let missing = false;
    for (const name of names) {
      if (counts.has(name)) continue;
      missing = true;
      const refusal = refusals.get(name);
      // A pattern matches only the topics that the client may see.
      if (refusal !== undefined && isDenied(refusal) && pattern === undefined) {
        this.#options.onUnreachable(refusal);
      }
      if (refusal === undefined || !this.#unknownTopics.isFinal(name, refusal, nowMs)) {
        this.#keep(name, counts);
      }
    }
    if (request !== undefined) this.#answered = request;
    if (signal.aborted) return;
    this.#again(
      missing ? Math.min(MISSING_RETRY_MS, this.#options.maxAgeMs) : this.#options.maxAgeMs,
    );
    const meant =
      pattern === undefined || this.#pattern !== pattern
        ? undefined
        : [...counts.keys()].filter(
            (name) =>
              !INTERNAL_TOPICS.has(name) && !isDefaultLetterTopic(name) && pattern.test(name),
          );
    onTopics(meant, counts, request);
  }

  #see(name: string, counts: Map<string, number>): void {
    this.#unknownTopics.forget(name);
    this.#keep(name, counts);
  }

  #keep(name: string, counts: Map<string, number>): void {
    const topic = this.#cluster.cache.topic(name);
    if (topic !== undefined) counts.set(name, topic.partitions.length);
  }

  #again(delayMs: number): void {
    this.#timer?.cancel();
    if (!this.#listsAll && this.#names.length === 0) return;
    this.#timer = this.#cluster.environment.timers.after(delayMs, () => this.refreshNow());
  }
}
