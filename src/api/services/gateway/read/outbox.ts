/** The records that a subscription has fetched and that its client has not acknowledged yet. */
import type { RawRecord, TopicPartition } from "../../../../client/index.ts";
import { totalBytesOf } from "../record-bytes.ts";

interface PartitionRecords {
  /** The offsets that were sent, in ascending order. */
  readonly sent: Set<number>;
  readonly unsent: RawRecord[];
  /** Set while the partition is being revoked. */
  withheld: boolean;
}

export class Outbox {
  readonly #partitions = new Map<string, PartitionRecords>();
  /** The partitions that have records to send, in the order of their arrival. */
  readonly #ready = new Set<PartitionRecords>();
  #sentCount = 0;
  #unsentBytes = 0;

  /** Records that were sent and not acknowledged. */
  get sentCount(): number {
    return this.#sentCount;
  }

  get unsentBytes(): number {
    return this.#unsentBytes;
  }

  get hasUnsent(): boolean {
    return this.#ready.size > 0;
  }

  add(partition: TopicPartition, records: readonly RawRecord[]): void {
    const key = keyOf(partition);
    const held = this.#partitions.get(key) ?? { sent: new Set(), unsent: [], withheld: false };
    this.#partitions.set(key, held);
    held.unsent.push(...records);
    this.#unsentBytes += totalBytesOf(records);
    if (!held.withheld) this.#ready.add(held);
  }

  /** Returns the next records of one partition, which then count as sent. */
  take(mostCount: number): readonly RawRecord[] {
    const [held] = this.#ready;
    if (held === undefined) return [];
    const records = held.unsent.splice(0, mostCount);
    this.#unsentBytes -= totalBytesOf(records);
    if (held.unsent.length === 0) this.#ready.delete(held);
    // An offset can repeat if the log was truncated and the consumer has reset its position.
    this.#sentCount -= held.sent.size;
    for (const { offset } of records) held.sent.add(offset);
    this.#sentCount += held.sent.size;
    return records;
  }

  /** Returns false unless the record was sent and not acknowledged before. */
  acknowledge(partition: TopicPartition, offset: number): boolean {
    const found = this.#partitions.get(keyOf(partition))?.sent.delete(offset) === true;
    if (found) this.#sentCount--;
    return found;
  }

  /** A commit must not pass this offset. Undefined if every fetched record is acknowledged. */
  firstUnacknowledged(partition: TopicPartition): number | undefined {
    const held = this.#partitions.get(keyOf(partition));
    const [sent] = held?.sent ?? [];
    return sent ?? held?.unsent[0]?.offset;
  }

  hasSent(partition: TopicPartition): boolean {
    return (this.#partitions.get(keyOf(partition))?.sent.size ?? 0) > 0;
  }

  /** Sends no more of the partition. Its unsent records still hold back the commit. */
  withhold(partition: TopicPartition): void {
    const held = this.#partitions.get(keyOf(partition));
    if (held === undefined) return;
    held.withheld = true;
    this.#ready.delete(held);
  }

  forget(partition: TopicPartition): void {
    this.withhold(partition);
    const held = this.#partitions.get(keyOf(partition));
    this.#sentCount -= held?.sent.size ?? 0;
    this.#unsentBytes -= totalBytesOf(held?.unsent ?? []);
    this.#partitions.delete(keyOf(partition));
  }
}

export function keyOf({ partition, topic }: TopicPartition): string {
  return `${topic}-${partition}`;
}
