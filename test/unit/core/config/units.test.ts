import { expect, it } from "vitest";
import { durationMs } from "../../../../src/core/base/quantities.ts";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import { plainValue, unitProblem } from "../../../../src/core/config/units.ts";
import { changeWarnings } from "../../../../src/core/config/warnings.ts";

it.each([
  ["retention.ms", "7d", "604800000"],
  ["retention.ms", "1 h 30 min", "5400000"],
  ["retention.ms", "7", "7"],
  ["retention.ms", "-1", "-1"],
  ["retention.bytes", "1GiB", "1073741824"],
  ["retention.bytes", "1.1 KiB", "1126"],
  ["cleanup.policy", "7d", "7d"],
  ["min.insync.replicas", "1e0", "1e0"],
])("reads %s=%s as %s", (key, value, plain) => {
  expect(plainValue("topic", key, value)).toBe(plain);
  expect(unitProblem("topic", key, value)).toBeUndefined();
});

it.each([
  ["retention.ms", "6M"],
  ["retention.ms", "1GiB"],
  ["retention.ms", "60.000"],
  ["retention.ms", "-1d"],
  ["retention.ms", ""],
  ["retention.bytes", "1G"],
  ["retention.bytes", "7d"],
  ["retention.bytes", "0.5"],
])("refuses %s=%s, and names the units", (key, value) => {
  expect(plainValue("topic", key, value)).toBe(value);
  expect(unitProblem("topic", key, value)).toMatch(new RegExp(`^${key} is .*units: `));
});

it("reads units in a broker's properties", () => {
  const parse = (value: string) =>
    parseBrokerConfig(
      new Map([
        ["log.dirs", "data"],
        ["log.retention.ms", value],
      ]),
    );
  expect(parse("14d").properties.get("log.retention.ms")).toBe("1209600000");
  expect(() => parse("14 days")).toThrow("a duration such as 7d");
});

it("takes no bare number as an option's duration", () => {
  expect(["90s", "90", "9e99d"].map(durationMs)).toEqual([90_000, undefined, undefined]);
});

it("warns of a retention that was probably meant in days", () => {
  const warningsOf = (value: string) => changeWarnings("topic", new Map([["retention.ms", value]]));
  expect(warningsOf("7")).toEqual(["retention.ms=7 means 7 ms; for days, write 7d"]);
  expect(["7ms", "7d", "-1", "60000"].flatMap(warningsOf)).toEqual([]);
});
