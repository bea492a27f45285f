/** Watches one share partition on its leader: its progress, its lasting errors, and its lost jobs. */

import { timestampWithin } from "../../../core/group/offsets/lag.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { NONE, type Offset } from "../../../core/model/ids.ts";
import type { JobLosses, SharePartitionState } from "../../../core/model/share-state.ts";
import { causeOf, STALL_MS } from "../../../core/queue/diagnose.ts";
import { LockAges } from "../../../core/queue/lock-ages.ts";
import { LossLedger, noLosses, type SurveyedBatch } from "../../../core/queue/loss-ledger.ts";
import type { JobsReport, PartitionReport } from "../../../core/queue/messages.ts";
import { Outcomes } from "../../../core/queue/outcomes.ts";
import { agesFrom } from "../../../core/replica/append-times.ts";
import { isolatedCount } from "../../../core/share-partition/suspects.ts";
import type { ShareWindow, Span, WindowEvent } from "../../../core/share-partition/window.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { IsolationLevel } from "../../operations/fetch/fetch-api.ts";
import { nextRecord } from "../../replication/next-record.ts";
import type { ReadableReplica } from "../../replication/readable-replica.ts";
import { inTime } from "../monitor/in-time.ts";
import { LogPages, type PageBatch } from "./log-pages.ts";

type Work = keyof PartitionReport["failures"];

/** A shorter failure is usually a leader change. */
const LASTING_MS = 2_000;
/** A report waits this long for the stored state and for reads of the log. */
const PATIENCE_MS = 500;

export class PartitionWatch {
  readonly #ports: Ports;
  readonly #nowMs: () => number;
  readonly #groupId: string;
  readonly #leader: ReadableReplica;
  readonly #ledger: LossLedger;
  readonly #locks = new LockAges();
  readonly #outcomes = new Outcomes();
  readonly #failures = new Map<Work, { readonly sinceMs: number; message: string }>();
  #onLoaded: () => void = () => undefined;
  /** The load of the state, and later the reads of the log that are in flight. */
  #busy: Promise<void> | undefined;
  #window: ShareWindow | undefined;
  #survey = { offset: 0, swapsCount: 0 };
  #oldest = { offset: NONE, timestamp: NONE };
  #loggedCount = 0;
  #loggedMs = Number.NEGATIVE_INFINITY;
  #progressMs: number;
  #readySinceMs: number | undefined;
  #isClosed = false;

