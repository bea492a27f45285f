import { expect, test } from "vitest";
import { PartitionState } from "../../../src/client/consumer/core/partition-state.ts";
import { Deliveries, type Delivery } from "../../../src/client/consumer/core/unacknowledged.ts";

function stateAt(position: number): PartitionState {
  const state = new PartitionState("t", 0);
  state.position = position;
  state.consumedEpoch = 4;
  return state;
}

function give(delivery: Delivery, state: PartitionState, from: number): void {
  delivery.state = state;
  delivery.from = from;
  delivery.epochBefore = 3;
}

test("an unacknowledged delivery is not processed yet", () => {
  const deliveries = new Deliveries();
  const state = stateAt(7);
  expect(deliveries.processed(state)).toEqual({ offset: 7, leaderEpoch: 4 });
  const delivery = deliveries.open();
  give(delivery, state, 6);
  expect(deliveries.holds(state)).toBe(true);
  expect(deliveries.processed(state)).toEqual({ offset: 6, leaderEpoch: 3 });
  expect(deliveries.processed(stateAt(7))?.offset).toBe(7);
  delivery.state = undefined;
  expect(deliveries.processed(state)?.offset).toBe(7);
});

test("an expired delivery blocks no revocation and stays unprocessed", () => {
  const deliveries = new Deliveries();
  const state = stateAt(9);
  const forgotten = deliveries.open();
  const delivery = deliveries.open();
  give(forgotten, state, 5);
  forgotten.sinceMs = 100;
  give(delivery, state, 8);
  delivery.sinceMs = 300;
  expect(deliveries.expire(state, 99)).toBe(100);
  expect(deliveries.expire(state, 100)).toBe(300);
  expect(deliveries.holds(state)).toBe(true);
  expect(deliveries.expire(state, 300)).toBeUndefined();
  expect(deliveries.holds(state)).toBe(false);
  expect(deliveries.processed(state)?.offset).toBe(5);
  expect(deliveries.expire(stateAt(9), 1_000)).toBeUndefined();
});

test("the earliest of several deliveries limits the commit", () => {
  const deliveries = new Deliveries();
  const state = stateAt(9);
  for (const from of [8, 5, 7]) give(deliveries.open(), state, from);
  expect(deliveries.processed(state)?.offset).toBe(5);
});

test("an iteration that threw and continues gets its delivery back", () => {
  const deliveries = new Deliveries();
  const state = stateAt(3);
  const delivery = deliveries.open();
  deliveries.end(delivery);
  expect(delivery.open).toBe(false);
  deliveries.reopen(delivery);
  give(delivery, state, 2);
  expect(deliveries.holds(state)).toBe(true);
});

test("a seek discards earlier deliveries", () => {
  const deliveries = new Deliveries();
  const state = stateAt(9);
  give(deliveries.open(), state, 2);
  deliveries.forget(state);
  expect(deliveries.processed(state)?.offset).toBe(9);
});

test("a partition without a position has nothing to commit", () => {
  const state = stateAt(0);
  state.position = undefined;
  expect(new Deliveries().processed(state)).toBeUndefined();
});

test("an explicit commit counts as processed", () => {
  const deliveries = new Deliveries();
  const state = stateAt(20);
  const delivery = deliveries.open();
  give(delivery, state, 10);
  deliveries.advance(state, { offset: 15, leaderEpoch: 4 });
  expect(deliveries.processed(state)).toEqual({ offset: 15, leaderEpoch: 4 });
});

test("a commit below the processed offset or above the position does not move it", () => {
  const deliveries = new Deliveries();
  const state = stateAt(20);
  give(deliveries.open(), state, 10);
  deliveries.advance(state, { offset: 5, leaderEpoch: 4 });
  expect(deliveries.processed(state)).toEqual({ offset: 10, leaderEpoch: 3 });
  deliveries.advance(state, { offset: 30, leaderEpoch: 4 });
  expect(deliveries.processed(state)).toEqual({ offset: 20, leaderEpoch: 4 });
});

test("the oldest running handler counts for the poll interval", () => {
  const deliveries = new Deliveries();
  const state = stateAt(9);
  const alone = deliveries.open();
  give(alone, state, 8);
  alone.sinceMs = 50;
  expect(deliveries.handlersSinceMs()).toBeUndefined();
  const [first, second] = [300, 200].map((sinceMs) => {
    const delivery = deliveries.open({ isHandler: true });
    give(delivery, state, 6);
    delivery.sinceMs = sinceMs;
    return delivery;
  });
  expect(deliveries.handlersSinceMs()).toBe(200);
  if (second !== undefined) second.state = undefined;
  expect(deliveries.handlersSinceMs()).toBe(300);
  alone.state = undefined;
  expect(deliveries.processed(state)?.offset).toBe(6);
  if (first !== undefined) first.state = undefined;
  expect(deliveries.processed(state)?.offset).toBe(9);
});
