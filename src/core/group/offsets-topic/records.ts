/**
 * What `__consumer_offsets` holds, in Kafka's formats: the last value of a key counts, null removes.
 *
 *   key version 0, 1: an offset (group, topic, partition); 2: a group; unknown ones are skipped
 *   offset value 0 to 4: 1 has an expiry of its own, 3 the leader epoch, 4 is 3 in flexible form
 *   group value 0 to 4: 1 rebalance timeouts, 2 time of the state, 3 instance ids, 4 flexible
 *
 * Ottla writes offset values in version 4 and group values in version 3. A group in
 * CompletingRebalance is written in version 4. Ottla adds two tagged fields, which Kafka's readers skip
 * (KIP-915). One marks CompletingRebalance, where Kafka sees empty assignments. The other is the topic
 * id of an offset, which distinguishes a deleted topic from a newer one with the same name.
 *
 * A tombstone with Ottla's own key version, which other readers skip, records that a member has left.
 * The group is written only when a rebalance ends, so a new coordinator would otherwise wait for it.
 * Another such key holds when the group began, from `metadata.version` 14.
 */
import { EMPTY_BYTES, writeInt32 } from "../../base/bytes.ts";
import type { ProposedRecord } from "../../coordinator/proposal-queue.ts";
import { MalformedFrame, WireReader } from "../../kafka-wire/reader.ts";
import { WireWriter } from "../../kafka-wire/writer.ts";
import { OttlaError } from "../../model/errors.ts";
import { type LeaderEpoch, NONE, type PartitionIndex, type TopicId } from "../../model/ids.ts";
import type { GroupBeginning } from "../offsets/beginning.ts";
import { committedValue, type WideOffset, wideOffset } from "../offsets/wide-offset.ts";

export type RecordKey =
  | {
      readonly type: "offset";
      readonly groupId: string;
      readonly topic: string;
      readonly partition: PartitionIndex;
    }
  | { readonly type: "group"; readonly groupId: string }
  | { readonly type: "beginning"; readonly groupId: string }
  | { readonly type: "departure"; readonly groupId: string; readonly memberId: string };

export interface OffsetValue extends WideOffset {
  /** The leader epoch of the last consumed record, or -1 if unknown (KIP-320). */
  readonly leaderEpoch: LeaderEpoch;
  readonly metadata: string;
  /** Milliseconds since 1970. */
  readonly commitTimestampMs: number;
  /** -1: as `offsets.retention.minutes` says. */
  readonly expireTimestampMs: number;
  /** The id of the topic that it was committed for. Kafka stores none, nor did 0.6.0 with an expiry. */
  readonly topicId?: TopicId | undefined;
  /** From a mirror's source. The commit time is when it was read. From `metadata.version` 11. */
  readonly isCopied?: boolean;
  /** If it was committed on a mirror, that mirror's `sinceMs`. From `metadata.version` 11. */
  readonly mirrorSinceMs?: number;
  /** The partition's `lossEpoch` at the commit, if it had one. From `metadata.version` 14. */
  readonly lossEpoch?: LeaderEpoch;
  /** The coordinator has moved it back to where that epoch began. */
  readonly isMovedBack?: boolean;
}

export interface MemberValue {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly rebalanceTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  /** The member's metadata for the group's protocol. */
  readonly subscription: Uint8Array;
  readonly assignment: Uint8Array;
}

export interface GroupValue {
  /** "" if there never was a member. */
  readonly protocolType: string;
  readonly generation: number;
  readonly protocol: string | null;
  readonly leader: string | null;
  /** When the group came into its state, ms since 1970; -1 not known. */
  readonly stateTimestampMs: number;
  /** The members have joined this generation, and their leader has not assigned yet. */
  readonly completing: boolean;
  readonly members: readonly MemberValue[];
}

export type GroupRecord = ProposedRecord;

const OFFSET_KEY = 1;
const GROUP_KEY = 2;
const NEWEST = 4;
/** The first value version with compact lengths and tagged fields (KIP-482). */
const FLEXIBLE = 4;
/** Far from the versions and tags that Kafka may give out. */
const DEPARTURE_KEY = 10_000;
/** Share groups have the versions in between. */
const BEGINNING_KEY = 10_100;
const COMPLETING_TAG = 10_000;
const TOPIC_ID_TAG = 10_001;
/** Holds the topic id of a copied offset, in place of `TOPIC_ID_TAG`. */
const COPIED_TAG = 10_002;
const MIRROR_SINCE_TAG = 10_003;
/** The commit's own expiry. Version 1, which has a field for it, has no tags. */
const EXPIRY_TAG = 10_004;
const LOSS_EPOCH_TAG = 10_005;
/** In place of the previous one. */
const MOVED_BACK_TAG = 10_006;
const COMPLETING = "\u0001";

