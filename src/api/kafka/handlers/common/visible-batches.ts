/** Hides the placeholders of a compacted log (record/dense-batches.ts) from Kafka clients. */
import type { Batch } from "../../../../core/record/batch.ts";

/**
 * Drops every batch without records, except the last batch of the response.
 *
 * Kafka's cleaner leaves gaps where this log has empty batches, and every client skips a gap. kafka-go
 * panics on two empty batches in a row. An empty batch at the end stays, as on Kafka: Java, librdkafka
 * and franz-go need its last offset to reach the high watermark.
 */
export function visibleBatches(batches: readonly Batch[]): readonly Batch[] {
  const lastIndex = batches.length - 1;
  return batches.filter(({ header }, index) => header.recordsCount > 0 || index === lastIndex);
}
