/** Deduplicated sends during faults, on virtual time. */
import { expect, test } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { simulate } from "../../src/simulation/index.ts";

test("a send to an offline partition fails with the reason, and blames no running broker", async () => {
  await simulate({ brokers: 3, checkDeterminism: false }, async (sim) => {
    await new Admin(sim.clientOptions).createTopics([{ name: "solo", assignment: [[3]] }]);
    const timeouts = { requestTimeoutMs: 5_000, deliveryTimeoutMs: 12_000 };
    const producer = new Producer({ ...sim.clientOptions, ...timeouts });
    const send = (id: string) =>
      producer.send({ topic: "solo", value: id, deduplication: { id, ttlMs: 60_000 } });
    await send("first");
    await sim.stopBroker(3);
    await expect(send("second")).rejects.toThrow("stored, but not yet in its topic");
  });
});
