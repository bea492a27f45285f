/**
 * One share group's view of one partition on its leader: which records are available, locked or
 * finished. It is ahead of the stored state, and `version` says when it must be stored again.
 */

import { assert } from "../base/assert.ts";
import { exponentialBackoffMs } from "../base/backoff.ts";
import type { Offset } from "../model/ids.ts";
import { type RetryDelay, type SharePartitionState, SUSPICION } from "../model/share-state.ts";
import {
  ACKNOWLEDGE,
  type AcknowledgementBatch,
  type AcknowledgementRun,
  type AcquiredRange,
  runsOf,
} from "./acknowledgements.ts";
import type { Claim } from "./claim.ts";
import { isFinished, type Range, Ranges, sizeOf } from "./ranges.ts";
import { exhaustedReason } from "./reasons.ts";
import { lockGraceMs, type SharePartitionSettings } from "./settings.ts";
import { storedRanges } from "./stored-ranges.ts";
import {
  afterDeath,
  clearedAtMs,
  fetchLimitOf,
  HOLDING,
  holdingOf,
  lowerSuspicions,
  probationAfter,
  UNDELIVERED,
} from "./suspects.ts";

export type WindowSettings = Pick<
  SharePartitionSettings,
  | "lockDurationMs"
  | "isRenewalEnabled"
  | "deliveryCountLimit"
  | "maxRecordLocks"
  | "retryBackoffMs"
  | "maxRetryBackoffMs"
>;

interface Now {
  /** The clock of the locks. */
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** Offsets from `first` to `last`, inclusive. */
export interface Span {
  readonly first: Offset;
  readonly last: Offset;
}

/** A batch of the log. Its offsets outside `records` are holes, markers or aborted. */
export interface LogBatch extends Span {
  readonly sizeBytes: number;
  readonly records: readonly Span[];
}

export interface Acquisition<Batch> {
  readonly batches: Batch[];
  readonly acquired: { -readonly [Key in keyof AcquiredRange]: AcquiredRange[Key] }[];
}

export interface DeadRange extends Span {
  readonly deliveryCount: number;
  readonly reason: string;
}

/** Counts of records, which the host adds to its metrics. */
export type WindowEvent =
  "acquired" | "accepted" | "released" | "rejected" | "renewed" | "expired" | "exhausted";

/** Reasons are part of the stored state, which must fit into one record with 10,000 of them. */
export const REASON_BYTES = 256;
/** Kafka's applications tell the two causes of a dead letter apart by these exact texts. */
const KAFKA_REJECTED = "Offset rejected by client.";
const KAFKA_EXHAUSTED = "Offset delivery count exceeded the threshold.";

/** Delayed records beyond this number take up places of `maxRecordLocks`, which bounds the state. */
export const DELAYED_RECORDS = 10_000;
const ANY_SUSPECTS = 1_000_000;
const LONGEST_DELAY_MS = 0x7fff_ffff;

export class ShareWindow {
  settings: WindowSettings;
  /** Called for unfinished offsets that `batch` does not hold or, without it, that have left the log. */
  onSkipped: (span: Span, batch: LogBatch | undefined, wasDelivered: boolean) => void = () => {};
  /** Called for records whose delivery has failed and counts. */
  onFailed: (recordsCount: number, cause: string) => void = () => {};
  readonly #ranges: Ranges;
  readonly #count: (event: WindowEvent, recordsCount: number) => void;
  #version = 0;
  #locksVersion = 0;
  #unfinishedCount = 0;
  #lockedCount = 0;
  #archivingCount = 0;
  #delayedCount = 0;
  #nextDeadlineMs = Infinity;
  #nextDueMs = Infinity;

