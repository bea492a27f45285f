/**
 * The records of share groups in `__consumer_offsets`. The key versions are Ottla's own, and Kafka's
 * readers skip them. Each value starts with its version and ends with tagged fields. Release
 * 0.6.0 used tag 0 of a state, so that tag is reserved.
 *
 *   10001 (group)                       the group epoch
 *   10002 (group, member)               a member, with the epoch and assignment that it was last sent
 *   10003 (group, topic id, partition)  the state of a share partition
 *   10004 ()                            the last state epoch given out in this partition of the topic
 */

import type { ProposedRecord } from "../../coordinator/proposal-queue.ts";
import { MalformedFrame, WireReader } from "../../kafka-wire/reader.ts";
import { WireWriter } from "../../kafka-wire/writer.ts";
import { OttlaError } from "../../model/errors.ts";
import { type LeaderEpoch, NONE, type PartitionIndex, type TopicId } from "../../model/ids.ts";
import { LIMITS } from "../../model/limits.ts";
import type {
  JobLosses,
  SharePartitionId,
  SharePartitionState,
  StoredDeliveryState,
  StoredRange,
} from "../../model/share-state.ts";
import type { ShareAssignment } from "./assignor.ts";
import type { LongestDelay } from "./longest-delay.ts";

export interface ShareMemberValue {
  readonly epoch: number;
  /** A member whose last answer was lost still has this epoch. */
  readonly previousEpoch: number;
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  /** Sorted, without duplicates. */
  readonly topics: readonly string[];
  readonly assignment: ShareAssignment;
}

export interface ShareStateValue {
  readonly stateEpoch: number;
  /** Of the last request that was accepted. -1 before the first. */
  readonly leaderEpoch: LeaderEpoch;
  readonly sequence: number;
  readonly state: SharePartitionState;
  /** Extends the retention hold. From `metadata.version` 11. */
  readonly longestDelay?: LongestDelay | undefined;
  /** When a copier read this state from a mirror's source. From `metadata.version` 11. */
  readonly copiedAtMs?: number;
}

/** A null value is a tombstone. */
export type ShareRecord =
  | {
      readonly type: "group";
      readonly groupId: string;
      readonly value: number | null;
      /** See `ShareGroup.hasOldStart`. */
      readonly hasOldStart: boolean;
      readonly topics: readonly string[];
    }
  | {
      readonly type: "member";
      readonly groupId: string;
      readonly memberId: string;
      readonly value: ShareMemberValue | null;
    }
  | (SharePartitionId & { readonly type: "state"; readonly value: ShareStateValue | null })
  | { readonly type: "state-epoch"; readonly value: number | null };

const GROUP_KEY = 10_001;
const MEMBER_KEY = 10_002;
const STATE_KEY = 10_003;
const STATE_EPOCH_KEY = 10_004;
const VALUE_VERSION = 0;
/** The version of a state that is followed by its locks, suspicions, receipts, losses and longest delay. */
const LOCKS_VERSION = 1;
/** The version of a state that is followed only by `copiedAtMs`. */
const COPIED_VERSION = 2;
/** The index is stored. */
const STATES: readonly StoredDeliveryState[] = [
  "available",
  "acknowledged",
  "archiving",
  "archived",
];
/** The empty tagged field of a group without `hasOldStart`. Release 0.6.0 skips it. */
const NEW_START_TAG = 0;
const TOPICS_TAG = 1;
/** Stored instead of the index of `available`. The range then ends with its delay. */
const DELAYED = 4;

const scratch = new WireWriter();

interface GroupTags {
  hasOldStart: boolean;
  topics: readonly string[];
}

export function groupRecord(
  groupId: string,
  epoch: number | null,
  { hasOldStart, topics }: GroupTags = { hasOldStart: false, topics: [] },
): ProposedRecord {
  const key = beginKey(GROUP_KEY, groupId).toBytes();
  const writeTags = (writer: WireWriter): void => {
    writer.uvarint(Number(!hasOldStart) + Number(topics.length > 0));
    if (!hasOldStart) writer.endTag(writer.beginTag(NEW_START_TAG));
    if (topics.length === 0) return;
    const from = writer.beginTag(TOPICS_TAG);
    writer.compactCount(topics.length);
    for (const topic of topics) writer.compactString(topic);
    writer.endTag(from);
  };
  const write = (writer: WireWriter, value: number): void => writer.int32(value);
  return { key, value: encodeValue(epoch, write, VALUE_VERSION, writeTags) };
}

