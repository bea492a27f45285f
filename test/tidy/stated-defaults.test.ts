/** The defaults that the manual states in its own words, against the table of settings. */
import { expect, it } from "vitest";
import {
  BROKER_CONFIG_KEYS,
  type ConfigDefinition,
  GROUP_CONFIG_KEYS,
  TOPIC_CONFIG_KEYS,
} from "../../src/core/config/definitions.ts";
import { filesBelow, textOf } from "./source-files.ts";

const PAGES = ["README.md", "ARCHITECTURE.md", ...filesBelow("docs", ".md")].filter(
  (page) => page !== "docs/configuration.md",
);

const WORDS: Readonly<Record<string, number>> = {
  unlimited: -1,
  one: 1,
  two: 2,
  three: 3,
  five: 5,
  seven: 7,
  ten: 10,
};

const SWITCHES: Readonly<Record<string, string>> = { on: "true", off: "false" };

/** In milliseconds or bytes. */
const UNITS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  second: 1_000,
  minute: 60_000,
  hour: 3_600_000,
  day: 86_400_000,
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
};

const NUMBER = `\\d+(?:[,.]\\d+)*|${Object.keys(WORDS).join("|")}`;
const AMOUNT = `(about )?\\b(${NUMBER})(?: (${Object.keys(UNITS).join("|")})s?)?\\b`;
const VALUE = `${AMOUNT}|\\b(?:on|off|none)\\b|\`[^\`]+\``;
const KEY = "`(?<key>[a-z]+(?:\\.[a-z]+)+)`";

const PROSE = [
  `${KEY} \\((?<value>${AMOUNT})\\)`,
  `${KEY}[^\`.|]*?(?<value>${VALUE}) by default`,
  `${KEY} (?:defaults to|is by default) (?<value>${AMOUNT})`,
].map((source) => new RegExp(source, "g"));

interface Claim {
  readonly setting: ConfigDefinition;
  readonly value: string;
}

function claimOf(key = "", value = ""): Claim[] {
  const setting =
    BROKER_CONFIG_KEYS.get(key) ?? TOPIC_CONFIG_KEYS.get(key) ?? GROUP_CONFIG_KEYS.get(key);
  return setting === undefined ? [] : [{ setting, value }];
}

/** In a table with the column "Default", a row's value holds for each setting to the left of it. */
function claimsOfTable(table: string): Claim[] {
  const [header = [], , ...rows] = table.split("\n").map((row) => row.split(/(?<!\\)\|/));
  const column = header.findIndex((title) => title.trim() === "Default");
  if (column === -1) return [];
  return rows.flatMap((cells) => {
    const value = new RegExp(VALUE, "i").exec(cells[column] ?? "")?.[0];
    const keys = cells.slice(0, column).join().matchAll(new RegExp(KEY, "g"));
    return [...keys].flatMap(([, key]) => claimOf(key, value));
  });
}

function claimsOf(page: string): Claim[] {
  const prose = page.replace(/\s+/g, " ");
  return [
    ...(page.match(/(?:^\|.*\n)+/gm) ?? []).flatMap(claimsOfTable),
    ...PROSE.flatMap((pattern) => [...prose.matchAll(pattern)]).flatMap(({ groups }) =>
      claimOf(groups?.["key"], groups?.["value"]),
    ),
  ];
}

function isTrue({ setting: { defaultValue, documentation, name }, value }: Claim): boolean {
  if (documentation.includes(`${defaultValue} means ${value}`)) return true;
  const [, about, number, unit] = new RegExp(`^${AMOUNT}`, "i").exec(value) ?? [];
  if (number === undefined) {
    const literal = SWITCHES[value] ?? value.replaceAll("`", "");
    return literal === (defaultValue ?? "none");
  }
  const count = WORDS[number.toLowerCase()] ?? Number(number.replaceAll(",", ""));
  const unitOfKey = UNITS[/\.(second|minute|hour)s$/.exec(name)?.[1] ?? ""] ?? 1;
  const stated = unit === undefined ? count : (count * (UNITS[unit] ?? Number.NaN)) / unitOfKey;
  return Math.abs(stated - Number(defaultValue)) <= (about === undefined ? 0 : stated / 100);
}

function untrue(page: string): string[] {
  return claimsOf(page)
    .filter((claim) => !isTrue(claim))
    .map(({ setting, value }) => `${setting.name} is ${setting.defaultValue}, not ${value}`);
}

it.each([
  ["`consumer.heartbeat.interval.ms` (@)", "5 s", "500 ms"],
  ["`offsets.retention.minutes` (@)", "365 days", "365 hours"],
  ["`max.message.bytes`: @\nby default", "about 1 MiB", "about 2 MiB"],
  ["`auto.create.topics.enable` is @ by default", "off", "on"],
  ["| Key | Default |\n|---|---|\n| `share.heartbeat.interval.ms` | @ |\n", "5,000", "500"],
  ["| Key | Default |\n|---|---|\n| `share.auto.offset.reset` | @ |\n", "`earliest`", "`latest`"],
])("tells a right default from a wrong one in %j", (text, right, wrong) => {
  expect(untrue(text.replace("@", right))).toEqual([]);
  expect(untrue(text.replace("@", wrong))).toHaveLength(1);
});

it("the defaults that the manual states are those of the settings", () => {
  expect(PAGES.flatMap((page) => claimsOf(textOf(page))).length).toBeGreaterThan(15);
  const wrong = PAGES.flatMap((page) => untrue(textOf(page)).map((text) => `${page}: ${text}`));
  expect(wrong).toEqual([]);
});
