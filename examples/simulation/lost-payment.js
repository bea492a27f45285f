// The bug: a consumer marks an order as seen, and crashes before a second transaction books it.
// The fix: one database transaction does both.
import assert from "node:assert/strict";
import { Consumer, Producer } from "ottla";
import { resetDatabase } from "./database.js";
import { placeOrders } from "./shop.js";

export { closeDatabase as close } from "./database.js";

const MARK = "INSERT INTO seen VALUES ($1) ON CONFLICT DO NOTHING RETURNING id";
const BOOK = "INSERT INTO payments VALUES ($1)";

/** @type {import("ottla/simulation").SimulateOptions} */
export const options = { brokers: 1, topics: ["orders"], faults: ["processes"] };

/**
 * @param {import("ottla/simulation").Simulation} sim
 * @param {boolean} fixed
 */
export async function test(sim, fixed) {
  const transaction = await resetDatabase(
    "CREATE TABLE seen (id text PRIMARY KEY); CREATE TABLE payments (id text)",
  );

  sim.process("cashier", async (context) => {
    const consumer = new Consumer({
      ...context.clientOptions,
      groupId: "cashiers",
      groupInstanceId: context.name,
    });
    await consumer.subscribe({ topics: ["orders"] });
    for await (const { key } of consumer) {
      const id = String(key);
      const isNew = await transaction(context, async (query) => {
        if ((await query(MARK, [id])).length === 0) return false;
        if (fixed) await query(BOOK, [id]);
        return true;
      });
      if (isNew && !fixed) await transaction(context, (query) => query(BOOK, [id]));
    }
  });

  /** @param {string} table */
  const count = async (table) => (await transaction({}, (query) => query(`TABLE ${table}`))).length;
  await placeOrders(new Producer(sim.clientOptions), 20);
  await sim.heal();
  await sim.until(async () => (await count("seen")) === 20);
  await sim.runFor(100);
  const payments = await count("payments");
  assert(payments === 20, `20 orders became ${payments} payments`);
}