  /** `nowMs` is the clock of the locks, so that a stall of this process makes no job look slow. */
  constructor(ports: Ports, nowMs: () => number, groupId: string, leader: ReadableReplica) {
    this.#nowMs = nowMs;
    this.#ports = ports;
    this.#groupId = groupId;
    this.#leader = leader;
    this.#progressMs = nowMs();
    this.#ledger = new LossLedger(noLosses(leader.log.compaction.cleanedOffset), {
      wallMs: () => ports.clock.wallMs(),
      hasTransactions: () => leader.log.producers.hasTransactions,
    });
    this.#busy = new Promise((resolve) => {
      this.#onLoaded = resolve;
    });
  }

  /** Stored with the window, so that each loss is counted once. */
  get losses(): JobLosses {
    return this.#ledger.losses;
  }

  loaded(window: ShareWindow, { losses }: SharePartitionState): void {
    this.#window = window;
    if (losses !== undefined) this.#ledger.losses = losses;
    this.#loggedCount = this.losses.count;
    window.onSkipped = (span, batch, wasDelivered) =>
      this.#ledger.skipped(span, batch && surveyed(batch as PageBatch), wasDelivered);
    window.onFailed = (count, cause) => this.#outcomes.failed(count, cause, this.#nowMs());
    this.#outcomes.loaded(window.all, this.#nowMs());
    this.#busy = undefined;
    this.#onLoaded();
  }

  /** A job was delivered or settled. */
  progressed(event?: WindowEvent): void {
    this.#progressMs = this.#nowMs();
    if (event === "accepted") this.#outcomes.accepted(this.#progressMs);
  }

  /** Notes the outcome of an attempt: an error's message, or undefined for a success. */
  attempted(work: Work, message: string | undefined): void {
    if (message === undefined) this.#failures.delete(work);
    else {
      const sinceMs = this.#failures.get(work)?.sinceMs ?? this.#nowMs();
      this.#failures.set(work, { sinceMs, message });
    }
  }

  /** The job left the log before its dead letter could copy it. */
  lostBeforeLetter(offset: Offset): void {
    const span = { first: offset, last: offset };
    const isHole = offset >= this.#leader.unifiedLog.logStartOffset;
    this.#ledger.skipped(
      span,
      isHole ? { ...span, records: [], isSkipped: false } : undefined,
      true,
    );
  }

  /** It may change the window, which the caller must then store. */
  async report(isolationLevel: IsolationLevel, isFetched: boolean): Promise<PartitionReport> {
    const { timers } = this.#ports;
    if (this.#window === undefined && this.#busy !== undefined) {
      await inTime(timers, PATIENCE_MS, this.#busy);
    }
    const window = this.#window;
    let jobs: JobsReport | undefined;
    if (window !== undefined && !this.#isClosed) {
      window.removeBelow(this.#leader.unifiedLog.logStartOffset);
      this.#busy ??= this.#readLog(window, isolationLevel, isFetched).finally(() => {
        this.#busy = undefined;
      });
      await inTime(timers, PATIENCE_MS, this.#busy);
      if (!this.#isClosed) jobs = this.#jobs(window, isolationLevel);
    }
    this.log();
    const lasting = [...this.#failures]
      .filter(([, { sinceMs }]) => this.#nowMs() - sinceMs >= LASTING_MS)
      .map(([work, { message }]) => [work, message]);
    return { jobs, failures: Object.fromEntries(lasting) };
  }

  /** Logs the losses since the last call, at most once a second. */
  log(): void {
    const { losses } = this;
    if (losses.count <= this.#loggedCount) return;
    const nowMs = this.#nowMs();
    if (nowMs < this.#loggedMs + 1_000 && !this.#isClosed) return;
    this.#loggedMs = nowMs;
    const { partition, topic } = this.#leader.name;
    const counts = { jobs: losses.count - this.#loggedCount, total: losses.count };
    const fields = { groupId: this.#groupId, topic, partition, ...counts, cause: causeOf(losses) };
    this.#ports.logger.warn("a queue lost unfinished jobs", fields);
    this.#loggedCount = losses.count;
  }

  close(): void {
    this.#isClosed = true;
    this.log();
    this.#onLoaded();
  }

  #jobs(window: ShareWindow, isolationLevel: IsolationLevel): JobsReport {
    const { all, archivingCount, delayedCount, lockedCount, startOffset } = window;
    const { highWatermark, log } = this.#leader;
    const { clock } = this.#ports;
    const ledger = this.#ledger;
    const nowMs = this.#nowMs();
    const stableEnd =
      isolationLevel === "read_committed" ? log.lastStableOffset(highWatermark) : highWatermark;
    const unread = { first: window.endOffset, last: Math.max(window.endOffset, stableEnd) - 1 };
    const ready: Span[] = [...all.filter(({ state }) => state === "available"), unread];
    const { losses } = ledger;
    ledger.countHoles([...ready, ...all.filter(({ state }) => state === "delayed")]);
    if (ledger.losses !== losses) window.touch();
    const readyCount = ready.reduce((sum, span) => sum + ledger.remainingIn(span), 0);
    this.#readySinceMs = readyCount === 0 ? undefined : (this.#readySinceMs ?? nowMs);
    const hiddenCount = Math.max(0, highWatermark - unread.last - 1);
    const { offset, timestamp } = this.#oldest;
    return {
      startOffset,
      lag: readyCount + hiddenCount + lockedCount + delayedCount + archivingCount,
      readyCount,
      isolatedCount: isolatedCount(all, window.settings.deliveryCountLimit),
      lockedCount,
      delayedCount,
      archivingCount,
      isFull: window.readyCount(Infinity) <= 0,
      stalledMs: this.#stalledMs(),
      quietMs: nowMs - this.#progressMs,
      transactionMs: hiddenCount > 0 ? log.producers.oldestTransactionAgeMs(clock.wallMs()) : 0,
      backlogMs:
        timestamp === NONE
          ? 0
          : Math.max(0, clock.wallMs() - agesFrom(log.appendTimes, offset + 1, timestamp)),
      backlogBytes: bytesFrom(this.#leader, startOffset),
      losses: ledger.losses,
      ...this.#locks.sample(all, nowMs),
      ...this.#outcomes.report(all, nowMs),
    };
  }

  #stalledMs(): number {
    const nowMs = this.#nowMs();
    return nowMs - Math.max(this.#progressMs, this.#readySinceMs ?? nowMs);
  }

  async #readLog(
    window: ShareWindow,
    isolationLevel: IsolationLevel,
    isFetched: boolean,
  ): Promise<void> {
    const leader = this.#leader;
    const { unifiedLog } = leader;
    try {
      const offset = Math.max(window.startOffset, unifiedLog.logStartOffset);
      if (unifiedLog.isRemote(offset))
        this.#oldest = { offset, timestamp: unifiedLog.remoteTimestampAt(offset) };
      else if (offset !== this.#oldest.offset || this.#oldest.timestamp === NONE) {
        const { header, offset: at } = await nextRecord(leader, offset);
        this.#oldest = { offset, timestamp: header ? timestampWithin(header, at) : NONE };
      }
      await this.#surveyBacklog(window, isolationLevel);
      // Fetches wait in silence for an object store that is down.
      const isAwaited = isFetched && this.#stalledMs() >= STALL_MS;
      if (isAwaited && unifiedLog.isRemote(window.endOffset))
        await unifiedLog.download(window.endOffset);
      this.attempted("log", undefined);
    } catch (thrown) {
      if (!(thrown instanceof OttlaError)) throw thrown;
      if (thrown.code !== "OFFSET_OUT_OF_RANGE") this.attempted("log", thrown.message);
    }
  }

  /** In a log without transactions and compaction, every offset is a job and nothing is read. */
  async #surveyBacklog(window: ShareWindow, isolationLevel: IsolationLevel): Promise<void> {
    const { log } = this.#leader;
    const { cleanedOffset, swapsCount } = log.compaction;
    const ledger = this.#ledger;
    const pages = new LogPages(this.#ports, this.#leader);
    const stableEnd = pages.endOffset(isolationLevel);
    const end = log.producers.hasTransactions ? stableEnd : Math.min(stableEnd, cleanedOffset);
    ledger.forget(window.startOffset, window.endOffset);
    if (swapsCount !== this.#survey.swapsCount) {
      this.#survey = { offset: 0, swapsCount };
      ledger.restartSurvey();
    }
    while (!this.#isClosed && ledger.hasRoom) {
      let from = Math.max(this.#survey.offset, window.startOffset);
      if (from >= cleanedOffset) from = Math.max(from, window.endOffset);
      if (from >= end || from < log.logStartOffset) return;
      await pages.load(from, isolationLevel, undefined);
      const batches = pages.from(from, isolationLevel);
      if (batches === undefined) return;
      for (const batch of batches) ledger.survey(surveyed(batch), window.endOffset);
      this.#survey.offset = (batches.at(-1) as PageBatch).last + 1;
      await this.#ports.timers.yield();
    }
  }
}

function surveyed({ batch, first, last, records }: PageBatch): SurveyedBatch {
  return { first, last, records, isSkipped: records.length === 0 && batch.header.recordsCount > 0 };
}

/** An estimate, which takes the records of a segment to be of one size. */
function bytesFrom({ log, unifiedLog: { tiered } }: ReadableReplica, offset: Offset): number {
  const part = (bytes: number, start: Offset, end: Offset, from: Offset): number =>
    end <= Math.max(from, start) ? 0 : (bytes * (end - Math.max(from, start))) / (end - start);
  let bytes = tiered ? part(tiered.sizeBytes, tiered.startOffset, tiered.endOffset, offset) : 0;
  for (const { baseOffset, endOffset, sizeBytes } of log.segments) {
    bytes += part(sizeBytes, baseOffset, endOffset, Math.max(offset, tiered?.endOffset ?? 0));
  }
  return Math.round(bytes);
}
