/** Brokers die, stop, freeze and lose their disks while records flow. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { RawClient, rawBatch } from "../../tools/support/raw-client.ts";
import { Flow, PARTITIONS, partitions, TOPIC, verify, whole } from "../support/flow.ts";

let cluster: Cluster;
let admin: Admin;

beforeEach(async () => {
  cluster = await startCluster({ brokers: 3 });
  admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  await admin.createTopics([{ name: TOPIC, partitions: PARTITIONS, replicationFactor: 3 }]);
});

afterEach(async () => {
  await admin.close();
  await cluster.stop();
});

describe("failover", () => {
  it("loses nothing when the active controller is killed", async () => {
    const flow = new Flow(cluster);
    await flow.flows();
    const { controllerId } = await admin.describeCluster();
    await cluster.killBroker(controllerId);
    await flow.flows();
    await eventually("another controller is active", async () => {
      const now = (await admin.describeCluster()).controllerId;
      return now !== controllerId && now >= 0;
    });
    await cluster.startBroker(controllerId);
    await whole(admin);
    await flow.stop();
    await verify(cluster, flow);
  });

  it("fails no send when brokers are stopped in turn, and preferred leaders come back", async () => {
    const flow = new Flow(cluster);
    for (const id of cluster.brokerIds) {
      await flow.flows();
      expect(await cluster.stopBroker(id)).toBe(0);
      await flow.flows();
      await cluster.startBroker(id);
      await whole(admin);
    }
    await flow.stop();
    await verify(cluster, flow);
    await admin.electLeaders({ type: "preferred" });
    await eventually("preferred leaders lead", async () =>
      (await partitions(admin)).every(({ leader, replicas }) => leader === replicas[0]),
    );
  });

  it("goes on without a broker that is frozen, and takes it back", async () => {
    const flow = new Flow(cluster);
    await flow.flows();
    const victim = (await partitions(admin))[0]?.leader as number;
    cluster.freezeBroker(victim);
    await flow.flows();
    cluster.thawBroker(victim);
    await whole(admin);
    await flow.stop();
    await verify(cluster, flow);
  });

  it("rebuilds a broker whose disk was lost", async () => {
    const flow = new Flow(cluster);
    await flow.flows();
    await cluster.killBroker(3);
    await cluster.wipeBroker(3);
    await flow.flows();
    await cluster.startBroker(3);
    await whole(admin);
    await flow.stop();
    // What the others acknowledged is now on the new disk too: it serves alone.
    await cluster.killBroker(1);
    await verify(cluster, flow);
    await eventually("the wiped voter votes again", async () => {
      const { quorum } = await admin.describeCluster();
      return quorum?.voters.some(({ id }) => id === 3) === true;
    });
  });

  it("loses nothing when all brokers are killed at once", async () => {
    const flow = new Flow(cluster);
    for (let round = 0; round < 2; round++) {
      await flow.flows();
      await Promise.all(cluster.brokerIds.map((id) => cluster.killBroker(id)));
      await Promise.all(cluster.brokerIds.map((id) => cluster.startBroker(id)));
      await flow.flows();
    }
    await whole(admin);
    await flow.stop();
    await verify(cluster, flow);
  });

  it("answers a repeated batch with its first offset, from the next leader too", async () => {
    const batch = rawBatch([{ value: "once" }], {
      producerId: 800_000,
      producerEpoch: 0,
      baseSequence: 0,
    });
    const produce = async () => {
      const leader = (await partitions(admin))[0]?.leader as number;
      const raw = new RawClient(cluster.portsOf(leader).grpcPort);
      try {
        return { leader, result: await raw.produceOnceLed({ topic: TOPIC, batch }) };
      } finally {
        raw.close();
      }
    };
    // The ones before this killed brokers: two must be in the ISR once this one has killed its own.
    await eventually("every replica is in the ISR", async () =>
      (await partitions(admin)).every(({ isr, replicas }) => isr.length === replicas.length),
    );
    const first = await produce();
    expect(first.result.error).toBeNull();
    await cluster.killBroker(first.leader);
    await eventually("another broker leads", async () => {
      const leader = (await partitions(admin))[0]?.leader;
      return leader !== first.leader && leader !== -1;
    });
    let second = first;
    // Whoever told of the new leader may have heard of it before the leader itself.
    await eventually("the new leader knows that it leads", async () => {
      second = await produce();
      return second.result.error?.code !== "NOT_LEADER_OR_FOLLOWER";
    });
    expect(second.leader).not.toBe(first.leader);
    expect(second.result.error).toBeNull();
    expect(second.result.baseOffset).toBe(first.result.baseOffset);
  });
});
