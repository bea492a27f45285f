/**
 * One replica's log on LevelDB. This class wires the parts together, routes reads and closes the log.
 * `LogState` is the log in memory, `LogWriter` gets it to disk, and `LogHealth` knows whether it is
 * online. `LogTruncation`, `LogRetention` and `LogCompaction` remove records from it.
 */

import { assert } from "../../../core/base/assert.ts";
import type { FileRange } from "../../../core/base/file-range.ts";
import type { TopicConfig } from "../../../core/config/topic-config.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset, PartitionIndex, TopicId } from "../../../core/model/ids.ts";
import type { JobHold } from "../../../core/queue/holds.ts";
import { type Batch, type BatchHeader, lastOffset } from "../../../core/record/batch.ts";
import type { AppendTimes } from "../../../core/replica/append-times.ts";
import type { LeaderEpochs } from "../../../core/replica/leader-epochs.ts";
import type { ProducerState, ProducerStates } from "../../../core/replica/producer-states.ts";
import type { AbortedIndex } from "../../../core/replica/transaction-index.ts";
import type { PartitionLog, ReadLimits, RetentionLimits, TimestampedOffset } from "../log-api.ts";
import type { Segment } from "../segments/segment.ts";
import { LogCompaction } from "./log-compaction.ts";
import type { LogContext, SharedResources } from "./log-context.ts";
import { LogHealth } from "./log-health.ts";
import type { LoadedLog } from "./log-loading.ts";
import { LogRetention } from "./log-retention.ts";
import { LogState } from "./log-state.ts";
import { LogTruncation } from "./log-truncation.ts";
import { StoredReads } from "./read/stored-reads.ts";
import { TimeLookup } from "./read/time-lookup.ts";
import { expiredCount } from "./retention-policy.ts";
import { diskFullError } from "./write/append-queue.ts";
import { isStrict } from "./write/flush-policy.ts";
import { LogWriter } from "./write/log-writer.ts";

export class LevelPartitionLog implements PartitionLog {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerStates;
  /** The log cleaner's access to this log. */
  readonly compaction: LogCompaction;
  resetsCount = 0;
  onDurable: () => void = () => undefined;
  onFailure: (error: OttlaError) => void = () => undefined;

  readonly #context: LogContext;
  readonly #shared: SharedResources;
  readonly #health: LogHealth;
  readonly #state: LogState;
  readonly #reads: StoredReads;
  readonly #times: TimeLookup;
  readonly #writer: LogWriter;
  readonly #truncation: LogTruncation;
  readonly #retention: LogRetention;
  #knownDamage: string | undefined;

  constructor(
    context: LogContext,
    loaded: LoadedLog,
    config: TopicConfig,
    shared: SharedResources,
  ) {
    const health = new LogHealth(context, (error) => this.#wentOffline(error));
    const state = new LogState(context, loaded, config, shared.tailBudget);
    const reads = new StoredReads({
      context,
      state,
      health,
      readAhead: shared.readAhead,
      indexes: shared.indexes,
      checked: shared.checked,
      truncationEnded: () => this.#truncation.ended(),
    });
    this.topicId = context.replica.topicId;
    this.partition = context.replica.partition;
    this.epochs = state.epochs;
    this.producers = state.producers;
    this.#context = context;
    this.#shared = shared;
    this.#health = health;
    this.#state = state;
    this.#reads = reads;
    this.#times = new TimeLookup({
      ports: context.ports,
      indexes: shared.timeIndexes,
      search: (segment, work) => reads.search(segment, work),
      segments: () => state.layout.segments,
      logStartOffset: () => state.logStartOffset,
      read: (from, limits) => this.read(from, limits),
    });
    const parts = { context, health, state, reads };
    const isTruncating = (): boolean => this.#truncation.isRunning;
    this.#writer = new LogWriter(parts, shared, () => this.onDurable());
    this.compaction = new LogCompaction(parts, this.#writer, isTruncating);
    this.#retention = new LogRetention(parts, this.#writer, this.compaction, isTruncating);
    this.#truncation = new LogTruncation(parts, this.#writer, this.compaction);
  }

  get logStartOffset(): Offset {
    return this.#state.logStartOffset;
  }

  get logEndOffset(): Offset {
    return this.#state.logEndOffset;
  }

  get durableEndOffset(): Offset {
    return this.#writer.durableEndOffset;
  }

  /** The end of the batches in the segments. Later ones are in the journal, or not written yet. */
  get storedEndOffset(): Offset {
    return this.#writer.storedEnd;
  }

  get savedHighWatermark(): Offset {
    return this.#state.savedHighWatermark;
  }

  get aborted(): AbortedIndex {
    return this.#state.transactions.aborted;
  }

