/** Decides how much longer than usual a log keeps records, because a queue has not finished them. */
import type { MirrorMark } from "../metadata/mirrors.ts";
import type { Offset, TopicId, TopicPartition } from "../model/ids.ts";
import type { TopicStarts } from "./messages.ts";

/** The extra time for a part of a log that ends before `endOffset`. */
export type JobHold = (endOffset: Offset) => number;

export const NO_HOLD: JobHold = () => 0;

/** Until its coordinator has answered, a group may need any topic. That must not stop retention for good. */
export const UNANSWERED_MS = 600_000;

/** A copier brings the queues' positions and settings at most this long after it begins a topic. */
const QUEUES_COPIED_MS = 120_000;

/** A new mirror may have jobs that the source holds past retention, for a queue that is not copied yet. */
export function awaitsQueues(mark: MirrorMark | undefined): boolean {
  if (mark?.state !== "mirroring") return false;
  return mark.caughtUpMs === null || mark.caughtUpMs - mark.sinceMs < QUEUES_COPIED_MS;
}

interface HoldingGroup {
  readonly holdMs: number;
  readonly sinceMs: number;
  /** Start offsets rise, so an old answer only keeps too much. */
  starts: ReadonlyMap<TopicId, TopicStarts["offsets"]> | undefined;
  /** What delayed jobs add. Unknown until the first answer. */
  extraMs?: number;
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

  answered(groupId: string, starts: readonly TopicStarts[]): void {
    const group = this.#groups.get(groupId);
    if (group === undefined) return;
    group.extraMs = starts[0]?.extraMs ?? 0;
    group.starts = new Map(starts.map(({ offsets, topicId }) => [topicId, offsets]));
  }

  holdMs({ partition, topicId }: TopicPartition, endOffset: Offset, nowMs: number): number {
    let longestMs = 0;
    for (const { extraMs = Infinity, holdMs, sinceMs, starts } of this.#groups.values()) {
      const offsets = starts?.get(topicId);
      const isNeeded =
        starts === undefined
          ? nowMs - sinceMs < UNANSWERED_MS
          : offsets !== undefined && (offsets[partition] ?? 0) < endOffset;
      if (isNeeded) longestMs = Math.max(longestMs, holdMs + extraMs);
    }
    return longestMs;
  }
}
