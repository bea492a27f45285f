/** Converts between the URL's times and the text of a `datetime-local` field, which has no zone. */
import { dateTime } from "../../lib/format.ts";

/** How far clocks go back in autumn, the longest first. */
const SHIFTS_MS = [7_200_000, 3_600_000, 1_800_000];

const textOf = (ms: number): string => dateTime(ms).slice(0, 19).replace(" ", "T");

export function localTime(iso: string | undefined): string {
  const ms = Date.parse(iso ?? "");
  return Number.isNaN(ms) ? "" : textOf(ms);
}

/**
 * A field that still shows `current` keeps it. A typed time that occurs twice is the first for a
 * start and the second for an end, so that the range leaves out neither.
 */
export function instantOf(
  text: string,
  current: string | undefined,
  edge: "start" | "end",
): string | undefined {
  if (text === localTime(current)) return current;
  const firstMs = new Date(text).getTime();
  if (Number.isNaN(firstMs)) return undefined;
  const shifts = edge === "end" ? SHIFTS_MS : [];
  const shiftMs = shifts.find((ms) => textOf(firstMs + ms) === textOf(firstMs)) ?? 0;
  return new Date(firstMs + shiftMs).toISOString();
}
