import { it } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { Flow, PARTITIONS, partitions, TOPIC, verify, whole } from "../support/flow.ts";

it("three real brokers lose nothing when a leader is killed under writes, twice", async () => {
  await using cluster = await startCluster({ brokers: 3 });
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  await admin.createTopics([{ name: TOPIC, partitions: PARTITIONS, replicationFactor: 3 }]);
  const flow = new Flow(cluster);
  for (let kill = 0; kill < 2; kill++) {
    await flow.flows();
    const { controllerId } = await admin.describeCluster();
    const leader = (await partitions(admin)).find((each) => each.leader !== controllerId)?.leader;
    const victim = leader ?? controllerId;
    await cluster.killBroker(victim);
    await flow.flows();
    await cluster.startBroker(victim);
    await whole(admin);
  }
  await flow.stop();
  await verify(cluster, flow);
});