  /** State at or past `logEndOffset` is dropped: an unclean election has removed those records. */
  constructor(
    stored: SharePartitionState,
    logEndOffset: Offset,
    settings: WindowSettings,
    count: (event: WindowEvent, recordsCount: number) => void,
    now: Now,
  ) {
    this.settings = settings;
    this.#count = count;
    const ranges = new Ranges(Math.min(stored.startOffset, logEndOffset));
    this.#ranges = ranges;
    for (const one of stored.ranges) {
      const { firstOffset, lastOffset, state, deliveryCount, reason, delay, lock } = one;
      if (firstOffset >= logEndOffset) break;
      if (firstOffset > ranges.end) ranges.extend(firstOffset - 1, "available");
      const last = Math.min(lastOffset, logEndOffset - 1);
      // The state comes from another broker, so its order is not asserted.
      if (last < ranges.end) continue;
      const range = ranges.extend(last, state);
      range.deliveryCount = deliveryCount;
      range.reason = reason ?? "";
      range.suspicion = one.suspicion ?? SUSPICION.none;
      range.unsettledCount = one.unsettledCount ?? 0;
      if (lock !== undefined)
        this.#lock(range, { isWorker: true, isKafkaClient: false, ...lock }, now.monotonicMs);
      if (delay === undefined) continue;
      const leftMs = Math.min(delay.dueAtMs - now.wallMs, delay.lengthMs);
      if (leftMs > 0) withhold(range, delay, now.monotonicMs + leftMs);
    }
    const storedEnd = (stored.ranges.at(-1)?.lastOffset ?? stored.startOffset - 1) + 1;
    if (storedEnd > logEndOffset) this.#version++;
    this.#tidy();
  }

  /** Rises with each change that must be stored. 0 is the state that the window was made from. */
  get version(): number {
    return this.#version;
  }

  /** Rises when a worker gets or starts a record. No answer waits until that is stored. */
  get locksVersion(): number {
    return this.#locksVersion;
  }

  get startOffset(): Offset {
    return this.#ranges.start;
  }

  /** The first offset that was never delivered. */
  get endOffset(): Offset {
    return this.#ranges.end;
  }

  get all(): readonly Range[] {
    return this.#ranges.all;
  }

  get lockedCount(): number {
    return this.#lockedCount;
  }

  get archivingCount(): number {
    return this.#archivingCount;
  }

  /** When the first lock or probation ends, or Infinity. */
  get nextDeadlineMs(): number {
    return this.#nextDeadlineMs;
  }

  get delayedCount(): number {
    return this.#delayedCount;
  }

  /** When the first delayed record is due, or Infinity. */
  get nextDueMs(): number {
    return this.#nextDueMs;
  }

  /** Demands a write although nothing has changed. */
  touch(): void {
    this.#version++;
  }

