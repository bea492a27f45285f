/**
 * Decides how much longer than usual a log keeps records, because a queue has not finished them.
 *
 * A queue holds its unfinished jobs, and its dead letters until they are sent back. Under a retention
 * that nobody set, the hold has no end. Otherwise jobs get a bounded extra time, and letters none.
 */
import { compareText } from "../base/text.ts";
import type { TopicImage } from "../metadata/image.ts";
import type { MirrorMark } from "../metadata/mirrors.ts";
import type { Offset, PartitionIndex, TopicId } from "../model/ids.ts";
import type { RetentionHold } from "../model/retention-hold.ts";
import type { TopicStarts } from "./messages.ts";

/** The extra time for a part of a log that ends before `endOffset`. By default, it is against retention. */
export type JobHold = (endOffset: Offset, against?: HoldMoment["against"]) => number;

export interface HoldMoment {
  readonly against: "compaction" | "tombstone-expiry" | undefined;
  readonly isDiskFull: boolean;
}

export const NO_HOLD: JobHold = () => 0;

/** The hold on the tombstones below `endOffset`, as plain data that a worker thread can take. */
export function heldTombstones(
  hold: JobHold,
  endOffset: Offset,
): { fromOffset: Offset; holdMs: number } {
  let [fromOffset, held] = [0, endOffset];
  while (fromOffset < held) {
    const middle = Math.floor((fromOffset + held) / 2);
    if (hold(middle + 1, "tombstone-expiry") > 0) held = middle;
    else fromOffset = middle + 1;
  }
  return { fromOffset, holdMs: hold(endOffset, "tombstone-expiry") };
}

/** Until its coordinator has answered, a queue may need any topic. A retention that was set waits this long. */
export const UNANSWERED_MS = 600_000;

/** A copier brings the queues' positions and settings at most this long after it begins a topic. */
const QUEUES_COPIED_MS = 120_000;

/** A new mirror may have jobs that the source holds past retention, for a queue that is not copied yet. */
export function awaitsQueues(mark: MirrorMark | undefined): boolean {
  if (mark?.state !== "mirroring") return false;
  return mark.caughtUpMs === null || mark.caughtUpMs - mark.sinceMs < QUEUES_COPIED_MS;
}

/** What one queue needs of one topic. */
export interface Hold {
  /** The extra time against compaction, and against a retention that was set. */
  readonly holdMs: number;
  /** False once the topic is known to have a retention that was set. */
  readonly isUnlimited: boolean;
  /** "" stands for queues that are not known by name. */
  readonly groupId: string;
  /** Undefined until the coordinator has answered. */
  readonly offsets: TopicStarts["offsets"] | undefined;
}

export interface LetterHold {
  readonly groupId: string;
  readonly topicId: TopicId;
  /** The letters below these offsets were sent back or discarded. */
  readonly offsets: TopicStarts["offsets"];
}

interface HoldingQueue {
  readonly holdMs: number;
  readonly sinceMs: number;
  /** Start offsets rise, so an old answer only keeps too much. */
  starts: readonly TopicStarts[] | undefined;
}

interface Index {
  readonly byTopic: ReadonlyMap<TopicId, readonly Hold[]>;
  readonly unanswered: readonly (readonly [string, HoldingQueue])[];
}

export class JobHolds {
  #queues = new Map<string, HoldingQueue>();
  #letters: readonly LetterHold[] = [];
  #index: Index | undefined;

  get unansweredIds(): string[] {
    return this.#indexed().unanswered.map(([groupId]) => groupId);
  }

  /** Takes every queue. A queue keeps its last answer. */
  configure(queues: readonly (readonly [groupId: string, holdMs: number])[], nowMs: number): void {
    const added = { sinceMs: nowMs, starts: undefined };
    this.#queues = new Map(
      queues.map(([id, holdMs]) => [id, { ...(this.#queues.get(id) ?? added), holdMs }]),
    );
    this.#index = undefined;
  }

  answered(groupId: string, starts: readonly TopicStarts[]): void {
    const queue = this.#queues.get(groupId);
    if (queue !== undefined) queue.starts = starts;
    this.#index = undefined;
  }

  holdLetters(letters: readonly LetterHold[]): void {
    this.#letters = letters;
    this.#index = undefined;
  }

  on(topicId: TopicId, nowMs: number): readonly Hold[] {
    const { byTopic, unanswered } = this.#indexed();
    const unknown = unanswered.map(([groupId, { sinceMs }]): Hold => {
      const holdMs = nowMs - sinceMs < UNANSWERED_MS ? Infinity : 0;
      return { groupId, holdMs, isUnlimited: true, offsets: undefined };
    });
    return [...(byTopic.get(topicId) ?? []), ...unknown];
  }

  #indexed(): Index {
    if (this.#index !== undefined) return this.#index;
    const byTopic = new Map<TopicId, Hold[]>();
    const add = (topicId: TopicId, hold: Hold): void => {
      if (byTopic.get(topicId)?.push(hold) === undefined) byTopic.set(topicId, [hold]);
    };
    for (const [groupId, { holdMs, starts = [] }] of this.#queues) {
      for (const { extraMs = 0, offsets, topicId } of starts)
        add(topicId, { groupId, offsets, holdMs: holdMs + extraMs, isUnlimited: true });
    }
    for (const { groupId, offsets, topicId } of this.#letters)
      add(topicId, { groupId, offsets, holdMs: 0, isUnlimited: true });
    const unanswered = [...this.#queues].filter(([, { starts }]) => starts === undefined);
    this.#index = { byTopic, unanswered };
    return this.#index;
  }
}

/** Whether the queue may need a record of the partition below `endOffset`. */
export function needs({ offsets }: Hold, partition: PartitionIndex, endOffset: Offset): boolean {
  return (offsets?.[partition] ?? 0) < endOffset;
}

/** Queues without an answer may have nothing to do with the topic, so they share one entry without a name. */
export function describeHolds(
  { name, partitions }: TopicImage,
  holds: readonly Hold[],
): RetentionHold[] {
  const described = new Map<string | null, RetentionHold>();
  for (const { groupId: own, holdMs, isUnlimited, offsets } of holds) {
    if (holdMs === 0 && !isUnlimited) continue;
    const groupId = offsets === undefined || own === "" ? null : own;
    described.set(groupId, {
      topic: name,
      groupId,
      holdMs: holdMs === Infinity ? UNANSWERED_MS : holdMs,
      isUnlimited: isUnlimited || described.get(groupId)?.isUnlimited === true,
      startOffsets: partitions.map((_, at) => Math.max(0, offsets?.[at] ?? 0)),
    });
  }
  return [...described.values()].sort((a, b) => compareText(a.groupId ?? "", b.groupId ?? ""));
}