export function memberRecord(
  groupId: string,
  memberId: string,
  value: ShareMemberValue | null,
): ProposedRecord {
  const writer = beginKey(MEMBER_KEY, groupId);
  writer.string(memberId);
  return { key: writer.toBytes(), value: encodeValue(value, writeMember) };
}

export function stateRecord(id: SharePartitionId, value: ShareStateValue | null): ProposedRecord {
  const writer = beginKey(STATE_KEY, id.groupId);
  writer.string(id.topicId);
  writer.int32(id.partition);
  let version = value !== null && needsLocksVersion(value) ? LOCKS_VERSION : VALUE_VERSION;
  if (value?.copiedAtMs !== undefined) version = COPIED_VERSION;
  return { key: writer.toBytes(), value: encodeValue(value, writeState, version) };
}

export function stateEpochRecord(stateEpoch: number): ProposedRecord {
  scratch.reset().int16(STATE_EPOCH_KEY);
  const key = scratch.toBytes();
  return { key, value: encodeValue(stateEpoch, (writer, value) => writer.int64(value)) };
}

/**
 * Returns undefined for a record of another kind of group. Throws CORRUPT_MESSAGE, or
 * UNSUPPORTED_FOR_MESSAGE_FORMAT for a newer version.
 */
export function decodeShareRecord(
  key: Uint8Array,
  value: Uint8Array | null,
): ShareRecord | undefined {
  const version = ((key[0] ?? 0) << 8) | (key[1] ?? 0);
  if (version < GROUP_KEY || version > STATE_EPOCH_KEY) return undefined;
  try {
    const reader = new WireReader(key, 2);
    if (version === STATE_EPOCH_KEY) {
      return { type: "state-epoch", value: decodeValue(value, (from) => from.int64()) };
    }
    const groupId = reader.string();
    if (version === GROUP_KEY) {
      const read = (from: WireReader) => ({ value: from.int32(), hasOldStart: true, topics: [] });
      const group = decodeValue(value, read, VALUE_VERSION, readGroupTags);
      return {
        type: "group",
        groupId,
        ...(group ?? { value: null, hasOldStart: false, topics: [] }),
      };
    }
    if (version === MEMBER_KEY) {
      const memberId = reader.string();
      return { type: "member", groupId, memberId, value: decodeValue(value, readMember) };
    }
    const id = { groupId, topicId: reader.string(), partition: reader.int32() };
    const state = decodeValue(value, readState, COPIED_VERSION);
    return { type: "state", ...id, value: state };
  } catch (thrown) {
    if (!(thrown instanceof MalformedFrame)) throw thrown;
    const message = `a record of a share group is unreadable: ${thrown.message}`;
    throw new OttlaError("CORRUPT_MESSAGE", message);
  }
}

/** The form in which ranges go to a mirror. Locks and suspicions stay behind with their workers. */
export function encodeRanges(ranges: readonly StoredRange[]): Uint8Array {
  writeRanges(scratch.reset(), ranges);
  return scratch.toBytes();
}

/** Throws INVALID_REQUEST. */
export function decodeRanges(bytes: Uint8Array): StoredRange[] {
  const reader = new WireReader(bytes);
  try {
    if (bytes.length > LIMITS.groupMetadataBytes)
      throw new MalformedFrame(`${bytes.length} bytes; the limit is ${LIMITS.groupMetadataBytes}`);
    return bytes.length === 0 ? [] : readList(reader, () => readRange(reader));
  } catch (thrown) {
    if (!(thrown instanceof MalformedFrame)) throw thrown;
    throw new OttlaError(
      "INVALID_REQUEST",
      `the ranges of a share partition are unreadable: ${thrown.message}`,
      { field: "ranges" },
    );
  }
}

function beginKey(version: number, groupId: string): WireWriter {
  const writer = scratch.reset();
  writer.int16(version);
  writer.string(groupId);
  return writer;
}

function encodeValue<Value>(
  value: Value | null,
  write: (writer: WireWriter, value: Value, version: number) => void,
  version = VALUE_VERSION,
  writeTags = (writer: WireWriter, _value: Value): void => writer.uvarint(0),
): Uint8Array | null {
  if (value === null) return null;
  const writer = scratch.reset();
  writer.int16(version);
  write(writer, value, version);
  writeTags(writer, value);
  return writer.toBytes();
}

