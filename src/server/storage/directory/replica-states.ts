/**
 * `<log.dir>/broker` stores the state of the replicas in one log directory, apart from their
 * batches. The values are small and often rewritten, and are never trusted where they are ahead of
 * the log. Every value has its own CRC.
 *
 *   s/<topicId>-<partition>/head             log start, clean flag, truncation intent, append times
 *   s/<topicId>-<partition>/hw               saved high watermark
 *   s/<topicId>-<partition>/segment/<base>   summary of a sealed segment
 *   s/<topicId>-<partition>/swap             intent to replace segments with a cleaned one
 *   s/<topicId>-<partition>/cleaned          offset that the log cleaner has reached
 *   p/<topicId>-<partition>                  producer states at that offset
 *   c/<topicId>-<partition>/<offset>         checkpoint
 *   a/<topicId>-<partition>/<offset>         aborted transaction, by the offset of its marker
 *   clean-shutdown                           broker epoch of a clean shutdown
 */
import { text, utf8 } from "../../../core/base/bytes.ts";
import { SmallBuffers } from "../../../core/base/small-buffers.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { BrokerEpoch, Offset } from "../../../core/model/ids.ts";
import type { AppendTimes } from "../../../core/replica/append-times.ts";
import type { ProducerState } from "../../../core/replica/producer-states.ts";
import type { AbortedTransaction } from "../../../core/replica/transaction-index.ts";
import type { Crc32c } from "../../../ports/codecs.ts";
import type {
  EntryIterator,
  KeyRange,
  KeyValueStore,
  KeyValueStores,
  WriteOperation,
} from "../../../ports/key-value-store.ts";
import { Semaphore } from "../../concurrency/semaphore.ts";
import type { Checkpoint, SegmentSummary } from "../log/checkpoint.ts";
import type { PendingOperations } from "../pending-operations.ts";
import { segmentName } from "../segments/keys.ts";
import { Serial } from "../serial.ts";
import { storageError } from "../storage-error.ts";
import { decodeChecked, encodeChecked } from "./checked-value.ts";
import { CheckpointIndex } from "./checkpoint-index.ts";

/** `0` follows `/` in byte order, so it ends the range of keys with one prefix. */
const AFTER_SLASH = "0";
const CLEAN_SHUTDOWN_KEY = "clean-shutdown";
const WRITE_BUFFER_BYTES = 1024 * 1024;
const LOAD_ENTRIES_COUNT = 1_000;
const LOADS_AT_ONCE_COUNT = 4;
const FORGOTTEN_AT_ONCE_COUNT = 8_192;
const LOAD_BYTES = 1024 * 1024;
const KEYS = new SmallBuffers();

export interface LogCut {
  /** Everything at and above this offset is to be deleted. */
  readonly offset: Offset;
  /** Everything below the offset is deleted too, and the log restarts there. */
  readonly reset: boolean;
  /** The log had already lost its tail and must still catch up to its durable mark. */
  readonly keepsMark: boolean;
  /** With `reset`: the producer states at the new log start. */
  readonly producers?: readonly ProducerState[];
}

export interface ReplicaHead {
  /** The full topic name. The directory name may hold only a prefix of it. */
  readonly topic: string;
  readonly logStartOffset: Offset;
  /**
   * The end of the segments, if they were closed cleanly and not written since. Otherwise null. The
   * journal may hold later batches.
   */
  readonly cleanEnd: Offset | null;
  /** A truncation that has begun. */
  readonly cut: LogCut | null;
  /** `ProducerStates.inheritedBelow`, stored when the log is created, or else before the first write. */
  readonly inheritedProducersBelow?: number | undefined;
  /**
   * Only the journal's entries with this id belong to the log. It is stored before the first such
   * entry, and removed whenever the log is truncated or verified.
   */
  readonly journalId?: number | undefined;
  /**
   * Every write to the segments since the log was last clean is synced before the next one begins. A
   * power loss can then cost the last write, but cannot damage a batch or leave a hole.
   */
  readonly syncsEveryWrite?: boolean | undefined;
  /** Stored before the batches that they describe. */
  readonly appendTimes?: AppendTimes | undefined;
}

