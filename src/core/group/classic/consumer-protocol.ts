/**
 * Kafka's ConsumerProtocolSubscription and ConsumerProtocolAssignment, versions 0 to 3 (KIP-429
 * owned partitions, KIP-792 generation, KIP-881 rack). Consumers exchange them through the
 * coordinator, which reads only the topics. A newer version is read as the newest known one,
 * because fields are only added at the end.
 */

import { MalformedFrame, WireReader } from "../../kafka-wire/reader.ts";
import { WireWriter } from "../../kafka-wire/writer.ts";
import { OttlaError } from "../../model/errors.ts";
import { NONE, type PartitionIndex } from "../../model/ids.ts";

export const CONSUMER_PROTOCOL_TYPE = "consumer";

export interface TopicPartitions {
  readonly topic: string;
  readonly partitions: readonly PartitionIndex[];
}

export interface ConsumerSubscription {
  readonly topics: readonly string[];
  /** Data for the assignor, or null. */
  readonly userData: Uint8Array | null;
  readonly ownedPartitions: readonly TopicPartitions[];
  /** The generation in which the member owned those partitions, or -1 if unknown. */
  readonly generationId: number;
  readonly rackId: string | null;
}

export interface ConsumerAssignment {
  readonly partitions: readonly TopicPartitions[];
  readonly userData: Uint8Array | null;
}

const VERSION = 3;

/** The first two bytes of the notes that the SDK's group leader puts into user data. */
export const LEADER_NOTES_MARK = 0x07a1;

export function isLeaderNotes(userData: Uint8Array): boolean {
  return userData.length >= 8 && new WireReader(userData).int16() === LEADER_NOTES_MARK;
}

export function encodeSubscription(subscription: ConsumerSubscription): Uint8Array {
  const writer = new WireWriter();
  writer.int16(VERSION);
  writer.list(subscription.topics, (topic) => writer.string(topic));
  writer.nullableBytes(subscription.userData);
  writeTopicPartitions(writer, subscription.ownedPartitions);
  writer.int32(subscription.generationId);
  writer.nullableString(subscription.rackId);
  return writer.toBytes();
}

/** Throws INVALID_REQUEST if it is malformed. */
export function decodeSubscription(bytes: Uint8Array): ConsumerSubscription {
  return guarded("subscription", () => {
    const reader = new WireReader(bytes);
    const version = reader.int16();
    const topics = reader.list(() => reader.string());
    const userData = reader.nullableBytes();
    const ownedPartitions = version >= 1 ? readTopicPartitions(reader) : [];
    const generationId = version >= 2 ? reader.int32() : NONE;
    const rackId = version >= 3 ? reader.nullableString() : null;
    return { topics, userData, ownedPartitions, generationId, rackId };
  });
}

export function encodeAssignment(assignment: ConsumerAssignment): Uint8Array {
  const writer = new WireWriter();
  writer.int16(VERSION);
  writeTopicPartitions(writer, assignment.partitions);
  writer.nullableBytes(assignment.userData);
  return writer.toBytes();
}

/** Empty bytes mean no partitions. Throws INVALID_REQUEST if the bytes are malformed. */
export function decodeAssignment(bytes: Uint8Array): ConsumerAssignment {
  if (bytes.length === 0) return { partitions: [], userData: null };
  return guarded("assignment", () => {
    const reader = new WireReader(bytes);
    reader.int16();
    const partitions = readTopicPartitions(reader);
    return { partitions, userData: reader.nullableBytes() };
  });
}

/**
 * The topics of a subscription; undefined if the bytes are something else. As in Kafka, all fields of
 * version 0 must be there: offsets expire by this result.
 */
export function subscribedTopics(bytes: Uint8Array): readonly string[] | undefined {
  try {
    const reader = new WireReader(bytes);
    if (reader.int16() < 0) return undefined;
    const topics = reader.list(() => reader.string());
    reader.nullableBytes();
    return topics;
  } catch (error) {
    if (error instanceof MalformedFrame) return undefined;
    throw error;
  }
}

/** Returns nothing for bytes that are not an assignment. */
export function assignedPartitions(bytes: Uint8Array): readonly TopicPartitions[] {
  try {
    return decodeAssignment(bytes).partitions;
  } catch {
    return [];
  }
}

export function readTopicPartitions(reader: WireReader): TopicPartitions[] {
  return reader.list(() => {
    const topic = reader.string();
    return { topic, partitions: reader.list(() => reader.int32()) };
  });
}

export function writeTopicPartitions(writer: WireWriter, topics: readonly TopicPartitions[]): void {
  writer.list(topics, ({ topic, partitions }) => {
    writer.string(topic);
    writer.list(partitions, (partition) => writer.int32(partition));
  });
}

function guarded<Value>(what: string, decode: () => Value): Value {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof MalformedFrame)) throw error;
    throw new OttlaError("INVALID_REQUEST", `the ${what} is not in the consumer protocol format`, {
      field: what,
      cause: error,
    });
  }
}
