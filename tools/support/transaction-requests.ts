/** The requests of a transactional producer in Kafka's protocol, for tests that send them one by one. */
import type { RequestInputs } from "../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../src/core/kafka-wire/reader.ts";
import { alteredBatch, rawBatch } from "./raw-client.ts";

export interface RawProducer {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

const ATTRIBUTES_AT = 21;
const TRANSACTIONAL = 0x10;

/** Sets the transactional bit of a sealed batch. */
export function asTransactional(batch: Uint8Array): Uint8Array {
  return alteredBatch(batch, (view) => {
    view.setInt16(ATTRIBUTES_AT, view.getInt16(ATTRIBUTES_AT) | TRANSACTIONAL);
  });
}

/** One transactional record for one partition, for Produce up to version 12. */
export function produceRequest(
  { transactionalId, producerId, producerEpoch }: RawProducer,
  record: { topic: string; partition: number; sequence: number; value?: string },
): RequestInputs["Produce"] {
  const { topic: name, partition: index, sequence: baseSequence, value = "value" } = record;
  const records = asTransactional(
    rawBatch([{ value }], { producerId, producerEpoch, baseSequence }),
  );
  const topicData = [{ name, topicId: ZERO_UUID, partitionData: [{ index, records }] }];
  return { transactionalId, acks: -1, timeoutMs: 30_000, topicData };
}

/** Valid in every version. */
export function addPartitionsRequest(
  producer: RawProducer,
  name: string,
  partitions: readonly number[],
  verifyOnly = false,
): RequestInputs["AddPartitionsToTxn"] {
  const topics = [{ name, partitions }];
  return {
    transactions: [{ ...producer, verifyOnly, topics }],
    v3AndBelowTransactionalId: producer.transactionalId,
    v3AndBelowProducerId: producer.producerId,
    v3AndBelowProducerEpoch: producer.producerEpoch,
    v3AndBelowTopics: topics,
  };
}

/** Commits an offset of partition 0, without a member. */
export function offsetCommitRequest(
  producer: RawProducer,
  groupId: string,
  name: string,
  committedOffset: number,
  topicId: string = ZERO_UUID,
): RequestInputs["TxnOffsetCommit"] {
  const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: "" }];
  return { ...producer, groupId, topics: [{ name, topicId, partitions }] };
}

/** An operator's marker for one partition. */
export function markerRequest(
  { producerId, producerEpoch }: Omit<RawProducer, "transactionalId">,
  marker: { topic: string; partition: number; coordinatorEpoch: number; commit?: boolean },
): RequestInputs["WriteTxnMarkers"] {
  const { topic: name, partition, coordinatorEpoch, commit: transactionResult = false } = marker;
  const topics = [{ name, partitionIndexes: [partition] }];
  return { markers: [{ producerId, producerEpoch, transactionResult, topics, coordinatorEpoch }] };
}

/** The latest offset of one partition: the last stable one with `isolationLevel` 1. */
export function latestOffsetRequest(
  name: string,
  partitionIndex: number,
  isolationLevel: 0 | 1,
): RequestInputs["ListOffsets"] {
  const topics = [{ name, partitions: [{ partitionIndex, timestamp: -1 }] }];
  return { replicaId: -1, isolationLevel, timeoutMs: 0, topics };
}
