/** Transactional batches and markers for tests of producer states, logs and fetches. */
import {
  type Batch,
  placeBatch,
  readBatchHeader,
  writeBatchHeader,
} from "../../src/core/record/batch.ts";
import { buildMarker } from "../../src/core/record/markers.ts";
import { crc32c } from "../../src/simulation/world/sim-codecs.ts";
import { type BatchPlan, makeBatch } from "./storage.ts";

const TRANSACTIONAL = 0x10;

/** The epoch and the sequence default to 0. */
export function transactionalBatch(plan: BatchPlan & { readonly producerId: number }): Batch {
  const { bytes, header } = makeBatch({ producerEpoch: 0, baseSequence: 0, ...plan });
  writeBatchHeader(bytes, { ...header, attributes: TRANSACTIONAL }, crc32c);
  return { bytes, header: readBatchHeader(bytes) };
}

export interface MarkerPlan {
  readonly baseOffset: number;
  readonly producerId: number;
  readonly committed: boolean;
  readonly producerEpoch?: number;
  readonly coordinatorEpoch?: number;
  /** Default: the offset. */
  readonly timestamp?: number;
}

export function markerBatch(plan: MarkerPlan): Batch {
  const { baseOffset, timestamp = baseOffset } = plan;
  const batch = buildMarker({ producerEpoch: 0, coordinatorEpoch: 0, ...plan }, timestamp, crc32c);
  return placeBatch(batch, { baseOffset, leaderEpoch: 0 });
}

/**
 * Builds batches of one offset each from words: `1` is a transactional batch of producer 1, `c1` and
 * `a1` commit and abort its transaction, and `-` is a plain batch.
 */
export function batchesOf(script: string, firstOffset = 0): Batch[] {
  return script.split(" ").map((word, index) => {
    const baseOffset = firstOffset + index;
    if (word === "-") return makeBatch({ baseOffset });
    if (/^\d/.test(word)) return transactionalBatch({ baseOffset, producerId: Number(word) });
    const producerId = Number(word.slice(1));
    return markerBatch({ baseOffset, producerId, committed: word.startsWith("c") });
  });
}
