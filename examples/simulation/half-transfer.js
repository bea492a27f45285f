// The bug: a crash between a debit and its credit leaves the ledger out of balance.
// The fix: one transaction holds both entries and the consumer's offset.
import assert from "node:assert/strict";
import { Consumer, Producer } from "ottla";
import { placeOrders } from "./shop.js";

/** @type {import("ottla/simulation").SimulateOptions} */
export const options = {
  topics: ["orders", "ledger"],
  faults: ["brokers", "network", "processes"],
};

/**
 * @param {import("ottla/simulation").Simulation} sim
 * @param {boolean} fixed
 */
export async function test(sim, fixed) {
  sim.process(
    "bookkeeper",
    async ({ clientOptions, name }) => {
      const producer = new Producer({
        ...clientOptions,
        transactionalId: fixed ? name : undefined,
      });
      const consumer = new Consumer({ ...clientOptions, groupId: "books", groupInstanceId: name });
      await consumer.subscribe({ topics: ["orders"] });
      if (fixed) await consumer.transform({ producer, eachMessage: book });
      else for await (const order of consumer) await book(order, producer);
    },
    { restartOnError: true },
  );

  await placeOrders(new Producer(sim.clientOptions), 20);
  await sim.heal();
  await sim.until(
    async () => String((await sim.records("ledger")).at(-1)?.key) === "credit order-19",
  );
  const balance = (await sim.records("ledger")).reduce((sum, { value }) => sum + Number(value), 0);
  assert(balance === 0, `the ledger's balance is ${balance}`);
}

/**
 * @param {import("ottla").RawRecord} order
 * @param {import("ottla").Producer | import("ottla").Transaction} sender
 */
async function book({ key, value }, sender) {
  await sender.send({ topic: "ledger", key: `debit ${key}`, value: `-${value}` });
  await sender.send({ topic: "ledger", key: `credit ${key}`, value });
}
