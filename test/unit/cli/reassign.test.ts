import { expect, test } from "vitest";
import { formatAssignments, parseAssignments } from "../../../src/cli/reassign/assignments-file.ts";
import { byteRate } from "../../../src/cli/reassign/options.ts";
import { formatDuration } from "../../../src/core/base/quantities.ts";

const ASSIGNMENTS = [{ topic: "orders", partition: 0, replicas: [4, 2] }];
const KAFKA =
  '{"version":1,\r\n"partitions":[{"topic":"orders","partition":0,"replicas":[4,2],"log_dirs":["any","any"]}]}\r\n';

test.each([
  ["UTF-8", Buffer.from(KAFKA)],
  ["UTF-8 with a byte order mark", Buffer.from(`\ufeff${KAFKA}`)],
  ["UTF-16LE", Buffer.from(`\ufeff${KAFKA}`, "utf16le")],
  ["UTF-16BE", Buffer.from(`\ufeff${KAFKA}`, "utf16le").swap16()],
  ["the exported form", Buffer.from(formatAssignments(ASSIGNMENTS))],
])("a reassignment file is read in %s", (_, bytes) => {
  expect(parseAssignments("moves.json", bytes)).toEqual(ASSIGNMENTS);
});

test.each([
  ["", "moves.json is not valid JSON"],
  ["[]", 'the content is []; expected an object with "partitions"'],
  ['{"version":1,"topics":[]}', "partitions is missing; expected a list"],
  [KAFKA.replace(":1,", ":2,"), "version is 2; expected 1"],
  [KAFKA.replace("[4,2]", '[4,"2"]'), 'partitions[0].replicas[1] is "2"; expected an integer'],
  [KAFKA.replace('"any"', '"/data"'), 'partitions[0].log_dirs[0] is "/data"; expected "any"'],
])("an invalid reassignment file names the field: %j", (text, message) => {
  expect(() => parseAssignments("moves.json", Buffer.from(text))).toThrow(message);
});

test("a throttle takes a unit, and must be positive", () => {
  expect(["500", "50MB", "1.5KiB/s"].map(byteRate)).toEqual([500, 50e6, 1536]);
  for (const text of ["0", "-1", "5M", "fast", "", "9".repeat(20)]) {
    expect(() => byteRate(text)).toThrow("bytes per second");
  }
});

test("a duration has its two largest units", () => {
  const texts = [1, 60_500, 7_260_000, 3_601_000, 90_000_000].map(formatDuration);
  expect(texts).toEqual(["0 s", "1 min", "2 h 1 min", "1 h", "1 d 1 h"]);
});
