/** A tiered replica whose log must restart at the tiered end as soon as it is reopened. */
import { expect, onTestFinished, test, vi } from "vitest";
import type { RemoteLog } from "../../../../src/core/metadata/remote-logs.ts";
import { ReplicaTier } from "../../../../src/server/replication/replica-tier.ts";
import { image, partition, TOPIC_ID } from "./cluster-image.ts";
import { MemoryLog } from "./memory-logs.ts";
import { ReplicaCluster } from "./replica-cluster.ts";

const TIERED: RemoteLog = {
  revision: 1,
  manifest: null,
  tiered: true,
  startOffset: 7,
  endOffset: 7,
  lastEpoch: -1,
  sizeBytes: 0,
};

test.each([
  ["follower", 1],
  ["leader", 3],
] as const)(
  "a reopened %s takes its role only after its log has restarted",
  async (role, leader) => {
    const cluster = await ReplicaCluster.start();
    await cluster.begin(image([partition()]));
    const { manager, memory } = cluster.member(3);
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(ReplicaTier.prototype, "followerRestart").mockResolvedValue({
      offset: 7,
      producers: [],
    });
    vi.spyOn(ReplicaTier.prototype, "skipsTieredRecords").mockReturnValueOnce(true);
    const { resetTo } = MemoryLog.prototype;
    const resets = vi.spyOn(MemoryLog.prototype, "resetTo");
    resets.mockImplementation(async function (this: MemoryLog, offset) {
      await memory.ports.timers.sleep(500);
      await resetTo.call(this, offset);
    });

    cluster.log(3).fail();
    const remoteLogs = new Map([[TOPIC_ID, new Map([[0, TIERED]])]]);
    const state = partition({ leader, leaderEpoch: 2, partitionEpoch: 2 });
    cluster.publish(image([state], { remoteLogs }), 3);
    await cluster.until(() => manager.get(TOPIC_ID, 0)?.[role] !== undefined);

    expect(cluster.log(3).logEndOffset).toBe(7);
    expect(resets).toHaveBeenCalledTimes(1);
  },
);
