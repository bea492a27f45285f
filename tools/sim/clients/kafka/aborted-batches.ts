/** How a Kafka consumer applies a Fetch response's list of aborted transactions (KIP-98). */
import {
  type Batch,
  isControl,
  isTransactional,
  lastOffset,
} from "../../../../src/core/record/batch.ts";
import { readMarker } from "../../../../src/core/record/markers.ts";

/** Call the result with each batch of the response, in order. It is true for those to skip. */
export function hiddenBatches(
  aborted: readonly { readonly producerId: number; readonly firstOffset: number }[],
): (batch: Batch) => boolean {
  // Like kafkajs, this relies on the broker to sort the list.
  const waiting = [...aborted];
  const producers = new Set<number>();
  return (batch) => {
    const { header } = batch;
    for (let next = waiting[0]; next && next.firstOffset <= lastOffset(header); next = waiting[0]) {
      producers.add(next.producerId);
      waiting.shift();
    }
    if (readMarker(batch)?.committed === false) producers.delete(header.producerId);
    return isControl(header) || (isTransactional(header) && producers.has(header.producerId));
  };
}
