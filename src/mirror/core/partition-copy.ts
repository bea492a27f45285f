/** The copy of one partition: what to fetch, what to append, and when the source no longer fits. */

import { assert } from "../../core/base/assert.ts";
import type { MirrorStop, MirrorStopCause } from "../../core/metadata/mirrors.ts";
import {
  type BrokerId,
  type LeaderEpoch,
  NONE,
  type Offset,
  type PartitionIndex,
} from "../../core/model/ids.ts";
import { NO_APPEND_TIMES } from "../../core/replica/append-times.ts";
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
import { CatchUp } from "./partition/catch-up.ts";
import { LogStart } from "./partition/log-start.ts";
import { type FetchResponse, Pieces } from "./partition/pieces.ts";
import { Retries } from "./partition/retries.ts";
import type { CopyRules } from "./partition/rules.ts";
import { SourceGaps } from "./partition/source-gaps.ts";

/**
 * - `probing`: the target must be asked for its end, once the waiting pieces are appended.
 * - `copying`: the source is fetched from `fetched`, while the pieces below that are appended.
 * - `locating`: the source has refused that position, and is being asked for its log start.
 * - `stopped`: the source does not continue this log.
 * - `closed`: the topic is no longer copied.
 */
type State =
  | { readonly name: "probing" | "closed" }
  | { readonly name: "copying" | "locating"; readonly fetched: LogEnd }
  | { readonly name: "stopped"; readonly stop: MirrorStop };

const NEXT_STATES: Readonly<Record<State["name"], readonly State["name"][]>> = {
  probing: ["probing", "copying", "closed"],
  copying: ["probing", "copying", "locating", "stopped", "closed"],
  locating: ["probing", "copying", "closed"],
  stopped: [],
  closed: [],
};

export type Side = "source" | "target";

export class PartitionCopy {
  readonly rules: CopyRules;
  readonly partition: PartitionIndex;
  readonly start: LogStart;
  readonly catchUp = new CatchUp();
  leader: BrokerId = NONE;
  leaderEpoch: LeaderEpoch = NONE;

