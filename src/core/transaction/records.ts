/**
 * The records of `__transaction_state`, in Kafka's formats: key version 0 and value version 1. The last
 * value of a transactional id counts, and a tombstone removes it.
 *
 * Ottla adds two tagged fields, which Kafka's readers skip (KIP-915): each topic's id, and the previous
 * epoch, so that a repeated request is still recognised after a failover.
 */
import type { ProposedRecord } from "../coordinator/proposal-queue.ts";
import { MalformedFrame, WireReader } from "../kafka-wire/reader.ts";
import { WireWriter } from "../kafka-wire/writer.ts";
import { OttlaError } from "../model/errors.ts";
import { NONE, type TopicId } from "../model/ids.ts";
import {
  isCompleting,
  keyOf,
  type StoredState,
  type Transaction,
  type TransactionPartition,
} from "./transaction.ts";

const KEY_VERSION = 0;
const VALUE_VERSION = 1;
const PREVIOUS_PRODUCER_ID_TAG = 0;
const NEXT_PRODUCER_ID_TAG = 1;
const TRANSACTION_VERSION_TAG = 2;
/** Far from the versions and tags that Kafka may give out. */
const BARRIER_KEY_VERSION = 10_000;
const PREVIOUS_EPOCH_TAG = 10_000;
const TOPIC_ID_TAG = 10_001;

/** The index is Kafka's number for the state. */
const STATES: readonly StoredState[] = [
  "Empty",
  "Ongoing",
  "PrepareCommit",
  "PrepareAbort",
  "CompleteCommit",
  "CompleteAbort",
];

/** A tombstone that readers skip. Committing it proves that its writer still leads the partition. */
export const BARRIER: ProposedRecord = {
  key: Uint8Array.of(BARRIER_KEY_VERSION >> 8, BARRIER_KEY_VERSION & 0xff),
  value: null,
};

const scratch = new WireWriter();

export function encodeKey(transactionalId: string): Uint8Array {
  const writer = scratch.reset();
  writer.int16(KEY_VERSION);
  writer.string(transactionalId);
  return writer.toBytes();
}

/** Returns the transactional id, or undefined for another key version. Throws CORRUPT_MESSAGE. */
export function decodeKey(bytes: Uint8Array): string | undefined {
  return guarded(() => {
    const reader = new WireReader(bytes);
    return reader.int16() === KEY_VERSION ? reader.string() : undefined;
  });
}

export function encodeValue(transaction: Transaction): Uint8Array {
  const { marker, previous, producer } = transaction;
  const { producerId, producerEpoch } = marker ?? producer;
  const writer = scratch.reset();
  writer.int16(VALUE_VERSION);
  writer.int64(producerId);
  writer.int16(producerEpoch);
  writer.int32(transaction.timeoutMs);
  writer.int8(STATES.indexOf(transaction.state));
  writePartitions(writer, transaction.partitions.values());
  writer.int64(transaction.updateTimeMs);
  writer.int64(transaction.startTimeMs);

  const hasNextId = producer.producerId !== producerId;
  writer.uvarint((previous ? 2 : 0) + (hasNextId ? 1 : 0) + (marker ? 1 : 0));
  if (previous) writeTag(writer, PREVIOUS_PRODUCER_ID_TAG, "int64", previous.producerId);
  if (hasNextId) writeTag(writer, NEXT_PRODUCER_ID_TAG, "int64", producer.producerId);
  if (marker) writeTag(writer, TRANSACTION_VERSION_TAG, "int16", marker.transactionVersion);
  if (previous) writeTag(writer, PREVIOUS_EPOCH_TAG, "int16", previous.producerEpoch);
  return writer.toBytes();
}