/** Keys and offset values are small and frequent, so they share one buffer and are copied out. */
const scratch = new WireWriter();

export function encodeOffsetKey(groupId: string, topic: string, partition: number): Uint8Array {
  const writer = beginKey(OFFSET_KEY, groupId);
  writer.string(topic);
  writer.int32(partition);
  return writer.toBytes();
}

/** Like `encodeOffsetKey`, but it encodes the names once for consecutive partitions of a topic. */
export function offsetKeysOf(groupId: string): (topic: string, partition: number) => Uint8Array {
  let last: { readonly topic: string; readonly key: Uint8Array } | undefined;
  return (topic, partition) => {
    if (last?.topic !== topic) {
      last = { topic, key: encodeOffsetKey(groupId, topic, partition) };
      return last.key;
    }
    const key = last.key.slice();
    writeInt32(key, key.length - 4, partition);
    return key;
  };
}

export function encodeGroupKey(groupId: string): Uint8Array {
  return beginKey(GROUP_KEY, groupId).toBytes();
}

export function encodeDepartureKey(groupId: string, memberId: string): Uint8Array {
  const writer = beginKey(DEPARTURE_KEY, groupId);
  writer.string(memberId);
  return writer.toBytes();
}

export function encodeBeginningKey(groupId: string): Uint8Array {
  return beginKey(BEGINNING_KEY, groupId).toBytes();
}

export function encodeBeginningValue(beginning: GroupBeginning): Uint8Array {
  const { beganMs, lastCreatedMs, topics } = beginning;
  const writer = scratch.reset();
  writer.int16(topics === undefined ? 0 : 1);
  writer.int64(beganMs);
  writer.int64(lastCreatedMs);
  if (topics !== undefined) writer.count(topics.length);
  for (const [topic, leftMs] of topics ?? []) {
    writer.string(topic);
    writer.int64(leftMs);
  }
  return writer.toBytes();
}

/** Throws as `decodeOffsetValue`. */
export function decodeBeginningValue(bytes: Uint8Array): GroupBeginning {
  return guarded("a group's beginning", () => {
    const reader = new WireReader(bytes);
    const version = versionOf(reader, "a group's beginning", 1);
    const times = { beganMs: reader.int64(), lastCreatedMs: reader.int64() };
    if (version === 0) return times;
    const topic = () => [reader.string(), reader.int64()] as const;
    return { ...times, topics: Array.from({ length: reader.count() }, topic) };
  });
}

function beginKey(version: number, groupId: string): WireWriter {
  const writer = scratch.reset();
  writer.int16(version);
  writer.string(groupId);
  return writer;
}

/** Returns undefined for an unknown key version. Throws CORRUPT_MESSAGE. */
export function decodeKey(bytes: Uint8Array): RecordKey | undefined {
  return guarded("a key", () => {
    const reader = new WireReader(bytes);
    const version = reader.int16();
    if (version === GROUP_KEY) return { type: "group", groupId: reader.string() };
    if (version === BEGINNING_KEY) return { type: "beginning", groupId: reader.string() };
    if (version === DEPARTURE_KEY) {
      return { type: "departure", groupId: reader.string(), memberId: reader.string() };
    }
    if (version > GROUP_KEY || version < 0) return undefined;
    const groupId = reader.string();
    const topic = reader.string();
    return { type: "offset", groupId, topic, partition: reader.int32() };
  });
}

