/**
 * The records of consumer groups in `__consumer_offsets`, in Kafka's formats. Every value has version 0
 * and is flexible.
 *
 *   key 3: the group's epoch     key 5: a member's metadata    key 6: the target's epoch
 *   key 7: a member's target     key 8: a member's assignment  key 16: the topics that a pattern matches
 */
import type { ProposedRecord } from "../../coordinator/proposal-queue.ts";
import { WireReader } from "../../kafka-wire/reader.ts";
import { WireWriter } from "../../kafka-wire/writer.ts";
import { OttlaError } from "../../model/errors.ts";
import type { JoinProtocol } from "../calls.ts";
import { guarded } from "../offsets-topic/records.ts";
import type { Assignment } from "./assignor.ts";
import { assignmentOf, type Held, type MutableHeld, put } from "./partitions.ts";
import type { CurrentAssignment } from "./reconcile.ts";

export interface MemberMetadata {
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  /** Sorted, each name once. */
  readonly topics: readonly string[];
  /** "" if the member has none. */
  readonly pattern: string;
  readonly rebalanceTimeoutMs: number;
  readonly assignor: string | null;
  /** Set if the member speaks the classic protocol. */
  readonly classic: ClassicMetadata | undefined;
}

export interface ClassicMetadata {
  readonly sessionTimeoutMs: number;
  readonly protocols: readonly JoinProtocol[];
}

export interface RecordValues {
  readonly group: { readonly epoch: number; readonly metadataHash: number };
  readonly member: MemberMetadata;
  readonly targetEpoch: { readonly epoch: number; readonly timestampMs: number };
  readonly target: Assignment;
  readonly current: CurrentAssignment;
  readonly pattern: { readonly topics: readonly string[]; readonly timestampMs: number };
}
export type RecordType = keyof RecordValues;

export interface ConsumerKey {
  readonly type: RecordType;
  readonly groupId: string;
  /** The member id or the pattern. "" in the two records of the group itself. */
  readonly name: string;
}

interface Format<Value> {
  readonly keyVersion: number;
  readonly isNamed: boolean;
  write(writer: WireWriter, value: Value): void;
  read(reader: WireReader): Value;
}

/** In the order of Kafka's state numbers. */
const STATES = ["stable", "unrevoked", "unreleased"] as const;

const FORMATS: { readonly [Type in RecordType]: Format<RecordValues[Type]> } = {
  group: {
    keyVersion: 3,
    isNamed: false,
    write(writer, { epoch, metadataHash }) {
      writer.int32(epoch);
      writeFirstTag(writer, () => writer.int64(metadataHash));
    },
    read: (reader) => ({
      epoch: reader.int32(),
      metadataHash: readFirstTag(reader, () => Number(reader.exactInt64())) ?? 0,
    }),
  },
  member: { keyVersion: 5, isNamed: true, write: writeMember, read: readMember },
  targetEpoch: {
    keyVersion: 6,
    isNamed: false,
    write(writer, { epoch, timestampMs }) {
      writer.int32(epoch);
      writeFirstTag(writer, () => writer.int64(timestampMs));
    },
    read: (reader) => ({
      epoch: reader.int32(),
      timestampMs: readFirstTag(reader, () => reader.int64()) ?? 0,
    }),
  },
  target: {
    keyVersion: 7,
    isNamed: true,
    write(writer, target) {
      writeList(writer, [...target], ([topicId, partitions]) => {
        writer.uuid(topicId);
        writeNumbers(writer, partitions);
        writer.uvarint(0);
      });
      writer.uvarint(0);
    },
    read: (reader) =>
      assignmentOf(
        readList(reader, () => {
          const topic = { topicId: reader.uuid(), partitions: readNumbers(reader) };
          reader.skipTags();
          return topic;
        }),
      ),
  },
  current: {
    keyVersion: 8,
    isNamed: true,
    write(writer, { assigned, epoch, previousEpoch, revoking, state }) {
      writer.int32(epoch);
      writer.int32(previousEpoch);
      writer.int8(STATES.indexOf(state));
      writeHeld(writer, assigned);
      writeHeld(writer, revoking);
      writer.uvarint(0);
    },
    read(reader) {
      const epoch = reader.int32();
      const previousEpoch = reader.int32();
      // An unknown state is reconciled again, like one that waits for partitions.
      const state = STATES[reader.int8()] ?? "unreleased";
      const assigned = readHeld(reader, epoch);
      return { epoch, previousEpoch, state, assigned, revoking: readHeld(reader, epoch) };
    },
  },
  pattern: {
    keyVersion: 16,
    isNamed: true,
    write(writer, { timestampMs, topics }) {
      writeList(writer, topics, (topic) => writer.compactString(topic));
      // Kafka stores a metadata version here. Ottla matches every pattern again after a load.
      writer.int64(0);
      writer.int64(timestampMs);
      writer.uvarint(0);
    },
    read(reader) {
      const topics = readList(reader, () => reader.compactString());
      reader.exactInt64();
      return { topics, timestampMs: reader.int64() };
    },
  },
};

const TYPES: ReadonlyMap<number, RecordType> = new Map(
  Object.entries(FORMATS).map(([type, { keyVersion }]) => [keyVersion, type as RecordType]),
);

const scratch = new WireWriter();

export function encodeKey(type: RecordType, groupId: string, name = ""): Uint8Array {
  const writer = scratch.reset();
  writer.int16(FORMATS[type].keyVersion);
  writer.string(groupId);
  if (FORMATS[type].isNamed) writer.string(name);
  return writer.toBytes();
}