  stored(): SharePartitionState {
    return { startOffset: this.#ranges.start, ranges: storedRanges(this.#ranges.all) };
  }

  /** About how many records below `endOffset` could be acquired, by an empty `claim` if one is given. */
  readyCount(endOffset: Offset, claim?: Claim): number {
    const { all, end } = this.#ranges;
    let count = this.#availableCount();
    if (count > 0 && claim !== undefined) {
      for (const range of all) {
        if (range.state === "available" && claim.allowance(range) === 0) count -= sizeOf(range);
      }
    }
    count += Math.max(0, Math.min(endOffset - end, this.#room()));
    return Math.min(count, this.#freeLocks());
  }

  /** The lowest offset from `floor` on that `claim` may acquire, if the log has it. */
  nextOffset(claim: Claim, floor: Offset): Offset | undefined {
    const { all, end } = this.#ranges;
    if (this.#freeLocks() <= 0) return undefined;
    if (this.#availableCount() > 0) {
      for (const range of all) {
        if (range.state !== "available" || range.last < floor) continue;
        if (claim.allowance(range) > 0) return Math.max(range.first, floor);
      }
    }
    return end >= floor && this.#room() > 0 && claim.allowance(UNDELIVERED) > 0 ? end : undefined;
  }

  /**
   * Locks records of `batches` and adds them to `into`. The batches are contiguous, and the first
   * one holds `nextOffset`.
   */
  acquire<Batch extends LogBatch>(
    batches: readonly Batch[],
    claim: Claim,
    nowMs: number,
    into: Acquisition<Batch>,
  ): void {
    const ranges = this.#ranges;
    const {
      owner,
      isWorker,
      isKafkaClient = false,
      deliveryCountLimit,
      batchSize = Infinity,
    } = claim.options;
    const holder = { owner, isWorker, isKafkaClient, isStarted: !isWorker };
    let takenCount = 0;
    let isBatchTaken = false;
    const lock = (range: Range): void => {
      assert(range.state === "available", "only an available record is acquired");
      claim.addRecords(sizeOf(range), range);
      takenCount += sizeOf(range);
      this.#lockedCount += sizeOf(range);
      this.#lock(range, holder, nowMs);
      if (isWorker) this.#locksVersion++;
      const acquired = acquiredOf(range, deliveryCountLimit);
      addAcquired(into.acquired, acquired, isBatchTaken ? Infinity : batchSize);
      isBatchTaken = true;
    };
    for (const batch of batches) {
      if (claim.isFull || batch.first > ranges.end) break;
      if (batch.records.length > 0) {
        if (!claim.admits(batch.sizeBytes)) break;
        // Cutting a batch costs CPU, so it is left whole for a fetch that has more room.
        if (!claim.isEmpty && batch.first === ranges.end && sizeOf(batch) > this.#room()) break;
      }
      isBatchTaken = false;
      let next = batch.first;
      for (const records of batch.records) {
        if (records.first > next) this.#skip(next, records.first - 1, batch);
        this.#take(records, claim, lock);
        next = records.last + 1;
      }
      if (next <= batch.last) this.#skip(next, batch.last, batch);
      if (!isBatchTaken) continue;
      claim.addBytes(batch.sizeBytes);
      into.batches.push(batch);
    }
    if (takenCount > 0) this.#count("acquired", takenCount);
    this.#tidy();
    // A lowered limit may be exceeded, but then nothing is acquired.
    assert(takenCount === 0 || this.#freeLocks() >= 0, "acquiring keeps the limit of locks");
  }

  /**
   * Applies valid batches, all or none. Returns the first offset that `owner` does not hold. Delays
   * are stored with `wallMs`, and are ignored without it.
   */
  acknowledge(
    owner: string,
    batches: readonly AcknowledgementBatch[],
    nowMs: number,
    wallMs?: number,
  ): Offset | undefined {
    const runs = runsOf(batches);
    for (const run of runs) {
      const notHeld = this.#firstNotHeld(owner, run);
      if (notHeld !== undefined) return notHeld;
    }
    for (const run of runs) {
      for (const range of this.#ranges.overlapping(run.first, run.last)) {
        if (range.state !== "acquired") continue;
        assert(range.owner === owner, "only a lock's owner acknowledges it");
        this.#apply(this.#ranges.cut(range, run.first, run.last), run, nowMs, wallMs);
      }
    }
    this.#tidy();
    return undefined;
  }

  expire(nowMs: number, wallMs?: number): void {
    if (nowMs < this.#nextDeadlineMs) return;
    for (const range of this.#ranges.all) {
      if (range.state !== "acquired") continue;
      if (range.deadlineMs > nowMs) {
        if (clearedAtMs(range) > nowMs) continue;
        range.suspicion = SUSPICION.none;
        this.#locksVersion++;
        continue;
      }
      this.#count("expired", sizeOf(range));
      this.#onDeath(range, "its lock expired", nowMs, wallMs);
    }
    this.#tidy();
  }

  /** A stall uses up no lock, but it counts towards a retry's delay. */
  shortenDelays(stallMs: number): void {
    for (const range of this.#ranges.all) {
      if (range.state === "delayed") range.deadlineMs -= stallMs;
    }
    this.#tidy();
  }

  /** Makes the due records available. That need not be stored, because their due times have passed. */
  endDelays(nowMs: number): void {
    if (nowMs < this.#nextDueMs) return;
    for (const range of this.#ranges.all) {
      if (range.state === "delayed" && range.deadlineMs <= nowMs) range.state = "available";
    }
    this.#tidy();
  }

  renewAll(owner: string, includesStarted: boolean, nowMs: number): void {
    for (const range of this.#ranges.all) {
      if (range.state !== "acquired" || range.owner !== owner) continue;
      if (includesStarted || !range.isStarted) this.#renew(range, nowMs);
    }
    this.#tidy();
  }

  releaseAll(owner: string, nowMs = Infinity, wallMs?: number): void {
    const held = this.#ranges.all.filter((one) => one.state === "acquired" && one.owner === owner);
    for (const range of held) {
      this.#count("released", sizeOf(range));
      this.#onDeath(range, "its consumer disconnected or closed", nowMs, wallMs);
    }
    this.#tidy();
  }

  holding(owner: string): number {
    let highest: number = HOLDING.ordinary;
    for (const range of this.#ranges.all) {
      if (range.state !== "acquired" || range.owner !== owner) continue;
      highest = Math.max(highest, holdingOf(range, this.settings.deliveryCountLimit));
    }
    return highest;
  }

  /** Archives what retention has removed. Locked records can still be acknowledged. */
  removeBelow(logStartOffset: Offset): void {
    if (logStartOffset <= this.#ranges.start) return;
    this.#skip(this.#ranges.start, logStartOffset - 1);
    this.#tidy();
  }

  /**
   * The records whose dead letters may be written. Until `archiving` is committed, a new leader
   * could deliver the record again and have it accepted.
   */
  deadRanges(committedVersion: number): DeadRange[] {
    if (this.#archivingCount === 0) return [];
    return this.#ranges.all
      .filter((range) => range.state === "archiving" && range.sinceVersion <= committedVersion)
      .map(({ first, last, deliveryCount, reason }) => ({ first, last, deliveryCount, reason }));
  }

  /** Finishes records of `deadRanges` whose dead letters are committed. */
  archive(spans: readonly Span[]): void {
    for (const { first, last } of spans) {
      for (const range of this.#ranges.overlapping(first, last)) {
        assert(
          range.state === "archiving",
          "a dead letter finishes only a record that was given up",
        );
        this.#ranges.cut(range, first, last).state = "archived";
      }
    }
    this.#version++;
    this.#tidy();
  }

  #availableCount(): number {
    return this.#unfinishedCount - this.#lockedCount - this.#archivingCount - this.#delayedCount;
  }

  #lock(
    range: Range,
    holder: Pick<Range, "owner" | "isWorker" | "isKafkaClient" | "isStarted">,
    nowMs: number,
  ): void {
    range.state = "acquired";
    range.deliveryCount++;
    range.owner = holder.owner;
    range.isWorker = holder.isWorker;
    range.isKafkaClient = holder.isKafkaClient;
    range.isStarted = holder.isStarted;
    range.startedMs = undefined;
    this.#renew(range, nowMs);
  }

  #renew(range: Range, nowMs: number): void {
    const graceMs = range.isWorker ? lockGraceMs(this.settings) : 0;
    range.deadlineMs = nowMs + this.settings.lockDurationMs + graceMs;
  }

  /** Finished and delayed records do not count, so slow or failing ones do not stop the partition. */
  #room(): number {
    const exemptCount = Math.min(this.#delayedCount, DELAYED_RECORDS);
    return this.settings.maxRecordLocks - this.#unfinishedCount + exemptCount;
  }

  /** More records than `maxRecordLocks` can be available when their delays end together. */
  #freeLocks(): number {
    return this.settings.maxRecordLocks - this.#lockedCount - this.#archivingCount;
  }

  #take({ first, last }: Span, claim: Claim, lock: (range: Range) => void): void {
    const ranges = this.#ranges;
    for (const range of ranges.overlapping(first, last)) {
      if (range.state !== "available") continue;
      const from = Math.max(first, range.first);
      const allowance = Math.min(claim.allowance(range), this.#freeLocks());
      if (allowance > 0) lock(ranges.cut(range, from, Math.min(last, from + allowance - 1)));
    }
    if (first > ranges.end) return;
    const count = Math.min(last - ranges.end + 1, this.#room(), claim.allowance(UNDELIVERED));
    if (count <= 0) return;
    this.#unfinishedCount += count;
    lock(ranges.extend(ranges.end + count - 1, "available"));
  }

  /** Archives offsets that hold nothing to deliver. */
  #skip(first: Offset, last: Offset, batch?: LogBatch): void {
    const ranges = this.#ranges;
    for (const range of ranges.overlapping(first, last)) {
      if (range.state !== "available" && range.state !== "delayed") continue;
      const skipped = ranges.cut(range, first, last);
      skipped.state = "archived";
      this.onSkipped(skipped, batch, true);
      this.#version++;
    }
    if (first > ranges.end || last < ranges.end) return;
    this.onSkipped({ first: ranges.end, last }, batch, false);
    ranges.extend(last, "archived");
    this.#version++;
  }

  /** A gap may also name finished offsets, since the client cannot know that they were skipped. */
  #firstNotHeld(owner: string, { first, last, type }: AcknowledgementRun): Offset | undefined {
    const { start, end } = this.#ranges;
    const isGap = type === ACKNOWLEDGE.gap;
    if (first < start && !isGap) return first;
    for (const range of this.#ranges.overlapping(first, last)) {
      const isHeld = range.state === "acquired" && range.owner === owner;
      if (!isHeld && !(isGap && isFinished(range))) return Math.max(first, range.first);
    }
    return last >= end ? Math.max(first, end) : undefined;
  }

  #apply(range: Range, run: AcknowledgementRun, nowMs: number, wallMs: number | undefined): void {
    const { type, reason, isUncounted } = run;
    const knownCount = Math.min(run.deliveryCount ?? 0, this.settings.deliveryCountLimit);
    range.deliveryCount = Math.max(range.deliveryCount, knownCount);
    switch (type) {
      case ACKNOWLEDGE.renew:
        this.#count("renewed", sizeOf(range));
        this.#renew(range, nowMs);
        return;
      case ACKNOWLEDGE.start:
        if (run.isUnsettled === true && range.unsettledCount > 0) {
          range.unsettledCount--;
          this.#locksVersion++;
        }
        if (range.isStarted) return;
        this.#locksVersion++;
        range.startedMs = nowMs;
        range.isStarted = true;
        return;
      case ACKNOWLEDGE.release:
        this.#count("released", sizeOf(range));
        // The member is alive after the record has run, or its unsettled count takes over.
        if (isUncounted !== true || run.isUnsettled === true) range.suspicion = SUSPICION.none;
        if (run.isUnsettled === true) range.unsettledCount++;
        // An application postpones without a reason. A worker that hands a record back gives one.
        else if (isUncounted !== true || !reason) range.unsettledCount = 0;
        if (isUncounted === true) this.#giveBack(range, range.deliveryCount - 1);
        else this.#release(range, reason || "its consumer released it");
        if (wallMs === undefined || (isUncounted === true && run.delayMs === undefined)) return;
        this.#backOff(range, run, { monotonicMs: nowMs, wallMs });
        return;
      case ACKNOWLEDGE.reject:
        this.#count("rejected", sizeOf(range));
        this.onFailed(sizeOf(range), reason || "rejected by the consumer");
        this.#giveUp(
          range,
          range.isKafkaClient ? KAFKA_REJECTED : reason || "rejected by the consumer",
        );
        return;
      case ACKNOWLEDGE.accept:
        this.#count("accepted", sizeOf(range));
        range.state = "acknowledged";
        break;
      default:
        range.state = "archived";
    }
    this.#version++;
  }

  #onDeath(range: Range, cause: string, nowMs: number, wallMs: number | undefined): void {
    if (range.isStarted) range.probationMs = probationAfter(range, nowMs);
    const isRepeated = range.suspicion >= SUSPICION.ran;
    const { deliveryCount, suspicion } = afterDeath(range, this.settings.deliveryCountLimit);
    range.suspicion = suspicion;
    if (deliveryCount < range.deliveryCount) {
      const wasLast = range.deliveryCount >= this.settings.deliveryCountLimit;
      if (range.isWorker && range.isStarted && wasLast) range.unsettledCount++;
      this.#giveBack(range, deliveryCount);
      return;
    }
    range.deliveryCount = deliveryCount;
    this.#release(range, cause);
    if (range.state !== "available") {
      if (range.isWorker) lowerSuspicions(this.#ranges.all);
    } else if (isRepeated && wallMs !== undefined) {
      // Without a backoff, a consumer that restarts in a loop would use up every attempt in seconds.
      this.#backOff(range, {}, { monotonicMs: nowMs, wallMs });
    }
  }

  /** A delivery that does not count never exhausts a record, even if the limit was lowered. */
  #giveBack(range: Range, deliveryCount: number): void {
    assert(deliveryCount >= 0, "only a counted delivery is given back");
    range.state = "available";
    range.deliveryCount = deliveryCount;
    this.#version++;
  }

  #release(range: Range, cause: string): void {
    this.onFailed(sizeOf(range), cause);
    if (range.deliveryCount >= this.settings.deliveryCountLimit) {
      this.#count("exhausted", sizeOf(range));
      const reason = exhaustedReason(cause);
      this.#giveUp(range, range.isKafkaClient ? KAFKA_EXHAUSTED : reason);
      return;
    }
    range.state = "available";
    this.#version++;
  }

  #backOff(range: Range, run: Pick<AcknowledgementRun, "delayMs" | "isUnsettled">, now: Now): void {
    const { maxRetryBackoffMs, retryBackoffMs } = this.settings;
    const limits = { firstMs: retryBackoffMs, maxMs: Math.max(retryBackoffMs, maxRetryBackoffMs) };
    const backoffMs = exponentialBackoffMs(limits, range.deliveryCount - 1);
    // The application did not choose an unsettled record's delay, so it cannot shorten the group's.
    const delayMs = Math.max(run.delayMs ?? backoffMs, run.isUnsettled === true ? backoffMs : 0);
    if (range.state !== "available" || delayMs <= 0) return;
    const lengthMs = Math.min(delayMs, LONGEST_DELAY_MS);
    // The wall clock may be rounded down, and a retry must not be early.
    const dueAtMs = Math.floor(now.wallMs) + 1 + lengthMs;
    withhold(range, { dueAtMs, lengthMs }, now.monotonicMs + lengthMs);
  }

  #giveUp(range: Range, reason: string): void {
    assert(range.state === "acquired", "only a delivered record is given up");
    range.state = "archiving";
    range.reason = shortened(reason);
    range.sinceVersion = ++this.#version;
  }

