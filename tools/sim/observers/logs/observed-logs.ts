/**
 * Every replica's log as it lies on its disk, kept in step with each write, truncation and crash
 * by watching the stores and the journal: what an invariant compares is what a restart would find, not
 * what a process believes. Of a compacted log it is what it stands for: see `observed-compaction.ts`.
 */
import type { Offset, PartitionIndex, TopicId } from "../../../../src/core/model/ids.ts";
import { partitionKey } from "../../../../src/core/model/ids.ts";
import { lastOffset, readBatchHeader } from "../../../../src/core/record/batch.ts";
import { isBatchKey, segmentBase } from "../../../../src/server/storage/segments/keys.ts";
import { CLEANED_SUFFIX } from "../../../../src/server/storage/segments/swap.ts";
import { parentOf } from "../../../../src/simulation/world/disk/disk-tree.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import type { SimNode } from "../../../../src/simulation/world/sim-node.ts";
import { cachedPartitionKey } from "../partition-keys.ts";
import type { CompactedBatch, ObservedBatch } from "./observed-batch.ts";
import { isSwappedOut, Originals } from "./observed-compaction.ts";
import {
  isInJournalOnly,
  type ObservedEntry,
  ObservedJournal,
  STATES_PATH,
} from "./observed-journal.ts";
import { type BatchChange, StoredRuns } from "./stored-runs.ts";

/** By its process, entry by entry or with a whole segment's directory; or by a loss of power. */
export type Removal = "truncated" | "directory" | "lost";

export interface LogObserver {
  /**
   * A batch reached the disk; `index` is its place among the replica's batches. `restored`: it was
   * there before, and is what a power loss left; a hole before it is for recovery to find.
   */
  onWritten?(log: ObservedLog, batch: ObservedBatch, index: number, restored: boolean): void;
  onRemoved?(log: ObservedLog, batch: ObservedBatch, how: Removal): void;
  /** What a cleaner left reached the disk: of the replica's own, or copied from its leader. */
  onCompacted?(log: ObservedLog, written: CompactedWrite): void;
}

export interface CompactedWrite {
  readonly batch: CompactedBatch;
  /** The batches that it stands for. */
  readonly covered: readonly ObservedBatch[];
  /** What stood for them on this disk before; empty if the replica did not have them. */
  readonly before: ReadonlyMap<Offset, CompactedBatch | undefined>;
}

const NEAR_END = 4;

export class ObservedLog {
  readonly node: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** `<topicId>-<partition>` */
  readonly key: string;
  /** In offset order. Only the observer changes it. */
  readonly batches: ObservedBatch[] = [];
  /** Of a topic with `cleanup.policy=compact`: what its batches were. */
  readonly originals: Originals | undefined;

  constructor(
    node: string,
    place: { readonly topicId: TopicId; readonly partition: PartitionIndex },
    originals: Originals | undefined,
  ) {
    const { topicId, partition } = place;
    this.node = node;
    this.topicId = topicId;
    this.partition = partition;
    this.key = cachedPartitionKey(topicId, partition);
    this.originals = originals;
  }

  get startOffset(): Offset {
    return this.batches[0]?.baseOffset ?? 0;
  }

  get endOffset(): Offset {
    return this.batches.at(-1)?.endOffset ?? 0;
  }

  /** Index of the first batch that ends after `offset`. */
  indexOf(offset: Offset): number {
    let low = 0;
    let high = this.batches.length;
    // Nearly everything happens at the end, and a search from the middle reads batches long cold.
    const near = high - NEAR_END;
    if (near > 0 && (this.batches[near] as ObservedBatch).endOffset <= offset) low = near + 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.batches[middle] as ObservedBatch).endOffset <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The batch that begins at `offset`. */
  at(offset: Offset): ObservedBatch | undefined {
    const batch = this.batches[this.indexOf(offset)];
    return batch?.baseOffset === offset ? batch : undefined;
  }
}

/** `<log.dir>/logs/<topic>-<partition>.<topicId>/<base offset>` */
const SEGMENT_PATH = /\/logs\/[^/]+-(\d+)\.([A-Za-z0-9_-]+)\/(\d{20})$/;

