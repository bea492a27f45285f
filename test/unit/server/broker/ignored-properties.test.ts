import { expect, test } from "vitest";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import { Broker } from "../../../../src/server/broker/broker.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

function configWith(minInsyncReplicas: string) {
  return parseBrokerConfig(
    new Map([
      ["node.id", "1"],
      ["log.dirs", "/data"],
      ["listeners", "INTERNAL://node-1:9392,PLAINTEXT://node-1:9092"],
      ["controller.quorum.voters", "1@node-1:9392"],
      ["min.insync.replicas", minInsyncReplicas],
    ]),
  );
}

test("a broker tells once that the cluster has another min.insync.replicas than its properties", async () => {
  const memory = createMemoryPorts({ auto: false });
  const { logs, world } = memory;
  const warnings = () => logs.filter(({ message }) => message.includes("min.insync.replicas"));
  const live = async (minInsyncReplicas: string) => {
    const broker = await world.settle(Broker.start(memory.ports, configWith(minInsyncReplicas)));
    await world.runUntil(() => broker.health().ready, 60_000);
    await world.runFor(10_000);
    await world.settle(broker.shutdown());
    memory.restart();
  };
  await live("1");
  await live("1");
  expect(warnings()).toEqual([]);
  await live("2");
  expect(warnings()).toMatchObject([{ level: "warn", fields: { given: "2", inForce: "1" } }]);
});
