/**
 * Gets a log's batches to disk: queues appends, rolls and seals segments, writes with group commit
 * and maintains the clean flag. These inequalities always hold:
 *
 *   logStartOffset <= flushedEnd <= writtenEnd <= logEndOffset, durableEndOffset <= writtenEnd
 *
 * A small write goes to the directory's journal, and counts as written and fsynced then. The next
 * write to the segment takes the journaled batches along, so they always follow the segments' end
 * (`storedEnd`) without a gap, and belong to one segment.
 *
 * Disk operations run one at a time: a write, or a truncation, a change of the log start or closing
 * (see `exclusively`). Batches that are appended during an operation go into the next write.
 * Only writes to the journal may overlap another operation, which is `#storeInBackground`.
 */

import { AssertionError, assert } from "../../../../core/base/assert.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { Offset } from "../../../../core/model/ids.ts";
import { type Batch, isTransactional, lastOffset } from "../../../../core/record/batch.ts";
import type { AppendTimes } from "../../../../core/replica/append-times.ts";
import { rollAfterMs } from "../../cleaner/cleanable.ts";
import { JOURNAL_FORMAT, TRANSACTIONS_FORMAT } from "../../directory/formats.ts";
import type { ReplicaHead } from "../../directory/replica-states.ts";
import { type BatchToStore, writeOf } from "../../segments/entries.ts";
import { barrier, type Segment } from "../../segments/segment.ts";
import { Serial } from "../../serial.ts";
import type { Checkpoint } from "../checkpoint.ts";
import type { LogContext, SharedResources } from "../log-context.ts";
import type { LogHealth } from "../log-health.ts";
import type { LogState } from "../log-state.ts";
import type { StoredReads } from "../read/stored-reads.ts";
import { AppendQueue, assertCapacity, type QueuedBatch } from "./append-queue.ts";
import { FlushPolicy, isStrict } from "./flush-policy.ts";
import { observeWrite } from "./write-times.ts";

/** The largest single write. LevelDB copies a write whole, so a larger one only costs memory. */
const WRITE_BYTES = 2 * 1024 * 1024;
/** From this size on, a batch is worth its own fsync, and the journal would write it twice. */
const LARGE_BATCH_BYTES = 64 * 1024;
/** The same for a write of smaller batches. */
const JOURNAL_WRITE_BYTES = 256 * 1024;
/** With this much in the journal, a log stores it in the background. */
const STORE_AT = { bytes: 512 * 1024, count: 384 } as const;
/** With this much in the journal, a log's next write goes to its segment. */
const JOURNALED_MAX = { bytes: 768 * 1024, count: 1_536 } as const;
/**
 * The tail cache drops what the journal holds, except for this many writes after a large one. It has
 * no gaps, so it would have to drop the large batches too.
 */
const CACHED_WRITES_COUNT = 8;
/** After this long without an append, a log is marked clean and its cache is released. */
const IDLE_MS = 60_000;

/** The parts of a log that its writer, truncation, retention and compaction all use. */
export interface LogParts {
  readonly context: LogContext;
  readonly health: LogHealth;
  readonly state: LogState;
  readonly reads: StoredReads;
}

export class LogWriter {
  readonly #context: LogContext;
  readonly #health: LogHealth;
  readonly #state: LogState;
  readonly #reads: StoredReads;
  readonly #shared: SharedResources;
  readonly #onDurable: () => void;
  readonly #flushes: FlushPolicy;
  readonly #queue = new AppendQueue();
  readonly #serial = new Serial();
  #writtenEnd: Offset;
  #durableEndOffset: Offset;
  /** Settles when the write loop has nothing left to do. Undefined while the writer is idle. */
  #draining: Promise<void> | undefined;
  /** Settles when the background write has ended. Never rejects. */
  #storing: Promise<void> | undefined;
  #lastAppendMs: number;
  #hasTransactions = false;
  #isEndChecked = false;
  #cachedWritesCount = 0;