  #tidy(): void {
    this.#ranges.tidy();
    this.#unfinishedCount = 0;
    this.#lockedCount = 0;
    this.#archivingCount = 0;
    this.#delayedCount = 0;
    this.#nextDeadlineMs = Infinity;
    this.#nextDueMs = Infinity;
    for (const range of this.#ranges.all) {
      if (isFinished(range)) continue;
      this.#unfinishedCount += sizeOf(range);
      if (range.state === "archiving") this.#archivingCount += sizeOf(range);
      if (range.state === "delayed") {
        this.#delayedCount += sizeOf(range);
        this.#nextDueMs = Math.min(this.#nextDueMs, range.deadlineMs);
      }
      if (range.state !== "acquired") continue;
      this.#lockedCount += sizeOf(range);
      this.#nextDeadlineMs = Math.min(this.#nextDeadlineMs, range.deadlineMs, clearedAtMs(range));
    }
  }
}

/** The deadline is on the monotonic clock, so a jump of the wall clock does not move it. */
function withhold(range: Range, delay: RetryDelay, deadlineMs: number): void {
  range.state = "delayed";
  range.delay = delay;
  range.deadlineMs = deadlineMs;
}

export function shortened(reason: string): string {
  const { read } = new TextEncoder().encodeInto(reason, new Uint8Array(REASON_BYTES));
  return reason.slice(0, read);
}

