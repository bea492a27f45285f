// The bug: a queue worker does not await its work, so it accepts a job that a crash can still lose.
// The fix: the handler returns only when the work is done.
import { Producer, QueueConsumer } from "ottla";
import { placeOrders } from "./shop.js";

/** @type {import("ottla/simulation").SimulateOptions} */
export const options = { topics: ["orders"], faults: ["brokers", "network", "processes"] };

/**
 * @param {import("ottla/simulation").Simulation} sim
 * @param {boolean} fixed
 */
export async function test(sim, fixed) {
  const mailed = new Set();

  sim.process(
    "mailer",
    async ({ clientOptions, sleep }) => {
      const queue = new QueueConsumer({
        ...clientOptions,
        groupId: "receipts",
        topics: ["orders"],
      });
      await queue.run({
        eachMessage: async ({ key }) => {
          const mailing = sleep(100).then(() => mailed.add(String(key)));
          if (fixed) await mailing;
        },
      });
    },
    { instances: 2 },
  );

  await placeOrders(new Producer(sim.clientOptions), 20);
  await sim.heal();
  await sim.until(() => mailed.size === 20, { timeoutMs: 40_000 });
}
