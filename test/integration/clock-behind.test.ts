/** A machine that boots with a clock far in the past, as with a dead battery. */
import { afterEach, expect, it, vi } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";

const YEAR_BEHIND = "const now = Date.now; Date.now = () => now() - 365 * 86_400_000;";

afterEach(() => vi.unstubAllEnvs());

it("a sole voter that starts alone and behind its last commit exits, and keeps the offsets", async () => {
  await using cluster = await startCluster({ brokers: 2, voters: 1, topics: ["orders"] });
  await using admin = new Admin(cluster.clientOptions);
  await admin.alterGroupOffsets("billing", [{ topic: "orders", partition: 0, offset: 0 }]);
  for (const id of [2, 1]) await cluster.stopBroker(id);

  vi.stubEnv("NODE_OPTIONS", `--import=data:text/javascript,${encodeURIComponent(YEAR_BEHIND)}`);
  // It may report that it is ready just before it leads the offsets topic.
  await cluster.startBroker(1).catch(() => undefined);
  await expect.poll(() => cluster.isRunning(1)).toBe(false);
  expect(cluster.logOf(1)).toContain("behind the last write to __consumer_offsets");
  expect(cluster.logOf(1)).toContain("start another node first");

  vi.unstubAllEnvs();
  for (const id of [1, 2]) await cluster.startBroker(id);
  expect(await admin.listGroupOffsets("billing")).toHaveLength(1);
});