  /** `onDurable` is called after `durableEndOffset` has advanced. */
  constructor(parts: LogParts, shared: SharedResources, onDurable: () => void) {
    const { context, state } = parts;
    this.#context = context;
    this.#health = parts.health;
    this.#state = state;
    this.#reads = parts.reads;
    this.#shared = shared;
    this.#onDurable = onDurable;
    const end = state.logEndOffset;
    this.#flushes = new FlushPolicy(context.ports.timers, end, () => this.requestFlush());
    this.#writtenEnd = end;
    this.#durableEndOffset = end;
    this.#lastAppendMs = context.ports.clock.monotonicMs();
    this.#raiseDurableMark();
  }

  get flushedEnd(): Offset {
    return this.#flushes.flushedEnd;
  }

  get durableEndOffset(): Offset {
    return this.#durableEndOffset;
  }

  /** The end of the batches in the segments. Those from here to the written end are journaled. */
  get storedEnd(): Offset {
    const { directory, key } = this.#context;
    return directory.journal.startOf(key) ?? this.#writtenEnd;
  }

  get queuedBytes(): number {
    return this.#queue.bytes;
  }

  /** Whether the next queued item seals a segment. */
  get isSealNext(): boolean {
    return this.#queue.peek()?.type === "seal";
  }

  append(batches: readonly Batch[]): void {
    assertCapacity(this.#context, this.#queue, batches);
    const { clock } = this.#context.ports;
    for (const batch of batches) this.#enqueue(batch, clock.wallMs());
    this.#lastAppendMs = clock.monotonicMs();
    this.#wake();
  }

  /** See `PartitionLog.setAppendTimes`. */
  setAppendTimes(times: AppendTimes): void {
    if (times.join() === this.#state.appendTimes.join()) return;
    this.#state.appendTimes = times;
    this.#queue.push({ type: "append-times" });
    this.#wake();
  }

  /** Rolls a non-empty active segment if it is old enough or `force` is set. True if it rolled. */
  rollIfDue(nowMs: number, force: boolean): boolean {
    const { isEmpty, createdMs } = this.#state.layout.active;
    if (isEmpty || (!force && nowMs - createdMs < rollAfterMs(this.#state.config))) return false;
    this.#roll();
    this.#wake();
    return true;
  }

  async flush(): Promise<void> {
    this.#health.assertUsable();
    const target = this.#state.logEndOffset;
    if (this.flushedEnd >= target) return;
    const flushed = this.#flushes.until(target);
    this.requestFlush();
    await flushed;
  }

  /** Has everything appended so far fsynced, without waiting for it. */
  requestFlush(): void {
    if (!this.#health.isUsable) return;
    this.#flushes.request(this.#state.logEndOffset);
    if (this.#flushes.isDue) this.#wake();
  }

  /** Runs `work` between two writes. A disk error in it takes the log offline. */
  async exclusively(work: () => Promise<void>): Promise<void> {
    await this.#health.guarded(
      this.#serial.run(async () => {
        if (this.#storing !== undefined) await this.#storing;
        this.#health.assertUsable();
        return work();
      }),
    );
  }

  /** Carries out the next queued item. Other parts may call this only within `exclusively`. */
  writeNext(): Promise<void> {
    if (!this.#health.isUsable) return Promise.resolve();
    return this.#fitsJournal() ? this.#writeToJournal() : this.#writeOther();
  }

  async #writeOther(): Promise<void> {
    const next = this.#queue.peek();
    if (this.#storing !== undefined) return this.#storing.then(() => this.writeNext());
    if (next === undefined) return this.#writeBarrier();
    if (next.type === "checkpoint") {
      this.#queue.shift();
      // A checkpoint asserts that everything below it is fsynced in the segments.
      await this.storeJournaled();
      await this.#writeBarrier();
      const { states } = this.#context.directory;
      this.#health.inBackground(states.commit(this.#state.storing(next.checkpoint)));
      return;
    }
    if (next.type === "append-times") {
      this.#queue.shift();
      const { directory, key } = this.#context;
      this.#state.head = { ...this.#state.head, appendTimes: this.#state.appendTimes };
      return directory.states.commit([{ type: "head", replica: key, head: this.#state.head }]);
    }
    if (next.type === "seal") {
      this.#queue.shift();
      return this.#seal(next.segment, next.checkpoint);
    }
    return this.#suitsJournal() ? this.#writePastJournal() : this.#writeToSegment(WRITE_BYTES);
  }

  /** Writes the journaled batches to their segment. Other parts call this within `exclusively`. */
  async storeJournaled(): Promise<void> {
    if (this.storedEnd < this.#writtenEnd) await this.#writeToSegment(0);
  }

  /**
   * Stores journaled batches because the journal needs the space, while appends go on. The log is clean
   * afterwards if that was all of it, so that recovery time does not grow with the number of logs.
   */
  async relieveJournal(): Promise<void> {
    await this.#serial.run(async () => {
      if (this.#health.isUsable) void this.#storeInBackground(true);
    });
    await this.#storing;
  }

  /** Resolves when the writer is idle, which includes after a failure. */
  async drained(): Promise<void> {
    while (this.#draining !== undefined) await this.#draining;
  }

  /** Marks an idle log as clean, so that crash recovery need not verify it. */
  async settleIfIdle(): Promise<void> {
    const idleMs = this.#context.ports.clock.monotonicMs() - this.#lastAppendMs;
    if (!this.#health.isUsable || this.#draining || idleMs < IDLE_MS) return;
    this.#state.cache.clear();
    if (this.#state.head.cleanEnd !== null) return;
    await this.markClean();
  }

  /** Fsyncs the log and stores its clean flag, unless more work is queued. */
  markClean(): Promise<void> {
    return this.exclusively(() => this.#becomeClean());
  }

  /** After a truncation, the log ends at `end` and is fully fsynced. */
  restartAt(end: Offset): void {
    this.#writtenEnd = end;
    this.#durableEndOffset = end;
    this.#flushes.restartAt(end);
  }

  /** After a failed truncation, the disk may hold nothing at or above `end`. */
  limitDurableEnd(end: Offset): void {
    this.#durableEndOffset = Math.min(this.#durableEndOffset, end);
  }

  /** Drops the queued work and rejects pending flushes with `error`. */
  stop(error: OttlaError): void {
    this.#queue.clear();
    this.#flushes.stop(error);
  }

  /** After `stop`, resolves when no disk operation is in progress. */
  async stopped(): Promise<void> {
    await this.#draining;
    await this.#serial.run(async () => this.#storing);
  }

  #enqueue(batch: Batch, nowMs: number): void {
    const state = this.#state;
    const { header, bytes } = batch;
    assert(
      header.baseOffset === state.logEndOffset,
      `batch at ${header.baseOffset} does not continue the log at ${state.logEndOffset}`,
    );
    const { isEmpty, sizeBytes } = state.layout.active;
    if (!isEmpty && bytes.length > state.config.segmentBytes - sizeBytes) this.#roll();
    const segment = state.layout.active;
    if (state.checkpoints.isDue(segment, state.producers.size)) {
      this.#queue.push({ type: "checkpoint", checkpoint: state.takeCheckpoint() });
    }
    this.#hasTransactions ||= isTransactional(header);
    const timeIndex = state.add(batch, nowMs);
    this.#shared.onAppended(bytes.length, state.isCompacted);
    this.#queue.push({ type: "batch", batch, segment, timeIndex });
  }

  /** Starts a new segment. The old one is sealed once its batches are written. */
  #roll(): void {
    const segment = this.#state.layout.active;
    this.#state.startSegment();
    this.#queue.push({ type: "seal", segment, checkpoint: this.#state.takeCheckpoint() });
  }

  #wake(): void {
    if (this.#draining !== undefined || !this.#health.isUsable) return;
    const draining = this.#drain();
    this.#draining = draining;
    draining.catch((error: unknown) => {
      // The loop handles storage errors, so this is a bug in a listener or in the writer.
      this.#context.ports.fatal(`log writer of ${this.#context.key} failed`, error);
    });
  }

  async #drain(): Promise<void> {
    while (!this.#queue.isEmpty || this.#flushes.isDue) {
      if (!this.#health.isUsable) break;
      try {
        await this.#serial.run(() => this.writeNext());
      } catch (error) {
        // A write is never retried: an fsync that succeeds after a failed one does not prove that the
        // data is on disk. The log goes offline until it is verified.
        if (error instanceof AssertionError) throw error;
        this.#health.fail(error);
      }
    }
    this.#draining = undefined;
  }

  #fitsJournal(): boolean {
    return this.#suitsJournal() && this.#context.directory.journal.hasSpace;
  }

  #suitsJournal(): boolean {
    const { directory, key } = this.#context;
    const { journal } = directory;
    const next = this.#queue.peek();
    return (
      next?.type === "batch" &&
      next.batch.bytes.length < LARGE_BATCH_BYTES &&
      directory.formatVersion >= JOURNAL_FORMAT &&
      isStrict(this.#state.config) &&
      // The journal's sync does not cover earlier writes to the segment.
      this.flushedEnd === this.#writtenEnd &&
      this.#queue.bytes < JOURNAL_WRITE_BYTES &&
      !reaches(journal.heldBy(key), JOURNALED_MAX)
    );
  }

  async #writeToJournal(): Promise<void> {
    const { directory, key } = this.#context;
    const state = this.#state;
    const journalId = state.head.journalId ?? directory.journal.newId();
    const inheritedProducersBelow = state.producers.inheritedBelow;
    if (
      journalId !== state.head.journalId ||
      inheritedProducersBelow !== state.head.inheritedProducersBelow
    ) {
      // Recovery ignores entries whose id is not in the stored head, so the head must be durable first.
      state.head = { ...state.head, journalId, inheritedProducersBelow };
      await directory.states.commit([{ type: "head", replica: key, head: state.head }]);
      if (!this.#health.isUsable) return;
    } else this.#storeIfDue();
    const run = this.#queue.takeRun(JOURNAL_WRITE_BYTES);
    await directory.journal.append(key, journalId, run);
    if (!this.#health.isUsable) return;
    this.#queue.settled(bytesOf(run));
    const end = lastOffset((run.at(-1) as QueuedBatch).batch.header) + 1;
    if (this.#cachedWritesCount > 0) this.#cachedWritesCount--;
    else state.cache.dropBelow(end);
    this.#advance(end, true);
  }

  /** Logs under the same load are due together, so they take turns. */
  #storeIfDue(): void {
    const { directory, key } = this.#context;
    if (directory.isStoringJournal || !reaches(directory.journal.heldBy(key), STORE_AT)) return;
    directory.isStoringJournal = true;
    void this.#storeInBackground(false).finally(() => {
      directory.isStoringJournal = false;
    });
  }

  /** Moves journaled batches to the segment, while appends go on to the journal. Never rejects. */
  async #storeInBackground(mayClean: boolean): Promise<void> {
    const { directory, key, ports } = this.#context;
    const held = directory.journal.heldBy(key);
    if (held === undefined || this.#storing !== undefined) return;
    // Followers and consumers are about to read the uncommitted batches, so a few may stay in memory.
    const committedCount = held.countBelow(this.#state.savedHighWatermark);
    const count = 2 * committedCount > held.count ? committedCount : held.count;
    // Recovery drops a clean log's journal entries below its checkpoint, so none may be left behind.
    const storesAll = count === held.count && this.#queue.isEmpty;
    const checkpoint = mayClean && storesAll ? this.#state.takeCheckpoint() : undefined;
    this.#storing = this.#writeToSegment(0, count)
      .then(async () => {
        if (checkpoint !== undefined && this.#health.isUsable) await this.#commitClean(checkpoint);
      })
      .catch((error: unknown) => {
        if (error instanceof AssertionError) ports.fatal(`log writer of ${key} failed`, error);
        else this.#health.fail(error);
      })
      .finally(() => {
        this.#storing = undefined;
      });
    await this.#storing;
  }

  /**
   * When the journal is full, thousands of logs may get here at once. Each one that writes its segment
   * frees space in the journal, so those that waited try the journal again.
   */
  async #writePastJournal(): Promise<void> {
    const fitsJournal = await this.#context.directory.overflowWrites.run(async () => {
      if (!this.#health.isUsable) return false;
      if (this.#fitsJournal()) return true;
      await this.#writeToSegment(WRITE_BYTES);
      return false;
    });
    if (fitsJournal && this.#health.isUsable) await this.#writeToJournal();
  }

  /** Writes the journaled batches or the first of them, and about `queuedBytes` of the queued ones. */
  async #writeToSegment(queuedBytes: number, journaledCount?: number): Promise<void> {
    if (this.#state.head.cleanEnd !== null) await this.#becomeDirty();
    const { ports, pool, directory, key } = this.#context;
    // An older release would write checkpoints without the open transactions. The cluster's level
    // does not tell when to raise the format, because a follower's metadata may lag behind its log.
    if (this.#hasTransactions && directory.formatVersion < TRANSACTIONS_FORMAT) {
      await directory.raiseFormat(TRANSACTIONS_FORMAT);
    }
    // The configuration may change during any await, but this write must agree with the head.
    const syncsAlways = isStrict(this.#state.config);
    if (!syncsAlways && this.#state.head.syncsEveryWrite === true) {
      this.#state.head = { ...this.#state.head, syncsEveryWrite: undefined };
      await directory.states.commit([{ type: "head", replica: key, head: this.#state.head }]);
    }
    this.#health.assertUsable();
    const held = directory.journal.heldBy(key);
    const journaled = held?.toStore(journaledCount ?? held.count) ?? [];
    const run = queuedBytes > 0 ? this.#queue.takeRun(queuedBytes) : [];
    const segment = run[0]?.segment ?? this.#state.layout.before(this.#writtenEnd);
    assert(segment !== undefined, "journaled batches belong to a segment");
    if (!segment.onDisk) {
      await ports.files.makeDirectory(segment.path);
      segment.onDisk = true;
    }
    const stored = [...journaled, ...run];
    const { operations, bytes, messages } = writeOf(stored, this.#context);
    const end = lastOffset((stored.at(-1) as BatchToStore).batch.header) + 1;
    // The journal releases its batches after this write, so a power loss would lose them without a sync.
    const sync =
      syncsAlways || journaled.length > 0 || isStrict(this.#state.config) || this.#flushes.isDue;
    const startedMs = ports.clock.monotonicMs();
    await pool.append(segment.path, operations, { sync, create: true });
    directory.journal.release(key, end);
    if (this.#health.failure !== undefined) return;
    observeWrite(ports, startedMs, sync);
    directory.noteWritten(bytes);
    if (run.length === 0) return;
    this.#queue.settled(bytesOf(run));
    if (bytesOf(run) >= LARGE_BATCH_BYTES) this.#cachedWritesCount = CACHED_WRITES_COUNT;
    if (!sync) this.#flushes.written(end, messages, this.#state.config);
    this.#advance(end, sync);
  }

  /** Fsyncs the batches that the relaxed profile wrote without fsync. */
  async #writeBarrier(): Promise<void> {
    if (this.flushedEnd >= this.#writtenEnd) return;
    const end = this.#writtenEnd;
    const segment = this.#state.layout.before(end);
    assert(segment !== undefined, "written batches belong to a segment");
    await this.#writeBarrierAt(segment, end);
    this.#advance(end, true);
  }

  async #writeBarrierAt(segment: Segment, end: Offset): Promise<void> {
    const { ports, pool } = this.#context;
    const startedMs = ports.clock.monotonicMs();
    await pool.append(segment.path, [barrier(end)], { sync: true, create: false });
    observeWrite(ports, startedMs, true);
  }

  async #seal(segment: Segment, checkpoint: Checkpoint): Promise<void> {
    await this.storeJournaled();
    if (this.flushedEnd < segment.endOffset) {
      await this.#writeBarrierAt(segment, segment.endOffset);
      this.#advance(segment.endOffset, true);
    }
    const { directory, key, pool } = this.#context;
    await directory.states.commit([
      { type: "segment", replica: key, segment: segment.summary() },
      ...this.#state.storing(checkpoint),
    ]);
    segment.sealed = true;
    // Closing releases the write buffers at once. A reader reopens the segment with small ones.
    void pool.close(segment.path);
  }

  /**
   * Records that every batch below `writtenEnd` is written, and raises `durableEndOffset`, on which
   * acknowledgements and followers' reports rest. With `flush.messages=1`, the default, that needs an
   * fsync. Otherwise a write is enough, and a power loss can lose acknowledged records.
   */
  #advance(writtenEnd: Offset, synced: boolean): void {
    this.#writtenEnd = writtenEnd;
    this.#state.cache.writtenUpTo(writtenEnd);
    if (synced) {
      this.#flushes.synced(writtenEnd);
      this.#raiseDurableMark();
    }
    const durableEnd = isStrict(this.#state.config) ? this.flushedEnd : writtenEnd;
    if (durableEnd > this.#durableEndOffset) {
      this.#durableEndOffset = durableEnd;
      this.#notifyDurable();
    }
    if (synced) this.#flushes.resolveWaiters();
  }

  #notifyDurable(): void {
    try {
      this.#onDurable();
    } catch (error) {
      // A bug in the listener must not be mistaken for a storage error.
      this.#context.ports.fatal(`listener of ${this.#context.key} failed`, error);
    }
  }

  /** A replica that lost its tail keeps the old mark until it has refetched past it. */
  #raiseDurableMark(): void {
    const { marks } = this.#context.directory;
    const end = this.flushedEnd;
    if (end === 0 || end < marks.get(this.#context.key).end) return;
    marks.set(this.#context.key, { end, epoch: this.#state.epochs.epochAt(end - 1) });
  }

  /**
   * Durably clears the clean flag before the first write to a clean log. The store must still end
   * where the flag says, because appending above a hole would hide the hole. The flag goes first, so
   * that damage found during a shutdown has the log verified at the next start.
   */
  async #becomeDirty(): Promise<void> {
    const { directory, key } = this.#context;
    const state = this.#state;
    const inheritedProducersBelow = state.producers.inheritedBelow;
    const syncsEveryWrite = isStrict(state.config) || undefined;
    state.head = { ...state.head, cleanEnd: null, inheritedProducersBelow, syncsEveryWrite };
    await directory.states.commit([{ type: "head", replica: key, head: state.head }]);
    if (this.#isEndChecked) return;
    const end = this.storedEnd;
    if (!(await this.#reads.reach(end))) {
      const message = `the log closed at offset ${end} lost its last batch`;
      throw new OttlaError("KAFKA_STORAGE_ERROR", message);
    }
    this.#isEndChecked = true;
  }

  async #becomeClean(): Promise<void> {
    const state = this.#state;
    if (state.head.cleanEnd !== null || !this.#queue.isEmpty) return;
    await this.storeJournaled();
    await this.#writeBarrier();
    // The checkpoint is taken in the same turn that finds the queue empty and the log fsynced.
    if (!this.#queue.isEmpty || this.flushedEnd !== state.logEndOffset) return;
    await this.#commitClean(state.takeCheckpoint());
  }

  /** The segments end at the checkpoint, and are fsynced. */
  async #commitClean(checkpoint: Checkpoint): Promise<void> {
    const { directory, key } = this.#context;
    const state = this.#state;
    const head: ReplicaHead = {
      ...state.head,
      cleanEnd: checkpoint.offset,
      syncsEveryWrite: undefined,
    };
    const changes = state.storing(checkpoint);
    state.head = head;
    await directory.states.commit([...changes, { type: "head", replica: key, head }]);
  }
}

function reaches(
  held: { readonly memoryBytes: number; readonly count: number } | undefined,
  limit: { readonly bytes: number; readonly count: number },
): boolean {
  return held !== undefined && (held.memoryBytes >= limit.bytes || held.count >= limit.count);
}

function bytesOf(run: readonly QueuedBatch[]): number {
  return run.reduce((sum, { batch }) => sum + batch.bytes.length, 0);
}