export class ObservedLogs {
  readonly observers: LogObserver[] = [];
  /** Whether a topic is compacted; asked once, as its first replica's log begins. */
  isCompacted: (topicId: TopicId) => boolean = () => false;
  isMirrored: (key: string, batch: ObservedBatch) => boolean = () => false;
  readonly #logs: ObservedLog[] = [];
  readonly #originals = new Map<string, Originals | undefined>();
  readonly #replicas = new Map<string, ObservedLog[]>();

  readonly #journals = new Map<string, ObservedJournal>();

  attach(node: SimNode): void {
    const journal = this.#attachJournal(node);
    const byPath = new Map<string, ObservedLog | undefined>();
    const runsByPath = new Map<string, StoredRuns>();
    const logOf = (path: string): ObservedLog | undefined => {
      if (!byPath.has(path)) byPath.set(path, this.#logOfPath(node.name, path));
      return byPath.get(path);
    };
    node.disk.onStoreChange = (path, key, before, after) => {
      if (path === STATES_PATH) {
        const replica = journal.stateChanged(key, after);
        const voided = replica === undefined ? undefined : this.log(node.name, replica);
        const how = after === undefined ? "directory" : "truncated";
        if (voided !== undefined) this.#dropUnjournaled(node, voided, how);
      }
      if (!isBatchKey(key)) return;
      const log = logOf(path);
      if (log === undefined) return;
      const runs = runsByPath.get(path) ?? new StoredRuns();
      runsByPath.set(path, runs);
      for (const change of runs.changed(key, after)) {
        this.#changeBatch(node, log, { ...change, path, isNew: before === undefined });
      }
    };
    node.disk.onStoreGone = (path) => {
      runsByPath.delete(path);
      if (path.endsWith(CLEANED_SUFFIX) && node.disk.node(parentOf(path)) === undefined) {
        // The whole replica goes amid a swap: segments that had made room already go with this one.
        const log = logOf(path.slice(0, -CLEANED_SUFFIX.length));
        if (log !== undefined) this.#remove(log, 0, Number.MAX_SAFE_INTEGER, "directory");
        return;
      }
      const log = logOf(path);
      const base = segmentBase(path.slice(path.lastIndexOf("/") + 1));
      if (log === undefined || base === undefined) return;
      if (log.originals !== undefined && isSwappedOut(node, log.key, path, base)) return;
      const next = this.#nextSegment(node, path, base);
      const journaled = log.batches.find(
        (batch) => batch.baseOffset >= base && isInJournalOnly(batch),
      );
      this.#remove(log, base + 1, Math.min(next, journaled?.baseOffset ?? next), "directory");
      // A torn segment can have intact batches behind the tear. Only the journal can still hold them.
      for (const { endOffset } of log.batches.filter(({ store }) => store === path)) {
        if (this.#moveJournaled(journal, log, endOffset, undefined)) continue;
        this.#remove(log, endOffset, endOffset, "directory");
      }
    };
  }

  log(node: string, key: string): ObservedLog | undefined {
    for (const log of this.replicas(key)) if (log.node === node) return log;
    return undefined;
  }

  all(): IterableIterator<ObservedLog> {
    return this.#logs.values();
  }

  /** All replicas of one partition that have ever had a batch. */
  replicas(key: string): readonly ObservedLog[] {
    return this.#replicas.get(key) ?? [];
  }

  /** Whether the machine's journal would hold the batch after a power loss. */
  isSyncedInJournal(node: string, key: string, batch: ObservedBatch): boolean {
    return this.#journals.get(node)?.hasSynced(key, batch) === true;
  }

  #changeBatch(
    node: SimNode,
    log: ObservedLog,
    { end, bytes, path, isNew }: BatchChange & { readonly path: string; readonly isNew: boolean },
  ): void {
    const journal = this.#journals.get(node.name) as ObservedJournal;
    const alive = node.incarnation !== undefined;
    if (this.#moveJournaled(journal, log, end, bytes === undefined ? undefined : path)) return;
    if (log.originals !== undefined && isNew && bytes !== undefined) {
      if (this.#place(log, log.originals, { path, bytes, restored: !alive })) return;
    }
    this.#remove(log, this.#firstEnd(log, end), end, alive ? "truncated" : "lost");
    if (bytes !== undefined) this.#insert(log, path, bytes, !alive);
  }

  #attachJournal(node: SimNode): ObservedJournal {
    const journal = new ObservedJournal(node.disk);
    this.#journals.set(node.name, journal);
    const dropAll = (how: Removal): void => {
      for (const log of this.#logs) {
        if (log.node === node.name) this.#dropUnjournaled(node, log, how);
      }
    };
    node.disk.onJournalChange = (path, fromBytes) => {
      if (fromBytes === undefined) {
        journal.removed(path);
        dropAll("truncated");
      } else for (const entry of journal.grew(path, fromBytes)) this.#addJournaled(node, entry);
    };
    node.disk.onAtRest = () => {
      const entries = journal.reread();
      dropAll("lost");
      for (const entry of entries) this.#addJournaled(node, entry);
    };
    return journal;
  }

  #addJournaled(node: SimNode, { replica, batch, path }: ObservedEntry): void {
    const at = replica.lastIndexOf("-");
    const log = this.#logOf(node.name, [replica.slice(0, at), Number(replica.slice(at + 1))]);
    const restored = node.incarnation === undefined;
    if (restored && batch.header.baseOffset < log.endOffset) return;
    const { bytes } = batch;
    if (log.originals !== undefined && this.#place(log, log.originals, { path, bytes, restored })) {
      return;
    }
    this.#insert(log, path, bytes, restored);
  }

  /**
   * Follows a journaled batch into the segment `store`, or out of it again (undefined). The log
   * stays the same. Returns false if the batch that ends at `end` is not in the journal.
   */
  #moveJournaled(
    journal: ObservedJournal,
    log: ObservedLog,
    end: Offset,
    store: string | undefined,
  ): boolean {
    const index = log.indexOf(end - 1);
    const batch = log.batches[index];
    if (batch?.endOffset !== end || (!isInJournalOnly(batch) && store !== undefined)) return false;
    const entry = journal.find(log.key, batch);
    if (entry === undefined) return false;
    // Recovery deletes a copy that a power loss damaged. The journal still has the batch.
    if (isInJournalOnly(batch) && store === undefined) return true;
    for (let at = log.indexOf(entry.batch.header.baseOffset); at <= index; at++) {
      (log.batches[at] as ObservedBatch).store = store ?? entry.path;
    }
    return true;
  }

