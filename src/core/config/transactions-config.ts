/** The transaction coordinator's settings, read from the broker's properties. */
import { configNumber } from "./values.ts";

export interface TransactionsConfig {
  readonly maxTimeoutMs: number;
  readonly idExpirationMs: number;
  /** For each partition of the transaction topic. */
  readonly maxExpiredIdsCount: number;
  readonly expirationCheckIntervalMs: number;
  /** Tests raise it, so that a producer soon runs out of epochs. */
  readonly firstProducerEpoch: number;
  readonly loadBufferBytes: number;
  readonly topicMinIsr: number;
  readonly topicPartitions: number;
  readonly topicReplicationFactor: number;
  /** An explicitly set replication factor is never lowered to fit a small cluster. */
  readonly topicReplicationFactorIsSet: boolean;
  readonly topicSegmentBytes: number;
}

export function transactionsConfig(properties: ReadonlyMap<string, string>): TransactionsConfig {
  const number = (key: string): number => configNumber("broker", key, { properties });
  const topicPartitions = number("transaction.state.log.num.partitions");
  return {
    maxTimeoutMs: number("transaction.max.timeout.ms"),
    idExpirationMs: number("transactional.id.expiration.ms"),
    maxExpiredIdsCount: Math.ceil(number("transactional.id.max.expired.count") / topicPartitions),
    expirationCheckIntervalMs: number("transaction.remove.expired.transaction.cleanup.interval.ms"),
    firstProducerEpoch: number("internal.transaction.first.producer.epoch"),
    loadBufferBytes: number("transaction.state.log.load.buffer.size"),
    topicMinIsr: number("transaction.state.log.min.isr"),
    topicPartitions,
    topicReplicationFactor: number("transaction.state.log.replication.factor"),
    topicReplicationFactorIsSet: properties.has("transaction.state.log.replication.factor"),
    topicSegmentBytes: number("transaction.state.log.segment.bytes"),
  };
}
