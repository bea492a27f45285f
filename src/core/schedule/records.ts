/**
 * The records of `__scheduled`. The last record of a key counts, and a tombstone ends it.
 *
 * | Key | Value |
 * |---|---|
 * | `r<topic> <id>` | A pending record: its `Timing` and its content |
 * | `r <id>` | The reservations of delivered records, until they end |
 * | `r =<time> r<topic> <id>` | The receipt of a delivered record with an id and a fixed time |
 * | `v<id>`, `v` | Always a tombstone, in the place of a duplicate or of a retry |
 * | `c<lane>` | The `Claim` that the lane is delivering, with the records of its batch |
 * | `b<lane>` | The lane's `Binding`, after a restore or a promotion |
 *
 * A value is the length of a JSON object, that object, and bytes.
 */
import { EMPTY_BYTES, readInt32, text, writeInt32 } from "../base/bytes.ts";
import type { PartitionIndex, ProducerId, TopicId } from "../model/ids.ts";
import { DELIVERY_HEADERS, type DuePlace, isGeneratedId } from "../model/schedules.ts";
import { BATCH_HEADER_BYTES, type BatchHeader, writeBatchHeader } from "../record/batch.ts";
import { RecordCursor } from "../record/record-cursor.ts";
import {
  BatchBuilder,
  decodeRecords,
  type NewRecord,
  type StoredRecord,
} from "../record/records.ts";
import { allocate, encode } from "./slab.ts";

/** A lane is the queue of one partition of `__scheduled` for one target partition. */
export interface LaneTarget {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** The id that `__scheduled` had. A restore or a mirror gives every topic a new id. */
  readonly home: TopicId;
}

/** The client that scheduled a record, as ACLs and quotas identify it. */
export interface Owner {
  readonly principal: string;
  /** The groups of its token at that time. Absent if it had none. */
  readonly groups?: readonly string[];
  readonly host: string;
  /** Only of a recurring record. Any other was charged to its quota when it was sent. */
  readonly clientId?: string;
}

/** A stored record's hold on a deduplication id of its topic. */
export interface Reservation {
  readonly id: string;
  readonly untilMs: number;
  /** Rises with each record of the partition, so it tells two reservations of one id apart. */
  readonly serial: number;
  /** Identifies the send, if the client gave one. */
  readonly token?: string | undefined;
  /** Only if the record has no delay. Its duplicates wait for this delivery too. */
  readonly due?: Due | undefined;
}

/** The target partition and the due time of a record without a delay. */
export type Due = readonly [partition: PartitionIndex, dueMs: number];

/** Below metadata.version 11, only `lane`, `dueMs`, `cron` and `timeZone` are written. */
export interface Timing {
  /** A lane has written the record again. It must be the first field, for `isFirstOfKey`. */
  readonly moved?: true;
  readonly lane: string;
  readonly dueMs: number;
  readonly cron?: string | undefined;
  readonly timeZone?: string | undefined;
  /** When a recurring record was last claimed. No later run may be due at or before it. */
  readonly ranMs?: number | undefined;
  readonly owner?: Owner | undefined;
  /** The partition was chosen by the record's key. */
  readonly byKey?: true | undefined;
  /** The client gave an id and a fixed time, so the claim leaves a receipt. */
  readonly once?: true | undefined;
  readonly reservation?: Reservation | undefined;
  /** In an expiry lane, in the place of `reservation`. From metadata.version 14. */
  readonly reservations?: readonly Reservation[] | undefined;
}

export interface PendingRecord extends DuePlace {
  readonly key: string;
  readonly timing: Timing;
  readonly content: Uint8Array;
}

export interface Claim {
  readonly home: TopicId;
  readonly producerId: ProducerId;
  /** Default 0. */
  readonly producerEpoch?: number | undefined;
  readonly sequence: number;
  readonly recordsCount: number;
  /** Of the first record. */
  readonly dueMs: number;
}

/** The id that the lane's topic has in the cluster of `home`, or "" if it has no such topic. */
export interface Binding {
  readonly home: TopicId;
  /** Absent while the lane waits for a topic that was not mirrored. */
  readonly topicId?: TopicId;
}

export interface Packed<Head> {
  readonly head: Head;
  readonly body: Uint8Array;
}

export type Content = Omit<NewRecord, "timestamp">;

/** A null value is a tombstone. */
export type Change = readonly [key: string, value: Uint8Array | null];

