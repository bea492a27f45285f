import { expect, test } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";

test("the broker logs an HTTP write with acks=0 that fails after its response", async () => {
  await using cluster = await startCluster({ brokers: 1 });
  await using admin = new Admin(cluster.clientOptions);
  await admin.createTopics([{ name: "small", configs: { "max.message.bytes": "1000" } }]);
  const { status } = await fetch(`${cluster.httpUrl}/api/v1/topics/small/records?acks=0`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ value: "x".repeat(2_000) }),
  });
  expect(status).toBe(200);
  await expect.poll(() => cluster.logOf(1)).toMatch(/small.*max.message.bytes.*acks=0 failed/);
});