/** Throws CORRUPT_MESSAGE, or UNSUPPORTED_FOR_MESSAGE_FORMAT for another version. */
export function decodeValue(bytes: Uint8Array): Transaction {
  return guarded(() => {
    const reader = new WireReader(bytes);
    const version = reader.int16();
    if (version !== VALUE_VERSION) {
      const message = `a transaction record has version ${version}; expected ${VALUE_VERSION}`;
      throw new OttlaError("UNSUPPORTED_FOR_MESSAGE_FORMAT", message);
    }
    const producer = { producerId: reader.int64(), producerEpoch: reader.int16() };
    const timeoutMs = reader.int32();
    const state = STATES[reader.int8()];
    if (state === undefined) throw new MalformedFrame("an unknown state");
    const transaction: Transaction = {
      producer,
      previous: undefined,
      marker: undefined,
      state,
      timeoutMs,
      partitions: readPartitions(reader),
      updateTimeMs: reader.int64(),
      startTimeMs: reader.int64(),
    };
    readIdentities(reader, transaction);
    return transaction;
  });
}

function writeTag(writer: WireWriter, tag: number, type: "int16" | "int64", value: number): void {
  const from = writer.beginTag(tag);
  writer[type](value);
  writer.endTag(from);
}

function writePartitions(writer: WireWriter, partitions: Iterable<TransactionPartition>): void {
  const topics = new Map<TopicId, { readonly topic: string; readonly indexes: number[] }>();
  for (const { partition, topic, topicId } of partitions) {
    const known = topics.get(topicId);
    if (known === undefined) topics.set(topicId, { topic, indexes: [partition] });
    else known.indexes.push(partition);
  }
  writer.compactCount(topics.size);
  for (const [topicId, { indexes, topic }] of topics) {
    writer.compactString(topic);
    writer.compactCount(indexes.length);
    for (const index of indexes) writer.int32(index);
    writer.uvarint(1);
    const from = writer.beginTag(TOPIC_ID_TAG);
    writer.rawString(topicId);
    writer.endTag(from);
  }
}

function readPartitions(reader: WireReader): Map<string, TransactionPartition> {
  const partitions = new Map<string, TransactionPartition>();
  for (let topics = reader.compactNullableCount(); topics > 0; topics--) {
    const topic = reader.compactString();
    const indexes: number[] = [];
    for (let count = reader.compactCount(); count > 0; count--) indexes.push(reader.int32());
    let topicId = "";
    readTags(reader, (tag, end) => {
      if (tag === TOPIC_ID_TAG) topicId = reader.rawString(end);
    });
    if (topicId === "") throw new MalformedFrame(`topic ${topic} without its id`);
    for (const partition of indexes) {
      const one = { topic, topicId, partition };
      partitions.set(keyOf(one), one);
    }
  }
  return partitions;
}

/** In a decided transaction, the record's producer is that of the markers. */
function readIdentities(reader: WireReader, transaction: Transaction): void {
  let previousId: number = NONE;
  let previousEpoch: number = NONE;
  let nextId: number = NONE;
  let version = 1;
  readTags(reader, (tag) => {
    if (tag === PREVIOUS_PRODUCER_ID_TAG) previousId = reader.int64();
    else if (tag === NEXT_PRODUCER_ID_TAG) nextId = reader.int64();
    else if (tag === TRANSACTION_VERSION_TAG) version = reader.int16();
    else if (tag === PREVIOUS_EPOCH_TAG) previousEpoch = reader.int16();
  });
  if (previousEpoch !== NONE) {
    transaction.previous = { producerId: previousId, producerEpoch: previousEpoch };
  }
  if (!isCompleting(transaction)) return;
  transaction.marker = { ...transaction.producer, transactionVersion: version === 2 ? 2 : 1 };
  if (nextId !== NONE) transaction.producer = { producerId: nextId, producerEpoch: 0 };
}

function readTags(reader: WireReader, read: (tag: number, end: number) => void): void {
  for (let count = reader.uvarint(); count > 0; count--) {
    const tag = reader.uvarint();
    const end = reader.tagEnd();
    read(tag, end);
    reader.skipTo(end);
  }
}

function guarded<Value>(decode: () => Value): Value {
  try {
    return decode();
  } catch (thrown) {
    if (!(thrown instanceof MalformedFrame)) throw thrown;
    const message = `a transaction record is malformed: ${thrown.message}`;
    throw new OttlaError("CORRUPT_MESSAGE", message);
  }
}