function decodeValue<Value>(
  bytes: Uint8Array | null,
  read: (reader: WireReader, version: number) => Value,
  newestVersion = VALUE_VERSION,
  readTags?: (reader: WireReader, value: Value) => Value,
): Value | null {
  if (bytes === null) return null;
  const reader = new WireReader(bytes);
  const version = reader.int16();
  if (version < VALUE_VERSION || version > newestVersion) {
    const message = `a record of a share group has version ${version}; this release reads up to ${newestVersion}`;
    throw new OttlaError("UNSUPPORTED_FOR_MESSAGE_FORMAT", message);
  }
  const value = read(reader, version);
  if (readTags !== undefined) return readTags(reader, value);
  reader.skipTags();
  return value;
}

function readGroupTags<Group extends GroupTags>(reader: WireReader, group: Group): Group {
  for (let left = reader.uvarint(); left > 0; left--) {
    const tag = reader.uvarint();
    const end = reader.tagEnd();
    if (tag === NEW_START_TAG) group.hasOldStart = false;
    if (tag === TOPICS_TAG) group.topics = readList(reader, () => reader.compactString());
    reader.skipTo(end);
  }
  return group;
}

function writeMember(writer: WireWriter, member: ShareMemberValue): void {
  writer.int32(member.epoch);
  writer.int32(member.previousEpoch);
  writer.compactNullableString(member.rackId);
  writer.compactString(member.clientId);
  writer.compactString(member.clientHost);
  writer.compactCount(member.topics.length);
  for (const topic of member.topics) writer.compactString(topic);
  writer.compactCount(member.assignment.size);
  for (const [topicId, partitions] of member.assignment) {
    writer.compactString(topicId);
    writer.compactCount(partitions.length);
    for (const partition of partitions) writer.uvarint(partition);
  }
}

function readMember(reader: WireReader): ShareMemberValue {
  const readTopic = (): [TopicId, PartitionIndex[]] => [
    reader.compactString(),
    readList(reader, () => reader.uvarint()),
  ];
  return {
    epoch: reader.int32(),
    previousEpoch: reader.int32(),
    rackId: reader.compactNullableString(),
    clientId: reader.compactString(),
    clientHost: reader.compactString(),
    topics: readList(reader, () => reader.compactString()),
    assignment: new Map(readList(reader, readTopic)),
  };
}

function writeState(writer: WireWriter, value: ShareStateValue, version: number): void {
  writer.int64(value.stateEpoch);
  writer.int32(value.leaderEpoch);
  writer.int64(value.sequence);
  writer.int64(value.state.startOffset);
  writeRanges(writer, value.state.ranges);
  if (value.copiedAtMs !== undefined) writer.int64(value.copiedAtMs);
  if (version !== LOCKS_VERSION) return;
  writeLocks(writer, value.state);
  writeLosses(writer, value.state.losses);
  writer.uvarint(value.longestDelay?.lengthMs ?? 0);
  if (value.longestDelay !== undefined) writer.int64(value.longestDelay.lastOffset);
}

function writeRanges(writer: WireWriter, ranges: readonly StoredRange[]): void {
  writer.compactCount(ranges.length);
  for (const range of ranges) {
    writer.int64(range.firstOffset);
    writer.int64(range.lastOffset);
    writer.uvarint(range.delay === undefined ? STATES.indexOf(range.state) : DELAYED);
    writer.uvarint(range.deliveryCount);
    writer.compactNullableString(range.reason ?? null);
    if (range.delay === undefined) continue;
    writer.int64(range.delay.dueAtMs);
    writer.uvarint(range.delay.lengthMs);
  }
}

function readState(reader: WireReader, version: number): ShareStateValue {
  const value = {
    stateEpoch: reader.int64(),
    leaderEpoch: reader.int32(),
    sequence: reader.int64(),
    state: { startOffset: reader.int64(), ranges: readList(reader, () => readRange(reader)) },
  };
  if (version === COPIED_VERSION) return { ...value, copiedAtMs: reader.int64() };
  if (version !== LOCKS_VERSION) return value;
  const state = { ...readLocks(reader, value.state), ...readLosses(reader) };
  const lengthMs = reader.uvarint();
  if (lengthMs === 0) return { ...value, state };
  return { ...value, state, longestDelay: { lengthMs, lastOffset: reader.int64() } };
}