  get sizeBytes(): number {
    return this.#state.layout.sizeBytes;
  }

  get segmentsCount(): number {
    return this.#state.layout.segments.length;
  }

  get segments(): readonly Segment[] {
    return this.#state.layout.segments;
  }

  get queuedBytes(): number {
    return this.#writer.queuedBytes;
  }

  get failure(): OttlaError | undefined {
    return this.#health.failure;
  }

  get diskFull(): OttlaError | undefined {
    return diskFullError(this.#context);
  }

  get needsFullVerification(): boolean {
    return this.#health.needsFullVerification;
  }

  /** Set if the log is offline with damage that no verification needs to confirm. */
  get knownDamage(): string | undefined {
    return this.#knownDamage;
  }

  get isCompacted(): boolean {
    return this.#state.isCompacted;
  }

  get config(): TopicConfig {
    return this.#state.config;
  }

  append(batches: readonly Batch[]): void {
    this.#health.assertUsable();
    assert(!this.#truncation.isRunning, "nothing is appended during a truncation");
    this.#writer.append(batches);
  }

  get appendTimes(): AppendTimes {
    return this.#state.appendTimes;
  }

  setAppendTimes(times: AppendTimes): void {
    this.#health.assertUsable();
    this.#writer.setAppendTimes(times);
  }

  /** Tries the tail cache, then the journal's memory, and then the segments. Only those need a promise. */
  read(from: Offset, limits: ReadLimits): readonly Batch[] | Promise<readonly Batch[]> {
    this.#health.assertUsable();
    const state = this.#state;
    const cached = (): readonly Batch[] | undefined => {
      state.assertInRange(from, limits.includesKept ? state.keptStartOffset : undefined);
      if (from >= limits.upTo || from === state.logEndOffset) return [];
      const { directory, key } = this.#context;
      return (
        state.cache.read(from, limits.maxBytes, limits.upTo) ??
        directory.journal.read(key, from, limits)
      );
    };
    // Looking for the journaled batches in the segment would open its database.
    const stored = (): Promise<readonly Batch[]> =>
      this.#reads.read(from, { ...limits, upTo: Math.min(limits.upTo, this.storedEndOffset) });
    return cached() ?? this.#reads.retrying(async () => cached() ?? stored());
  }

  locate(from: Offset, limits: ReadLimits): readonly FileRange[] | undefined {
    this.#health.assertUsable();
    this.#state.assertInRange(from);
    return this.#reads.locate(from, limits);
  }

  decidedEnd(highWatermark: Offset): Offset {
    return this.#state.decidedEnd(highWatermark);
  }

  lastStableOffset(highWatermark: Offset): Offset {
    return this.#state.lastStableOffset(highWatermark);
  }

  async offsetForTimestamp(
    timestamp: number,
    upTo: Offset,
  ): Promise<TimestampedOffset | undefined> {
    this.#health.assertUsable();
    return await this.#reads.retrying(() => this.#times.first(timestamp, upTo));
  }

  async offsetOfMaxTimestamp(upTo: Offset): Promise<TimestampedOffset | undefined> {
    this.#health.assertUsable();
    return await this.#reads.retrying(() => this.#times.max(upTo));
  }

  /** Reads the header of the segment's first batch. */
  async firstHeader(segment: Segment): Promise<BatchHeader | undefined> {
    return (await this.#reads.batches(segment, segment.baseOffset, 1))[0]?.header;
  }

  /**
   * Verifies about `maxBytes` of the segments, from `from` or the log start on. Returns undefined
   * if no segment stores that offset. An error leaves the log online.
   */
  async checkStored(
    from: Offset,
    maxBytes: number,
  ): Promise<{ readonly endOffset: Offset; readonly sizeBytes: number } | undefined> {
    return await this.#reads.retrying(async () => {
      const offset = Math.max(from, this.logStartOffset);
      const segment = this.#state.layout.before(offset + 1);
      if (segment === undefined || offset >= this.storedEndOffset) return undefined;
      const batches = await this.#reads.inspect(segment, offset, maxBytes);
      const endOffset = lastOffset((batches.at(-1) as Batch).header) + 1;
      // The databases of idle logs would otherwise push those of busy logs out of the pool.
      if (endOffset === this.#state.head.cleanEnd) void this.#context.pool.close(segment.path);
      return {
        endOffset,
        sizeBytes: batches.reduce((sum, { bytes }) => sum + bytes.length, 0),
      };
    });
  }

  truncateTo(offset: Offset): Promise<void> {
    return this.#truncation.truncateTo(offset);
  }

  resetTo(offset: Offset, producers: readonly ProducerState[] = []): Promise<void> {
    this.resetsCount++;
    return this.#truncation.resetTo(offset, producers);
  }

  get isDiskFull(): boolean {
    return this.#context.directory.full;
  }

  expiredSegments(nowMs: number): readonly Segment[] {
    const { appendTimes, config, layout } = this.#state;
    const moment = { nowMs, logBytes: 0, appendTimes };
    return layout.segments.slice(0, expiredCount(layout.segments, config, moment));
  }

  get jobHold(): JobHold {
    return this.#state.jobHold;
  }

  set jobHold(hold: JobHold) {
    this.#state.jobHold = hold;
  }

  keepFrom(needed: () => Offset): void {
    this.#state.neededOffset = needed;
  }

  get keptStartOffset(): Offset {
    return this.#state.keptStartOffset;
  }

  raiseLogStart(offset: Offset): Promise<void> {
    return this.#retention.raiseLogStart(offset);
  }

  applyRetention(nowMs: number, highWatermark: Offset, limits?: RetentionLimits): Promise<void> {
    return this.#retention.apply(nowMs, highWatermark, limits);
  }

  saveHighWatermark(highWatermark: Offset): void {
    if (!this.#health.isUsable || this.#truncation.isRunning) return;
    this.#state.saveHighWatermark(Math.min(highWatermark, this.durableEndOffset));
  }

  keepCachedFrom(offset: Offset): void {
    this.#state.cache.keepFrom(offset);
  }

  configure(config: TopicConfig): void {
    this.#state.config = config;
    if (this.isCompacted) this.#shared.onCompacted();
    else this.compaction.abort();
    // Batches that were acknowledged without fsync must be fsynced for the strict profile to hold.
    if (isStrict(config)) this.#writer.requestFlush();
  }

  flush(): Promise<void> {
    return this.#writer.flush();
  }

  async settleIfIdle(): Promise<void> {
    // A write that fails for lack of space would take the log offline.
    if (this.#context.directory.full) return;
    await this.#writer.settleIfIdle();
    await this.#renewCheckpoint();
    if (this.#state.hasObsoleteAborts && this.#health.isUsable && !this.#truncation.isRunning) {
      await this.#context.directory.states.commit(this.#state.droppingAborts());
    }
  }

  /** A log without writes takes no checkpoints, so its last one would keep expired producers. */
  async #renewCheckpoint(): Promise<void> {
    const state = this.#state;
    const isDue = (): boolean =>
      state.hasOutdatedCheckpoint && state.head.cleanEnd === state.logEndOffset;
    if (!isDue()) return;
    await this.#writer.exclusively(async () => {
      const { states } = this.#context.directory;
      if (isDue()) await states.commit(state.storing(state.takeCheckpoint()));
    });
  }

  /** Moves the log's batches from the journal to its segment. A failure takes the log offline. */
  leaveJournal(): Promise<void> {
    return this.#writer.exclusively(() => this.#writer.storeJournaled());
  }

  /** See `LogWriter.relieveJournal`. */
  relieveJournal(): Promise<void> {
    return this.#writer.relieveJournal();
  }

  /** Writes and fsyncs everything, marks the log clean and closes its databases. */
  async close(): Promise<void> {
    await this.compaction.stop();
    if (this.#health.isUsable) {
      await this.#writer.flush();
      await this.#writer.drained();
      await this.#writer.markClean();
    }
    await this.abandon();
  }

  /** Closes the databases without writing anything, for a log that failed or is being deleted. */
  async abandon(): Promise<void> {
    const { layout, cache } = this.#state;
    this.#health.markClosed();
    this.producers.close();
    cache.clear();
    this.#writer.stop(new OttlaError("CLOSED", `${this.#context.key}: the log was closed`));
    await this.compaction.stop();
    await this.#writer.stopped();
    await layout.settled();
    await this.#health.backgroundSettled();
    layout.release();
    for (const { path } of layout.segments) await this.#context.pool.close(path);
  }

  /** Takes the log offline after an error in it or in its directory. */
  fail(thrown: unknown): void {
    this.#health.fail(thrown);
  }

  /** Takes the log offline as a failed read does, after `checkStored` has failed repeatedly. */
  failAsDamaged(error: OttlaError): void {
    // An I/O error may still pass, so only verifying the whole log can decide.
    if (error.code !== "KAFKA_STORAGE_ERROR") this.#knownDamage = error.message;
    this.#health.readFailed(error);
  }

  #wentOffline(error: OttlaError): void {
    this.compaction.abort();
    this.#state.cache.clear();
    // A store that failed is unreliable until it has been reopened and verified.
    for (const { path } of this.#state.layout.segments) void this.#context.pool.close(path);
    this.#writer.stop(this.#health.offlineError());
    this.onFailure(error);
  }
}
