import { describe, expect, it } from "vitest";
import {
  describeStart,
  fromPosition,
  partitionRanges,
  untilPosition,
} from "../../../src/cli/records/positions.ts";
import { StopOffsets } from "../../../src/cli/records/stop-offsets.ts";

const NOW = 10_000_000;
const partition = { topic: "t", partition: 0 };

describe("positions", () => {
  it.each([
    ["earliest", { type: "beginning" }],
    ["latest", { type: "end" }],
    ["7", { type: "offset", offset: 7 }],
    ["-10", { type: "last", count: 10 }],
    ["-1h30m", { type: "timestamp", timestampMs: NOW - 5_400_000 }],
    ["-5ms", { type: "timestamp", timestampMs: NOW - 5 }],
    ["-9w", { type: "timestamp", timestampMs: 0 }],
  ])("starts at %s", (text, position) => {
    expect(fromPosition(text, NOW)).toEqual(position);
  });

  it("says what is allowed", () => {
    for (const text of ["-1y", "+1h", "1h", "-"]) {
      expect(() => fromPosition(text, NOW)).toThrow(/-N for the last N/);
    }
    for (const text of ["beginning", "-10"]) {
      expect(() => untilPosition(text, NOW)).toThrow(/must be end, an offset/);
    }
    for (const text of ["", "-1", "3-1", "1,,2"]) {
      expect(() => partitionRanges(text)).toThrow(/0,2,5-7/);
    }
  });

  it("tells where reading starts", () => {
    expect(
      describeStart([{ ...partition, offset: 5 }], { from: { type: "end" }, follows: true }),
    ).toBe(
      "Reading 1 partition from the end (t-0 at 5). For existing records, use --from beginning or --from -10. Press Ctrl-C to stop.",
    );
  });
});

describe("StopOffsets", () => {
  const batch = (...offsets: readonly number[]) => ({
    ...partition,
    messages: offsets.map((offset) => ({ offset, timestamp: NOW + offset })),
  });

  it("reaches the end by position, without a record at the end", () => {
    const stops = new StopOffsets({ exitAtEnd: true });
    stops.setEnds([{ ...partition, offset: 5 }]);
    expect(stops.countBefore(batch(0, 1))).toBe(2);
    expect([undefined, 2, 5].map((at) => stops.isReached(partition, at))).toEqual([
      false,
      false,
      true,
    ]);
  });

  it("stops at the earlier of --until and --exit-at-end", () => {
    const stops = new StopOffsets({ exitAtEnd: true, until: { type: "offset", offset: 9 } });
    stops.setEnds([{ ...partition, offset: 5 }]);
    expect(stops.countBefore(batch(4, 5, 9))).toBe(1);
  });

  it("lets a search read past a later timestamp, because an earlier one may follow", () => {
    const stops = new StopOffsets({
      exitAtEnd: false,
      isSearch: true,
      until: untilPosition("+2ms", NOW),
    });
    expect(stops.countBefore(batch(0, 1, 2, 3))).toBe(4);
    expect(stops.isReached(partition, 4)).toBe(false);
  });

  it("stops at the first record at the time, and needs the end offsets once the time has come", () => {
    const stops = new StopOffsets({
      exitAtEnd: false,
      until: untilPosition("+2ms", NOW),
    });
    expect([stops.needsEnds(NOW), stops.needsEnds(NOW + 2)]).toEqual([false, true]);
    expect(stops.countBefore(batch(0, 1, 2, 3))).toBe(2);
    expect(stops.isReached(partition, 2)).toBe(true);
  });
});
