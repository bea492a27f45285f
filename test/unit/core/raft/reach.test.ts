import { expect, test } from "vitest";
import { betterConnected, reachOf } from "../../../../src/core/raft/reach.ts";

const node = (id: number) => ({ id, directoryId: `d${id}` });
const VOTERS = [1, 2, 3].map(node);
const contact = (id: number, inbound: boolean, outbound: boolean) => ({
  node: node(id),
  inbound,
  outbound,
});

test("a node counts if it has connected, and a voter once more if the connection back works", () => {
  const working = [contact(2, true, true), contact(4, true, false)];
  expect(reachOf([...working, contact(3, true, true)], VOTERS)).toBe(5);
  expect(reachOf([...working, contact(3, true, false)], VOTERS)).toBe(4);
  expect(reachOf([...working, contact(3, false, true)], VOTERS)).toBe(3);
});

test("of the last two voters, the one that accepts connections has the greater reach", () => {
  expect(reachOf([contact(2, true, false)], VOTERS)).toBe(1);
  expect(reachOf([contact(1, false, true)], VOTERS)).toBe(0);
});

test("observers do not make up for a missing majority", () => {
  expect(reachOf([contact(4, true, false), contact(5, true, false)], VOTERS)).toBe(0);
});

test("the voter with the greatest reach takes over, unless the leader's is as great", () => {
  const others = [2, 3].map((id) => ({ node: node(id), reach: id }));
  expect(betterConnected(1, others)?.node.id).toBe(3);
  expect(betterConnected(3, others)).toBeUndefined();
  expect(betterConnected(0, [])).toBeUndefined();
});
