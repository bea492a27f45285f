// The bug: a consumer that crashes before its commit gets the order again, and charges it again.
// The fix: the order's key makes the charge idempotent.
import assert from "node:assert/strict";
import { Consumer, Producer } from "ottla";
import { placeOrders } from "./shop.js";

/** @type {import("ottla/simulation").SimulateOptions} */
export const options = { topics: ["orders"], faults: ["brokers", "network", "processes"] };

/**
 * @param {import("ottla/simulation").Simulation} sim
 * @param {boolean} fixed
 */
export async function test(sim, fixed) {
  // Stands for a database, so it survives crashes.
  const charges = new Map();

  sim.process("shop", ({ clientOptions }) => placeOrders(new Producer(clientOptions), 100), {
    crashes: false,
  });
  sim.process(
    "billing",
    async ({ clientOptions }) => {
      const consumer = new Consumer({ ...clientOptions, groupId: "billing" });
      await consumer.subscribe({ topics: ["orders"] });
      await consumer.run({
        eachMessage: ({ key }) => {
          const order = String(key);
          if (fixed && charges.has(order)) return;
          charges.set(order, (charges.get(order) ?? 0) + 1);
        },
        onError: ({ error }) => sim.log(`cannot charge: ${error}`),
      });
    },
    { instances: 2 },
  );

  await sim.runFor(10_000);
  await sim.heal();
  await sim.until(() => charges.size === 100);
  for (const [order, count] of charges) assert(count === 1, `${order} was charged ${count} times`);
}
