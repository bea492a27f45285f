import { expect, test } from "vitest";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import { Broker } from "../../../../src/server/broker/broker.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

const CONFIG = parseBrokerConfig(
  new Map([
    ["node.id", "1"],
    ["log.dirs", "/data"],
    ["listeners", "INTERNAL://node-1:9392"],
    ["controller.quorum.voters", "1@node-1:9392"],
  ]),
);

// It would end the session with the controller, and be sent again on the next.
test("what an administrator asks for and fits no message is refused", async () => {
  const { ports, world } = createMemoryPorts({ auto: false });
  const broker = await world.settle(Broker.start(ports, CONFIG));
  await world.runUntil(() => broker.health().ready, 60_000);
  const elect = (count: number) => {
    const topic = "n".repeat(249);
    const partitions = Array.from({ length: count }, (_, partition) => ({ topic, partition }));
    return world.settle(
      broker.controller("elect-leaders", { type: "preferred", partitions }, 1_000),
    );
  };
  expect((await elect(10)).partitions).toHaveLength(10);
  await expect(elect(60_000)).rejects.toMatchObject({ code: "LIMIT_EXCEEDED" });
  await world.settle(broker.shutdown());
});
