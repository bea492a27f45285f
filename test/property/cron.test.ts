/** Random cron expressions around clock changes, checked against a walk through every minute. */
import { expect, test } from "vitest";
import { cronerCalendar } from "../../src/adapters/cron/croner-calendar.ts";
import { Prng } from "../../src/core/base/prng.ts";

const MINUTE_MS = 60_000;
const DAY_MINUTES = 1_440;

function field(random: Prng, size: number): { text: string; has: (value: number) => boolean } {
  // Clocks change in the first and last hours of the day.
  const pick = () =>
    random.chance(2, 3) ? (size - 1 + random.below(5)) % size : random.below(size);
  const [low = 0, high = 0] = [pick(), pick()].sort((left, right) => left - right);
  const step = [2, 3, 7, 15, 20][random.below(5)]!;
  const forms: [string, (value: number) => boolean][] = [
    ["*", () => true],
    [`${low}`, (value) => value === low],
    [`${low},${high}`, (value) => value === low || value === high],
    [`${low}-${high}`, (value) => value >= low && value <= high],
    [`*/${step}`, (value) => value % step === 0],
    [`${low}/${step}`, (value) => value >= low && (value - low) % step === 0],
  ];
  const [text, has] = forms[random.below(forms.length)]!;
  return { text, has };
}

test.each([
  ["Europe/Berlin", "2024-03-31"],
  ["Europe/Berlin", "2024-10-27"],
  ["America/St_Johns", "2024-11-03"],
  ["Australia/Lord_Howe", "2024-04-07"],
  ["Australia/Lord_Howe", "2024-10-06"],
  ["America/Santiago", "2024-04-07"],
  ["America/Santiago", "2024-09-08"],
  ["America/Havana", "2024-11-03"],
  ["Pacific/Chatham", "2024-09-29"],
  ["Antarctica/Troll", "2024-03-31"],
  ["Antarctica/Troll", "2024-10-27"],
  ["Pacific/Apia", "2011-12-30"],
])("no run is skipped or doubled in %s on %s", (timeZone, day) => {
  const random = new Prng(Number(process.env.SEED ?? 1) + Date.parse(day) / 86_400_000);
  const format = new Intl.DateTimeFormat("sv", {
    timeZone,
    dateStyle: "short",
    timeStyle: "short",
  });
  const timeOf = (at: number): number => Date.parse(day) + (at - 4 * DAY_MINUTES) * MINUTE_MS;
  const clock = Array.from(
    { length: 6 * DAY_MINUTES },
    (_, at) => Date.parse(`${format.format(timeOf(at))}Z`) / MINUTE_MS,
  );
  const changeAt = clock.findIndex((shown, at) => shown !== clock[0]! + at);
  const shift = Math.abs(clock[changeAt]! - clock[0]! - changeAt);
  expect(shift).toBeGreaterThan(0);
  for (let round = 0; round < 60; round++) {
    const [minutes, hours] = [field(random, 60), field(random, 24)];
    const weekday = ["*", "*", 0, 6][random.below(4)];
    const cron = `${minutes.text} ${hours.text} * * ${weekday}`;
    const matches = (shown: number): boolean =>
      minutes.has(shown % 60) &&
      hours.has(Math.floor(shown / 60) % 24) &&
      (weekday === "*" || new Date(shown * MINUTE_MS).getUTCDay() === weekday);
    const isInterval = [...Array(60).keys()].every(
      (at) => hours.has(at % 24) && minutes.has(at) === minutes.has((at + shift) % 60),
    );
    let reached = clock[0]!;
    const runs = clock.map((shown) => {
      let hasPassedOne = false;
      while (reached < shown) hasPassedOne = matches(++reached) || hasPassedOne;
      return isInterval ? matches(shown) : hasPassedOne;
    });
    const near = Array.from({ length: 6 }, () => changeAt - 130 + random.below(260));
    for (const from of [0, random.below(clock.length), changeAt - 1, changeAt, ...near]) {
      const fromMs = timeOf(from) + [0, 1, 59_999][random.below(3)]!;
      const next = runs.indexOf(true, from + 1);
      const found = Math.min(cronerCalendar.next(cron, timeZone, fromMs)!, timeOf(clock.length));
      expect(found, `${cron} after ${fromMs}`).toBe(timeOf(next < 0 ? clock.length : next));
    }
  }
});