export function encodeOffsetValue(value: OffsetValue): Uint8Array {
  const { commitTimestampMs, expireTimestampMs, leaderEpoch, metadata, topicId } = value;
  const writer = scratch.reset();
  const version = offsetValueVersion(value);
  writer.int16(version);
  writer.exactInt64(committedValue(value));
  if (version >= 3) writer.int32(leaderEpoch);
  if (version >= FLEXIBLE) writer.compactString(metadata);
  else writer.string(metadata);
  writer.int64(commitTimestampMs);
  if (version === 1) writer.int64(expireTimestampMs);
  else if (topicId !== undefined) {
    const { isCopied, lossEpoch, mirrorSinceMs } = value;
    const expires = expireTimestampMs !== NONE;
    writer.uvarint(
      1 + Number(mirrorSinceMs !== undefined) + Number(expires) + Number(lossEpoch !== undefined),
    );
    writeTag(writer, isCopied ? COPIED_TAG : TOPIC_ID_TAG, topicId);
    if (mirrorSinceMs !== undefined) writeTag(writer, MIRROR_SINCE_TAG, String(mirrorSinceMs));
    if (expires) writeTag(writer, EXPIRY_TAG, String(expireTimestampMs));
    if (lossEpoch !== undefined)
      writeTag(writer, value.isMovedBack ? MOVED_BACK_TAG : LOSS_EPOCH_TAG, String(lossEpoch));
  }
  return writer.toBytes();
}

function offsetValueVersion({ expireTimestampMs, topicId }: OffsetValue): number {
  if (topicId !== undefined) return FLEXIBLE;
  return expireTimestampMs === NONE ? 3 : 1;
}

/**
 * Throws CORRUPT_MESSAGE, or UNSUPPORTED_FOR_MESSAGE_FORMAT for a newer version. If the topic id
 * equals `likelyTopicId`, the result shares that string.
 */
export function decodeOffsetValue(bytes: Uint8Array, likelyTopicId?: TopicId): OffsetValue {
  return guarded("an offset", () => {
    const reader = new WireReader(bytes);
    const version = versionOf(reader, "an offset");
    const { offset, exactOffset } = wideOffset(reader.exactInt64());
    const leaderEpoch = version >= 3 ? reader.int32() : NONE;
    const metadata = readString(reader, version);
    const commitTimestampMs = reader.int64();
    let expireTimestampMs = version === 1 ? reader.int64() : NONE;
    let topicId: TopicId | undefined;
    let isCopied = false;
    let mirrorSinceMs: number | undefined;
    let lossEpoch: LeaderEpoch | undefined;
    let isMovedBack = false;
    readTags(reader, version, (tag, end) => {
      isCopied ||= tag === COPIED_TAG;
      if (tag === EXPIRY_TAG) expireTimestampMs = Number(reader.rawString(end));
      isMovedBack ||= tag === MOVED_BACK_TAG;
      if (tag === LOSS_EPOCH_TAG || tag === MOVED_BACK_TAG)
        lossEpoch = Number(reader.rawString(end));
      if (tag === MIRROR_SINCE_TAG) mirrorSinceMs = Number(reader.rawString(end));
      if (tag === TOPIC_ID_TAG || tag === COPIED_TAG)
        topicId = reader.rawString(end, likelyTopicId);
    });
    let value: OffsetValue = {
      offset,
      leaderEpoch,
      metadata,
      commitTimestampMs,
      expireTimestampMs,
      topicId,
    };
    if (lossEpoch !== undefined) value = { ...value, lossEpoch };
    if (isMovedBack) value = { ...value, isMovedBack };
    if (isCopied) return { ...value, isCopied };
    if (mirrorSinceMs !== undefined) value = { ...value, mirrorSinceMs };
    return exactOffset === undefined ? value : { ...value, exactOffset };
  });
}

export function encodeGroupValue(value: GroupValue): Uint8Array {
  const flexible = value.completing;
  const writer = new WireWriter();
  const string = (text: string): void =>
    flexible ? writer.compactString(text) : writer.string(text);
  const nullableString = (text: string | null): void =>
    flexible ? writer.compactNullableString(text) : writer.nullableString(text);
  const bytes = (data: Uint8Array): void =>
    flexible ? writer.compactBytes(data) : writer.bytes(data);
  writer.int16(flexible ? FLEXIBLE : 3);
  string(value.protocolType);
  writer.int32(value.generation);
  nullableString(value.protocol);
  nullableString(value.leader);
  writer.int64(value.stateTimestampMs);
  if (flexible) writer.compactCount(value.members.length);
  else writer.count(value.members.length);
  for (const member of value.members) {
    string(member.memberId);
    nullableString(member.instanceId);
    string(member.clientId);
    string(member.clientHost);
    writer.int32(member.rebalanceTimeoutMs);
    writer.int32(member.sessionTimeoutMs);
    bytes(member.subscription);
    bytes(member.assignment);
    // A member has no tagged fields.
    if (flexible) writer.uvarint(0);
  }
  if (flexible) writeOnlyTag(writer, COMPLETING_TAG, COMPLETING);
  return writer.toBytes();
}

