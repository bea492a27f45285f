/**
 * Keeps aborted records from `read_committed` consumers. A Kafka client gets the batches with a list
 * of the aborted transactions, and filters them itself. A gRPC client gets empty batches instead.
 */
import type { Offset, ProducerId } from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import { restOfBatch } from "../../../core/record/dense-batches.ts";
import type { AbortedIndex } from "../../../core/replica/transaction-index.ts";
import type { Crc32c } from "../../../ports/codecs.ts";

/** An entry of a Kafka Fetch response's `aborted_transactions`. */
export interface ListedAbort {
  readonly producerId: ProducerId;
  readonly firstOffset: Offset;
}

/** The aborted transactions of one partition in a response, which may consist of several reads. */
export class AbortedList {
  /** By marker offset, in the order of their first records in the response. */
  readonly #listed = new Map<Offset, ListedAbort>();
  #lastFirstOffset: Offset = 0;

  get entries(): ListedAbort[] {
    return [...this.#listed.values()];
  }

  /**
   * Lists the aborted transactions that have records in `batches`.
   *
   * kafkajs takes at most one entry from the head of the list for each record. The list therefore
   * names no transaction without records in the response, and follows the order of the records. To
   * keep it sorted too, a transaction that began before the response may get a later first offset,
   * which is still at or below its first record in the response.
   */
  add(index: AbortedIndex, batches: readonly Batch[]): void {
    for (const [header, aborted] of index.match(batches.map((batch) => batch.header))) {
      const { producerId, firstOffset, markerOffset } = aborted;
      if (header.recordsCount === 0 || this.#listed.has(markerOffset)) continue;
      this.#lastFirstOffset = Math.max(this.#lastFirstOffset, firstOffset);
      this.#listed.set(markerOffset, { producerId, firstOffset: this.#lastFirstOffset });
    }
  }
}

/** Replaces each aborted batch with an empty one that has the same offsets. */
export function withoutAborted(
  index: AbortedIndex | undefined,
  batches: readonly Batch[],
  crc32c: Crc32c,
): readonly Batch[] {
  if (index === undefined) return batches;
  const aborted = index.match(batches.map(({ header }) => header));
  return batches.map((batch) => {
    const { header } = batch;
    return aborted.has(header) ? restOfBatch(header, header.baseOffset, crc32c) : batch;
  });
}
