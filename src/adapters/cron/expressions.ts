/** Translates the forms of BullMQ's cron-parser into croner's, and refuses those that the two read differently. */
import { OttlaError } from "../../core/model/errors.ts";

const NAMES = new Map([
  ["@secondly", "* * * * * *"],
  ["@minutely", "* * * * *"],
  ["@weekdays", "0 0 * * 1-5"],
  ["@weekends", "0 0 * * 0,6"],
]);
/** Of each field, from the seconds on. */
const HIGHEST = [59, 59, 23, 31, 12, 7];
const WEEKDAYS = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

/** Throws INVALID_RECORD. */
export function inCronerSyntax(cron: string): string {
  if (/^@[a-z]+$/.test(cron)) return NAMES.get(cron) ?? cron;
  const fields = cron.split(/\s+/);
  // croner would take text with a colon for a date.
  if (fields.length < 5 || fields.length > 6 || cron.includes(":")) {
    throw badCron(cron, "must have five fields, or six with seconds, or be a name such as @daily");
  }
  if (/\bH\b/.test(cron)) throw badCron(cron, "has H, a random value; give a number instead");
  return fields
    .map((field, at) => field.replace(/(?<=^|,)\w+(?=\/)/g, `$&-${HIGHEST.at(at - fields.length)}`))
    .join(" ");
}

/** Throws INVALID_RECORD if cron libraries disagree on the days that the expression matches. */
export function checkDays(cron: string): void {
  if (cron.startsWith("@")) return;
  const [days = "", , weekdays = ""] = inCronerSyntax(cron).toLowerCase().split(" ").slice(-3);
  const ambiguous = (advice: string) =>
    badCron(cron, `matches other days in other cron libraries; ${advice}`);
  for (const [, first = "", step] of weekdays.matchAll(/(\w+)-7\/(\d+)/g)) {
    const from = WEEKDAYS.includes(first) ? WEEKDAYS.indexOf(first) : Number(first);
    // cron-parser adds Sunday to such a range, even if no step reaches it.
    if (from > 0 && (7 - from) % Number(step) > 0)
      throw ambiguous("list the weekdays, as in 2,4,6");
  }
  if (/^[*?]$/.test(days) || /^[*?]$/.test(weekdays)) return;
  if (/^[*?],/.test(days) || /^[*?],/.test(weekdays)) throw ambiguous("do not put * in a list");
}

export function badCron(cron: string, problem: string): OttlaError {
  return new OttlaError("INVALID_RECORD", `the cron expression ${JSON.stringify(cron)} ${problem}`);
}
