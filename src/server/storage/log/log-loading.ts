/**
 * Loads a log from disk. A cleanly closed log is loaded from its last checkpoint alone. For any
 * other log, every batch after a checkpoint is read and verified. Loading also completes a pending
 * truncation, whether it was just requested or interrupted by a crash.
 *
 * The log's batches in the journal continue its segments. They stay there if the segments are clean,
 * so that no database is opened. Otherwise they are written to the last segment, and the log gives up
 * its journal id, which voids any entry that a gap or a failed write left behind.
 *
 * The durable mark decides what a defect (hole, bad CRC, decreasing epoch, damaged database) means.
 * At or above the mark, it is the torn end of unacknowledged writes and is truncated. Below the
 * mark, durable batches are gone and the replica must be rebuilt from its peers. An intact log that
 * ends below its mark has lost its tail; it is kept and reported. The stored mark may be a second old,
 * so it is first raised to what the journal and the segments prove.
 */
import { isErrorCode, OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { LeaderEpoch, Offset } from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import { LeaderEpochs } from "../../../core/replica/leader-epochs.ts";
import { ProducerStates } from "../../../core/replica/producer-states.ts";
import { AbortedIndex, TransactionIndex } from "../../../core/replica/transaction-index.ts";
import type { KeyValueStore } from "../../../ports/key-value-store.ts";
import { TRANSACTIONS_FORMAT } from "../directory/formats.ts";
import { DELETED_SUFFIX } from "../directory/replica-names.ts";
import type { ReplicaHead, ReplicaState, StateChange } from "../directory/replica-states.ts";
import { continuation } from "../journal/replay.ts";
import { type BatchToStore, parseStoredBatches, writeOf } from "../segments/entries.ts";
import { isBatchKey, segmentBase, segmentName } from "../segments/keys.ts";
import {
  barrier,
  deleteEntriesFrom,
  endOfStore,
  hasBatchBefore,
  Segment,
  visitEntries,
} from "../segments/segment.ts";
import { recoverSwap } from "../segments/swap.ts";
import { type Checkpoint, emptySegmentSummary, type SegmentSummary } from "./checkpoint.ts";
import type { LogContext } from "./log-context.ts";
import { abortedFloor, type LinkedAborts, linkedAborts, StoredAborts } from "./stored-aborts.ts";

/**
 * - `trust`: do not read a log that was closed cleanly.
 * - `tail`: read the batches after the last checkpoint.
 * - `whole`: read every batch, because one failed its CRC and the checkpoints cannot be relied on.
 */
export type LoadMode = "trust" | "tail" | "whole";

export interface LoadedLog {
  readonly head: ReplicaHead;
  readonly highWatermark: Offset;
  readonly logEndOffset: Offset;
  /** The batches from here to the log end are only in the journal. */
  readonly storedEnd: Offset;
  /** At least one; the last is the active one. */
  readonly segments: readonly Segment[];
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerStates;
  readonly transactions: TransactionIndex;
  readonly storedAborts: StoredAborts;
  readonly checkpointOffsets: readonly Offset[];
  /** The producers in the last checkpoint. Undefined if it lacks the times of their writes. */
  readonly storedProducersCount: number | undefined;
}

export type LoadResult =
  | {
      readonly type: "loaded";
      readonly log: LoadedLog;
      readonly verified: boolean;
      readonly truncated: { readonly from: Offset; readonly to: Offset } | undefined;
      /** The log ends below its durable mark. */
      readonly lost: boolean;
    }
  | { readonly type: "damaged"; readonly reason: string };

/** Renames first, so that a crash during the removal leaves nothing that looks like a log. */
export async function removeDirectory(context: LogContext, path: string): Promise<void> {
  const { files } = context.ports;
  const deletedPath = path + DELETED_SUFFIX;
  await context.pool.close(path);
  await files.remove(deletedPath);
  await files.rename(path, deletedPath);
  await files.remove(deletedPath);
}

/**
 * Advances the start of the epoch history. The epoch that covers `start` is kept unless the log is
 * empty.
 */
export function raiseEpochStart(epochs: LeaderEpochs, start: Offset, end: Offset): void {
  // With an empty log the covering epoch must not move to the start: the next epoch begins there.
  if (start < end) epochs.raiseStart(start);
}

function emptyCheckpoint(offset: Offset): Checkpoint {
  // Any producer may have written below the offset, unless the log starts at 0.
  const producerCoverage = { lostIds: offset === 0 ? [] : undefined, firstSequences: [] };
  return {
    offset,
    segment: emptySegmentSummary(offset),
    epochs: [],
    producers: [],
    producerCoverage,
  };
}

/** A checkpoint with the aborted transactions below it. */
interface FoldStart extends Checkpoint {
  readonly aborted?: LinkedAborts;
  /** The stored high watermark. */
  readonly highWatermark?: Offset;
}

/** The state that is rebuilt by replaying batches in order from a checkpoint. */
class Fold {
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerStates;
  readonly transactions = new TransactionIndex();
  readonly storedAborts: StoredAborts;
  /** See `LoadedLog`. */
  storedProducersCount: number | undefined;
  /** The offset at which the replay began. */
  readonly start: Offset;
  /** Summaries of segments that were read to their end. */
  readonly sealed: SegmentSummary[] = [];
  readonly #path: string;
  readonly #nowMs: number;
  readonly #highWatermark: Offset;
  segment: Segment;

  constructor({ key, path, producerBudget }: LogContext, from: FoldStart, nowMs: number) {
    this.#path = path;
    this.#nowMs = nowMs;
    this.epochs = new LeaderEpochs(from.epochs);
    this.producers = new ProducerStates(producerBudget);
    this.producers.restore(from.producers, from.producerCoverage, nowMs);
    this.storedProducersCount = from.producerCoverage?.writes && from.producers.length;
    this.transactions.restore(
      from.aborted?.index ?? new AbortedIndex(),
      from.transactions?.recentMarkers ?? [],
    );
    this.storedAborts = new StoredAborts(key, from.offset, from.aborted?.pagedUpTo ?? 0);
    this.start = from.offset;
    this.#highWatermark = from.highWatermark ?? 0;
    this.segment = new Segment(path, from.segment, true);
  }

  get end(): Offset {
    return this.segment.endOffset;
  }

  startSegment(baseOffset: Offset): void {
    this.sealed.push(this.segment.summary());
    this.segment = new Segment(this.#path, emptySegmentSummary(baseOffset), true);
  }

  /** Returns as `Segment.add`. Throws CORRUPT_MESSAGE if the batch does not continue the log. */
  add(batch: Batch): number | undefined {
    const { header } = batch;
    if (header.baseOffset !== this.end) {
      throw new OttlaError(
        "CORRUPT_MESSAGE",
        `offset ${this.end} is missing, the next batch starts at ${header.baseOffset}`,
      );
    }
    if (header.leaderEpoch < this.epochs.latest) {
      throw new OttlaError(
        "CORRUPT_MESSAGE",
        `leader epoch ${header.leaderEpoch} at offset ${header.baseOffset} follows ${this.epochs.latest}`,
      );
    }
    this.epochs.assign(header.leaderEpoch, header.baseOffset);
    const ended = this.producers.apply(batch);
    if (ended !== undefined) {
      this.transactions.add(ended);
      this.transactions.replicatedUpTo(this.#highWatermark);
    }
    return this.segment.add(batch, this.#nowMs);
  }
}

export async function loadLog(context: LogContext, mode: LoadMode): Promise<LoadResult> {
  return new LogLoader(context).load(mode);
}

class LogLoader {
  readonly #context: LogContext;
  readonly #state: ReplicaState;
  #bases: Offset[] = [];
  #head: ReplicaHead;
  #mark: Offset;
  /** -1: unknown. */
  #markEpoch: LeaderEpoch;
  /** The log was emptied, so all earlier checkpoints are void. */
  #emptied = false;
  /** The scan has found damage that no torn write explains. */
  #hasLostSynced = false;

  constructor(context: LogContext) {
    const { directory, key, replica } = context;
    this.#context = context;
    this.#state = directory.states.get(key);
    this.#head = this.#state.head ?? {
      topic: replica.topic,
      logStartOffset: 0,
      cleanEnd: null,
      cut: null,
      inheritedProducersBelow: context.inheritedProducersBelow,
    };
    this.#mark = directory.marks.get(key).end;
    this.#markEpoch = directory.marks.get(key).epoch;
  }

  async load(mode: LoadMode): Promise<LoadResult> {
    if (this.#state.damaged) {
      return { type: "damaged", reason: "the replica's stored state fails its CRC" };
    }
    const { directory, key } = this.#context;
    directory.journal.releaseOthers(
      key,
      this.#head.cut === null ? this.#head.journalId : undefined,
    );
    await this.#syncDirectory();
    await this.#findSegments(await this.#finishSwap());
    const [first] = this.#bases;
    if (this.#state.head === undefined && first !== undefined) {
      this.#head = { ...this.#head, logStartOffset: first };
    }
    try {
      await this.#finishCut();
    } catch (error) {
      const { code, message } = toOttlaError(error);
      if (code === "CORRUPT_MESSAGE") return { type: "damaged", reason: message };
      throw error;
    }
    await this.#finishRetention();
    if (mode === "trust") {
      const log = await directory.states.loads.run(() => this.#loadClean());
      if (log !== undefined) {
        return { type: "loaded", log, verified: false, truncated: undefined, lost: false };
      }
    }
    return this.#verify(mode === "whole");
  }

  /**
   * Syncs the replica's directory. A swap, truncation or roll may have stopped between a rename and
   * its sync. It then looks complete and its intent is dropped, so it would not be redone after a
   * power loss.
   */
  async #syncDirectory(): Promise<void> {
    const { head, swap } = this.#state;
    const { path, ports } = this.#context;
    if (swap !== undefined || head?.cleanEnd === null) await ports.files.syncDirectory(path);
  }

  /** Returns the names in the replica's directory. */
  async #finishSwap(): Promise<readonly string[]> {
    const { directory, key, path, ports } = this.#context;
    const { swap } = this.#state;
    const names = await recoverSwap(ports.files, path, swap);
    if (swap !== undefined) await directory.states.commit([{ type: "drop-swap", replica: key }]);
    return names;
  }

  async #findSegments(names: readonly string[]): Promise<void> {
    const { files } = this.#context.ports;
    for (const name of names) {
      const base = segmentBase(name);
      if (base !== undefined) this.#bases.push(base);
      else if (name.endsWith(DELETED_SUFFIX)) await files.remove(`${this.#context.path}/${name}`);
    }
  }

  #segmentPath(base: Offset): string {
    return `${this.#context.path}/${segmentName(base)}`;
  }

  async #finishCut(): Promise<void> {
    const { cut } = this.#head;
    if (cut === null) return;
    await this.#deleteFrom(cut.offset, cut.reset);
    this.#emptied = cut.reset;
    if (cut.keepsMark) return;
    if (cut.offset < this.#mark) this.#markEpoch = -1;
    this.#mark = Math.min(this.#mark, cut.offset);
  }

  /** Deletes everything at and above `offset`, newest first. With `all`, deletes every segment. */
  async #deleteFrom(offset: Offset, all: boolean): Promise<void> {
    const kept = all ? [] : this.#bases.filter((base) => base < offset);
    for (const base of this.#bases.slice(kept.length).reverse()) {
      await removeDirectory(this.#context, this.#segmentPath(base));
    }
    this.#bases = kept;
    const last = kept.at(-1);
    if (last === undefined) return;
    await this.#context.pool.use(this.#segmentPath(last), { active: true, create: true }, (store) =>
      deleteEntriesFrom(store, offset, this.#context.ports.codecs.crc32c),
    );
  }

  /** Removes leftover segments below the log start, which advances before they are deleted. */
  async #finishRetention(): Promise<void> {
    const { logStartOffset } = this.#head;
    while ((this.#bases[1] ?? Number.POSITIVE_INFINITY) <= logStartOffset) {
      await removeDirectory(this.#context, this.#segmentPath(this.#bases[0] as Offset));
      this.#bases.shift();
    }
  }

  async #loadClean(): Promise<LoadedLog | undefined> {
    const { cleanEnd, cut } = this.#head;
    if (cleanEnd === null || cut !== null) return undefined;
    const { directory, key, ports } = this.#context;
    const { states, journal } = directory;
    const journaled = continuation(journal.batchesOf(key), cleanEnd);
    if (journaled.hasGap || journaled.end < this.#mark) return undefined;
    const checkpoint = await states.checkpoint(key, cleanEnd);
    if (checkpoint === undefined || !this.#covers(checkpoint)) return undefined;
    const last = this.#bases.at(-1);
    if (last !== undefined && last > checkpoint.segment.baseOffset) return undefined;
    const start = await this.#withAborts(checkpoint);
    if (start === undefined) return undefined;
    const obsolete = checkpoint.transactions ? await this.#obsoleteAborts(cleanEnd) : [];
    const { highWatermark } = this.#state;
    const fold = new Fold(this.#context, { ...start, highWatermark }, ports.clock.wallMs());
    fold.storedAborts.obsolete = obsolete;
    const timeIndexes = journaled.entries.map(({ batch }) => fold.add(batch));
    journal.release(key, cleanEnd);
    journal.heldBy(key)?.setTimeIndexes(timeIndexes);
    return this.#loaded(fold, this.#head, cleanEnd);
  }

  /** Returns undefined if an aborted transaction below the checkpoint is missing or damaged. */
  async #withAborts(checkpoint: Checkpoint): Promise<FoldStart | undefined> {
    const lastOffset = checkpoint.transactions?.lastAbortOffset ?? -1;
    const floor = abortedFloor(this.#head.logStartOffset, this.#state);
    if (lastOffset < floor) return checkpoint;
    const { directory, key } = this.#context;
    const aborted = await linkedAborts(directory.states, key, lastOffset, floor);
    return aborted === undefined ? undefined : { ...checkpoint, aborted };
  }

  /** The stored aborts below `end` that have no records left. */
  async #obsoleteAborts(end: Offset): Promise<Offset[]> {
    const { directory, key } = this.#context;
    const upTo = Math.min(end, abortedFloor(this.#head.logStartOffset, this.#state));
    return upTo > 0 ? await directory.states.abortOffsets(key, { upTo }) : [];
  }

  /** Returns the changes that replace the stored aborts of the replayed part of the log. */
  async #settlingAborts({ transactions, storedAborts, start, end }: Fold): Promise<StateChange[]> {
    const { directory, key: replica } = this.#context;
    const floor = abortedFloor(this.#head.logStartOffset, this.#state);
    let replaced: Offset[] = [];
    if (directory.formatVersion >= TRANSACTIONS_FORMAT && this.#state.head) {
      replaced = await directory.states.abortOffsets(replica, { from: start });
      storedAborts.obsolete = await this.#obsoleteAborts(start);
    }
    return [
      ...replaced.map((offset) => ({ type: "drop-abort", replica, offset }) as const),
      ...storedAborts.dropping(transactions, floor),
      ...storedAborts.storing(transactions, end),
    ];
  }

  /** Whether everything before the checkpoint's segment is accounted for, and that segment is there. */
  #covers(checkpoint: Checkpoint): boolean {
    const { segment } = checkpoint;
    if (segment.sizeBytes > 0 && !this.#bases.includes(segment.baseOffset)) return false;
    let expected: Offset | undefined;
    for (const base of this.#bases) {
      if (base >= segment.baseOffset) break;
      const summary = this.#state.segments.get(base);
      if (summary === undefined || (expected ?? base) !== base) return false;
      expected = summary.endOffset;
    }
    const first = this.#bases[0] ?? segment.baseOffset;
    return (
      (expected ?? segment.baseOffset) === segment.baseOffset && first <= this.#head.logStartOffset
    );
  }

  /**
   * Whether the log still holds the batch just below the checkpoint. That batch was synced first,
   * but a disk may lose it anyway.
   */
  async #reaches({ offset }: Checkpoint): Promise<boolean> {
    const base = this.#bases.findLast((each) => each < offset);
    if (base === undefined) return true;
    const path = this.#segmentPath(base);
    const active = base === this.#bases.at(-1);
    try {
      return await this.#context.pool.use(path, { active, create: false }, (store) =>
        hasBatchBefore(store, offset, this.#context.ports.codecs.crc32c),
      );
    } catch (error) {
      // Leave the damage to the scan, which compares its position with the mark.
      if (toOttlaError(error).code === "DIRECTORY_DAMAGED") return false;
      throw error;
    }
  }

  async #startingPoint(whole: boolean): Promise<FoldStart> {
    const { states } = this.#context.directory;
    const { key } = this.#context;
    if (!whole) {
      const limit = this.#head.cut?.offset ?? Number.POSITIVE_INFINITY;
      for (const offset of (await states.checkpointOffsets(key)).reverse()) {
        if (offset > limit || this.#emptied) continue;
        const checkpoint = await states.checkpoint(key, offset);
        if (checkpoint === undefined || !this.#covers(checkpoint)) continue;
        const start = await this.#withAborts(checkpoint);
        if (start !== undefined && (await this.#reaches(checkpoint))) return start;
      }
    }
    const { logStartOffset } = this.#head;
    // A first segment above the log start is a hole, found when it is visited.
    const base = Math.min(this.#bases[0] ?? logStartOffset, logStartOffset);
    return { ...emptyCheckpoint(base), producers: this.#head.cut?.producers ?? [] };
  }

  async #verify(whole: boolean): Promise<LoadResult> {
    const nowMs = this.#context.ports.clock.wallMs();
    const start = await this.#startingPoint(whole);
    const { highWatermark } = this.#state;
    let fold = new Fold(this.#context, { ...start, highWatermark }, nowMs);
    const defect = await this.#scan(fold);
    const storedEnd = fold.end;
    const journaled = this.#foldJournaled(fold);
    const { logStartOffset } = this.#head;
    if (defect === undefined && fold.end < logStartOffset && this.#bases.length > 0) {
      // Segments are removed in any order, so a crash can leave one that ends below the log start.
      // It must not hide the journaled batches of an active segment that has no directory yet.
      await this.#deleteFrom(logStartOffset, true);
      return this.#verify(whole);
    }
    const otherEpoch = this.#otherEpoch(fold);
    if (otherEpoch !== undefined) return { type: "damaged", reason: otherEpoch };
    const { journal, marks } = this.#context.directory;
    const provenEnd = this.#hasLostSynced
      ? fold.end + 1
      : journal.provenEnd(this.#context.key, fold.end);
    this.#mark = Math.max(this.#mark, provenEnd);
    const lost = this.#isLost(Math.max(fold.end, logStartOffset));
    if (lost) {
      marks.expect(this.#context.key, this.#mark);
      marks.forgetEpoch(this.#context.key);
      await marks.write();
    }
    let truncated: { from: Offset; to: Offset } | undefined;
    if (defect !== undefined) {
      const reason = `at offset ${storedEnd}, durable mark ${this.#mark}: ${defect}`;
      if (fold.end < this.#mark || lost) return { type: "damaged", reason };
      truncated = { from: await this.#foundEnd(fold.end), to: fold.end };
      try {
        await this.#deleteFrom(storedEnd, false);
      } catch (error) {
        // The database cannot be opened, and it also holds batches below the truncation point.
        if (toOttlaError(error).code === "DIRECTORY_DAMAGED") return { type: "damaged", reason };
        throw error;
      }
      this.#context.ports.logger.warn("log truncated at a defect above its durable mark", {
        replica: this.#context.key,
        reason,
      });
    }
    if (fold.end < logStartOffset) {
      // The remaining records were already deleted for readers. Lowering the log start would
      // restore them.
      await this.#deleteFrom(logStartOffset, true);
      this.#emptied = true;
      fold = new Fold(this.#context, emptyCheckpoint(logStartOffset), nowMs);
    } else if (journaled.length > 0) await this.#store(fold.segment, journaled);
    const log = await this.#settle(fold);
    return { type: "loaded", log, verified: true, truncated, lost };
  }

  /** Adds the journaled batches that continue the log, and returns them. */
  #foldJournaled(fold: Fold): readonly BatchToStore[] {
    // Below the cleaned offset, the journal's batches may hold records that the cleaner removed.
    if (fold.end < (this.#state.cleanedOffset ?? 0)) return [];
    const { directory, key } = this.#context;
    const { entries } = continuation(directory.journal.batchesOf(key), fold.end);
    return entries.map(({ batch }) => ({ batch, timeIndex: fold.add(batch) }));
  }

  async #store(segment: Segment, batches: readonly BatchToStore[]): Promise<void> {
    const { directory, key, pool } = this.#context;
    if (this.#head.cleanEnd !== null) {
      this.#head = { ...this.#head, cleanEnd: null };
      await directory.states.commit([{ type: "head", replica: key, head: this.#head }]);
    }
    await pool.use(segment.path, { active: true, create: true }, (store) =>
      store.write(writeOf(batches, this.#context).operations, { sync: true }),
    );
    if (!this.#bases.includes(segment.baseOffset)) this.#bases.push(segment.baseOffset);
  }

  #isLost(end: Offset): boolean {
    return end < this.#mark || (this.#context.directory.marks.damaged && this.#bases.length > 0);
  }

  /**
   * Describes the mismatch if the last batch below the mark has a different epoch than the mark.
   */
  #otherEpoch(fold: Fold): string | undefined {
    const last = this.#mark - 1;
    if (this.#markEpoch < 0 || fold.end <= last || last < this.#head.logStartOffset)
      return undefined;
    const epoch = fold.epochs.epochAt(last);
    if (epoch === this.#markEpoch) return undefined;
    return `offset ${last} has leader epoch ${epoch}, but the durable mark has ${this.#markEpoch}`;
  }

  /** Replays batches up to the log end or the first defect. Returns a description of the defect. */
  async #scan(fold: Fold): Promise<string | undefined> {
    const last = this.#bases.at(-1);
    const first = fold.segment.baseOffset;
    for (const base of this.#bases) {
      if (base < first) continue;
      if (base !== fold.segment.baseOffset) {
        // A segment is synced before the next one is created.
        this.#hasLostSynced ||= base !== fold.end;
        if (base !== fold.end) return `the next segment starts at ${base}`;
        fold.startSegment(base);
      }
      const path = this.#segmentPath(base);
      try {
        await this.#context.pool.use(
          path,
          { active: base === last, create: base === last },
          (store, progressed) => this.#scanSegment(store, fold, base === last, progressed),
        );
      } catch (error) {
        const { code, message } = toOttlaError(error);
        if (code !== "CORRUPT_MESSAGE" && code !== "DIRECTORY_DAMAGED") throw error;
        this.#hasLostSynced ||= base !== last;
        return message;
      }
    }
    return undefined;
  }

  async #scanSegment(
    store: KeyValueStore,
    fold: Fold,
    isLast: boolean,
    progressed: () => void,
  ): Promise<void> {
    const isSynced = this.#head.syncsEveryWrite === true && this.#head.cut === null;
    this.#hasLostSynced ||= isSynced && isLast && store.hasLostWrites === true;
    await visitEntries(store, fold.end, (entry) => {
      progressed();
      if (!isBatchKey(entry.key)) return true;
      let batches: readonly Batch[];
      try {
        batches = parseStoredBatches(entry, fold.start, this.#context.ports.codecs.crc32c);
      } catch (error) {
        this.#hasLostSynced ||= isSynced;
        throw error;
      }
      for (const batch of batches) fold.add(batch);
      return true;
    });
  }

  /** The apparent log end, used only in the report. */
  async #foundEnd(atLeast: Offset): Promise<Offset> {
    const last = this.#bases.at(-1) as Offset;
    try {
      const end = await this.#context.pool.use(
        this.#segmentPath(last),
        { active: true, create: true },
        endOfStore,
      );
      return Math.max(end ?? last, atLeast);
    } catch (error) {
      if (isErrorCode(toOttlaError(error).code)) return Math.max(last, atLeast);
      throw error;
    }
  }

  /**
   * Makes the verified log durable and marks it clean, so that the next open need not read it. The
   * lowered mark is written first. While the intent exists, a crash repeats the deletion; after
   * that, a mark above the truncation point would look like a lost tail.
   */
  async #settle(fold: Fold): Promise<LoadedLog> {
    const { directory, key, pool } = this.#context;
    const { states, marks } = directory;
    const { segment } = fold;
    if (!segment.isEmpty) {
      const operations = [barrier(fold.end)];
      await pool.use(segment.path, { active: true, create: true }, (store) =>
        store.write(operations, { sync: true }),
      );
    }
    if (this.#head.cut?.keepsMark === false) {
      const end = Math.min(marks.get(key).end, fold.end);
      marks.set(key, { end, epoch: fold.epochs.epochAt(end - 1) });
      await marks.write();
    }
    const end = fold.end;
    const head: ReplicaHead = {
      ...this.#head,
      cleanEnd: end,
      cut: null,
      journalId: undefined,
      syncsEveryWrite: undefined,
    };
    raiseEpochStart(fold.epochs, head.logStartOffset, end);
    const changes: StateChange[] = [
      { type: "head", replica: key, head },
      ...(await this.#settlingAborts(fold)),
    ];
    for (const offset of await states.checkpointOffsets(key)) {
      if (offset > end || this.#emptied)
        changes.push({ type: "drop-checkpoint", replica: key, offset });
    }
    const checkpoint: Checkpoint = {
      offset: end,
      segment: segment.summary(),
      epochs: fold.epochs.starts,
      producers: fold.producers.entries(),
      producerCoverage: fold.producers.coverage(),
      ...fold.storedAborts.checkpointOf(fold.transactions),
    };
    changes.push({ type: "checkpoint", replica: key, checkpoint });
    if (states.get(key).highWatermark > end) {
      // Otherwise the stale high watermark would apply again once the log has grown past it.
      changes.push({ type: "high-watermark", replica: key, offset: end });
    }
    if ((states.get(key).cleanedOffset ?? 0) > end) {
      // The batches that replace the removed ones are not cleaned, and may have a different
      // history.
      changes.push({ type: "drop-cleaned", replica: key });
    }
    const known = new Set(this.#bases);
    for (const base of this.#state.segments.keys()) {
      if (base >= segment.baseOffset || !known.has(base)) {
        changes.push({ type: "drop-segment", replica: key, baseOffset: base });
      }
    }
    for (const summary of fold.sealed) {
      if (known.has(summary.baseOffset)) {
        changes.push({ type: "segment", replica: key, segment: summary });
      }
    }
    await states.commit(changes);
    fold.storedProducersCount = checkpoint.producers.length;
    directory.journal.release(key);
    return this.#loaded(fold, head, end);
  }

  async #loaded(fold: Fold, head: ReplicaHead, storedEnd: Offset): Promise<LoadedLog> {
    const { key, path, directory } = this.#context;
    const scanned = new Map(fold.sealed.map((summary) => [summary.baseOffset, summary]));
    const segments: Segment[] = [];
    for (const base of this.#bases) {
      if (base >= fold.segment.baseOffset) break;
      const summary = scanned.get(base) ?? this.#state.segments.get(base);
      if (summary !== undefined) segments.push(new Segment(path, summary, true));
    }
    for (const segment of segments) segment.sealed = true;
    fold.segment.onDisk = this.#bases.includes(fold.segment.baseOffset);
    segments.push(fold.segment);
    raiseEpochStart(fold.epochs, head.logStartOffset, fold.end);
    return {
      head,
      highWatermark: Math.min(
        fold.end,
        Math.max(head.logStartOffset, directory.states.get(key).highWatermark),
      ),
      logEndOffset: fold.end,
      storedEnd,
      segments,
      epochs: fold.epochs,
      producers: fold.producers,
      transactions: fold.transactions,
      storedAborts: fold.storedAborts,
      storedProducersCount: fold.storedProducersCount,
      checkpointOffsets: await directory.states.checkpointOffsets(key),
    };
  }
}
