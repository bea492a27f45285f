// The bug: without idempotence, a producer that retries after a lost response writes the record twice.
// The fix: leave enableIdempotence at its default.
import assert from "node:assert/strict";
import { Producer } from "ottla";
import { placeOrders } from "./shop.js";

/** @type {import("ottla/simulation").SimulateOptions} */
export const options = { topics: ["orders"], faults: ["brokers", "network", "processes"] };

/**
 * @param {import("ottla/simulation").Simulation} sim
 * @param {boolean} fixed
 */
export async function test(sim, fixed) {
  await placeOrders(new Producer({ ...sim.clientOptions, enableIdempotence: fixed }), 20);

  await sim.heal();
  const { length } = await sim.records("orders");
  assert(length === 20, `20 orders became ${length} records`);
}
