import { expect, test } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { simulate } from "../../src/simulation/index.ts";

test.each([
  ["describeTopics", (admin: Admin) => admin.describeTopics(["orders"])],
  ["listTopics", (admin: Admin) => admin.listTopics()],
])("an Admin that only calls %s outlives its bootstrap server", async (_, call) => {
  await simulate({ brokers: 3, topics: [{ name: "orders", partitions: 1 }] }, async (sim) => {
    const bootstrapServers = [...sim.clientOptions.bootstrapServers].slice(0, 1);
    const admin = new Admin({ ...sim.clientOptions, bootstrapServers });
    await call(admin);
    await sim.killBroker(sim.brokerIds[0]!);
    expect(await call(admin)).toMatchObject([{ name: "orders" }]);
  });
});