/** The intent to swap in a cleaned segment that is complete on disk. See `swap.ts`. */
export interface SegmentSwap {
  /** The base offset of both the cleaned segment and the first segment that it replaces. */
  readonly base: Offset;
  /** Base offsets of the segments that it replaces. */
  readonly replaced: readonly Offset[];
}

/** Everything below `offset` has been through the log cleaner once. */
export interface CleanedState {
  readonly offset: Offset;
  /** The producer states as of `offset`. */
  readonly producers: readonly ProducerState[];
}

/** See `stored-aborts.ts`. */
export interface StoredAbort {
  readonly transaction: AbortedTransaction;
  /** The marker of the aborted transaction before this one, or -1. */
  readonly previousOffset: Offset;
  /** `AbortedIndex.numbers` of the aborts up to this one, and the marker before the first of them. */
  readonly page?: { readonly numbers: readonly number[]; readonly previousOffset: Offset };
}

/** The aborts with markers in `[from, upTo)`, or only the last ones of them. */
export interface AbortRange {
  readonly from?: Offset;
  readonly upTo?: Offset;
  readonly lastCount?: number;
}

function abortKey(replica: string, offset: Offset): string {
  return `a/${replica}/${segmentName(offset)}`;
}

function abortKeys(replica: string, { from = 0, upTo, lastCount }: AbortRange): KeyRange {
  return {
    gte: utf8(abortKey(replica, from)),
    ...(upTo !== undefined && { lt: utf8(abortKey(replica, upTo)) }),
    ...(lastCount !== undefined && { reverse: true, limit: lastCount }),
  };
}

export interface ReplicaState {
  readonly head: ReplicaHead | undefined;
  readonly highWatermark: Offset;
  readonly segments: ReadonlyMap<Offset, SegmentSummary>;
  readonly swap: SegmentSwap | undefined;
  /** Undefined if the log was never cleaned, or was truncated below the cleaned offset. */
  readonly cleanedOffset: Offset | undefined;
  /**
   * The head or the swap failed its CRC, so the log start or the set of valid segments is unknown.
   * The other values may be missing, because they can be rebuilt from the log.
   */
  readonly damaged: boolean;
}

export type StateChange =
  | { readonly type: "head"; readonly replica: string; readonly head: ReplicaHead }
  | { readonly type: "high-watermark"; readonly replica: string; readonly offset: Offset }
  | { readonly type: "segment"; readonly replica: string; readonly segment: SegmentSummary }
  | { readonly type: "drop-segment"; readonly replica: string; readonly baseOffset: Offset }
  | { readonly type: "swap"; readonly replica: string; readonly swap: SegmentSwap }
  | { readonly type: "drop-swap"; readonly replica: string }
  | { readonly type: "cleaned"; readonly replica: string; readonly cleaned: CleanedState }
  | { readonly type: "drop-cleaned"; readonly replica: string }
  | { readonly type: "abort"; readonly replica: string; readonly abort: StoredAbort }
  | { readonly type: "drop-abort"; readonly replica: string; readonly offset: Offset }
  | { readonly type: "checkpoint"; readonly replica: string; readonly checkpoint: Checkpoint }
  | { readonly type: "drop-checkpoint"; readonly replica: string; readonly offset: Offset };

interface MutableState {
  head: ReplicaHead | undefined;
  highWatermark: Offset;
  segments: Map<Offset, SegmentSummary>;
  swap: SegmentSwap | undefined;
  cleanedOffset: Offset | undefined;
  damaged: boolean;
}

const NO_STATE: ReplicaState = {
  head: undefined,
  highWatermark: 0,
  segments: new Map(),
  swap: undefined,
  cleanedOffset: undefined,
  damaged: false,
};

