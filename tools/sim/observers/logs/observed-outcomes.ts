/** How the transactions of a compacted partition ended, from the markers that were ever written. */
import type { ProducerId } from "../../../../src/core/model/ids.ts";
import { isControl, isTransactional, readBatchHeader } from "../../../../src/core/record/batch.ts";
import { readMarker } from "../../../../src/core/record/markers.ts";
import type { ObservedBatch } from "./observed-batch.ts";
import type { ObservedLog } from "./observed-logs.ts";

export interface ObservedMarker {
  readonly batch: ObservedBatch;
  readonly committed: boolean;
}

export function kindOf({
  bytes,
}: Pick<ObservedBatch, "bytes">): "plain" | "transactional" | "marker" {
  const header = readBatchHeader(bytes);
  if (isControl(header)) return "marker";
  return isTransactional(header) ? "transactional" : "plain";
}

interface Markers {
  readonly byProducer: Map<ProducerId, ObservedMarker[]>;
  takenCount: number;
}

export class ObservedOutcomes {
  readonly #partitions = new Map<string, Markers>();

  /**
   * The marker that ends the batch's transaction: the log's own, or another replica's if the log has
   * not got that far. Undefined while no replica has written one.
   */
  markerOf(log: ObservedLog, batch: ObservedBatch): ObservedMarker | undefined {
    let own: ObservedMarker | undefined;
    let any: ObservedMarker | undefined;
    for (const marker of this.#markersOf(log).get(batch.producerId) ?? []) {
      const { baseOffset, leaderEpoch } = marker.batch;
      if (baseOffset < batch.endOffset || leaderEpoch < batch.leaderEpoch) continue;
      if (any === undefined || baseOffset < any.batch.baseOffset) any = marker;
      if (own !== undefined && own.batch.baseOffset < baseOffset) continue;
      if (log.at(baseOffset)?.leaderEpoch === leaderEpoch) own = marker;
    }
    return own ?? any;
  }

  /** Whether the batch's records are values of their keys: plain, or of a committed transaction. */
  counts(log: ObservedLog, batch: ObservedBatch): boolean {
    const kind = kindOf(batch);
    return kind === "plain" || (kind !== "marker" && this.markerOf(log, batch)?.committed === true);
  }

  #markersOf({ key, originals }: ObservedLog): Markers["byProducer"] {
    const markers = this.#partitions.get(key) ?? { byProducer: new Map(), takenCount: 0 };
    this.#partitions.set(key, markers);
    const batches = originals?.batches ?? [];
    for (; markers.takenCount < batches.length; markers.takenCount++) {
      const batch = batches[markers.takenCount] as ObservedBatch;
      const marker = readMarker({ bytes: batch.bytes, header: readBatchHeader(batch.bytes) });
      if (marker === undefined) continue;
      const ofProducer = markers.byProducer.get(batch.producerId) ?? [];
      markers.byProducer.set(batch.producerId, ofProducer);
      ofProducer.push({ batch, committed: marker.committed });
    }
    return markers.byProducer;
  }
}
