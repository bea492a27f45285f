/** The names of time zones, and their clock changes, from Node's time zone data. */
import { OttlaError } from "../../core/model/errors.ts";

/** A zone's offsets from UTC before and from `atMs`. They are equal if the clocks do not change. */
export interface ClockChange {
  readonly atMs: number;
  readonly beforeMs: number;
  readonly afterMs: number;
}

/** The zones that an error suggests for an abbreviation. */
const MEANINGS: readonly (readonly [RegExp, string])[] = [
  [/^BST$/, "Europe/London or Asia/Dhaka"],
  [/^EDT$/, "America/New_York"],
  [/^CDT$/, "America/Chicago"],
  [/^MDT$/, "America/Denver"],
  [/^PDT$/, "America/Los_Angeles"],
  [/^A[SD]T$/, "America/Halifax or Asia/Riyadh"],
  [/^N[SD]T$/, "America/St_Johns"],
  [/^SST$/, "Asia/Singapore or Pacific/Pago_Pago"],
  [/^ART$/, "America/Argentina/Buenos_Aires"],
  [/^ECT$/, "America/Guayaquil or Europe/Paris"],
  [/^ACT$/, "Australia/Darwin, Australia/Sydney or America/Rio_Branco"],
  [/^MIT$/, "Pacific/Marquesas or Pacific/Apia"],
  [/^AE[SD]T$/, "Australia/Sydney or Australia/Brisbane"],
];
/** Node resolves each of these to a place that many of its users do not mean, such as BST to Dhaka. */
const MISLEADING = /^(?:[ABNS]ST|ACT|ART|ECT|MIT)$/i;

/** By the name in upper case, so that clients cannot grow it with spellings. */
const formats = new Map<string, Intl.DateTimeFormat>();

/** Throws INVALID_RECORD for an unknown zone, or an abbreviation that may not mean what its user expects. */
export function checkZoneName(timeZone: string): void {
  if (MISLEADING.test(timeZone)) throw badZone(timeZone, "is an ambiguous abbreviation");
  formatOf(timeZone);
}

/** The clocks must change at most once between the two times. Throws INVALID_RECORD for an unknown zone. */
export function clockChange(timeZone: string, fromMs: number, toMs: number): ClockChange {
  const format = formatOf(timeZone);
  const [beforeMs, afterMs] = [offsetMs(format, fromMs), offsetMs(format, toMs)];
  if (beforeMs === afterMs) return { atMs: fromMs, beforeMs, afterMs };
  let [low, high] = [Math.floor(fromMs / 1_000), Math.floor(toMs / 1_000)];
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (offsetMs(format, middle * 1_000) === beforeMs) low = middle;
    else high = middle;
  }
  return { atMs: high * 1_000, beforeMs, afterMs };
}

function offsetMs(format: Intl.DateTimeFormat, atMs: number): number {
  const [, sign, hours = 0, minutes = 0] = /GMT(.)(\d\d):(\d\d)/.exec(format.format(atMs)) ?? [];
  return (Number(hours) * 60 + Number(minutes)) * (sign === "+" ? 60_000 : -60_000);
}

function formatOf(timeZone: string): Intl.DateTimeFormat {
  const name = timeZone.replace(/[a-z]+/g, (letters) => letters.toUpperCase());
  try {
    const format =
      formats.get(name) ??
      new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
    formats.set(name, format);
    return format;
  } catch {
    throw badZone(timeZone, "is not known");
  }
}

function badZone(timeZone: string, problem: string): OttlaError {
  const example =
    MEANINGS.find(([names]) => names.test(timeZone.toUpperCase()))?.[1] ?? "Europe/Berlin";
  const text = `the time zone ${JSON.stringify(timeZone)} ${problem}; expected a name such as ${example}`;
  return new OttlaError("INVALID_RECORD", text);
}
