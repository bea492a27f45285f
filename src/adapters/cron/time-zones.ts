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

/** Offsets in hours from release 2026e of the time zone database, which older releases have wrong. */
const RECENT_CHANGES: Readonly<Record<string, readonly [at: string, hours: number]>> = {
  "Africa/Casablanca": ["2027-01-05", 0],
  "Africa/El_Aaiun": ["2027-01-05", 0],
  "America/Edmonton": ["2027-01-05", -6],
  "America/Inuvik": ["2027-01-05", -6],
  "America/Vancouver": ["2027-01-05", -7],
  "America/Winnipeg": ["2027-01-05", -5],
  "Europe/Chisinau": ["2027-03-28T00:30Z", 2],
};
const RECENT_RELEASE = "2026e";
/** Empty in a browser. */
const OWN_RELEASE = globalThis.process?.versions?.["tz"] ?? "";
const OLD_YEARS = 2;

/** By the name in upper case, so that clients cannot grow it with spellings. */
const formats = new Map<string, Intl.DateTimeFormat>();

/** Throws INVALID_RECORD for an unknown or outdated zone, or an abbreviation that may not mean what its user expects. */
export function checkZoneName(timeZone: string): void {
  if (MISLEADING.test(timeZone)) throw badZone(timeZone, "is an ambiguous abbreviation");
  if (!isKnownWrong(timeZone)) return;
  const message = `the time zone ${JSON.stringify(timeZone)} has changed since the broker's time zone data ${OWN_RELEASE}, so runs would be an hour off; upgrade the brokers' Node, or use UTC`;
  throw new OttlaError("INVALID_RECORD", message);
}

/** Whether the zone's rules are known to have changed, or may well have by `nowMs`. */
export function isOutdated(timeZone: string, nowMs: number): boolean {
  if (formatOf(timeZone).resolvedOptions().timeZone === "UTC") return false;
  const ageYears = new Date(nowMs).getUTCFullYear() - Number.parseInt(OWN_RELEASE, 10);
  return ageYears >= OLD_YEARS || isKnownWrong(timeZone);
}

function isKnownWrong(timeZone: string): boolean {
  const format = formatOf(timeZone);
  const change = RECENT_CHANGES[format.resolvedOptions().timeZone];
  if (change === undefined || OWN_RELEASE >= RECENT_RELEASE) return false;
  return offsetMs(format, Date.parse(change[0])) !== change[1] * 3_600_000;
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