  readonly #crc32c: Checksum;
  readonly #gaps: SourceGaps;
  readonly #pieces = new Pieces();
  readonly #retries = { source: new Retries(), target: new Retries() };
  #state: State = { name: "probing" };
  /** The target's last answer. */
  #log: Pick<MirrorLog, "startOffset" | "lastStableOffset" | "endOffset"> = {
    startOffset: 0,
    lastStableOffset: NONE,
    endOffset: NONE,
  };
  /** Those of the last fetch, which cover the earlier ones. */
  #appendTimes = NO_APPEND_TIMES;
  #isAppending = false;
  /** A log that ends at this offset ends in a filler, whose epoch the source need not have. */
  #uncheckedAt: Offset = NONE;
  /** A fault that was seen once, and its offset. */
  #suspicion: string | undefined;

  constructor(rules: CopyRules, partition: PartitionIndex, startAt: Offset, crc32c: Checksum) {
    this.rules = rules;
    this.partition = partition;
    this.start = new LogStart(rules, startAt);
    this.#gaps = new SourceGaps(rules);
    this.#crc32c = crc32c;
  }

  get state(): State["name"] {
    return this.#state.name;
  }

  get stop(): MirrorStop | undefined {
    return this.#state.name === "stopped" ? this.#state.stop : undefined;
  }

  /** The mirror's committed end. */
  get endOffset(): Offset {
    return this.#log.endOffset;
  }

  get caughtUpAtMs(): number {
    return this.catchUp.atMs;
  }

  get lag(): number {
    return this.catchUp.lagOf(Math.max(this.endOffset, this.start.floor));
  }

  /** Whether the source has records that were not fetched yet. */
  get hasBacklog(): boolean {
    return "fetched" in this.#state && this.catchUp.lagOf(this.#fetched.offset) > 0;
  }

  /** A broker fills a response in the order of the request, so the longest wait goes first. */
  get servedAtMs(): number {
    return this.#pieces.servedAtMs;
  }

  /** When the oldest piece that waits was fetched. */
  get waitingSinceMs(): number | undefined {
    return this.#pieces.first?.response.receivedMs;
  }

  get nextBytes(): number {
    return this.#pieces.first?.bytes.length ?? 0;
  }

  problem(nowMs: number): string | undefined {
    const message = this.#retries.target.problem(nowMs) ?? this.#retries.source.problem(nowMs);
    return message && `partition ${this.partition}: ${message}`;
  }

  setLeader(leader: BrokerId, leaderEpoch: LeaderEpoch, confirmedAtMs: number): void {
    if (leaderEpoch !== this.leaderEpoch) this.catchUp.onLeaderChanged(confirmedAtMs);
    this.leader = leader;
    this.leaderEpoch = leaderEpoch;
  }

  canFetch(nowMs: number): boolean {
    return this.state === "copying" && this.#retries.source.isDue(nowMs);
  }

  position(maxBytes: number): FetchPosition {
    const { offset, epoch } = this.#fetched;
    const isChecked = offset > this.start.floor && offset !== this.#uncheckedAt;
    return {
      topic: this.rules.name,
      topicId: this.rules.sourceId,
      partition: this.partition,
      leaderEpoch: this.leaderEpoch,
      offset: Math.max(offset, this.start.floor),
      lastFetchedEpoch: isChecked ? epoch : NONE,
      maxBytes,
    };
  }

  onFetched(asked: FetchPosition, fetched: FetchedRecords, response: FetchResponse): void {
    if (!this.#isCurrent(asked)) return;
    const converted = this.#convert(asked, fetched, response);
    const { receivedMs, sentMs } = response;
    // Without earlier records, no missed tombstone or marker can matter.
    const isFirst = this.#fetched.offset <= this.start.floor;
    if (isFirst) this.#gaps.onFirstFetch(sentMs);
    const hasGap = converted.removedAt !== undefined && !isFirst;
    const unsupported = unsupportedBatch(fetched.records, asked);
    if (unsupported !== undefined) this.#suspect("unsupported-batch", unsupported, receivedMs);
    else if (converted.isMisaligned) this.#suspectTruncation(undefined, receivedMs);
    else if (hasGap && this.#gaps.isTooLate(this.caughtUpAtMs, receivedMs)) {
      const reason = `the source compacted partition ${this.partition} at offset ${converted.removedAt} while the mirror was more than delete.retention.ms (${this.rules.deleteRetentionMs}) behind, so tombstones or transaction markers may be gone`;
      this.#suspect("compacted", reason, receivedMs);
    } else this.#accept(converted, fetched, response);
  }

  startLocating(): void {
    if (this.state === "copying") this.#become({ name: "locating", fetched: this.#fetched });
  }

  endLocating(): void {
    if (this.state === "locating") this.#become({ name: "copying", fetched: this.#fetched });
  }

  /** The source called the position out of range, or said that its log differs from `divergesAt` on. */
  onMisplaced(
    asked: FetchPosition,
    { sourceStart, divergesAt }: { sourceStart: Offset; divergesAt: Offset | undefined },
    nowMs: number,
  ): void {
    if (!this.#isCurrent(asked)) return;
    const { epoch, offset } = this.#fetched;
    if (sourceStart > asked.offset) {
      if (this.start.skip(offset, sourceStart, nowMs)) return;
      const reason = `the source deleted offsets ${offset} to ${sourceStart - 1} of partition ${this.partition} before they were copied`;
      this.#suspect("records-deleted", reason, nowMs);
    } else if (
      asked.lastFetchedEpoch !== NONE &&
      [sourceStart, this.start.requested].includes(offset)
    ) {
      this.#uncheckedAt = offset;
    } else if (asked.leaderEpoch < asked.lastFetchedEpoch) {
      const message = `the source's leader has epoch ${asked.leaderEpoch}, but the mirror has records of epoch ${epoch}`;
      this.onFailed("source", message, nowMs);
    } else this.#suspectTruncation(divergesAt, nowMs);
  }

  canAppend(nowMs: number): boolean {
    if (this.#hasEnded || this.#isAppending || !this.#retries.target.isDue(nowMs)) return false;
    const { wanted } = this.start;
    const raisesStart = wanted > this.#log.startOffset && wanted <= this.endOffset;
    return this.nextBytes > 0 || this.state === "probing" || raisesStart;
  }

  /** Takes at least one piece, if any waits. */
  startAppend(maxBytes: number): MirrorAppend {
    assert(!this.#isAppending, "one append is in flight at a time");
    assert(!this.#hasEnded, "a copy that has ended appends nothing");
    this.#isAppending = true;
    const batches = this.#pieces.peek(maxBytes);
    const isProbe = batches.length === 0 && this.state === "probing";
    return {
      topic: this.rules.name,
      topicId: this.rules.topicId,
      partition: this.partition,
      baseOffset: isProbe ? NONE : this.endOffset,
      batches,
      appendTimes: batches.length > 0 ? this.#appendTimes : NO_APPEND_TIMES,
      startOffset: isProbe ? 0 : this.start.wanted,
    };
  }

  onAppended(log: MirrorLog): void {
    assert(this.#isAppending, "an answer follows an append");
    this.#isAppending = false;
    const { endOffset, isAppended, lastEpoch } = log;
    const earlierEnd = this.endOffset;
    const isIdle = this.lag === 0 && this.start.floor <= endOffset;
    // A leader that refuses every batch still answers probes.
    if (isAppended || endOffset > earlierEnd || isIdle) this.#retries.target.onSucceeded();
    // An unclean election in the target lost records.
    if (endOffset < earlierEnd) this.catchUp.onRecordsLost();
    this.#log = log;
    this.catchUp.onMirrorEnd(endOffset);
    if (isAppended && (endOffset === earlierEnd || this.#pieces.releaseUpTo(endOffset))) {
      this.#assertInvariants();
      return;
    }
    if (endOffset === 0) this.start.onEmptyMirror();
    this.#discard({ name: "copying", fetched: { offset: endOffset, epoch: lastEpoch } });
  }

  /** After a failed append the pieces are fetched again, so one bad partition holds no memory. */
  onFailed(side: Side, message: string, nowMs: number): void {
    this.#retries[side].onFailed(message, nowMs);
    if (side === "source") return;
    this.#isAppending = false;
    this.#discard({ name: "probing" });
  }

  close(): void {
    this.#discard({ name: "closed" });
  }

  get #hasEnded(): boolean {
    return NEXT_STATES[this.state].length === 0;
  }

  get #fetched(): LogEnd {
    assert("fetched" in this.#state, "a position follows a probe");
    return this.#state.fetched;
  }

  #become(next: State): void {
    assert(
      NEXT_STATES[this.state].includes(next.name),
      `a ${this.state} copy cannot be ${next.name}`,
    );
    this.#state = next;
    this.#assertInvariants();
  }

  #assertInvariants(): void {
    const { endOffset = this.endOffset, first } = this.#pieces;
    assert(first === undefined || !this.#hasEnded, "a copy that has ended holds no memory");
    assert(first === undefined || first.endOffset > this.endOffset, "no appended piece waits");
    if ("fetched" in this.#state)
      assert(this.#fetched.offset === endOffset, "the next fetch continues the last piece");
  }

  /** Drops the pieces. An answer that arrives after the copy has ended does not revive it. */
  #discard(next: State): void {
    this.#pieces.clear();
    if (!this.#hasEnded) this.#become(next);
  }

  /** False if the mirror's end or the source's leader has changed since the fetch was sent. */
  #isCurrent(asked: FetchPosition): boolean {
    if (this.state !== "copying" || asked.leaderEpoch !== this.leaderEpoch) return false;
    const { offset, lastFetchedEpoch } = this.position(0);
    return offset === asked.offset && lastFetchedEpoch === asked.lastFetchedEpoch;
  }

  #convert(asked: FetchPosition, fetched: FetchedRecords, response: FetchResponse): Converted {
    const from = this.#fetched;
    const end = this.#gaps.trailingGap(from, asked, fetched, response);
    if (end === undefined) return convertBatches(fetched.records, from, this.#crc32c);
    const bytes = filler(from.offset, end.offset, end.epoch, this.#crc32c);
    return { bytes, end, removedAt: from.offset };
  }

  #accept({ bytes, end }: Converted, fetched: FetchedRecords, response: FetchResponse): void {
    this.#retries.source.onSucceeded();
    this.start.onSourceStart(fetched.logStartOffset, response.receivedMs);
    if (bytes.length > 0) {
      assert(end.epoch >= this.#fetched.epoch, "leader epochs never fall");
      if (this.#fetched.offset < this.start.floor && this.#mayBeInTransaction)
        markDeletedGap(bytes, this.#crc32c);
      this.#appendTimes = fetched.appendTimes ?? NO_APPEND_TIMES;
      this.#pieces.push({ bytes, endOffset: end.offset, response });
      this.#become({ name: "copying", fetched: end });
    }
    if (bytes.length > 0 || end.offset >= fetched.highWatermark) this.#suspicion = undefined;
    this.catchUp.onSourceEnd(fetched.highWatermark, this.leaderEpoch, response.sentMs);
    this.catchUp.onMirrorEnd(this.endOffset);
  }

  get #mayBeInTransaction(): boolean {
    const { endOffset, lastStableOffset, startOffset } = this.#log;
    // The stable offset is never below the start, so an emptied log hides its open transactions.
    const isEmptied = startOffset > 0 && startOffset === endOffset;
    return lastStableOffset < endOffset || isEmptied || this.nextBytes > 0;
  }

  #suspectTruncation(divergesAt: Offset | undefined, nowMs: number): void {
    const where = divergesAt === undefined ? "" : ` at offset ${divergesAt}`;
    const reason = `the source truncated partition ${this.partition}${where}, and lacks records that the mirror has below offset ${this.#fetched.offset}`;
    this.#suspect("truncated", reason, nowMs);
  }

  /** Another copier may have moved the mirror on, so the same fault must appear twice at its end. */
  #suspect(cause: MirrorStopCause, reason: string, nowMs: number): void {
    const suspicion = `${cause} ${this.#fetched.offset}`;
    if (this.#suspicion === suspicion) this.#discard({ name: "stopped", stop: { cause, reason } });
    else this.#become({ name: "probing" });
    this.#suspicion = suspicion;
    this.#retries.source.pause(nowMs);
  }
}