function writeLosses(writer: WireWriter, losses: JobLosses | undefined): void {
  writer.uvarint(losses === undefined ? 0 : 1);
  if (losses === undefined) return;
  writer.int64(losses.count);
  writer.int64(losses.aheadCount);
  writer.int64(losses.lastAtMs);
  writer.int64(losses.compactedBelow);
  writer.uvarint(losses.isUpperBound ? 1 : 0);
  writer.uvarint(losses.wasCompacted ? 1 : 0);
}

function readLosses(reader: WireReader): Pick<SharePartitionState, "losses"> {
  if (reader.uvarint() === 0) return {};
  const losses = {
    count: reader.int64(),
    aheadCount: reader.int64(),
    lastAtMs: reader.int64(),
    compactedBelow: reader.int64(),
    isUpperBound: reader.uvarint() === 1,
    wasCompacted: reader.uvarint() === 1,
  };
  return { losses };
}

function needsLocksVersion({ longestDelay, state }: ShareStateValue): boolean {
  const { lockingBrokerEpoch, losses, ranges, receipts } = state;
  if ((lockingBrokerEpoch ?? receipts ?? losses ?? longestDelay) !== undefined) return true;
  return ranges.some(
    (range) => (range.lock ?? range.suspicion ?? range.unsettledCount) !== undefined,
  );
}

/** One number holds a range's suspicion and, above it, its unsettled count. */
const SUSPICION_VALUES = 8;

/** Owners are numbered from 1, and each name follows the first use of its number. 0 is no lock. */
function writeLocks(writer: WireWriter, state: SharePartitionState): void {
  const { lockingBrokerEpoch = NONE, ranges, receipts = [] } = state;
  writer.int64(lockingBrokerEpoch);
  writer.compactCount(receipts.length);
  for (const receipt of receipts) writer.int64(receipt);
  const owners = new Map<string, number>();
  for (const { lock, suspicion = 0, unsettledCount = 0 } of ranges) {
    writer.uvarint(unsettledCount * SUSPICION_VALUES + suspicion);
    const number = lock === undefined ? 0 : (owners.get(lock.owner) ?? owners.size + 1);
    writer.uvarint(number);
    if (lock === undefined) continue;
    if (number > owners.size) writer.compactString(lock.owner);
    owners.set(lock.owner, number);
    writer.uvarint(lock.isStarted ? 1 : 0);
  }
}

function readLocks(reader: WireReader, state: SharePartitionState): SharePartitionState {
  const lockingBrokerEpoch = reader.int64();
  const receipts = readList(reader, () => reader.int64());
  const owners: string[] = [];
  const ranges = state.ranges.map((plain): StoredRange => {
    const both = reader.uvarint();
    const suspicion = both % SUSPICION_VALUES;
    const unsettledCount = Math.floor(both / SUSPICION_VALUES);
    let range = suspicion === 0 ? plain : { suspicion, ...plain };
    if (unsettledCount > 0) range = { unsettledCount, ...range };
    const number = reader.uvarint();
    if (number === 0) return range;
    if (number > owners.length) owners.push(reader.compactString());
    const owner = owners[number - 1];
    if (owner === undefined) throw new MalformedFrame("a lock has an unknown owner");
    return { lock: { owner, isStarted: reader.uvarint() === 1 }, ...range };
  });
  return {
    startOffset: state.startOffset,
    ranges,
    ...(lockingBrokerEpoch !== NONE && { lockingBrokerEpoch }),
    ...(receipts.length > 0 && { receipts }),
  };
}

function readRange(reader: WireReader): StoredRange {
  const firstOffset = reader.int64();
  const lastOffset = reader.int64();
  const code = reader.uvarint();
  const state = code === DELAYED ? "available" : STATES[code];
  if (state === undefined) throw new MalformedFrame("a range has an unknown state");
  const range = { firstOffset, lastOffset, state, deliveryCount: reader.uvarint() };
  const reason = reader.compactNullableString();
  if (code === DELAYED) {
    return { delay: { dueAtMs: reader.int64(), lengthMs: reader.uvarint() }, ...range };
  }
  return reason === null ? range : { ...range, reason };
}

function readList<Item>(reader: WireReader, read: () => Item): Item[] {
  const items: Item[] = [];
  for (let left = reader.compactCount(); left > 0; left--) items.push(read());
  return items;
}
