/** Integers as people write them, such as `7d`, `1.5 GiB`, `1e6` or `86_400_000`. All 64 bits stay exact. */

const UNITS = {
  count: {},
  ms: { w: 604_800_000, d: 86_400_000, h: 3_600_000, m: 60_000, min: 60_000, s: 1_000, ms: 1 },
  bytes: {
    TiB: 2 ** 40,
    TB: 1e12,
    GiB: 2 ** 30,
    GB: 1e9,
    MiB: 2 ** 20,
    MB: 1e6,
    KiB: 2 ** 10,
    kB: 1e3,
    B: 1,
  },
} as const;
export type Measure = keyof typeof UNITS;

export const EXPECTED: Readonly<Record<Measure, string>> = {
  count: "a whole number",
  ms: "milliseconds, or a duration such as 7d or 1h30m (units: ms, s, m, h, d, w)",
  bytes: "bytes, or a size such as 10MiB (units: kB, MB, GB, TB, KiB, MiB, GiB, TiB)",
};

const TERM = /^(\d+)(?:\.(\d+))?(?:e\+?(\d{1,2}))?\s*([a-z]*)$/i;

export function measureOf(key: string): Measure {
  if (/(?:\.ms|Ms)$/.test(key)) return "ms";
  return /(?:\.bytes(?:\.per\.second)?|byte_rate|\.throttled\.rate)$/.test(key) ? "bytes" : "count";
}

export function parseQuantity(given: string, measure: Measure): bigint | undefined {
  const text = given.trim().replace(/(?<=\d)_(?=\d)/g, "");
  if (/^[+-]?\d+$/.test(text)) return BigInt(text);
  // In many countries 60.000 means sixty thousand.
  if (/^\d{1,3}\.\d{3}$/.test(text)) return undefined;
  const terms = measure === "ms" ? text.split(/(?<=[smnhdw])\s*(?=\d)/) : [text];
  let sum = 0n;
  for (const term of terms) {
    const [, whole, fraction = "", exponent = "0", unit = ""] = TERM.exec(term) ?? [];
    const factor = unit === "" && terms.length === 1 ? 1 : factorOf(unit, measure);
    if (whole === undefined || factor === undefined) return undefined;
    const scaled = BigInt(whole + fraction) * BigInt(factor) * 10n ** BigInt(exponent);
    const divisor = 10n ** BigInt(fraction.length);
    // Few fractions of a binary unit are whole bytes, so those are rounded.
    if (scaled % divisor !== 0n && (measure !== "bytes" || factor === 1)) return undefined;
    sum += (scaled + divisor / 2n) / divisor;
  }
  return sum;
}

/** A duration with its units, such as `1h30m`. Undefined for a bare number, whose unit would be a guess. */
export function durationMs(text: string): number | undefined {
  const ms = Number(/[a-z]$/.test(text) ? parseQuantity(text, "ms") : undefined);
  return Number.isSafeInteger(ms) ? ms : undefined;
}

/** Case matters in a duration, where `6M` may mean months. Sizes may be Kubernetes' `Gi`. */
function factorOf(unit: string, measure: Measure): number | undefined {
  const size = unit.toLowerCase().replace(/i$/, "ib");
  return Object.entries<number>(UNITS[measure]).find(([name]) =>
    measure === "bytes" ? name.toLowerCase() === size : name === unit,
  )?.[1];
}

/** A key's value in the largest unit that keeps it exact. Weeks are shown as days. */
export function withUnit(key: string, value: string | number | boolean): string {
  const text = String(value);
  if (!/^[1-9]\d*$/.test(text)) return text;
  const unit = Object.entries<number>(UNITS[measureOf(key)]).find(
    ([name, factor]) => name !== "w" && factor > 1 && BigInt(text) % BigInt(factor) === 0n,
  );
  return unit === undefined ? text : `${BigInt(text) / BigInt(unit[1])}${unit[0]}`;
}

const SIZE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"] as const;

/** A size in the largest unit in which it rounds to at least 1. */
export function scaledSize(bytes: number): readonly [value: number, unit: string] {
  let value = bytes;
  let unit = 0;
  for (; value >= 1_023.95 && unit < SIZE_UNITS.length - 1; unit++) value /= 1_024;
  return [value, SIZE_UNITS[unit] as string];
}

/** Rounded, and one word, such as `1.5MiB`. */
export function formatSize(bytes: number): string {
  const [value, unit] = scaledSize(bytes);
  return `${unit === "B" ? value : value.toFixed(1)}${unit}`;
}

const DURATION_UNITS = ["d", "h", "min", "s"] as const;

/** The largest unit and the next, rounded down to seconds, such as `3 min 20 s`. */
export function formatDuration(ms: number): string {
  let restMs = Math.max(0, ms);
  const first = DURATION_UNITS.findIndex((unit) => restMs >= UNITS.ms[unit]);
  if (first < 0) return "0 s";
  const parts: string[] = [];
  for (const unit of DURATION_UNITS.slice(first, first + 2)) {
    if (restMs >= UNITS.ms[unit]) parts.push(`${Math.floor(restMs / UNITS.ms[unit])} ${unit}`);
    restMs %= UNITS.ms[unit];
  }
  return parts.join(" ");
}