export interface ReplicaStatesOptions {
  readonly stores: KeyValueStores;
  readonly crc32c: Crc32c;
  readonly pending: PendingOperations;
  readonly path: string;
  readonly createIfMissing: boolean;
}

export class ReplicaStates {
  /** Limits the logs that load at once, because no budget counts their checkpoints until then. */
  readonly loads = new Semaphore(LOADS_AT_ONCE_COUNT);
  readonly #options: ReplicaStatesOptions;
  readonly #store: KeyValueStore;
  readonly #serial = new Serial();
  readonly #states = new Map<string, MutableState>();
  readonly #unsavedHighWatermarks = new Map<string, Offset>();
  #queued: WriteOperation[] = [];
  /** In-memory changes to apply once the queued operations are on disk. */
  #whenWritten: (() => void)[] = [];
  #scheduled: Promise<void> | undefined;
  #failure: OttlaError | undefined;
  /** Undefined if the disk may differ from it. Checkpoints are then read from disk. */
  #checkpoints: CheckpointIndex | undefined;

  private constructor(options: ReplicaStatesOptions, store: KeyValueStore) {
    this.#options = options;
    this.#store = store;
  }

  /** Opens and reads everything but the aborts. Rejects as `KeyValueStores.open`. */
  static async open(options: ReplicaStatesOptions): Promise<ReplicaStates> {
    const store = await options.pending.watch(
      options.stores.open(options.path, {
        writeBufferBytes: WRITE_BUFFER_BYTES,
        createIfMissing: options.createIfMissing,
      }),
    );
    const states = new ReplicaStates(options, store);
    try {
      await states.#load();
    } catch (error) {
      await store.close().catch(() => undefined);
      throw storageError(error, options.path);
    }
    // An unreadable checkpoint must fail only its own replica, when that reads it.
    states.#checkpoints = await states.#scanCheckpoints().catch(() => undefined);
    return states;
  }

  /**
   * Set permanently by the first failed write. The stored state is then unknown until it is
   * reopened.
   */
  get failure(): OttlaError | undefined {
    return this.#failure;
  }

  /** False if the database has lost writes, so that any value may be an outdated one. */
  get isWhole(): boolean {
    return this.#store.hasLostWrites !== true;
  }

  /**
   * Makes states that are not whole safe to use. Every log is verified, and no truncation is resumed,
   * because it may have ended long ago and would now delete acknowledged records.
   */
  async distrust(): Promise<void> {
    const changes: StateChange[] = [];
    for (const [replica, { head }] of this.#states) {
      if (head === undefined) continue;
      const journalId = head.cut === null ? head.journalId : undefined;
      const safe = { ...head, cleanEnd: null, cut: null, journalId, syncsEveryWrite: undefined };
      changes.push({ type: "head", replica, head: safe });
    }
    this.#queued.push({ type: "delete", key: utf8(CLEAN_SHUTDOWN_KEY) });
    await this.commit(changes);
  }

  get(replica: string): ReplicaState {
    return this.#states.get(replica) ?? NO_STATE;
  }