/** Throws as `decodeOffsetValue`. Subscriptions and assignments are copies. */
export function decodeGroupValue(bytes: Uint8Array): GroupValue {
  return guarded("a group", () => {
    const reader = new WireReader(bytes);
    const version = versionOf(reader, "a group");
    const flexible = version >= FLEXIBLE;
    const protocolType = readString(reader, version);
    const generation = reader.int32();
    const protocol = readNullableString(reader, version);
    const leader = readNullableString(reader, version);
    const stateTimestampMs = version >= 2 ? reader.int64() : NONE;
    const count = flexible ? reader.compactNullableCount() : reader.nullableCount();
    const members: MemberValue[] = [];
    while (members.length < count) members.push(readMember(reader, version));
    let completing = false;
    readTags(reader, version, (tag) => {
      if (tag === COMPLETING_TAG) completing = true;
    });
    return { protocolType, generation, protocol, leader, stateTimestampMs, completing, members };
  });
}

function readMember(reader: WireReader, version: number): MemberValue {
  const flexible = version >= FLEXIBLE;
  const memberId = readString(reader, version);
  const instanceId = version >= 3 ? readNullableString(reader, version) : null;
  const clientId = readString(reader, version);
  const clientHost = readString(reader, version);
  const rebalance = version >= 1 ? reader.int32() : NONE;
  const sessionTimeoutMs = reader.int32();
  const subscription = copyOf(flexible ? reader.compactBytes() : reader.bytes());
  const assignment = copyOf(flexible ? reader.compactBytes() : reader.bytes());
  if (flexible) reader.skipTags();
  return {
    memberId,
    instanceId,
    clientId,
    clientHost,
    rebalanceTimeoutMs: rebalance < 0 ? sessionTimeoutMs : rebalance,
    sessionTimeoutMs,
    subscription,
    assignment,
  };
}

function readString(reader: WireReader, version: number): string {
  return version >= FLEXIBLE ? reader.compactString() : reader.string();
}

function readNullableString(reader: WireReader, version: number): string | null {
  return version >= FLEXIBLE ? reader.compactNullableString() : reader.nullableString();
}

/** Calls `visit` with the reader at the start of each tagged field, which ends at `end`. */
function readTags(
  reader: WireReader,
  version: number,
  visit: (tag: number, end: number) => void,
): void {
  if (version < FLEXIBLE) return;
  for (let left = reader.uvarint(); left > 0; left--) {
    const tag = reader.uvarint();
    const end = reader.tagEnd();
    visit(tag, end);
    reader.skipTo(end);
  }
}

/** Ends a flexible structure with one tagged field. */
function writeOnlyTag(writer: WireWriter, tag: number, value: string): void {
  writer.uvarint(1);
  writeTag(writer, tag, value);
}

function writeTag(writer: WireWriter, tag: number, value: string): void {
  const start = writer.beginTag(tag);
  writer.rawString(value);
  writer.endTag(start);
}

/** A view would keep the whole batch in memory for as long as the group lives. */
function copyOf(view: Uint8Array): Uint8Array {
  return view.length === 0 ? EMPTY_BYTES : view.slice();
}

function versionOf(reader: WireReader, what: string, newest = NEWEST): number {
  const version = reader.int16();
  if (version >= 0 && version <= newest) return version;
  throw new OttlaError(
    "UNSUPPORTED_FOR_MESSAGE_FORMAT",
    `the value of ${what} has version ${version}; supported versions are 0 to ${newest}`,
  );
}

/** Turns a decoding failure into CORRUPT_MESSAGE. */
export function guarded<Value>(what: string, decode: () => Value): Value {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof MalformedFrame)) throw error;
    throw new OttlaError("CORRUPT_MESSAGE", `the record of ${what} is truncated or malformed`, {
      cause: error,
    });
  }
}

/** A tombstone with the highest key version, which every reader skips. */
export const BARRIER: GroupRecord = { key: Uint8Array.of(0x7f, 0xff), value: null };
