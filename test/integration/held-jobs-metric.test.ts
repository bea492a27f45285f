import { afterEach, expect, it, vi } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";

const MONTH_AGO = "const now = Date.now; Date.now = () => now() - 30 * 86_400_000;";

afterEach(() => vi.unstubAllEnvs());

it("shows the bytes that a queue without workers keeps beyond the default retention", async () => {
  vi.stubEnv("NODE_OPTIONS", `--import=data:text/javascript,${encodeURIComponent(MONTH_AGO)}`);
  await using cluster = await startCluster({
    brokers: 1,
    topics: [{ name: "jobs", partitions: 1 }],
  });
  await using admin = new Admin(cluster.clientOptions);
  await using producer = new Producer(cluster.clientOptions);
  await admin.alterShareGroupOffsets("stopped", [{ topic: "jobs", partition: 0, startOffset: 0 }]);
  await producer.send({ topic: "jobs", value: "job", timestamp: Date.now() - 30 * 86_400_000 });
  await cluster.stopBroker(1);
  vi.unstubAllEnvs();
  await cluster.startBroker(1);
  await expect
    .poll(async () => (await fetch(`${cluster.httpUrl}/metrics`)).text(), { timeout: 60_000 })
    .toMatch(
      /^ottla_share_queue_held_bytes\{group="stopped",topic="jobs",partition="0",refused="false"\} [1-9]/m,
    );
});
