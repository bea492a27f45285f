/** The copy of one partition: what to fetch, what to append, and when the source no longer fits. */
import { assert } from "../../core/base/assert.ts";
import { concatBytes } from "../../core/base/bytes.ts";
import type { MirrorStop, MirrorStopCause } from "../../core/metadata/mirrors.ts";
import {
  type BrokerId,
  type LeaderEpoch,
  NONE,
  type Offset,
  type PartitionIndex,
  type TopicId,
} from "../../core/model/ids.ts";
import { markDeletedGap } from "../../core/replica/mirror-gaps.ts";
import type { Checksum } from "../../core/tier/document.ts";
import type { FetchedRecords, FetchPosition } from "../source/source.ts";
import type { MirrorAppend, MirrorLog } from "../target.ts";
import {
  type Converted,
  convertBatches,
  filler,
  type LogEnd,
  unsupportedBatch,
} from "./batches.ts";
import { REPARTITION_TOPICS } from "./options.ts";

const RETRY_MS = 200;
/** A stop is final, so the copier first asks both clusters again. */
const CONFIRM_MS = 1_000;
/** Shorter failures are leader changes. */
const PROBLEM_MS = 5_000;
const EMPTY_FETCHES_COUNT = 3;

/** What a partition needs of its topic. */
export interface CopyRules {
  readonly name: string;
  readonly sourceId: TopicId;
  readonly topicId: TopicId;
  readonly skipsDeleted: boolean;
  /** False during the first copy, which begins wherever the source starts. */
  readonly wasCaughtUp: boolean;
  readonly followsStart: boolean;
  readonly positionsAtMs: () => number;
  /** How long the source keeps tombstones and markers. Infinity without compaction. */
  readonly deleteRetentionMs: number;
  /** The mirror has every tombstone and marker that it needs from before this time. */
  readonly safeSinceMs: number;
  /** Kafka's cleaner can remove the last batches of a log. */
  readonly mayEndInGap: boolean;
}

/** Its memory is in use while any of its pieces waits. */
export interface FetchResponse {
  readonly sentMs: number;
  readonly receivedMs: number;
  readonly bytesCount: number;
  readonly isThrottled: boolean;
  piecesCount: number;
}

interface Piece {
  readonly bytes: Uint8Array;
  readonly endOffset: Offset;
  readonly response: FetchResponse;
}

export type Side = "source" | "target";

export class PartitionCopy {
  readonly rules: CopyRules;
  readonly partition: PartitionIndex;
  leader: BrokerId = NONE;
  leaderEpoch: LeaderEpoch = NONE;
  /** The mirror's committed end. */
  endOffset: Offset = NONE;
  caughtUpAtMs = -Infinity;
  /** A broker fills a response in the order of the request, so the longest wait goes first. */
  servedAtMs = 0;
  stop: MirrorStop | undefined;
  /** Offsets that the source deleted before they were copied. */
  skippedCount = 0;
  /** See `CopiedTopic`. */
  purgedAtMs = -Infinity;
  /** The source is being asked for its log start. */
  isLocating = false;
  /** An end that the leader of this epoch has listed. Infinity while it is being asked. */
  listedEnd: { readonly leaderEpoch: LeaderEpoch; readonly offset: Offset } | undefined = {
    leaderEpoch: 0,
    offset: 0,
  };

  readonly #crc32c: Checksum;
  readonly #pieces: Piece[] = [];
  /** The end of the last piece. Undefined while the target must be asked for its end. */
  #fetched: LogEnd | undefined;
  /** As of `endOffset`. */
  #mayHaveOpenTransaction = false;
  #isAppending = false;
  #isClosed = false;
  /** Nothing below it is fetched. */
  #floor: Offset = 0;
  /** A streams application's copied position may be below the floor, so the start waits for the next one. */
  #keepsStart = false;
  readonly #startAt: Offset;
  /** A log that ends at this offset ends in a filler, whose epoch the source need not have. */
  #uncheckedAt: Offset = NONE;
  #startOffset: Offset = 0;
  #sourceStart: Offset = 0;
  /** A later start of the source, which waits for the groups' positions of that time. */
  #nextStart: { readonly offset: Offset; readonly atMs: number } | undefined;
  /** The oldest and the newest end of the source that the mirror has not reached. */
  #goals: { readonly offset: Offset; readonly atMs: number }[] = [];
  #firstFetchMs = -Infinity;
  #emptyFetches = { highWatermark: NONE as Offset, count: 0 };
  #suspicion: string | undefined;
  readonly #retryAtMs: Record<Side, number> = { source: -Infinity, target: -Infinity };
  readonly #failures: { [Key in Side]?: { message: string; sinceMs: number } | undefined } = {};