  /** Returns the keys of all replicas that have stored state. */
  replicas(): readonly string[] {
    return [...this.#states.keys()];
  }

  /**
   * Writes the changes in one atomic, fsynced write, together with other queued changes. Rejects
   * with the storage error that took the directory's state offline.
   */
  commit(changes: readonly StateChange[]): Promise<void> {
    for (const change of changes) {
      this.#queue(change);
      this.#whenWritten.push(() => this.#apply(change));
    }
    return this.#schedule();
  }

  /**
   * Deletes the state of a replica whose log `remove` deletes or quarantines. This is all or
   * nothing, in memory and on disk, because a recreated log would adopt any leftover state. The
   * reads, which may fail, therefore happen first, while the log still exists.
   */
  async forget(replica: string, remove: () => Promise<void>): Promise<void> {
    // A high watermark write may be in flight. The other keys are read from disk, even if damaged.
    const keys = new Set([`s/${replica}/hw`, `p/${replica}`]);
    for (const prefix of [`s/${replica}/`, `c/${replica}/`]) {
      await this.#visit(prefix, (key) => keys.add(key));
    }
    const aborts = await this.abortOffsets(replica);
    this.#unsavedHighWatermarks.delete(replica);
    await remove();
    // A log may have too many aborts for one write. Missing ones are noticed, so they can go first.
    while (aborts.length > 0) {
      for (const offset of aborts.splice(-FORGOTTEN_AT_ONCE_COUNT)) {
        this.#queue({ type: "drop-abort", replica, offset });
      }
      if (aborts.length > 0) await this.#schedule();
    }
    for (const key of keys) this.#queued.push({ type: "delete", key: utf8(key) });
    this.#whenWritten.push(() => {
      this.#states.delete(replica);
      this.#checkpoints?.forget(replica);
    });
    await this.#schedule();
  }

  /** Keeps the value in memory until `flushHighWatermarks`. */
  saveHighWatermark(replica: string, offset: Offset): void {
    if (this.get(replica).highWatermark === offset) {
      this.#unsavedHighWatermarks.delete(replica);
      return;
    }
    this.#unsavedHighWatermarks.set(replica, offset);
  }

  /** Writes the high watermarks that have waited longest. Default: all. */
  async flushHighWatermarks(mostCount: number = Number.POSITIVE_INFINITY): Promise<void> {
    if (this.#unsavedHighWatermarks.size === 0) return;
    const changes: StateChange[] = [];
    for (const [replica, offset] of this.#unsavedHighWatermarks) {
      this.#unsavedHighWatermarks.delete(replica);
      if (changes.push({ type: "high-watermark", replica, offset }) >= mostCount) break;
    }
    await this.commit(changes);
  }

  /** Ascending. */
  async checkpointOffsets(replica: string): Promise<Offset[]> {
    if (this.#checkpoints !== undefined) return [...this.#checkpoints.offsetsOf(replica)];
    const prefix = `c/${replica}/`;
    const offsets: Offset[] = [];
    await this.#visit(prefix, (key) => {
      offsets.push(Number(key.slice(prefix.length)));
    });
    return offsets;
  }

  /** Undefined if it is missing or damaged. */
  async checkpoint(replica: string, offset: Offset): Promise<Checkpoint | undefined> {
    const value =
      this.#checkpoints?.takeValue(replica, offset) ??
      (await this.#watched(this.#store.get(utf8(`c/${replica}/${segmentName(offset)}`))));
    if (value === undefined) return undefined;
    return decodeChecked(value, this.#options.crc32c) as Checkpoint | undefined;
  }

  /** Undefined if it is missing or damaged. */
  async abort(replica: string, offset: Offset): Promise<StoredAbort | undefined> {
    const value = await this.#watched(this.#store.get(utf8(abortKey(replica, offset))));
    return value && (decodeChecked(value, this.#options.crc32c) as StoredAbort | undefined);
  }

  /** The marker offsets of the stored aborts, including damaged ones. */
  async abortOffsets(replica: string, range: AbortRange = {}): Promise<Offset[]> {
    const prefix = `a/${replica}/`;
    const offsets: Offset[] = [];
    const visit = (key: string): void => {
      const offset = Number(key.slice(prefix.length));
      // LevelDB may return a damaged key.
      if (Number.isSafeInteger(offset)) offsets.push(offset);
    };
    await this.#visit(prefix, visit, abortKeys(replica, range));
    return offsets;
  }

  /** The stored aborts by marker offset. A damaged one is undefined. */
  async aborts(
    replica: string,
    range: AbortRange = {},
  ): Promise<Map<Offset, StoredAbort | undefined>> {
    const prefix = `a/${replica}/`;
    const aborts = new Map<Offset, StoredAbort | undefined>();
    await this.#visit(
      prefix,
      (key, value) => {
        const abort = decodeChecked(value, this.#options.crc32c) as StoredAbort | undefined;
        aborts.set(Number(key.slice(prefix.length)), abort);
      },
      abortKeys(replica, range),
    );
    return aborts;
  }

  /** Undefined if the log was never cleaned, or if the stored value is damaged. */
  async cleaned(replica: string): Promise<CleanedState | undefined> {
    const value = await this.#watched(this.#store.get(utf8(`p/${replica}`)));
    if (value === undefined) return undefined;
    return decodeChecked(value, this.#options.crc32c) as CleanedState | undefined;
  }

  /**
   * Returns the broker epoch of a clean shutdown, or -1. The marker is removed durably, so that it
   * is not found after a crash.
   */
  async takeCleanShutdown(): Promise<BrokerEpoch> {
    const key = utf8(CLEAN_SHUTDOWN_KEY);
    const value = await this.#watched(this.#store.get(key));
    if (value === undefined) return -1;
    this.#queued.push({ type: "delete", key });
    await this.#schedule();
    const decoded = decodeChecked(value, this.#options.crc32c);
    return typeof decoded === "number" ? decoded : -1;
  }

  /** Leaves the marker in place. */
  async hasCleanShutdown(): Promise<boolean> {
    const value = await this.#watched(this.#store.get(utf8(CLEAN_SHUTDOWN_KEY)));
    return this.isWhole && value !== undefined;
  }

  async putCleanShutdown(epoch: BrokerEpoch): Promise<void> {
    const value = encodeChecked(epoch, this.#options.crc32c);
    this.#queued.push({ type: "put", key: utf8(CLEAN_SHUTDOWN_KEY), value });
    await this.#schedule();
  }

  async close(): Promise<void> {
    this.#checkpoints = undefined;
    await this.#serial.run(() => this.#watched(this.#store.close()));
  }

  async #watched<Result>(work: Promise<Result>): Promise<Result> {
    try {
      return await this.#options.pending.watch(work);
    } catch (error) {
      throw this.#closedAsStorageError(error);
    }
  }

  /**
   * Turns CLOSED into a storage error. Elsewhere CLOSED is a harmless refusal, but if the store was
   * closed for reopening, the caller cannot know how much of its work reached the disk and must
   * reload.
   */
  #closedAsStorageError(error: unknown): unknown {
    if (toOttlaError(error).code !== "CLOSED") return error;
    const message = `${this.#options.path} was closed during the operation`;
    return new OttlaError("KAFKA_STORAGE_ERROR", message, { cause: error });
  }

  #iterate(range: KeyRange): EntryIterator {
    try {
      return this.#store.iterate(range);
    } catch (error) {
      throw this.#closedAsStorageError(error);
    }
  }

  #schedule(): Promise<void> {
    this.#scheduled ??= this.#serial.run(() => {
      this.#scheduled = undefined;
      return this.#write();
    });
    return this.#scheduled;
  }

  async #write(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const operations = this.#queued;
    const changes = this.#whenWritten;
    this.#queued = [];
    this.#whenWritten = [];
    if (operations.length === 0) return;
    try {
      await this.#watched(this.#store.write(operations, { sync: true }));
    } catch (error) {
      this.#checkpoints = undefined;
      this.#failure = storageError(error, this.#options.path);
      throw this.#failure;
    }
    for (const change of changes) change();
  }

  #queue(change: StateChange): void {
    this.#queued.push(...this.#operations(change));
  }

  #operations(change: StateChange): readonly WriteOperation[] {
    const { replica } = change;
    const state = `s/${replica}/`;
    const remove = (key: string): WriteOperation => ({ type: "delete", key: KEYS.encode(key) });
    switch (change.type) {
      case "head":
        return [this.#put(`${state}head`, change.head)];
      case "high-watermark":
        return [this.#put(`${state}hw`, change.offset)];
      case "segment": {
        const { segment } = change;
        return [this.#put(`${state}segment/${segmentName(segment.baseOffset)}`, segment)];
      }
      case "drop-segment":
        return [remove(`${state}segment/${segmentName(change.baseOffset)}`)];
      case "swap":
        return [this.#put(`${state}swap`, change.swap)];
      case "drop-swap":
        return [remove(`${state}swap`)];
      case "cleaned": {
        const { cleaned } = change;
        return [this.#put(`${state}cleaned`, cleaned.offset), this.#put(`p/${replica}`, cleaned)];
      }
      case "drop-cleaned":
        return [remove(`${state}cleaned`), remove(`p/${replica}`)];
      case "abort": {
        const { abort } = change;
        return [this.#put(abortKey(replica, abort.transaction.markerOffset), abort)];
      }
      case "drop-abort":
        return [remove(abortKey(replica, change.offset))];
      case "checkpoint": {
        const { checkpoint } = change;
        return [this.#put(`c/${replica}/${segmentName(checkpoint.offset)}`, checkpoint)];
      }
      case "drop-checkpoint":
        return [remove(`c/${replica}/${segmentName(change.offset)}`)];
    }
  }

  #put(key: string, value: unknown): WriteOperation {
    return {
      type: "put",
      key: KEYS.encode(key),
      value: encodeChecked(value, this.#options.crc32c),
    };
  }

  #apply(change: StateChange): void {
    const state = this.#mutable(change.replica);
    switch (change.type) {
      case "head":
        state.head = change.head;
        break;
      case "high-watermark":
        state.highWatermark = change.offset;
        break;
      case "segment":
        state.segments.set(change.segment.baseOffset, change.segment);
        break;
      case "drop-segment":
        state.segments.delete(change.baseOffset);
        break;
      case "swap":
        state.swap = change.swap;
        break;
      case "drop-swap":
        state.swap = undefined;
        break;
      case "cleaned":
        state.cleanedOffset = change.cleaned.offset;
        break;
      case "drop-cleaned":
        state.cleanedOffset = undefined;
        break;
      case "checkpoint":
        this.#checkpoints?.add(change.replica, change.checkpoint.offset);
        break;
      case "drop-checkpoint":
        this.#checkpoints?.drop(change.replica, change.offset);
        break;
      case "abort":
      case "drop-abort":
        break;
    }
  }

  #mutable(replica: string): MutableState {
    let state = this.#states.get(replica);
    if (state === undefined) {
      state = { ...NO_STATE, segments: new Map() };
      this.#states.set(replica, state);
    }
    return state;
  }

  async #load(): Promise<void> {
    await this.#visit("s/", (key, value) => {
      const [, replica, kind] = key.split("/") as [string, string, string];
      const state = this.#mutable(replica);
      const decoded = decodeChecked(value, this.#options.crc32c);
      if (decoded === undefined) state.damaged ||= kind === "head" || kind === "swap";
      else if (kind === "head") state.head = decoded as ReplicaHead;
      else if (kind === "hw") state.highWatermark = decoded as Offset;
      else if (kind === "swap") state.swap = decoded as SegmentSwap;
      else if (kind === "cleaned") state.cleanedOffset = decoded as Offset;
      else {
        const segment = decoded as SegmentSummary;
        state.segments.set(segment.baseOffset, segment);
      }
    });
  }

  async #scanCheckpoints(): Promise<CheckpointIndex> {
    const index = new CheckpointIndex();
    await this.#visit("c/", (key, value) => {
      const [, replica, offset] = key.split("/") as [string, string, string];
      index.found(replica, Number(offset), value);
    });
    return index;
  }

  async #visit(
    prefix: string,
    visit: (key: string, value: Uint8Array) => void,
    range: KeyRange = {},
  ): Promise<void> {
    const end = utf8(prefix.slice(0, -1) + AFTER_SLASH);
    const iterator = this.#iterate({ gte: utf8(prefix), lt: end, ...range });
    try {
      for (;;) {
        const entries = await this.#watched(iterator.next(LOAD_ENTRIES_COUNT, LOAD_BYTES));
        if (entries.length === 0) return;
        for (const { key, value } of entries) visit(text(key), value);
      }
    } finally {
      await iterator.close();
    }
  }
}
