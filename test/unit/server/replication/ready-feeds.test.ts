import { expect, test } from "vitest";
import { ReadyFeeds } from "../../../../src/server/replication/ready-feeds.ts";

const feed = (topic: string, isr = [1, 2]) => ({ leader: { name: { topic }, isr } });

test("partitions take turns, after the coordinators' partitions that wait for this follower", () => {
  const ready = new ReadyFeeds(() => 2);
  const [orders, clicks, dropped] = [feed("orders"), feed("clicks"), feed("__consumer_offsets")];
  const [offsets, transactions] = [feed("__consumer_offsets"), feed("__transaction_state")];
  const catchingUp = feed("__consumer_offsets", [1, 3]);
  for (const each of [orders, catchingUp, dropped, clicks, offsets, orders]) ready.add(each);
  ready.delete(dropped);
  expect(ready.size).toBe(4);
  expect(ready.take()).toBe(offsets);
  expect(ready.take()).toBe(orders);
  ready.add(orders);
  ready.add(transactions);
  for (const next of [transactions, catchingUp, clicks, orders, undefined]) {
    expect(ready.take()).toBe(next);
  }
});
