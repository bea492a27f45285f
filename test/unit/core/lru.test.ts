import { expect, test } from "vitest";
import { Lru } from "../../../src/core/base/lru.ts";

function filled(): Lru<string, string> {
  const lru = new Lru<string, string>();
  for (const key of "abc") lru.set(key, key.toUpperCase(), 10);
  return lru;
}

test("get and set count as uses, and peek and update do not", () => {
  const lru = filled();
  expect([..."aacx"].map((key) => lru.get(key))).toEqual(["A", "A", "C", undefined]);
  lru.update("b", "new", 10);
  expect(lru.peek("b")).toBe("new");
  expect([...lru.keys()]).toEqual([..."bac"]);
  lru.set("b", "B", 10);
  expect([...lru.keys()]).toEqual([..."acb"]);
});

test("the weight follows every change, and ignores missing keys", () => {
  const lru = filled();
  lru.set("a", "A", 1);
  lru.update("b", "B", 200);
  lru.delete("c");
  lru.delete("c");
  lru.update("c", "C", 5);
  expect([lru.size, lru.weight]).toEqual([2, 201]);
});

test("trim evicts the oldest entries that it may, until the weight fits", () => {
  const lru = filled();
  lru.trim(30);
  expect(lru.size).toBe(3);
  const evicted: string[] = [];
  const mayEvict = (value: string): boolean => value !== "A";
  lru.trim(20, mayEvict, (value) => evicted.push(value));
  expect(evicted).toEqual(["B"]);
  lru.trim(19);
  expect([...lru.keys()]).toEqual(["c"]);
});
