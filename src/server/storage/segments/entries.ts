/**
 * How a segment stores batches. An entry lies under its last offset, and is one batch as it is, or a
 * run (record/runs.ts):
 *
 *   0 RUN_MARK u8 · 1 CRC-32C of the key and the batches u32 · 5 the batches
 */
import { readUint32, writeInt32 } from "../../../core/base/bytes.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { type Batch, hasValidCrc, lastOffset, splitBatches } from "../../../core/record/batch.ts";
import {
  asRun,
  cutRun,
  isJoinable,
  isRun,
  RUN_BYTES_MAX,
  splitRuns,
} from "../../../core/record/runs.ts";
import type { Crc32c } from "../../../ports/codecs.ts";
import type { Entry, WriteOperation } from "../../../ports/key-value-store.ts";
import { RUNS_FORMAT } from "../directory/formats.ts";
import { batchKey, keyOffset, timeKey, timeValue } from "./keys.ts";

/** A batch begins with its base offset, whose first byte is 0. */
const RUN_MARK = 0xa5;
const RUN_HEAD_BYTES = 5;

export interface BatchToStore {
  /** A batch, or a run from `runsOf`. */
  readonly batch: Batch;
  /** What `Segment.add` returned for the batch, or for any batch of the run. */
  readonly timeIndex: number | undefined;
}

interface WriteTarget {
  readonly directory: { readonly formatVersion: number };
  readonly ports: { readonly codecs: { readonly crc32c: Crc32c } };
}

/**
 * Builds one write for consecutive batches, without copying them. The time index entries go first:
 * LevelDB collects a write in one string, and a few bytes after a batch that just fits would make
 * it copy everything into a string of twice the size, on the event loop.
 */
export function writeOf(
  items: readonly BatchToStore[],
  { directory, ports }: WriteTarget,
): {
  readonly operations: readonly WriteOperation[];
  readonly bytes: number;
  readonly messages: number;
} {
  const { crc32c } = ports.codecs;
  const storesRuns = directory.formatVersion >= RUNS_FORMAT;
  const times: WriteOperation[] = [];
  const entries: WriteOperation[] = [];
  let bytes = 0;
  let messages = 0;
  for (const { batches, sizeBytes, timeIndex } of grouped(items, storesRuns ? RUN_BYTES_MAX : 0)) {
    if (storesRuns) entries.push(entryOf(batches, crc32c));
    else for (const batch of splitRuns(batches)) entries.push(entryOf([batch], crc32c));
    if (timeIndex !== undefined) {
      times.push({ type: "put", key: timeKey(lastOf(batches)), value: timeValue(timeIndex) });
    }
    bytes += sizeBytes;
    for (const { header } of batches) messages += header.recordsCount;
  }
  return { operations: [...times, ...entries], bytes, messages };
}

/** The batches of one entry. */
interface Group {
  readonly batches: [Batch, ...Batch[]];
  sizeBytes: number;
  /** The largest timestamp up to the last batch, if any of them is due for the time index. */
  timeIndex: number | undefined;
}

function grouped(items: readonly BatchToStore[], maxBytes: number): readonly Group[] {
  const groups: Group[] = [];
  for (const { batch, timeIndex } of items) {
    const { header } = batch;
    let group = groups.at(-1);
    if (
      group?.batches[0].header.leaderEpoch === header.leaderEpoch &&
      group.sizeBytes + header.sizeBytes <= maxBytes &&
      isJoinable(group.batches[0].header) &&
      isJoinable(header)
    ) {
      group.batches.push(batch);
    } else {
      group = { batches: [batch], sizeBytes: 0, timeIndex };
      groups.push(group);
    }
    group.sizeBytes += header.sizeBytes;
    const known = timeIndex ?? group.timeIndex;
    if (known !== undefined && header.recordsCount > 0) {
      group.timeIndex = Math.max(known, header.maxTimestamp);
    }
  }
  return groups;
}

function lastOf(batches: readonly Batch[]): Offset {
  return lastOffset((batches.at(-1) as Batch).header);
}

function entryOf(batches: Group["batches"], crc32c: Crc32c): WriteOperation {
  const key = batchKey(lastOf(batches));
  const [first] = batches;
  if (batches.length === 1 && !isRun(first.header)) return { type: "put", key, value: first.bytes };
  const rest = batches.map(({ bytes }) => bytes);
  const value = new Uint8Array(RUN_HEAD_BYTES);
  value[0] = RUN_MARK;
  writeInt32(value, 1, checksum(key, rest, crc32c));
  return { type: "put", key, value, rest };
}

