import { expect, it } from "vitest";
import { deadLetterOf } from "../../../src/client/consumer/dead-letters.ts";
import { Prng } from "../../../src/core/base/prng.ts";
import { type InputRecord, watermarkAt } from "../../../src/streams/core/time/input.ts";
import {
  RepartitionInput,
  type RepartitionOptions,
} from "../../../src/streams/core/time/repartition-input.ts";
import { positionStamp, type Stamp } from "../../../src/streams/core/time/stamps.ts";
import { isMinorNews, UpstreamMarks } from "../../../src/streams/runtime/core/upstream-marks.ts";

function logOf(
  length: number,
  draw: (offset: number) => [writer: number, timeMs: number],
): InputRecord[] {
  return Array.from({ length }, (_, offset) => {
    const [writer, timestamp] = draw(offset);
    const { key, value } = positionStamp(writer, 0);
    const headers = [{ key, value: Buffer.from(value) }];
    return { topic: "t", partition: 0, offset, timestamp, key: null, value: null, headers };
  });
}

/** Reads the log in twentieths, and restarts from what it has saved at random. */
function read(
  log: readonly InputRecord[],
  prng: Prng,
  options: Omit<RepartitionOptions, "offset" | "saved">,
) {
  const step = log.length / 20;
  const taken: number[] = [];
  let longest = 0;
  let position = 0;
  let input = new RepartitionInput("t", { ...options, offset: 0, saved: [] });
  while (position < log.length || input.pendingOffset !== undefined) {
    const from = input.wanted();
    if (from !== undefined) {
      if (from !== "next") position = from;
      input.seek(position);
      input.add(log.slice(position, position + step));
      position = Math.min(log.length, position + step);
    }
    if (position === log.length) input.advance(Array(options.writers()).fill(watermarkAt(1e9)));
    for (let count = 0, lane = input.next(); lane && count < step; count++, lane = input.next()) {
      taken.push(lane.head!.record.offset);
      lane.shift();
    }
    input.compact();
    const offset = input.pendingOffset ?? position;
    const saved = input.save(offset);
    longest = Math.max(longest, saved.length);
    if (!prng.chance(1, 15)) continue;
    input = new RepartitionInput("t", { ...options, offset, saved });
    position = offset;
  }
  return { taken, longest };
}

it.each([1, Infinity])(
  "saves a few numbers for 100 writers, with %d bytes of memory",
  (heldBytes) => {
    const log = logOf(400, (offset) => [
      offset % 100,
      Math.floor(offset / 100) * 9 + ((offset % 100) % 17),
    ]);
    const { longest, taken } = read(log, new Prng(1), { writers: () => 100, heldBytes });
    const sorted = log.toSorted(
      (one, other) => one.timestamp - other.timestamp || (one.offset % 100) - (other.offset % 100),
    );
    expect(taken).toEqual(sorted.map(({ offset }) => offset));
    expect(longest).toBeLessThan(12);
  },
);

it("takes each record once, even if positions go back", () => {
  for (let seed = 0; seed < 100; seed++) {
    const prng = new Prng(seed);
    const log = logOf(60, (offset) => [prng.below(4), (offset >> 2) + prng.below(5)]);
    const { taken } = read(log, prng, {
      writers: () => 4,
      heldBytes: prng.pick([1, 5_000]),
    });
    expect(taken.sort((one, other) => one - other)).toEqual([...log.keys()]);
  }
});

it("waits for a writer that is gone only until its records are read", () => {
  const log = logOf(3, (offset) => [offset % 2, [20, 10, 30][offset]!]);
  const options = { writers: () => 2, heldBytes: Infinity, offset: 0, saved: [] };
  const saved = new RepartitionInput("t", options).save(0);
  const input = new RepartitionInput("t", { ...options, writers: () => 1, saved });
  const take = (): number[] => {
    const times: number[] = [];
    for (let lane = input.next(); lane; lane = input.next()) {
      times.push(lane.head!.timeMs);
      lane.shift();
    }
    return times;
  };
  input.add(log.slice(0, 1));
  expect(take()).toEqual([]);
  input.add(log.slice(1));
  expect(take()).toEqual([10]);
  input.advance([watermarkAt(40)]);
  expect(take()).toEqual([20, 30]);
  expect(input.watermark()).toEqual(watermarkAt(40));
});

it("gives a replayed dead letter its original time", () => {
  const record = logOf(1, () => [0, 20])[0]!;
  const letter = deadLetterOf("dead", record, { group: "app", error: "bad", attempts: 1 });
  const headers = (letter.headers as Stamp[]).map(({ key, value }) => ({
    key,
    value: Buffer.from(value),
  }));
  const input = new RepartitionInput("t", { writers: () => 1, heldBytes: 1, offset: 0, saved: [] });
  input.add([{ ...record, headers, timestamp: 9_000 }]);
  expect(input.next()?.head).toMatchObject({ timeMs: 20, record: { timestamp: 20 } });
  expect(input.seenMs).toBe(20);
});

it("releases no watermark before its records are read, and keeps the newest", () => {
  const marks = new UpstreamMarks();
  for (let end = 1; end <= 200; end++) marks.add({ end, watermarks: [watermarkAt(end)] });
  for (let offset = 0; offset < 200; offset++)
    expect(marks.take(offset)?.[0]?.ownMs ?? 0).toBeLessThanOrEqual(offset);
  expect(marks.take(200)).toEqual([watermarkAt(200)]);
});

it.each([
  ["a writer that passes a slower one", [10, 10, 10], { 0: 20 }, true],
  ["a writer that stays ahead", [20, 10], { 0: 20 }, true],
  ["the slowest writer", [10, 15], { 0: 20 }, false],
  ["a writer whose records tie with the slowest", [10, 10], { 0: 10 }, false],
  ["all writers", [10, 10], { 0: 20, 1: 30 }, false],
  ["the only writer", [10], { 0: 10 }, false],
  ["a new writer", [10], { 1: 20 }, false],
  ["a writer without watermarks", [10, 10], { 0: undefined }, false],
])("tells whether a commit of %s is minor news", (_, times, changes, isMinor) => {
  const noteAt = (timeMs: number | undefined) => ({
    outlets: new Map(timeMs === undefined ? [] : [[7, watermarkAt(timeMs)]]),
  });
  const before = new Map(times.map((timeMs, writer) => [writer, noteAt(timeMs)]));
  const after = new Map(before);
  for (const [writer, timeMs] of Object.entries(changes)) after.set(Number(writer), noteAt(timeMs));
  expect(isMinorNews(before, after)).toBe(isMinor);
});
