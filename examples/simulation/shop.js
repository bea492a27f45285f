// The producer of most examples.
import { setTimeout as sleep } from "node:timers/promises";

/**
 * Sends orders one after another, and resolves when the last one is acknowledged.
 * @param {import("ottla").Producer} producer
 * @param {number} count
 */
export async function placeOrders(producer, count) {
  for (let id = 0; id < count; id++) {
    await producer.send({ topic: "orders", key: `order-${id}`, value: "25" });
    await sleep(50);
  }
  await producer.close();
}
