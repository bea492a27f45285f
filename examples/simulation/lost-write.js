// The bug: with acks 1 and leader.acks.enable, a leader acknowledges a record that no other broker has yet.
// The fix: leave acks at its default, "all".
import assert from "node:assert/strict";
import { Producer } from "ottla";
import { placeOrders } from "./shop.js";

/** @type {import("ottla/simulation").SimulateOptions} */
export const options = {
  topics: [{ name: "orders", configs: { "leader.acks.enable": true } }],
  faults: ["brokers", "network", "processes"],
};

/**
 * @param {import("ottla/simulation").Simulation} sim
 * @param {boolean} fixed
 */
export async function test(sim, fixed) {
  await placeOrders(new Producer({ ...sim.clientOptions, acks: fixed ? "all" : 1 }), 60);

  await sim.heal();
  const { size } = new Set((await sim.records("orders")).map(({ key }) => String(key)));
  assert(size === 60, `60 orders were acknowledged, and ${size} are stored`);
}
