/** The consumer's state for one assigned partition. */
import type { OttlaError } from "../../../core/model/errors.ts";
import { type BrokerId, type LeaderEpoch, NONE, type Offset } from "../../../core/model/ids.ts";
import type { Outstanding } from "./outstanding.ts";
import { ReadReplica } from "./read-replica.ts";

/** Where to start reading: an offset, either end of the log, or the first record at or after a timestamp. */
export type StartOffset = "beginning" | "end" | number | { readonly timestampMs: number };

/** Converts a start position to the timestamp that ListOffsets takes. */
export function timestampOf(start: Exclude<StartOffset, number>): number {
  if (start === "beginning") return -2;
  if (start === "end") return -1;
  return start.timestampMs;
}

/** Names a partition in messages, and in maps that outlast its assignment. */
export function nameOf(of: { readonly topic: string; readonly partition: number }): string {
  return `${of.topic}-${of.partition}`;
}

/** The messages that a run with `orderBy: "key"` has read, from the oldest unfinished one on. */
export interface PendingWindow {
  readonly oldest:
    | {
        readonly offset: Offset;
        /** Leader epoch of the record before `offset`. */
        readonly epochBefore: LeaderEpoch;
        /** The key's bytes as a Latin-1 string. */
        readonly key: string | undefined;
        /** When the message was read. */
        readonly sinceMs: number;
      }
    | undefined;
  readonly size: number;
  /** No batch of the partition is read while this is true. */
  readonly isFull: boolean;
}

/** Spans the offsets that loops and handlers have finished by going on, without `acknowledge`. */
export interface Passed {
  /** The smallest offset that was delivered. A retry can hand on a message before `from`. */
  start: Offset;
  from: Offset;
  end: Offset;
  /** How far `commit()` has covered them. */
  requestedEnd: Offset;
}

/** The limit of a fetch that has none. */
export const UNLIMITED: number = Number.MAX_SAFE_INTEGER;

export class PartitionState {
  readonly topic: string;
  readonly partition: number;
  /** Incremented by each seek and pause. Batches fetched under an older version are stale. */
  version = 0;
  /** Incremented each time the partition gets a new start position. */
  seeks = 0;
  /**
   * Offset of the next record to deliver; undefined until `start` has been looked up. It stays set
   * during the lookup that follows OFFSET_OUT_OF_RANGE.
   */
  position: Offset | undefined;
  /** Offset of the next record to fetch. */
  fetchOffset: Offset = 0;
  /** Leader epoch of the record before `fetchOffset`; -1 if unknown. */
  fetchedEpoch: LeaderEpoch = NONE;
  start: StartOffset | undefined;
  /** Id of the in-flight offset lookup; 0 if there is none. */
  lookup = 0;
  lookedUpFrom: BrokerId = NONE;
  lookedUpMs = 0;
  paused = false;
  /** True from `pause` to `resume`. An error can pause the partition too. */
  isPauseRequested = false;
  /** The errors that have paused the partition, by offset, until a skip or `resume`. */
  readonly thrown = new Map<Offset, unknown>();
  /** The last failure of each message that is retried without a limit, by offset. */
  readonly retrying = new Map<Offset, { readonly attempts: number; readonly error: unknown }>();
  /** Set while the group assigns or revokes the partition. Nothing is fetched or delivered. */
  held = false;
  /** Set while a backoff keeps the partition from being read. Nothing is fetched. */
  stalled = false;
  /** Set while the partition has unfinished messages in a keyed run. A seek clears it. */
  window: PendingWindow | undefined;
  /** The messages that wait for `acknowledge`. The application's seek clears it. */
  outstanding: Outstanding | undefined;
  /** Shared with the partition's earlier assignments. A seek clears it. */
  passed: Passed | undefined;
  /** Set once the passed offsets have proved not to be processed. No commit goes beyond it. */
  takenBack: Offset | undefined;
  /** The smallest offset that was delivered. */
  deliveredFrom: Offset | undefined;
  /** How many messages and batches were delivered. */
  deliveriesCount = 0;
  /** Bytes of this partition's batches in the fetch buffer. */
  readyBytes = 0;
  /** Bytes that the active fetch has brought, and how many the broker may send for it in all. */
  receivedBytes = 0;
  limitBytes = UNLIMITED;
  /** Leader epoch of the last delivered record, or of the commit that reading started from. */
  consumedEpoch: LeaderEpoch = NONE;
  /** The furthest position that a truncation has taken back. Handlers may still hold the messages before it. */
  #truncated: { readonly position: Offset; readonly epoch: LeaderEpoch } | undefined;
  /** The group's last known committed offset. */
  committed: Offset | undefined;
  /** Id of the topic that the offsets refer to; "" if not known yet. */
  topicId = "";
  /** True while `topicId` comes from metadata only and no fetch has confirmed it. */
  isTopicGuessed = false;
  /** Id of the topic of the last delivered message; "" if there is none. The application's offsets refer to it. */
  deliveredTopicId = "";
  leader: BrokerId = NONE;
  leaderEpoch: LeaderEpoch = NONE;
  leaderSuspect = false;
  /** Handle of the active fetch; 0 if there is none. */
  handle = 0;
  fetchedFrom: BrokerId = NONE;
  readonly readReplica = new ReadReplica();
  failingSinceMs: number | undefined;
  lastError: OttlaError | undefined;
  retryAtMs = 0;
  /** A failed partition delivers nothing until the next seek. */
  failed = false;
  /** If it has failed because its log was truncated: the first offset that may have another record now. */
  divergedAt: Offset | undefined;
  /** -1 if not known yet. */
  highWatermark: Offset = -1;
  lastStableOffset: Offset = -1;
  logStartOffset: Offset = -1;

  constructor(topic: string, partition: number) {
    this.topic = topic;
    this.partition = partition;
  }

  /** Moves to a new start position. Anything but an offset needs a lookup first. */
  startAt(start: StartOffset): void {
    this.seeks++;
    this.#truncated = undefined;
    this.divergedAt = undefined;
    this.consumedEpoch = NONE;
    this.fetchedEpoch = NONE;
    if (typeof start === "number") {
      this.start = undefined;
      this.position = start;
      this.fetchOffset = start;
    } else {
      this.start = start;
      this.position = undefined;
    }
  }

  /** Goes back to where the log was truncated. */
  truncateTo(offset: Offset): void {
    const { consumedEpoch: epoch, position = offset } = this;
    const earlier = this.#truncated;
    this.startAt(offset);
    this.#truncated = earlier && earlier.position >= position ? earlier : { position, epoch };
  }

  /**
   * The epoch with which the next reader checks a committed offset. An offset that was used twice gets
   * the older one, so that the reader goes back. The epoch is unknown if the offset was never read.
   */
  epochOfCommit(offset: Offset): LeaderEpoch {
    if (this.#truncated && offset <= this.#truncated.position) return this.#truncated.epoch;
    return offset <= (this.position ?? -1) ? this.consumedEpoch : NONE;
  }

  /** Marks fetched batches and the pending lookup as stale, and moves the fetch offset back to the position. */
  invalidate(): void {
    this.version++;
    this.lookup = 0;
    if (this.position === undefined) return;
    this.fetchOffset = this.position;
    this.fetchedEpoch = this.consumedEpoch;
  }

  /** Ends the retry backoff after a successful response. */
  clearBackoff(): void {
    this.failingSinceMs = undefined;
    this.lastError = undefined;
    this.leaderSuspect = false;
  }
}
