/** Numbers, sizes and times as the console shows them. */
import { formatDuration, scaledSize } from "../../src/core/base/quantities.ts";

/** Stands for a figure that could not be read. `Unknown` in ui/status.tsx adds the reason. */
export const UNKNOWN = "unknown";

/** Stands for something that is known not to exist, such as the offset of a group that has never committed. */
export const NONE = "–";

type Figure = number | null | undefined;

const WHOLE = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const COMPACT = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });

export const number = (value: Figure): string => (value == null ? UNKNOWN : WHOLE.format(value));

export const compact = (value: Figure): string => (value == null ? UNKNOWN : COMPACT.format(value));

export const count = (value: number, noun: string): string =>
  `${number(value)} ${noun}${value === 1 ? "" : "s"}`;

export function size(bytes: Figure): string {
  if (bytes == null) return UNKNOWN;
  const [value, unit] = scaledSize(bytes);
  return `${Number(value.toFixed(unit === "B" || value >= 100 ? 0 : 1))} ${unit}`;
}

/** The two largest units, such as "3 min 20 s". */
export function duration(ms: Figure): string {
  if (ms == null) return UNKNOWN;
  return ms < 1_000 ? `${Math.max(0, Math.round(ms))} ms` : formatDuration(ms);
}

/** In the browser's time zone. A timestamp that is not a date is shown as its number. */
export function dateTime(ms: number): string {
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  if (ms < 0 || Number.isNaN(local.getTime())) return String(ms);
  return local.toISOString().slice(0, -1).replace("T", " ");
}

/**
 * Replaces control characters and direction overrides with escapes. They would otherwise be
 * invisible, or reorder the text around them.
 */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu, (character) =>
    character === "\n" || character === "\t"
      ? character
      : `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** A group id or transactional id, which may be empty or hold any character. */
export const shownId = (id: string): string => (id === "" ? '""' : printable(id));
