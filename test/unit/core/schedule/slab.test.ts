import { expect, test } from "vitest";
import { allocate, encode } from "../../../../src/core/schedule/slab.ts";

test("arrays start zeroed and never overlap, also across blocks", () => {
  const arrays = [0, 1, 9_000, ...Array<number>(40).fill(5_000)].map((size, index) => {
    const bytes = allocate(size);
    expect([bytes.length, bytes.some((byte) => byte !== 0)]).toEqual([size, false]);
    return bytes.fill(index);
  });
  expect(arrays.every((bytes, index) => bytes.every((byte) => byte === index))).toBe(true);
});

const LONG = "x".repeat(40);

test.each(["", "plain", "nästa 🕘", LONG, `${LONG}ä`, `ä${LONG}`, `${LONG}🕘`, `${LONG}\ud800`])(
  "%j is encoded between its margins",
  (text) => {
    expect([...encode(text, 1, 2)]).toEqual([0, ...Buffer.from(text), 0, 0]);
  },
);
