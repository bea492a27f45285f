/** The offsets that wait for `acknowledge`, and which readers have any. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { MAX_RANGES_COUNT, Outstanding } from "../../../src/client/consumer/core/outstanding.ts";
import { PartitionState } from "../../../src/client/consumer/core/partition-state.ts";

function reading() {
  const state = new PartitionState("t", 0);
  const outstanding = new Outstanding();
  const deliver = (from: number, end = from + 1, jumps?: Map<number, number>): void => {
    const serial = ++state.deliveriesCount;
    outstanding.add({ state, serial, from, end, jumps, epochBefore: 0 }, 0);
  };
  return { state, outstanding, deliver };
}

it("has the offsets that a set would have", async () => {
  const steps = fc.array(fc.tuple(fc.boolean(), fc.nat(30), fc.integer({ min: 1, max: 6 })));
  const property = fc.property(steps, (all) => {
    const { deliver, outstanding } = reading();
    let model: number[] = [];
    for (const [isDelivery, from, count] of all) {
      model = model.filter((offset) => offset < from || (!isDelivery && offset >= from + count));
      if (isDelivery) {
        deliver(from, from + count);
        model.push(...Array.from({ length: count }, (_, at) => from + at));
      } else outstanding.acknowledge(from, from + count, 0);
      expect([outstanding.oldest?.from, outstanding.size]).toEqual([model[0], model.length]);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

it("does not wait for the offsets that a batch skips", () => {
  const { deliver, outstanding } = reading();
  deliver(0, 6, new Map([[2, 5]]));
  outstanding.acknowledge(0, 2, 0);
  expect([outstanding.oldest?.from, outstanding.size]).toEqual([5, 1]);
});

it("joins ranges at its limit, and forgets no offset", () => {
  const { deliver, outstanding } = reading();
  for (let at = 0; at <= MAX_RANGES_COUNT; at++) deliver(2 * at);
  expect(outstanding.size).toBe(MAX_RANGES_COUNT + 2);
  outstanding.acknowledge(0, 2 * MAX_RANGES_COUNT, 0);
  expect(outstanding.oldest?.from).toBe(2 * MAX_RANGES_COUNT);
});

it.each([
  [0, 2],
  [1, undefined],
])("after %i deliveries to another reader, late acknowledgements skip to %s", (others, next) => {
  const { deliver, outstanding, state } = reading();
  deliver(0);
  state.deliveriesCount += others;
  deliver(1 + others);
  outstanding.returned = { from: 0, seeks: state.seeks };
  state.position = 0;
  outstanding.acknowledge(0, 1, 0);
  outstanding.acknowledge(1 + others, 2 + others, 0);
  expect(outstanding.skipTo(state)?.from).toBe(next);
});

it("tells loops from streams and other readers", async () => {
  const args = ["test/support/misjudged-readers.ts"];
  expect((await promisify(execFile)(process.execPath, args)).stdout).toBe("[]\n");
});