function acquiredOf(range: Range, deliveryCountLimit: number): AcquiredRange {
  const { first: firstOffset, last: lastOffset, deliveryCount, unsettledCount } = range;
  const plain = { firstOffset, lastOffset, deliveryCount };
  const acquired = range.isWorker && unsettledCount > 0 ? { unsettledCount, ...plain } : plain;
  if (!range.isWorker || range.suspicion === SUSPICION.none) return acquired;
  if (range.suspicion === SUSPICION.held) return { suspect: true, isolated: false, ...acquired };
  const companyLimit = Math.min(fetchLimitOf(range, deliveryCountLimit), ANY_SUSPECTS);
  const ending = range.probationMs !== Infinity && { isolationMs: range.probationMs };
  return { suspect: true, isolated: companyLimit === 1, companyLimit, ...ending, ...acquired };
}

/** Joins `range` to the previous one, unless that has `maxSize` records already. */
function addAcquired(
  acquired: Acquisition<unknown>["acquired"],
  range: AcquiredRange,
  maxSize: number,
): void {
  const { firstOffset: first, lastOffset: last, deliveryCount } = range;
  const previous = acquired.at(-1);
  const joins =
    previous?.lastOffset === first - 1 &&
    previous.deliveryCount === deliveryCount &&
    previous.suspect === range.suspect &&
    previous.companyLimit === range.companyLimit &&
    previous.isolationMs === range.isolationMs &&
    previous.unsettledCount === range.unsettledCount &&
    first - previous.firstOffset < maxSize;
  if (joins) previous.lastOffset = last;
  else acquired.push(range);
}