function checksum(key: Uint8Array, parts: readonly Uint8Array[], crc32c: Crc32c): number {
  return parts.reduce((crc, part) => crc32c(part, crc), crc32c(key)) >>> 0;
}

/** The entry that keeps this one's batches below `offset`, if it has any. Throws CORRUPT_MESSAGE. */
export function entryBelow(
  entry: Entry,
  offset: Offset,
  crc32c: Crc32c,
): WriteOperation | undefined {
  const [head] = cutRun(parseEntry(entry, crc32c), offset);
  return head && entryOf([head], crc32c);
}

/** The bytes of the batches in an entry's value, unchecked. */
export function storedBytes(value: Uint8Array): Uint8Array {
  return value[0] === RUN_MARK ? value.subarray(RUN_HEAD_BYTES) : value;
}

export function isDamagedRun({ key, value }: Entry, crc32c: Crc32c): boolean {
  if (value[0] !== RUN_MARK) return false;
  if (value.length <= RUN_HEAD_BYTES) return true;
  return checksum(key, [storedBytes(value)], crc32c) !== readUint32(value, 1);
}

/** An entry's batches, checked against its key but against no CRC. Throws CORRUPT_MESSAGE. */
export function readStoredBatches({ key, value }: Entry): Batch[] {
  let batches: Batch[];
  try {
    batches = splitBatches(storedBytes(value));
  } catch (error) {
    throw corrupt(key, "is malformed", error);
  }
  const isRunEntry = value[0] === RUN_MARK;
  if (isRunEntry ? batches.length < 2 : batches.length !== 1) throw corrupt(key, "is malformed");
  const last = lastOf(batches);
  if (last !== keyOffset(key)) throw corrupt(key, `says that it ends at ${last}`);
  return batches;
}

/** An entry as one batch or run, checked against its key and its CRC. Throws CORRUPT_MESSAGE. */
export function parseEntry(entry: Entry, crc32c: Crc32c): Batch {
  const { key, value } = entry;
  if (isDamagedRun(entry, crc32c)) throw corrupt(key, "fails its CRC");
  if (value[0] === RUN_MARK) return asRun(storedBytes(value), keyOffset(key) + 1);
  const batch = readStoredBatches(entry)[0] as Batch;
  if (!hasValidCrc(batch, crc32c)) throw corrupt(key, "fails its CRC");
  return batch;
}

/**
 * Like `parseEntry`, from the batch that holds `from` on. Damage below that batch is ignored where
 * possible, so that deleting the damaged records of an only copy saves the rest of their run.
 */
export function parseEntryFrom(entry: Entry, from: Offset, crc32c: Crc32c): Batch {
  try {
    const whole = parseEntry(entry, crc32c);
    return cutRun(whole, from)[1] ?? whole;
  } catch (error) {
    const batches = readStoredBatches(entry);
    const { leaderEpoch } = (batches.at(-1) as Batch).header;
    let end = keyOffset(entry.key) + 1;
    let sizeBytes = 0;
    for (const batch of batches.slice(1).reverse()) {
      const { header } = batch;
      const fits = lastOffset(header) + 1 === end && header.leaderEpoch === leaderEpoch;
      if (!fits || !hasValidCrc(batch, crc32c)) throw corrupt(batchKey(end - 1), "fails its CRC");
      end = header.baseOffset;
      sizeBytes += header.sizeBytes;
      if (end <= from) return asRun(entry.value.subarray(-sizeBytes), lastOf(batches) + 1);
    }
    throw corrupt(batchKey(end - 1), "fails its CRC", error);
  }
}

/** An entry's batches, from the one that holds `from` on. Throws as `parseEntry`. */
export function parseStoredBatches(entry: Entry, from: Offset, crc32c: Crc32c): Batch[] {
  const [, rest] = cutRun(parseEntry(entry, crc32c), from);
  return rest === undefined ? [] : splitRuns([rest]);
}

function corrupt(key: Uint8Array, defect: string, cause?: unknown): OttlaError {
  const message = `stored batch up to offset ${keyOffset(key)} ${defect}`;
  return new OttlaError("CORRUPT_MESSAGE", message, { cause });
}
