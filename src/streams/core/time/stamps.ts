/**
 * The stored forms of time. Each is a list of integers in base 36, with commas.
 *
 * | Place | Numbers |
 * |---|---|
 * | Header `ottla.at` of a repartitioned record | The writing task, the record's position minus its timestamp, and 1 if no input caused it |
 * | An input's note in its committed offset | The fields of `TimeNote`. The outlets are a count, then an id and two times each |
 */
import { utf8 } from "../../../core/base/bytes.ts";
import { murmur2 } from "../../../core/base/murmur2.ts";
import { type InputRecord, NO_TIME, type Watermark } from "./input.ts";

export const POSITION_HEADER = "ottla.at";
const ORIGINAL_TIME_HEADER = "ottla.dlq.timestamp";
const RADIX = 36;
const [COMMA, MINUS, DIGIT_0, LETTER_A] = [0x2c, 0x2d, 0x30, 0x61] as const;

export interface Stamp {
  readonly key: string;
  readonly value: Uint8Array;
}

export function encodeNumbers(numbers: readonly number[]): string {
  return numbers.map((each) => (each === 0 ? "" : each.toString(RADIX))).join();
}

export function decodeNumbers(text: string): number[] {
  return text === "" ? [] : text.split(",").map((each) => Number.parseInt(each, RADIX) || 0);
}

/** As `decodeNumbers`, for a record's stamp, without making a string. A record without one has none. */
export function stampOf({ headers }: InputRecord): number[] {
  const value = headers[0]?.key === POSITION_HEADER ? headers[0].value : null;
  if (value === null || value.length === 0) return [];
  const numbers: number[] = [];
  let [size, sign] = [0, 1];
  for (const byte of value) {
    if (byte === COMMA) {
      numbers.push(sign * size);
      [size, sign] = [0, 1];
    } else if (byte === MINUS) sign = -1;
    else size = size * RADIX + (byte >= LETTER_A ? byte - LETTER_A + 10 : byte - DIGIT_0);
  }
  numbers.push(sign * size);
  return numbers;
}

export function positionStamp(writer: number, aheadMs: number, isQuiet = false): Stamp {
  const numbers = isQuiet ? [writer, aheadMs, 1] : [writer, aheadMs];
  return { key: POSITION_HEADER, value: utf8(encodeNumbers(numbers)) };
}

/** Whether an upstream task wrote the record without any input, as `closeAfterIdleMs` makes it do. */
export function isQuietResult(record: InputRecord): boolean {
  return stampOf(record)[2] === 1;
}

/** A window, join or `process` of one task that may have results left to emit. */
export interface OpenStep {
  /** The `outletId` of its store's name. */
  readonly id: number;
  /** It has emitted all results that are due up to this position. */
  readonly positionMs: number;
}

/** Says that neither a task nor any before it had unprocessed input. */
export interface Quiet {
  /** On the monotonic clock. */
  readonly atMs: number;
  /** Those of the upstream tasks. */
  readonly open: readonly OpenStep[];
}

/** A replayed dead letter has a new timestamp, which would move its writer's watermark to the present. */
export function withOriginalTime(record: InputRecord): InputRecord {
  for (const { key, value } of record.headers) {
    if (key !== ORIGINAL_TIME_HEADER) continue;
    const timestamp = Number.parseInt(String(value), 10);
    if (Number.isSafeInteger(timestamp) && timestamp >= 0) return { ...record, timestamp };
  }
  return record;
}

export interface TimeNote {
  readonly clockMs: number;
  /** The largest time in the input. */
  readonly seenMs: number;
  /** How far the task has written its repartition topics, by `outletId`. */
  readonly outlets: ReadonlyMap<number, Watermark>;
  /** The result of `RepartitionInput.save`. */
  readonly saved: readonly number[];
}

/** Shorter than the name, and the same in every version of a topology. */
export function outletId(topic: string): number {
  return murmur2(utf8(topic)) >>> 0;
}

export function encodeNote({ clockMs, outlets, saved, seenMs }: TimeNote): string {
  const times = [...outlets].flatMap(([id, { othersMs, ownMs }]) => [id, ownMs, othersMs]);
  return encodeNumbers([clockMs, seenMs, outlets.size, ...times, ...saved]);
}

export function decodeNote(text: string): TimeNote {
  const [clockMs = NO_TIME, seenMs = NO_TIME, count = 0, ...saved] = decodeNumbers(text);
  const times = saved.splice(0, 3 * count);
  const outlets = new Map<number, Watermark>();
  for (let at = 0; at + 2 < times.length; at += 3)
    outlets.set(times[at]!, { ownMs: times[at + 1]!, othersMs: times[at + 2]! });
  return { clockMs, seenMs, outlets, saved };
}
