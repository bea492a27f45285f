/**
 * One group's committed offsets, with the in-flight changes to each and the offsets of open
 * transactions. Only committed values are visible. An entry with an in-flight change or an open
 * transaction is kept even if it has no value.
 *
 * Of two commits of one partition the later record wins, even if the earlier one's marker comes last.
 * Compaction keeps the later record, so any other rule would let compaction change the result.
 */
import { assert } from "../../base/assert.ts";
import type { PartitionIndex, ProducerId } from "../../model/ids.ts";
import type { OffsetValue } from "../offsets-topic/records.ts";

/** An offset whose record is committed and whose transaction has no marker yet. */
export interface TransactionalOffset {
  readonly producerId: ProducerId;
  /** Undefined once a later record of the same key has taken effect. */
  readonly value: OffsetValue | undefined;
}

export interface OffsetEntry {
  /** Undefined if no offset is committed, or its deletion is. */
  value: OffsetValue | undefined;
  /** The time of the commit that gave the offset its value. Compaction can make it later after a load. */
  unchangedSinceMs: number;
  /** Whether that commit is known to have raised the offset. */
  hasAdvanced: boolean;
  /** Records of this key that were proposed and are not committed yet. */
  pendingCount: number;
  /** At most one for each producer, in the order of their records. */
  transactional: readonly TransactionalOffset[];
}

export interface OffsetChange {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /** Undefined deletes the offset, also from open transactions. */
  readonly value: OffsetValue | undefined;
}

const NO_TRANSACTIONS: readonly TransactionalOffset[] = [];

/** Whether neither an in-flight record nor an open transaction can change the entry. */
export function isStable({ pendingCount, transactional }: OffsetEntry): boolean {
  return pendingCount === 0 && transactional.length === 0;
}

/** The value of the entry's latest committed record, whose transaction may still be open. */
export function latestValue({ transactional, value }: OffsetEntry): OffsetValue | undefined {
  return transactional.at(-1)?.value ?? value;
}

export class OffsetTable {
  readonly #topics = new Map<string, Map<PartitionIndex, OffsetEntry>>();

  /** There is no committed offset, no in-flight change and no open transaction. */
  get isEmpty(): boolean {
    return this.#topics.size === 0;
  }

  get(topic: string, partition: PartitionIndex): OffsetEntry | undefined {
    return this.#topics.get(topic)?.get(partition);
  }

  hasTopic(topic: string): boolean {
    return this.#topics.has(topic);
  }

  /** Whether a committed offset passes the test. */
  some(test: (topic: string, value: OffsetValue) => boolean): boolean {
    for (const [topic, partitions] of this.#topics) {
      for (const { value } of partitions.values()) if (value && test(topic, value)) return true;
    }
    return false;
  }

  *entries(): IterableIterator<readonly [topic: string, PartitionIndex, OffsetEntry]> {
    for (const [topic, partitions] of this.#topics) {
      for (const [partition, entry] of partitions) yield [topic, partition, entry];
    }
  }

  *entriesOf(topic: string): IterableIterator<readonly [PartitionIndex, OffsetEntry]> {
    yield* this.#topics.get(topic) ?? [];
  }

  /** A change was proposed. */
  begin(topic: string, partition: PartitionIndex): void {
    this.#entry(topic, partition).pendingCount++;
  }

  /** A proposed change is committed. `producerId` is given if it is part of a transaction. */
  finish(change: OffsetChange, producerId?: ProducerId): void {
    const { topic, partition } = change;
    const entry = this.#entry(topic, partition);
    assert(entry.pendingCount > 0, `no change of ${topic}-${partition} is in flight`);
    entry.pendingCount--;
    this.replay(change, producerId);
  }

  /** A committed change, read from the log. */
  replay({ topic, partition, value }: OffsetChange, producerId?: ProducerId): void {
    const entry = this.#entry(topic, partition);
    if (value === undefined) {
      entry.value = undefined;
      entry.transactional = NO_TRANSACTIONS;
    } else if (producerId === undefined) {
      setValue(entry, value);
      entry.transactional = superseded(entry.transactional);
    } else {
      const others = entry.transactional.filter((one) => one.producerId !== producerId);
      entry.transactional = [...others, { producerId, value }];
    }
    this.#forget(topic, partition, entry);
  }

  /** The producer's marker is committed. Does nothing if the producer has no offset in the entry. */
  endTransaction(
    { topic, partition }: Omit<OffsetChange, "value">,
    producerId: ProducerId,
    isCommit: boolean,
  ): void {
    const entry = this.get(topic, partition);
    const at = entry?.transactional.findIndex((one) => one.producerId === producerId) ?? -1;
    if (entry === undefined || at < 0) return;
    const { value } = entry.transactional[at] as TransactionalOffset;
    let earlier: readonly TransactionalOffset[] = entry.transactional.slice(0, at);
    if (isCommit && value !== undefined) {
      setValue(entry, value);
      earlier = superseded(earlier);
    }
    const left = [...earlier, ...entry.transactional.slice(at + 1)];
    entry.transactional = left.length === 0 ? NO_TRANSACTIONS : left;
    this.#forget(topic, partition, entry);
  }

  #entry(topic: string, partition: PartitionIndex): OffsetEntry {
    let partitions = this.#topics.get(topic);
    if (partitions === undefined) {
      partitions = new Map();
      this.#topics.set(topic, partitions);
    }
    let entry = partitions.get(partition);
    if (entry === undefined) {
      entry = {
        value: undefined,
        unchangedSinceMs: 0,
        hasAdvanced: false,
        pendingCount: 0,
        transactional: NO_TRANSACTIONS,
      };
      partitions.set(partition, entry);
    }
    return entry;
  }

  #forget(topic: string, partition: PartitionIndex, entry: OffsetEntry): void {
    if (entry.value !== undefined || !isStable(entry)) return;
    const partitions = this.#topics.get(topic);
    partitions?.delete(partition);
    if (partitions?.size === 0) this.#topics.delete(topic);
  }
}

/** Clients repeat their commits while they are stuck, so only a new offset counts as a change. */
function setValue(entry: OffsetEntry, value: OffsetValue): void {
  const before = entry.value?.offset;
  if (before !== value.offset) {
    entry.unchangedSinceMs = value.commitTimestampMs;
    entry.hasAdvanced = before !== undefined && before >= 0 && before < value.offset;
  }
  entry.value = value;
}

function superseded(offsets: readonly TransactionalOffset[]): readonly TransactionalOffset[] {
  if (offsets.length === 0) return NO_TRANSACTIONS;
  return offsets.map(({ producerId }) => ({ producerId, value: undefined }));
}