export function laneName({ home, partition, topic, topicId }: LaneTarget): string {
  return `${topic} ${topicId} ${partition} ${home}`;
}

export function laneTarget(lane: string): LaneTarget {
  const [topic = "", topicId = "", partition, home = ""] = lane.split(" ");
  return { topic, topicId, partition: Number(partition), home };
}

export const recordKey = (topic: string, id: string): string => `r${topic} ${id}`;
export const claimKey = (lane: string): string => `c${lane}`;
export const bindingKey = (lane: string): string => `b${lane}`;
export const isRecordKey = (key: string): boolean => key.startsWith("r");
/** Of a record in an expiry lane. */
export const isKeptKey = (key: string): boolean => key.startsWith("r ");
export const idOfKey = (key: string): string => key.slice(key.indexOf(" ") + 1);

/** The `m` of `{"moved"`, after the length. */
const MOVED = { at: 6, byte: 0x6d } as const;

/** A client writes a generated id once, so nothing precedes that record. */
export function isFirstOfKey([key, value]: Change): boolean {
  return value !== null && value[MOVED.at] !== MOVED.byte && isGeneratedId(idOfKey(key));
}

export function pack(head: object, body: Uint8Array = EMPTY_BYTES): Uint8Array {
  const bytes = encode(JSON.stringify(head), 4, body.length);
  const end = bytes.length - body.length;
  writeInt32(bytes, 0, end - 4);
  bytes.set(body, end);
  return bytes;
}

export function unpack<Head>(bytes: Uint8Array): Packed<Head> {
  const end = 4 + readInt32(bytes, 0);
  return { head: JSON.parse(text(bytes.subarray(4, end))) as Head, body: bytes.subarray(end) };
}

/** Content is stored as one record of a batch. */
export function encodeContent({ headers, key, value }: Content): Uint8Array {
  let sizeBytes = BATCH_HEADER_BYTES + 24 + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) sizeBytes += 8 + header.key.length + (header.value?.length ?? 0);
  const builder = new BatchBuilder(0, allocate(sizeBytes));
  builder.appendFields(0, key, value, headers);
  return builder.section();
}

const ONE_RECORD = {
  recordsCount: 1,
  attributes: 0,
  baseOffset: 0,
  lastOffsetDelta: 0,
  baseTimestamp: 0,
} as BatchHeader;

export function decodeContent(bytes: Uint8Array): Content {
  return decodeRecords(ONE_RECORD, bytes)[0] as StoredRecord;
}

/** Reads no more of the content than its key. */
export function keyOfContent(bytes: Uint8Array): Uint8Array | null {
  const cursor = new RecordCursor(ONE_RECORD, bytes);
  cursor.next();
  return cursor.hasKey ? bytes.subarray(cursor.keyStart, cursor.keyEnd) : null;
}

/** An upper bound on what a record with this content adds to its target's batch. */
export function deliveredBytes(content: Uint8Array, id: string): number {
  return content.length + 48 + (isGeneratedId(id) ? 0 : 24 + encode(id).length);
}

export function appendDelivery(
  builder: BatchBuilder,
  content: Content,
  id: string,
  dueMs: number,
): void {
  const headers = [...content.headers, { key: DELIVERY_HEADERS.at, value: encode(String(dueMs)) }];
  if (!isGeneratedId(id)) headers.push({ key: DELIVERY_HEADERS.id, value: encode(id) });
  builder.appendFields(0, content.key, content.value, headers);
}

/** Each attempt has the current time, which the target's limits on timestamps accept. */
export function batchOfClaim(
  { body, head }: Packed<Claim>,
  nowMs: number,
  crc32c: (bytes: Uint8Array) => number,
): Uint8Array {
  const bytes = new Uint8Array(BATCH_HEADER_BYTES + body.length);
  bytes.set(body, BATCH_HEADER_BYTES);
  const header = {
    baseOffset: 0,
    leaderEpoch: -1,
    attributes: 0,
    lastOffsetDelta: head.recordsCount - 1,
    baseTimestamp: nowMs,
    maxTimestamp: nowMs,
    producerId: head.producerId,
    producerEpoch: head.producerEpoch ?? 0,
    baseSequence: head.sequence,
    recordsCount: head.recordsCount,
  };
  writeBatchHeader(bytes, header, crc32c);
  return bytes;
}
