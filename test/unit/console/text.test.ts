/** The console's pure functions. test/console drives its pages in a browser. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { commandLine, confirmed, quote } from "../../../console/lib/command-line.ts";
import type { Cluster } from "../../../console/lib/contract.ts";
import { readEvents } from "../../../console/lib/event-stream.ts";
import { dateTime, duration, printable, size } from "../../../console/lib/format.ts";
import { indentedJson } from "../../../console/lib/json-text.ts";
import { sampleBetween, totalRate } from "../../../console/lib/throughput.ts";

const indented = (text: string): string =>
  indentedJson(text)
    .map((token) => token.text)
    .join("");

describe("JSON", () => {
  it("is indented as JSON.stringify indents it", async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 5 }), (value) => {
        expect(indented(JSON.stringify(value, null, "\t"))).toBe(JSON.stringify(value, null, 2));
      }),
    );
  });

  it("keeps digits, escapes and repeated names", () => {
    expect(indented('{"a":1.0E+400,"a":"\\u0041"}')).toBe(
      '{\n  "a": 1.0E+400,\n  "a": "\\u0041"\n}',
    );
  });

  it("grows linearly with its depth", () => {
    expect(indented("[".repeat(10_000) + "]".repeat(10_000)).length).toBeLessThan(1_100_000);
  });
});

describe("command lines", () => {
  it.each([
    ["orders.v1", "orders.v1"],
    ["", "''"],
    ["=ls", "'=ls'"],
    ["it's $HOME", "'it'\\''s $HOME'"],
    ["a\u001b'\u202e", "$'a\\x1b\\x27\\xe2\\x80\\xae'"],
  ])("quote %j", (word, quoted) => {
    expect(quote(word)).toBe(quoted);
  });

  it("put a name that looks like an option after --", () => {
    const options = { config: ["a=1", "b=2"], execute: true, members: false, b: "host:1" };
    expect(commandLine("topic create", ["-x"], options)).toBe(
      "ottla topic create --config a=1 --config b=2 --execute -b host:1 -- -x",
    );
  });

  it("put --confirm among the options", () => {
    expect(confirmed("ottla topic alter -- -x")).toBe("ottla topic alter --confirm -- -x");
    expect(confirmed("ottla topic alter t --config 'a= -- b'")).toBe(
      "ottla topic alter t --config 'a= -- b' --confirm",
    );
  });
});

it("formats sizes, durations, impossible times and control characters", () => {
  expect([0, 1023, 1536, 2 ** 30, null].map(size)).toEqual([
    "0 B",
    "1023 B",
    "1.5 KiB",
    "1 GiB",
    "unknown",
  ]);
  expect([12, 1500, 200_000, 604_800_000].map(duration)).toEqual([
    "12 ms",
    "1 s",
    "3 min 20 s",
    "7 d",
  ]);
  expect([-1, 9e15].map(dateTime)).toEqual(["-1", "9000000000000000"]);
  expect(printable("a\0\n\u202eb")).toBe("a\\u0000\n\\u202eb");
});

it("leaves a restarted or silent broker out of the throughput", () => {
  const at = (timeMs: number, ...brokers: (readonly [number, number | null])[]): Cluster =>
    ({
      timeMs,
      brokers: brokers.map(([brokerEpoch, recordsIn], id) => ({
        id,
        brokerEpoch,
        traffic: recordsIn === null ? null : { recordsIn, bytesIn: 0, bytesOut: 0 },
      })),
    }) as Cluster;
  const sample = sampleBetween(
    at(0, [1, 100], [2, 5], [3, null]),
    at(2000, [1, 300], [9, 70], [3, 900]),
  );
  expect(totalRate(sample, "recordsIn")).toBe(100);
});

it("reads events that are split anywhere", async () => {
  const bytes = new TextEncoder().encode(
    ": alive\n\nevent: records\nid: 7\ndata: é\ndata: b\n\ndata: cut",
  );
  const body = new ReadableStream({
    start(controller) {
      for (const byte of bytes) controller.enqueue(Uint8Array.of(byte));
      controller.close();
    },
  });
  const events = [];
  for await (const event of readEvents(new Response(body))) events.push(event);
  expect(events).toEqual([{ event: "records", id: "7", data: "é\nb" }]);
});
