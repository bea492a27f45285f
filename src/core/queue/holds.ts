/** Decides how much longer than usual a log keeps records, because a queue has not finished them. */
import type { Offset, TopicId, TopicPartition } from "../model/ids.ts";
import type { TopicStarts } from "./messages.ts";

/** The extra time for a part of a log that ends before `endOffset`. */
export type JobHold = (endOffset: Offset) => number;

export const NO_HOLD: JobHold = () => 0;

/** Until its coordinator has answered, a group may need any topic. That must not stop retention for good. */
export const UNANSWERED_MS = 600_000;

interface HoldingGroup {
  readonly holdMs: number;
  readonly sinceMs: number;
  /** Start offsets rise, so an old answer only keeps too much. */
  starts: ReadonlyMap<TopicId, TopicStarts["offsets"]> | undefined;
  /** It outlasts the delay that caused it by `holdMs`, because the due job has yet to run. */
  extra?: { readonly ms: number; readonly seenMs: number };
}

export class JobHolds {
  #groups = new Map<string, HoldingGroup>();

  get groupIds(): string[] {
    return [...this.#groups.keys()];
  }

  /** Takes the `share.retention.hold.ms` of each group that has one. */
  configure(holds: readonly (readonly [string, number])[], nowMs: number): void {
    const added = { sinceMs: nowMs, starts: undefined };
    this.#groups = new Map(
      holds.map(([id, holdMs]) => [id, { ...(this.#groups.get(id) ?? added), holdMs }]),
    );
  }

  answered(groupId: string, starts: readonly TopicStarts[], nowMs: number): void {
    const group = this.#groups.get(groupId);
    if (group === undefined) return;
    const { extra, holdMs } = group;
    const ms = starts[0]?.extraMs ?? 0;
    if (!extra || ms >= extra.ms || nowMs - extra.seenMs > holdMs)
      group.extra = { ms, seenMs: nowMs };
    group.starts = new Map(starts.map(({ offsets, topicId }) => [topicId, offsets]));
  }

  holdMs({ partition, topicId }: TopicPartition, endOffset: Offset, nowMs: number): number {
    let longestMs = 0;
    for (const { extra, holdMs, sinceMs, starts } of this.#groups.values()) {
      const offsets = starts?.get(topicId);
      const isNeeded =
        starts === undefined
          ? nowMs - sinceMs < UNANSWERED_MS
          : offsets !== undefined && (offsets[partition] ?? 0) < endOffset;
      if (isNeeded) longestMs = Math.max(longestMs, holdMs + (extra?.ms ?? Infinity));
    }
    return longestMs;
  }
}