export function encodeValue<Type extends RecordType>(
  type: Type,
  value: RecordValues[Type],
): Uint8Array {
  const writer = scratch.reset();
  writer.int16(0);
  FORMATS[type].write(writer, value);
  return writer.toBytes();
}

export function tombstone(type: RecordType, groupId: string, name = ""): ProposedRecord {
  return { key: encodeKey(type, groupId, name), value: null };
}

/** Returns undefined for the key of any other record. Throws CORRUPT_MESSAGE. */
export function decodeConsumerKey(bytes: Uint8Array): ConsumerKey | undefined {
  const type = bytes[0] === 0 ? TYPES.get(bytes[1] as number) : undefined;
  if (type === undefined) return undefined;
  return guarded("a key", () => {
    const reader = new WireReader(bytes, 2);
    return { type, groupId: reader.string(), name: FORMATS[type].isNamed ? reader.string() : "" };
  });
}

/** Throws CORRUPT_MESSAGE, or UNSUPPORTED_FOR_MESSAGE_FORMAT for a newer version. */
export function decodeValue<Type extends RecordType>(
  type: Type,
  bytes: Uint8Array,
): RecordValues[Type] {
  return guarded("a consumer group", () => {
    const reader = new WireReader(bytes);
    const version = reader.int16();
    if (version === 0) return FORMATS[type].read(reader);
    const message = `the value of a consumer group's record has version ${version}; the supported version is 0`;
    throw new OttlaError("UNSUPPORTED_FOR_MESSAGE_FORMAT", message);
  });
}

function writeMember(writer: WireWriter, member: MemberMetadata): void {
  writer.compactNullableString(member.instanceId);
  writer.compactNullableString(member.rackId);
  writer.compactString(member.clientId);
  writer.compactString(member.clientHost);
  writeList(writer, member.topics, (topic) => writer.compactString(topic));
  writer.compactNullableString(member.pattern);
  writer.int32(member.rebalanceTimeoutMs);
  writer.compactNullableString(member.assignor);
  const { classic } = member;
  // Kafka's default for this tag is an empty structure, so a null is written explicitly.
  writeFirstTag(writer, () => {
    writer.uvarint(classic === undefined ? 0 : 1);
    if (classic === undefined) return;
    writer.int32(classic.sessionTimeoutMs);
    writeList(writer, classic.protocols, ({ metadata, name }) => {
      writer.compactString(name);
      writer.uvarint(metadata.length + 1);
      // Copied byte by byte, because a tagged field's length does not count shared buffers.
      for (const byte of metadata) writer.int8(byte);
      writer.uvarint(0);
    });
    writer.uvarint(0);
  });
}

function readMember(reader: WireReader): MemberMetadata {
  return {
    instanceId: reader.compactNullableString(),
    rackId: reader.compactNullableString(),
    clientId: reader.compactString(),
    clientHost: reader.compactString(),
    topics: readList(reader, () => reader.compactString()),
    pattern: reader.compactNullableString() ?? "",
    rebalanceTimeoutMs: reader.int32(),
    assignor: reader.compactNullableString(),
    classic: readFirstTag(reader, () => {
      if (reader.uvarint() === 0) return undefined;
      const sessionTimeoutMs = reader.int32();
      const protocols = readList(reader, () => {
        const protocol = { name: reader.compactString(), metadata: reader.compactBytes().slice() };
        reader.skipTags();
        return protocol;
      });
      return { sessionTimeoutMs, protocols };
    }),
  };
}

function writeHeld(writer: WireWriter, held: Held): void {
  writeList(writer, [...held], ([topicId, partitions]) => {
    writer.uuid(topicId);
    writeNumbers(writer, partitions.keys());
    writeFirstTag(writer, () => writeNumbers(writer, partitions.values()));
  });
}

/** A partition without an assignment epoch gets the member's epoch. */
function readHeld(reader: WireReader, memberEpoch: number): Held {
  const held: MutableHeld = new Map();
  for (let left = reader.compactCount(); left > 0; left--) {
    const topicId = reader.uuid();
    const partitions = readNumbers(reader);
    const epochs = readFirstTag(reader, () => readNumbers(reader));
    for (const [index, partition] of partitions.entries()) {
      put(held, topicId, partition, epochs?.[index] ?? Math.max(0, memberEpoch));
    }
  }
  return held;
}

function writeList<Item>(
  writer: WireWriter,
  items: readonly Item[],
  write: (item: Item) => void,
): void {
  writer.compactCount(items.length);
  for (const item of items) write(item);
}

function readList<Item>(reader: WireReader, read: () => Item): Item[] {
  const items: Item[] = [];
  for (let left = reader.compactNullableCount(); left > 0; left--) items.push(read());
  return items;
}

function writeNumbers(writer: WireWriter, numbers: Iterable<number>): void {
  writeList(writer, [...numbers], (number) => writer.int32(number));
}

function readNumbers(reader: WireReader): number[] {
  return readList(reader, () => reader.int32());
}

/** Ends a structure with the tagged field 0. */
function writeFirstTag(writer: WireWriter, write: () => void): void {
  writer.uvarint(1);
  const start = writer.beginTag(0);
  write();
  writer.endTag(start);
}

/** Reads a structure's tagged fields, and returns the value of field 0. */
function readFirstTag<Value>(reader: WireReader, read: () => Value): Value | undefined {
  let value: Value | undefined;
  for (let left = reader.uvarint(); left > 0; left--) {
    const tag = reader.uvarint();
    const end = reader.tagEnd();
    if (tag === 0) value = read();
    reader.skipTo(end);
  }
  return value;
}
