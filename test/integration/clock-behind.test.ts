/** A machine that boots with a clock far in the past, as with a dead battery. */
import { afterEach, expect, it, vi } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";

const YEAR_BEHIND = "const now = Date.now; Date.now = () => now() - 365 * 86_400_000;";

afterEach(() => vi.unstubAllEnvs());

it("a sole voter that starts alone and a year behind waits, and keeps the offsets", async () => {
  await using cluster = await startCluster({ brokers: 2, voters: 1, topics: ["orders"] });
  await using admin = new Admin(cluster.clientOptions);
  await admin.alterGroupOffsets("billing", [{ topic: "orders", partition: 0, offset: 0 }]);
  for (const id of [2, 1]) await cluster.stopBroker(id);

  vi.stubEnv("NODE_OPTIONS", `--import=data:text/javascript,${encodeURIComponent(YEAR_BEHIND)}`);
  const started = cluster.startBroker(1).then(
    () => "ready",
    () => "never ready",
  );
  await expect
    .poll(() => cluster.logOf(1))
    .toContain("behind that of the cluster when it last ran");
  await cluster.killBroker(1);
  expect(await started).toBe("never ready");

  vi.unstubAllEnvs();
  for (const id of [1, 2]) await cluster.startBroker(id);
  expect(await admin.listGroupOffsets("billing")).toHaveLength(1);
});
