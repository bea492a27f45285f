import { expect, test } from "vitest";
import { restingCollector } from "../../../src/main/resting-heap.ts";

const MIB = 2 ** 20;

/** Returns the numbers of the checks that collected. Six checks are a minute. */
function collections(count: number, busyShareAt: (check: number) => number, growthBytes = 0) {
  const found: number[] = [];
  let [at, bytes] = [0, 0];
  const collect = () => {
    found.push(at);
    bytes = 0;
  };
  const check = restingCollector({ usedBytes: () => bytes, collect });
  for (at = 1; at <= count; at++) {
    bytes += growthBytes;
    check(busyShareAt(at));
  }
  return found;
}

test("a broker that stays quiet collects after its start, and then only as its heap grows", () => {
  expect(collections(500, () => 0)).toEqual([1]);
  expect(collections(300, () => 0, MIB / 4)).toEqual([1, 130, 259]);
});

test("after a burst it takes ten quiet minutes", () => {
  expect(collections(500, (at) => (at === 20 ? 1 : 0))).toEqual([1, 80]);
  expect(collections(500, (at) => (at % 30 === 1 ? 1 : 0), MIB)).toEqual([]);
});
