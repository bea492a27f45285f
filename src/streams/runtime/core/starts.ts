/**
 * Where a task starts in an input that has no offset. It commits that start, so that brokers hold the
 * unread records and a later owner notices expired ones. A start says nothing about processed records,
 * because a mirror may have it and lack the commits after it. All checks of state take it for no offset.
 */
import { type LeaderEpoch, NONE } from "../../../core/model/ids.ts";
import { hasNotes, isStart, startNote } from "../../../core/model/streams-marks.ts";
import type { Committed } from "./continuity.ts";
import type { Input } from "./ledger-entries.ts";

export interface TimedCommit extends Committed {
  readonly commitTimestampMs: number;
  readonly leaderEpoch: LeaderEpoch;
}

export { isStart, startNote };

export function withoutStarts(offsets: readonly Committed[]): Committed[] {
  return offsets.filter((each) => !isStart(each));
}

/** The partitions that the application has known since it began to read their topics. */
export class KnownPartitions {
  readonly #counts: ReadonlyMap<string, number>;
  readonly #oldestCommitMs = new Map<string, number>();
  /** 0.6.0 committed neither starts nor epochs. It left a partition without an offset only at offset 0. */
  readonly #readWithoutStarts: ReadonlySet<string>;

  /** Both arguments are as of the instance's start, because its own commits are later than any added partition. */
  constructor(counts: ReadonlyMap<string, number>, offsets: readonly TimedCommit[]) {
    this.#counts = counts;
    const hasStarts = offsets.some((each) => isStart(each) || each.leaderEpoch !== NONE);
    const noted = hasStarts ? [] : offsets.filter(({ metadata }) => hasNotes(metadata));
    this.#readWithoutStarts = new Set(noted.map(({ topic }) => topic));
    for (const { commitTimestampMs: atMs, topic } of offsets)
      this.#oldestCommitMs.set(topic, Math.min(atMs, this.#oldestCommitMs.get(topic) ?? atMs));
  }

  /** Every record of an added partition is meant for the application. `createdMs` is 0 if unknown. */
  isAdded({ partition, topic }: Input, createdMs: number): boolean {
    return (
      this.#readWithoutStarts.has(topic) ||
      partition >= (this.#counts.get(topic) ?? Infinity) ||
      createdMs > (this.#oldestCommitMs.get(topic) ?? Infinity)
    );
  }
}

export interface FetchedCommit extends Committed {
  /** With it, the input's leader tells whether it still has the records before the offset. */
  readonly leaderEpoch: LeaderEpoch;
}

/** After an unclean election, the records from `divergedAt` on are new, although their offsets were read. */
export function afterTruncation(
  commit: FetchedCommit,
  divergedAt: number | undefined,
): FetchedCommit {
  if (divergedAt === undefined) return commit;
  const moved = divergedAt < commit.offset && { offset: divergedAt, isMovedBack: true };
  return { ...commit, ...moved, leaderEpoch: NONE };
}

export interface TaskInput extends FetchedCommit {
  /** Where the task reads from. Undefined for the oldest record. */
  readonly from: number | undefined;
  /** Whether the group has neither an offset nor a start. */
  readonly isNew: boolean;
}

export function taskInput(fetched: FetchedCommit, isAdded: boolean): TaskInput {
  const isNew = fetched.offset < 0;
  const from = isNew ? (isAdded ? 0 : undefined) : fetched.offset;
  return { ...fetched, ...(isStart(fetched) && { offset: NONE, metadata: "" }), from, isNew };
}
