/** When retention excuses a group's rewind. The commit is 2, and the next owner starts at 0. */
import { expect, it } from "vitest";
import { checkHistory } from "../../tools/history/check.ts";
import type { HistoryLine } from "../../tools/history/format.ts";

const KEY = "orders-0";
const group = "g";

function call(p: string, f: string, invoke: object, ok: object = {}): object[] {
  return [
    { p, type: "invoke", f, ...invoke },
    { p, type: "ok", f, ...ok },
  ];
}

const recs = (...offsets: number[]) => ({ [KEY]: offsets.map((at) => [at, `w/${at}`]) });
const deliver = (p: string, ...offsets: number[]) => [
  { p, type: "info", f: "deliver", group, recs: recs(...offsets) },
];
const own = (p: string, generation: number) => [
  { p, type: "info", f: "own", group, generation, keys: [KEY] },
];
const listed = (which: string, offset: number) =>
  call("a", "listOffsets", { key: KEY, which }, { offset });
const read = (seek: unknown, polled: object) => [
  ...call("r", "assign", { keys: [KEY], seek }),
  ...call("r", "poll", {}, polled),
];

function anomalies(before: readonly object[], after: readonly object[] = []): string[] {
  const args = { topic: "orders", configs: { "retention.ms": "1000" } };
  const sent = { key: KEY, acks: "all", idempotent: true };
  const lines = [
    ...call("a", "admin", { call: "createTopic", args }),
    ...[0, 1, 2, 3, 4].flatMap((offset) =>
      call("w", "send", { ...sent, value: `w/${offset}` }, { offset }),
    ),
    ...own("m1", 1),
    ...deliver("m1", 0, 1),
    ...call("m1", "commit", { group, generation: 1, offsets: { [KEY]: 2 } }),
    ...before,
    { p: "m1", type: "info", f: "disown", group, keys: [KEY] },
    ...own("m2", 2),
    ...deliver("m2", 0, 1, 2, 3, 4),
    ...after,
  ].map((line, i) => {
    const of = "type" in line && line.type === "ok" ? { of: i - 1 } : {};
    return { i, t: i, ...line, ...of } as HistoryLine;
  });
  return Object.keys(checkHistory(lines, { minOkPercent: 0 }).counts.anomalies);
}

it.each([
  ["no client saw the log start", []],
  ["the log starts at the commit", listed("earliest", 2)],
  ["only the log end was listed", listed("latest", 5)],
  ["a reader chose an offset above the commit", read({ [KEY]: 3 }, { recs: recs(3) })],
  ["the last owner read on without a gap", [...deliver("m1", 2), ...deliver("m1", 3)]],
])("reports a rewind if %s", (_, before) => {
  expect(anomalies(before)).toEqual(["group-rewind"]);
});

it("reports a rewind if retention passed the commit only afterwards", () => {
  expect(anomalies([], listed("earliest", 3))).toEqual(["group-rewind"]);
});

it.each([
  ["the earliest offset", listed("earliest", 3)],
  ["a read from the beginning", read("beginning", { recs: recs(3) })],
  ["a reader's reset", read({ [KEY]: 0 }, { recs: {}, resets: { [KEY]: 3 } })],
  ["a member's jump", deliver("m1", 3)],
])("accepts a rewind after %s showed the log start above the commit", (_, before) => {
  expect(anomalies(before)).toEqual([]);
});
