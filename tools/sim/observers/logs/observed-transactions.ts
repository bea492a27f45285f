/**
 * The transactions of each partition, folded by the simulator from every batch as it was first
 * written. Retention and compaction do not change this fold, and each branch of a log has its own.
 */
import type { Offset, ProducerId } from "../../../../src/core/model/ids.ts";
import {
  type BatchHeader,
  isControl,
  isTransactional,
  readBatchHeader,
} from "../../../../src/core/record/batch.ts";
import { type Marker, readMarker } from "../../../../src/core/record/markers.ts";
import { entryOf, newMap } from "../position-map.ts";
import type { ObservedBatch } from "./observed-batch.ts";
import type { LogObserver, ObservedLog } from "./observed-logs.ts";

export interface OpenTransaction {
  readonly firstOffset: Offset;
  readonly producerEpoch: number;
}

export interface EndedTransaction extends OpenTransaction {
  readonly marker: Marker;
  readonly markerOffset: Offset;
  readonly previous: EndedTransaction | undefined;
}

/** A log's transactions after one of its batches. */
export interface TransactionFold {
  /** Ordered by first offset. */
  readonly open: ReadonlyMap<ProducerId, OpenTransaction>;
  readonly lastEnded: EndedTransaction | undefined;
}

const EMPTY: TransactionFold = { open: new Map(), lastEnded: undefined };
const ATTRIBUTES_LOW_BYTE = 22;
const TRANSACTIONAL_BIT = 0x10;

/** True for markers too. */
export function isTransactionalBatch({ bytes }: Pick<ObservedBatch, "bytes">): boolean {
  return ((bytes[ATTRIBUTES_LOW_BYTE] ?? 0) & TRANSACTIONAL_BIT) !== 0;
}

export function markerOf(batch: ObservedBatch): Marker | undefined {
  if (!isTransactionalBatch(batch)) return undefined;
  return readMarker({ bytes: batch.bytes, header: readBatchHeader(batch.bytes) });
}

/** Newest first. */
export function* endedIn({ lastEnded }: TransactionFold): IterableIterator<EndedTransaction> {
  for (let ended = lastEnded; ended !== undefined; ended = ended.previous) yield ended;
}

/** The transaction that a data batch of `producerId` at `offset` belongs to, if it has ended. */
export function endOf(
  fold: TransactionFold,
  producerId: ProducerId,
  offset: Offset,
): EndedTransaction | undefined {
  for (const ended of endedIn(fold)) {
    if (ended.markerOffset < offset) break;
    if (ended.marker.producerId === producerId && ended.firstOffset <= offset) return ended;
  }
  return undefined;
}

function foldBatch(before: TransactionFold, batch: ObservedBatch): TransactionFold {
  if (!isTransactionalBatch(batch)) return before;
  const { baseOffset, producerId, producerEpoch } = batch;
  const begun = before.open.get(producerId);
  const marker = markerOf(batch);
  if ((marker === undefined) === (begun !== undefined)) return before;
  const open = new Map(before.open);
  if (marker === undefined || begun === undefined) {
    return { ...before, open: open.set(producerId, { firstOffset: baseOffset, producerEpoch }) };
  }
  open.delete(producerId);
  const lastEnded = { ...begun, marker, markerOffset: baseOffset, previous: before.lastEnded };
  return { open, lastEnded };
}

export class ObservedTransactions implements LogObserver {
  /** By partition, end offset and leader epoch. A partition without transactions has no entry. */
  readonly #folds = new Map<string, Map<Offset, Map<number, TransactionFold>>>();

  /** By partition: the aborted transactions of all its branches. */
  readonly #aborted = new Map<string, EndedTransaction[]>();

  /** A mirror's replicas may hold different versions of an offset, so each copied batch has its fold. */
  readonly #copied = new WeakMap<ObservedBatch, TransactionFold>();
  isMirrored: (key: string, batch: ObservedBatch) => boolean = () => false;

  get isEmpty(): boolean {
    return this.#folds.size === 0;
  }

  has(key: string): boolean {
    return this.#folds.has(key);
  }

  onWritten(log: ObservedLog, batch: ObservedBatch): void {
    if (!this.#folds.has(log.key) && !isTransactionalBatch(batch)) return;
    const byEpoch = entryOf(entryOf(this.#folds, log.key, newMap), batch.endOffset, newMap);
    const isCopied = this.isMirrored(log.key, batch);
    if (byEpoch.has(batch.leaderEpoch) && !isCopied) return;
    const before = this.below(log, batch.baseOffset, batch.leaderEpoch);
    const after = foldBatch(before, batch);
    byEpoch.set(batch.leaderEpoch, after);
    if (isCopied) this.#copied.set(batch, after);
    const ended = after.lastEnded === before.lastEnded ? undefined : after.lastEnded;
    if (ended?.marker.committed === false) entryOf(this.#aborted, log.key, () => []).push(ended);
  }

  /** Whether a served batch is an empty one inside an aborted transaction, as gRPC clients get. */
  isEmptiedAbort(key: string, { baseOffset, recordsCount }: BatchHeader): boolean {
    const aborted = recordsCount === 0 ? this.#aborted.get(key) : undefined;
    return (aborted ?? []).some(
      ({ firstOffset, markerOffset }) => firstOffset <= baseOffset && baseOffset < markerOffset,
    );
  }

  /** The fold of a log that ends with `last`. */
  after(key: string, last: ObservedBatch | undefined): TransactionFold {
    if (last === undefined) return EMPTY;
    const byEpoch = this.#folds.get(key)?.get(last.endOffset);
    return this.#copied.get(last) ?? byEpoch?.get(last.leaderEpoch) ?? EMPTY;
  }

  /**
   * The fold of the log's batches that end at or below `offset`. If the last of them was deleted, it
   * is that of the latest branch up to `maxEpoch`.
   */
  below(log: ObservedLog, offset: Offset, maxEpoch = Number.MAX_SAFE_INTEGER): TransactionFold {
    const folds = this.#folds.get(log.key);
    if (folds === undefined) return EMPTY;
    const next = log.batches[log.indexOf(offset)];
    const end = Math.min(offset, next?.baseOffset ?? offset);
    const last = log.batches[log.indexOf(end - 1)];
    const byEpoch = folds.get(end);
    if (byEpoch === undefined) return EMPTY;
    if (last?.endOffset === end) return this.after(log.key, last);
    const limit = Math.min(maxEpoch, next?.leaderEpoch ?? maxEpoch);
    return byEpoch.get(Math.max(...[...byEpoch.keys()].filter((epoch) => epoch <= limit))) ?? EMPTY;
  }

  /**
   * The first offset from `offset` on that holds neither a marker nor an aborted record. `tiered`
   * are the batches in the object store, which the log may have deleted.
   */
  nextReadable(log: ObservedLog, offset: Offset, tiered: readonly ObservedBatch[] = []): Offset {
    if (!this.has(log.key)) return offset;
    const tieredEnd = tiered.at(-1)?.endOffset ?? 0;
    const fold = this.after(log.key, (tieredEnd > log.endOffset ? tiered : log.batches).at(-1));
    const at = (base: Offset): ObservedBatch | undefined =>
      base < tieredEnd ? tiered.find(({ baseOffset }) => baseOffset === base) : log.at(base);
    let next = offset;
    for (let batch = at(next); batch !== undefined; batch = at(next)) {
      const header = readBatchHeader(batch.bytes);
      if (!isTransactional(header)) break;
      const isHidden =
        isControl(header) || endOf(fold, batch.producerId, next)?.marker.committed === false;
      if (!isHidden) break;
      next = batch.endOffset;
    }
    return next;
  }
}
