/**
 * The stored forms of time. Each is a list of integers in base 36, with commas.
 *
 * | Place | Numbers |
 * |---|---|
 * | Header `ottla.at` of a repartitioned record | The writing task, and the record's position minus its timestamp |
 * | Header `ottla.through` of a progress record | For each task in the transaction, its number and the two times of its watermark |
 * | An input's note in its committed offset | Its clock, its `seenMs`, and the result of `RepartitionInput.save` |
 */
import type { Watermark } from "./input.ts";

export const POSITION_HEADER = "ottla.at";
export const PROGRESS_HEADER = "ottla.through";
const RADIX = 36;

export interface Stamp {
  readonly key: string;
  readonly value: string;
}

export function encodeNumbers(numbers: readonly number[]): string {
  return numbers.map((each) => (each === 0 ? "" : each.toString(RADIX))).join();
}

export function decodeNumbers(text: string): number[] {
  return text === "" ? [] : text.split(",").map((each) => Number.parseInt(each, RADIX) || 0);
}

export function positionStamp(writer: number, aheadMs: number): Stamp {
  return { key: POSITION_HEADER, value: encodeNumbers([writer, aheadMs]) };
}

/** How far one task has written a repartition topic. */
export interface Progress extends Watermark {
  readonly topic: string;
  readonly writer: number;
}

export function progressStamp(all: readonly Progress[]): Stamp {
  const numbers = all.flatMap(({ othersMs, ownMs, writer }) => [writer, ownMs, othersMs]);
  return { key: PROGRESS_HEADER, value: encodeNumbers(numbers) };
}

/** The largest time in an input, from its note. */
export function notedSeenMs(note: string): number | undefined {
  return decodeNumbers(note)[1];
}
