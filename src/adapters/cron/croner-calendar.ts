/**
 * Cron expressions by croner, which is loaded at the first use. It only matches local times. Its own
 * handling of time zones skips or repeats the runs of lists and steps when the clocks change.
 */
import type { Calendar } from "../../ports/calendar.ts";
import { loadPackage } from "../system/load-package.ts";
import { badCron, checkDays, inCronerSyntax } from "./expressions.ts";
import { type ClockChange, checkZoneName, clockChange, isOutdated } from "./time-zones.ts";

interface Croner {
  readonly Cron: new (
    pattern: string,
    options: { readonly utcOffset: number },
  ) => { nextRun(after: Date): Date | null };
  readonly CronPattern: new (
    pattern: string,
  ) => Readonly<Record<"hour" | "minute", readonly number[]>>;
}

/** A local time is given as the UTC time that reads the same. */
interface LocalTimes {
  /** Infinity if there is none. */
  after(localMs: number): number;
  /** Whether the expression matches every hour, and keeps its rhythm if the clocks move this far. */
  isInterval(shiftMs: number): boolean;
}

/** No zone moves its clocks by half of this, or twice within the double. */
const WINDOW_MS = 50 * 3_600_000;
/** A parsed expression takes about 100 kB. */
const CACHED_COUNT = 32;

const parsed = new Map<string, LocalTimes>();
let croner: Croner | undefined;

export const cronerCalendar: Calendar = {
  check(cron, timeZone) {
    checkZoneName(timeZone);
    checkDays(cron);
  },

  isOutdated,

  next(cron, timeZone, afterMs) {
    const times = parsed.get(cron) ?? parse(cron);
    for (let fromMs = Math.floor(afterMs); Number.isFinite(fromMs);) {
      const endMs = fromMs + WINDOW_MS;
      const nextMs = nextAround(times, clockChange(timeZone, fromMs - WINDOW_MS, endMs), fromMs);
      if (nextMs <= endMs) return nextMs;
      fromMs = Math.max(endMs, nextMs - WINDOW_MS / 2);
    }
    return undefined;
  },
};

/** Except in an interval, a local time runs once: when the clocks first reach or pass it. */
function nextAround(
  times: LocalTimes,
  { afterMs, atMs, beforeMs }: ClockChange,
  fromMs: number,
): number {
  if (fromMs < atMs) {
    const earlyMs = times.after(fromMs + beforeMs) - beforeMs;
    if (earlyMs < atMs) return earlyMs;
  }
  const lastMs = atMs - 1;
  if (times.isInterval(Math.abs(afterMs - beforeMs))) {
    return times.after(Math.max(fromMs, lastMs) + afterMs) - afterMs;
  }
  const reachedMs =
    fromMs < atMs ? lastMs + beforeMs : Math.max(lastMs + beforeMs, fromMs + afterMs);
  return Math.max(atMs, times.after(reachedMs) - afterMs);
}

function parse(cron: string): LocalTimes {
  croner ??= loadPackage<Croner>("croner");
  const pattern = inCronerSyntax(cron);
  try {
    const job = new croner.Cron(pattern, { utcOffset: 0 });
    const { hour, minute } = new croner.CronPattern(pattern);
    const times: LocalTimes = {
      after: (localMs) => job.nextRun(new Date(localMs))?.getTime() ?? Number.POSITIVE_INFINITY,
      isInterval: (shiftMs) =>
        hour.every(Boolean) &&
        minute.every((matches, at) => matches === minute[(at + shiftMs / 60_000) % 60]),
    };
    if (parsed.size >= CACHED_COUNT) parsed.clear();
    parsed.set(cron, times);
    return times;
  } catch (thrown) {
    throw badCron(cron, `is invalid: ${(thrown as Error).message.replace(/^\w+: /, "")}`);
  }
}
