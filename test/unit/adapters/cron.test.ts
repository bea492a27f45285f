/** The cron expressions and time zones that a new schedule may have. */
import { expect, test } from "vitest";
import { cronerCalendar } from "../../../src/adapters/cron/croner-calendar.ts";
import { inCronerSyntax } from "../../../src/adapters/cron/expressions.ts";

test.each([
  ["0/5 * * * *", "0-59/5 * * * *"],
  ["5/20 1,3/30\t2/6 2/10 feb/3 1/2", "5-59/20 1,3-59/30 2-23/6 2-31/10 feb-12/3 1-7/2"],
  ["@weekdays", "0 0 * * 1-5"],
])("%s means %s", (cron, plain) => {
  expect(() => cronerCalendar.check(cron, "UTC")).not.toThrow();
  expect(inCronerSyntax(cron)).toBe(plain);
  expect(cronerCalendar.next(cron, "UTC", 2e12)).toBe(cronerCalendar.next(plain, "UTC", 2e12));
});

test.each([
  ["H * * * *", "UTC", /give a number/],
  ["* * * *", "UTC", /five fields/],
  ["0 0 * * 2/2", "UTC", /list the weekdays/],
  ["0 0 *,1 * 1", "UTC", /\* in a list/],
  ["@daily", "BST", /"BST" is an ambiguous abbreviation.*Europe\/London/],
  ["@daily", "sst", /Asia\/Singapore/],
  ["@daily", "AST", /America\/Halifax/],
  ["@daily", "EDT", /America\/New_York/],
  ["@daily", "CEST", /Europe\/Berlin/],
])("refuses %s in %s", (cron, timeZone, reason) => {
  expect(() => cronerCalendar.check(cron, timeZone)).toThrow(reason);
});

test.each([
  "UTC",
  "GMT",
  "EST",
  "PST",
  "pst",
  "AET",
  "CTT",
  "Japan",
  "Egypt",
  "EST5EDT",
  "europe/london",
])("accepts %s", (zone) => {
  cronerCalendar.check("@daily", zone);
  expect(cronerCalendar.next("@daily", zone, 2e12)).toBeGreaterThan(2e12);
});

test.each([
  ["IST", "Asia/Kolkata"],
  ["CST", "America/Chicago"],
])("%s means %s", (short, zone) => {
  const cron = "@daily";
  cronerCalendar.check(cron, short);
  expect(cronerCalendar.next(cron, short, 2e12)).toBe(cronerCalendar.next(cron, zone, 2e12));
});

test("a stored schedule keeps the meaning of its abbreviation", () => {
  expect(cronerCalendar.next("@daily", "BST", 2e12)).toBe(
    cronerCalendar.next("@daily", "Asia/Dhaka", 2e12),
  );
});

test("a zone is accepted only if this Node has its current rules", () => {
  // Vancouver stays at UTC-7 from 2026 on.
  const [cron, zone, dayMs] = ["0 9 * * *", "America/Vancouver", Date.parse("2027-01-05")];
  const isCurrent = cronerCalendar.next(cron, zone, dayMs) === Date.parse("2027-01-05T16:00Z");
  const check = () => cronerCalendar.check(cron, zone);
  if (isCurrent) expect(check).not.toThrow();
  else expect(check).toThrow("runs would be an hour off");
});

test("time zone data is outdated after two years, except for UTC", () => {
  const year = Number.parseInt(process.versions.tz, 10);
  const isOutdated = (zone: string, years: number) =>
    cronerCalendar.isOutdated(zone, Date.UTC(year + years, 6));
  expect([1, 2].map((years) => isOutdated("Europe/Paris", years))).toEqual([false, true]);
  expect(isOutdated("UTC", 9)).toBe(false);
});