  constructor(rules: CopyRules, partition: PartitionIndex, startAt: Offset, crc32c: Checksum) {
    this.rules = rules;
    this.partition = partition;
    this.#startAt = startAt;
    this.#crc32c = crc32c;
  }

  get lag(): number {
    const from = Math.max(this.endOffset, this.#floor);
    return Math.max(0, (this.#goals.at(-1)?.offset ?? 0) - from);
  }

  /** Whether the source has records that were not fetched yet. */
  get hasBacklog(): boolean {
    return (this.#goals.at(-1)?.offset ?? 0) > (this.#fetched?.offset ?? Infinity);
  }

  /** When the oldest piece that waits was fetched. */
  get waitingSinceMs(): number | undefined {
    return this.#pieces[0]?.response.receivedMs;
  }

  get nextBytes(): number {
    return this.#pieces[0]?.bytes.length ?? 0;
  }

  problem(nowMs: number): string | undefined {
    const lasting = Object.values(this.#failures).find(
      (failure) => failure !== undefined && nowMs - failure.sinceMs >= PROBLEM_MS,
    );
    return lasting && `partition ${this.partition}: ${lasting.message}`;
  }

  /** The earlier leader may have been deposed at any time since `confirmedAtMs`, without knowing it. */
  setLeader(leader: BrokerId, leaderEpoch: LeaderEpoch, confirmedAtMs: number): void {
    if (leaderEpoch !== this.leaderEpoch) {
      this.caughtUpAtMs = Math.min(this.caughtUpAtMs, confirmedAtMs);
      this.#goals = this.#goals.map(({ atMs, offset }) => ({
        offset,
        atMs: Math.min(atMs, confirmedAtMs),
      }));
    }
    this.leader = leader;
    this.leaderEpoch = leaderEpoch;
  }

  canFetch(nowMs: number): boolean {
    return !this.isLocating && this.#fetched !== undefined && nowMs >= this.#retryAtMs.source;
  }

  position(maxBytes: number): FetchPosition {
    const { offset, epoch } = this.#fetched!;
    const isChecked = offset > this.#floor && offset !== this.#uncheckedAt;
    return {
      topic: this.rules.name,
      topicId: this.rules.sourceId,
      partition: this.partition,
      leaderEpoch: this.leaderEpoch,
      offset: Math.max(offset, this.#floor),
      lastFetchedEpoch: isChecked ? epoch : NONE,
      maxBytes,
    };
  }

  onFetched(asked: FetchPosition, fetched: FetchedRecords, response: FetchResponse): void {
    const from = this.#continuedBy(asked);
    if (from === undefined) return;
    const converted =
      this.#gapAtEnd(asked, fetched, response) ??
      convertBatches(fetched.records, from, this.#crc32c);
    // Without earlier records, no missed tombstone or marker can matter.
    const isFirst = from.offset <= this.#floor;
    if (isFirst) this.#firstFetchMs = response.sentMs;
    const { receivedMs } = response;
    const unsupported = unsupportedBatch(fetched.records, asked);
    if (unsupported !== undefined) this.#suspect("unsupported-batch", unsupported, receivedMs);
    else if (converted.isMisaligned) this.#suspectTruncation(undefined, receivedMs);
    else if (converted.removedAt !== undefined && !isFirst && this.#isTooLate(receivedMs)) {
      const reason = `the source compacted partition ${this.partition} at offset ${converted.removedAt} while the mirror was more than delete.retention.ms (${this.rules.deleteRetentionMs}) behind, so tombstones or transaction markers may be gone`;
      this.#suspect("compacted", reason, receivedMs);
    } else this.#accept(converted, fetched, response);
  }

  /** The source called the position out of range, or said that its log differs from `divergesAt` on. */
  onMisplaced(
    asked: FetchPosition,
    { sourceStart, divergesAt }: { sourceStart: Offset; divergesAt: Offset | undefined },
    nowMs: number,
  ): void {
    const from = this.#continuedBy(asked);
    if (from === undefined) return;
    if (sourceStart > asked.offset) {
      const isLoss = from.offset > 0 || this.rules.wasCaughtUp;
      if (isLoss && !this.rules.skipsDeleted) {
        const reason = `the source deleted offsets ${from.offset} to ${sourceStart - 1} of partition ${this.partition} before they were copied`;
        this.#suspect("records-deleted", reason, nowMs);
        return;
      }
      if (isLoss) this.skippedCount += sourceStart - asked.offset;
      this.#floor = sourceStart;
      const isPurge = REPARTITION_TOPICS.test(this.rules.name);
      if (isPurge) this.purgedAtMs = nowMs;
      this.#keepsStart = isLoss && isPurge;
    } else if (
      asked.lastFetchedEpoch !== NONE &&
      [sourceStart, this.#startAt].includes(from.offset)
    ) {
      this.#uncheckedAt = from.offset;
    } else if (asked.leaderEpoch < asked.lastFetchedEpoch) {
      const message = `the source's leader has epoch ${asked.leaderEpoch}, but the mirror has records of epoch ${from.epoch}`;
      this.onFailed("source", message, nowMs);
    } else this.#suspectTruncation(divergesAt, nowMs);
  }

  canAppend(nowMs: number): boolean {
    if (this.#isAppending || nowMs < this.#retryAtMs.target) return false;
    const start = this.#wantedStart;
    const raisesStart = start > this.#startOffset && start <= this.endOffset;
    return this.#pieces.length > 0 || this.#fetched === undefined || raisesStart;
  }

  /** Takes at least one piece, if any waits. */
  startAppend(maxBytes: number): MirrorAppend {
    this.#isAppending = true;
    const parts: Uint8Array[] = [];
    let leftBytes = maxBytes;
    for (const { bytes } of this.#pieces) {
      leftBytes -= bytes.length;
      if (parts.length > 0 && leftBytes < 0) break;
      parts.push(bytes);
    }
    const isQuestion = parts.length === 0 && this.#fetched === undefined;
    return {
      topic: this.rules.name,
      topicId: this.rules.topicId,
      partition: this.partition,
      baseOffset: isQuestion ? NONE : this.endOffset,
      batches: parts.length === 1 ? parts[0]! : concatBytes(parts),
      startOffset: isQuestion ? 0 : this.#wantedStart,
    };
  }

  onAppended(log: MirrorLog): void {
    assert(this.#isAppending, "an answer follows an append");
    this.#isAppending = false;
    const isIdle = this.lag === 0 && this.#floor <= log.endOffset;
    // A leader that refuses every batch still answers questions.
    if (log.isAppended || log.endOffset > this.endOffset || isIdle)
      this.#failures.target = undefined;
    // An unclean election in the target lost records.
    if (log.endOffset < this.endOffset) this.caughtUpAtMs = -Infinity;
    const isExpected = log.isAppended && log.endOffset === this.endOffset;
    this.endOffset = log.endOffset;
    this.#startOffset = log.startOffset;
    // The stable offset is never below the start, so an emptied log hides its open transactions.
    const isEmptied = log.startOffset > 0 && log.startOffset === log.endOffset;
    this.#mayHaveOpenTransaction = log.lastStableOffset < log.endOffset || isEmptied;
    const doneCount = this.#pieces.findIndex(({ endOffset }) => endOffset === log.endOffset) + 1;
    if (isExpected || (log.isAppended && doneCount > 0)) this.#release(doneCount);
    else {
      this.#discard();
      this.#fetched = { offset: log.endOffset, epoch: log.lastEpoch };
      if (log.endOffset === 0) this.#floor = Math.max(this.#floor, this.#startAt);
    }
    this.#reachGoals();
  }

  /** After a failed append the pieces are fetched again, so one bad partition holds no memory. */
  onFailed(side: Side, message: string, nowMs: number): void {
    const sinceMs = this.#failures[side]?.sinceMs ?? nowMs;
    this.#failures[side] = { message, sinceMs };
    this.#retryAtMs[side] = nowMs + (nowMs - sinceMs < PROBLEM_MS ? RETRY_MS : CONFIRM_MS);
    if (side === "source") return;
    this.#isAppending = false;
    this.#discard();
  }

  close(): void {
    this.#isClosed = true;
    this.#discard();
  }

  #discard(): void {
    this.#release(this.#pieces.length);
    this.#fetched = undefined;
  }

  get #wantedStart(): Offset {
    if (this.#keepsStart) return this.#sourceStart;
    return Math.max(this.#floor, this.rules.followsStart ? this.#sourceStart : 0);
  }

  /** Undefined if the mirror's end or the source's leader has changed since the fetch was sent. */
  #continuedBy(asked: FetchPosition): LogEnd | undefined {
    if (this.#fetched === undefined || this.#isClosed) return undefined;
    const { offset, lastFetchedEpoch } = this.position(0);
    const isSame = offset === asked.offset && lastFetchedEpoch === asked.lastFetchedEpoch;
    return isSame && asked.leaderEpoch === this.leaderEpoch ? this.#fetched : undefined;
  }

  #accept({ bytes, end }: Converted, fetched: FetchedRecords, response: FetchResponse): void {
    this.#failures.source = undefined;
    if (fetched.logStartOffset > this.#sourceStart)
      this.#nextStart ??= { offset: fetched.logStartOffset, atMs: response.receivedMs };
    if (this.#nextStart !== undefined && this.#nextStart.atMs <= this.rules.positionsAtMs()) {
      this.#sourceStart = this.#nextStart.offset;
      this.#nextStart = undefined;
    }
    if (bytes.length > 0) {
      const mayBeInTransaction = this.#mayHaveOpenTransaction || this.#pieces.length > 0;
      if (mayBeInTransaction && this.#fetched!.offset < this.#floor)
        markDeletedGap(bytes, this.#crc32c);
      this.#pieces.push({ bytes, endOffset: end.offset, response });
      response.piecesCount++;
      this.#fetched = end;
      this.servedAtMs = response.receivedMs;
    }
    if (bytes.length > 0 || end.offset >= fetched.highWatermark) this.#suspicion = undefined;
    const { highWatermark: offset } = fetched;
    const isCurrent =
      this.listedEnd?.leaderEpoch === this.leaderEpoch && offset >= this.listedEnd.offset;
    const goal = { offset, atMs: isCurrent ? response.sentMs : -Infinity };
    this.#goals = [this.#goals[0] ?? goal, goal];
    this.#reachGoals();
  }

  /** A filler for offsets that no batch follows. */
  #gapAtEnd(
    asked: FetchPosition,
    { highWatermark, records }: FetchedRecords,
    { bytesCount, isThrottled }: FetchResponse,
  ): Converted | undefined {
    const { offset, epoch: lastEpoch } = this.#fetched!;
    if (records.length > 0) this.#emptyFetches.count = 0;
    if (records.length > 0 || highWatermark <= offset || highWatermark < asked.offset)
      return undefined;
    let epoch = Math.max(lastEpoch, 0);
    if (highWatermark > asked.offset) {
      // Kafka sends at least one batch if any partition of the request has one.
      if (!this.rules.mayEndInGap || bytesCount > 0 || isThrottled) return undefined;
      if (this.#emptyFetches.highWatermark !== highWatermark)
        this.#emptyFetches = { highWatermark, count: 0 };
      if (++this.#emptyFetches.count < EMPTY_FETCHES_COUNT) return undefined;
      epoch = Math.max(epoch, asked.leaderEpoch);
    }
    const bytes = filler(offset, highWatermark, epoch, this.#crc32c);
    return { bytes, end: { offset: highWatermark, epoch }, removedAt: offset };
  }

  #isTooLate(nowMs: number): boolean {
    const safeSinceMs = Math.max(this.rules.safeSinceMs, this.#firstFetchMs, this.caughtUpAtMs);
    return nowMs - safeSinceMs > this.rules.deleteRetentionMs;
  }

  #suspectTruncation(divergesAt: Offset | undefined, nowMs: number): void {
    const where = divergesAt === undefined ? "" : ` at offset ${divergesAt}`;
    const reason = `the source truncated partition ${this.partition}${where}, and lacks records that the mirror has below offset ${this.#fetched!.offset}`;
    this.#suspect("truncated", reason, nowMs);
  }

  /** Another copier may have moved the mirror on, so the same fault must appear twice at its end. */
  #suspect(cause: MirrorStopCause, reason: string, nowMs: number): void {
    const suspicion = `${cause} ${this.#fetched!.offset}`;
    if (this.#suspicion === suspicion) this.stop = { cause, reason };
    this.#suspicion = suspicion;
    this.#fetched = undefined;
    this.#retryAtMs.source = nowMs + CONFIRM_MS;
  }

  #reachGoals(): void {
    while (this.#goals[0] !== undefined && this.#goals[0].offset <= this.endOffset)
      this.caughtUpAtMs = Math.max(this.caughtUpAtMs, this.#goals.shift()!.atMs);
  }

  #release(piecesCount: number): void {
    for (const { response } of this.#pieces.splice(0, piecesCount)) response.piecesCount--;
  }
}