  /** Removes the batches that were only in the journal, and no longer count there. */
  #dropUnjournaled(node: SimNode, log: ObservedLog, how: Removal): void {
    const journal = this.#journals.get(node.name) as ObservedJournal;
    const gone = log.batches.filter(
      (batch) => isInJournalOnly(batch) && journal.find(log.key, batch) === undefined,
    );
    for (const { endOffset } of gone) {
      this.#remove(log, endOffset, endOffset, node.incarnation === undefined ? "lost" : how);
    }
  }

  #logOfPath(node: string, path: string): ObservedLog | undefined {
    const of = partitionOfSegment(path);
    return of === undefined ? undefined : this.#logOf(node, of);
  }

  #logOf(node: string, of: readonly [TopicId, PartitionIndex]): ObservedLog {
    const existing = this.log(node, partitionKey(...of));
    if (existing !== undefined) return existing;
    const [topicId, partition] = of;
    const place = { topicId, partition };
    const log = new ObservedLog(node, place, this.#originalsOf(topicId, partition));
    this.#logs.push(log);
    const replicas = this.#replicas.get(log.key);
    if (replicas === undefined) this.#replicas.set(log.key, [log]);
    else replicas.push(log);
    return log;
  }

  #originalsOf(topicId: TopicId, partition: PartitionIndex): Originals | undefined {
    const key = partitionKey(topicId, partition);
    if (!this.#originals.has(key)) {
      this.#originals.set(key, this.isCompacted(topicId) ? new Originals() : undefined);
    }
    return this.#originals.get(key);
  }

  #nextSegment(node: SimNode, path: string, base: Offset): Offset {
    const directory = path.slice(0, path.lastIndexOf("/"));
    const bases = node.disk
      .list(directory)
      .map((name) => segmentBase(name))
      .filter((other): other is Offset => other !== undefined && other > base);
    return bases.length === 0 ? Number.MAX_SAFE_INTEGER : Math.min(...bases);
  }

  /** Where the first of the batches ends that lie under the key of one that ends at `end`. */
  #firstEnd(log: ObservedLog, end: Offset): Offset {
    const compacted = log.batches[log.indexOf(end - 1)]?.compacted;
    if (compacted?.endOffset !== end) return end;
    return compacted.baseOffset + 1;
  }

  /** A compacted topic's batch; false if it is none that can be told from those written before. */
  #place(
    log: ObservedLog,
    originals: Originals,
    { path, bytes, restored }: { path: string; bytes: Uint8Array; restored: boolean },
  ): boolean {
    const batch = observed(path, bytes);
    if (this.isMirrored(log.key, batch) && isSound(batch)) {
      const own = log.batches.slice(log.indexOf(batch.baseOffset), log.indexOf(batch.endOffset));
      if (originals.chooseVersion(batch, own)) return false;
    }
    const covered = originals.coveredBy(batch);
    const original = originals.find(batch) ?? covered?.[0];
    if (original === undefined) {
      originals.add(batch);
      return false;
    }
    if (original.crc === batch.crc && original.endOffset === batch.endOffset) {
      const present = log.at(batch.baseOffset);
      if (present?.leaderEpoch !== batch.leaderEpoch) return false;
      present.store = path;
      present.compacted = undefined;
      return true;
    }
    if (covered === undefined || !isSound(batch)) return false;
    const compacted = originals.remember(batch);
    const before = new Map<Offset, CompactedBatch | undefined>();
    for (const { baseOffset, leaderEpoch } of covered) {
      const present = log.at(baseOffset);
      if (present?.leaderEpoch !== leaderEpoch) continue;
      before.set(baseOffset, present.compacted);
      present.store = path;
      present.compacted = compacted;
    }
    for (const each of covered) {
      if (before.has(each.baseOffset)) continue;
      this.#add(log, { ...each, store: path, compacted }, restored);
    }
    const written = { batch: compacted, covered, before };
    if (restored) return true;
    for (const observer of this.observers) observer.onCompacted?.(log, written);
    return true;
  }

  #insert(log: ObservedLog, store: string, bytes: Uint8Array, restored: boolean): void {
    this.#add(log, observed(store, bytes), restored);
  }

  #add(log: ObservedLog, batch: ObservedBatch, restored: boolean): void {
    const index = log.indexOf(batch.baseOffset);
    if (index === log.batches.length) log.batches.push(batch);
    else log.batches.splice(index, 0, batch);
    for (const observer of this.observers) observer.onWritten?.(log, batch, index, restored);
  }

  /** Removes batches whose end lies in `[fromEnd, toEnd]`. */
  #remove(log: ObservedLog, fromEnd: Offset, toEnd: Offset, how: Removal): void {
    const from = log.indexOf(fromEnd - 1);
    let to = from;
    while (to < log.batches.length && (log.batches[to] as ObservedBatch).endOffset <= toEnd) to++;
    if (to === from) return;
    for (const batch of log.batches.splice(from, to - from)) {
      for (const observer of this.observers) observer.onRemoved?.(log, batch, how);
    }
  }
}

export function observed(store: string, bytes: Uint8Array): ObservedBatch {
  const header = readBatchHeader(bytes);
  return {
    baseOffset: header.baseOffset,
    endOffset: lastOffset(header) + 1,
    leaderEpoch: header.leaderEpoch,
    crc: header.crc,
    producerId: header.producerId,
    producerEpoch: header.producerEpoch,
    baseSequence: header.baseSequence,
    recordsCount: header.recordsCount,
    bytes,
    store,
    compacted: undefined,
  };
}

const CRC_FROM = 21;

function isSound({ bytes, crc }: ObservedBatch): boolean {
  return crc32c(bytes.subarray(CRC_FROM)) >>> 0 === crc >>> 0;
}

function partitionOfSegment(path: string): readonly [TopicId, PartitionIndex] | undefined {
  const [, partition, topicId] = SEGMENT_PATH.exec(path) ?? [];
  return topicId === undefined ? undefined : [topicId, Number(partition)];
}
