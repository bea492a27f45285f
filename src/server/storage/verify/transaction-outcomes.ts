/**
 * How the transactions in two replicas of a partition ended. The markers of both are combined, since
 * one replica may lag, and the other may have removed markers by compaction.
 */
import type { Offset, ProducerId } from "../../../core/model/ids.ts";
import {
  type Batch,
  type BatchHeader,
  isControl,
  isTransactional,
} from "../../../core/record/batch.ts";
import { readMarker } from "../../../core/record/markers.ts";

export interface Outcome {
  readonly markerOffset: Offset;
  readonly committed: boolean;
}

export class TransactionOutcomes {
  readonly #markers = new Map<ProducerId, Outcome[]>();

  /** Takes the batches of each replica in any order. Throws CORRUPT_MESSAGE. */
  add(batch: Batch): void {
    const marker = readMarker(batch);
    if (marker === undefined) return;
    const markers = this.#markers.get(marker.producerId) ?? [];
    markers.push({ markerOffset: batch.header.baseOffset, committed: marker.committed });
    this.#markers.set(marker.producerId, markers);
  }

  /** Call this after the last `add`. */
  finish(): void {
    for (const markers of this.#markers.values()) {
      markers.sort((left, right) => left.markerOffset - right.markerOffset);
    }
  }

  /** Undefined if the batch is not transactional data, or if its transaction is open. */
  of(header: BatchHeader): Outcome | undefined {
    if (!isTransactional(header) || isControl(header)) return undefined;
    const markers = this.#markers.get(header.producerId) ?? [];
    let low = 0;
    let high = markers.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((markers[middle] as Outcome).markerOffset < header.baseOffset) low = middle + 1;
      else high = middle;
    }
    return markers[low];
  }
}
