/** Tracks up to what time the copier knows every selected topic and partition of the source. */
import type { TopicId } from "../core/model/ids.ts";
import type { MirrorContext } from "./context.ts";
import { needsMirror, type Selection } from "./core/options.ts";
import type { TopicCopy } from "./core/topic-copy.ts";
import type { SourceTopic } from "./source/source.ts";

const CHECK_MS = 100;
/** The response lists every partition, so a large source is asked less often. */
const CHECK_PER_PARTITION_MS = 0.2;

export class KnownTopics {
  /** The source had no other partitions or leaders at this monotonic time. */
  completeAtMs = -Infinity;
  readonly #context: MirrorContext;
  readonly #selection: Selection;
  #partitionsCounts = new Map<TopicId, number>();
  #nextCheckMs = -Infinity;

  constructor(context: MirrorContext, selection: Selection) {
    this.#context = context;
    this.#selection = selection;
  }

  onSurveyed(topics: readonly SourceTopic[], startMs: number): void {
    this.#partitionsCounts = new Map(topics.map((one) => [one.topicId, one.partitions.length]));
    this.completeAtMs = Math.max(this.completeAtMs, startMs);
  }

  /** What waited for a topic that has failed over must keep waiting, unless the source answers again. */
  onDropped(caughtUpAtMs: number): void {
    this.completeAtMs = Math.min(this.completeAtMs, caughtUpAtMs);
  }

  /** Advances the time between surveys, if the source has nothing new. */
  async check(copies: readonly TopicCopy[]): Promise<void> {
    const { ports, source } = this.#context;
    const startMs = ports.clock.monotonicMs();
    if (startMs < this.#nextCheckMs) return;
    this.#nextCheckMs = Infinity;
    // The next survey reports a failure.
    const listed = await source
      .confirmBrokers()
      .then(() => source.describe())
      .catch(() => undefined);
    const listedCount = listed?.topics.reduce((sum, one) => sum + one.partitions.length, 0) ?? 0;
    this.#nextCheckMs = ports.clock.monotonicMs() + CHECK_MS + listedCount * CHECK_PER_PARTITION_MS;
    const isNew = ({ isInternal, name, partitions, topicId }: SourceTopic): boolean =>
      !isInternal &&
      needsMirror(this.#selection, { name, isInternal }) &&
      partitions.length > (this.#partitionsCounts.get(topicId) ?? 0);
    const copied = new Map(copies.map(({ partitions, sourceId }) => [sourceId, partitions]));
    const hasNewLeader = ({ partitions, topicId }: SourceTopic): boolean =>
      (copied.get(topicId) ?? []).some(
        ({ leaderEpoch, partition }) => leaderEpoch !== partitions[partition]?.leaderEpoch,
      );
    if (listed?.topics.every((topic) => !isNew(topic) && !hasNewLeader(topic)))
      this.completeAtMs = Math.max(this.completeAtMs, startMs);
  }
}
