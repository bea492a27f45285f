/** The SDK's reassignment methods against a real cluster. */
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { metadataApplied } from "../support/metadata-applied.ts";

const WAIT = { timeout: 120_000, interval: 100 };

let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 3 });
  const { bootstrapServers } = cluster;
  admin = new Admin({ bootstrapServers });
  await admin.createTopics([{ name: "t", assignment: [[1], [1], [1]] }]);
  await metadataApplied(cluster);
  await using producer = new Producer({ bootstrapServers });
  for (let index = 0; index < 30; index++) {
    await producer.send({ topic: "t", partition: index % 3, value: "x".repeat(100_000) });
  }
});

afterAll(async () => {
  await admin?.close();
  await cluster?.stop();
});

const until = (wanted: object) =>
  vi.waitFor(async () => expect(await admin.describeReassignment()).toMatchObject(wanted), WAIT);

test("a throttled job shows its progress, and can be cancelled", async () => {
  expect(await admin.describeReassignment()).toBeNull();
  const plan = await admin.planRebalance();
  expect(plan.brokers.map(({ after }) => after.replicas)).toEqual([1, 1, 1]);
  expect(plan.bytes).toBeGreaterThan(2_000_000);
  await admin.executeReassignment(plan, { throttleBytesPerSecond: 1_000 });
  await vi.waitFor(async () => {
    const job = await admin.describeReassignment();
    expect(job?.bytesMoved).toBeGreaterThan(0);
    expect(job?.timeLeftMs).toBeGreaterThan(0);
    expect(await admin.listPartitionReassignments()).toHaveLength(2);
  }, WAIT);
  await expect(admin.executeReassignment(plan)).rejects.toMatchObject({
    code: "REASSIGNMENT_IN_PROGRESS",
  });
  await admin.cancelReassignment();
  await until({ state: "cancelled", movesDone: 0, movesSkipped: 2 });
  await vi.waitFor(async () => expect(await admin.listPartitionReassignments()).toEqual([]), WAIT);
  // The next tests plan from the metadata of any broker.
  await metadataApplied(cluster);
});

test("the progress counts what a moving partition has gained since the plan", async () => {
  const plan = await admin.planReassignment([{ topic: "t", partition: 0, replicas: [1, 2] }]);
  await admin.executeReassignment(plan, { throttleBytesPerSecond: 1_000 });
  await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
  await producer.send({ topic: "t", partition: 0, value: "x".repeat(500_000) });
  await until({ bytesTotal: expect.toSatisfy((bytes) => bytes > plan.bytes + 500_000) });
  await admin.cancelReassignment();
  await until({ state: "cancelled" });
  await metadataApplied(cluster);
});

test("a refused plan or reassignment names the reason", async () => {
  const assignments = [{ topic: "t", partition: 0, replicas: [9] }];
  const plan = await admin.planReassignment(assignments);
  await expect(admin.executeReassignment({ ...plan, refusals: [] })).rejects.toThrow("broker 9");
  await expect(admin.alterPartitionReassignments(assignments)).rejects.toThrow("broker 9");
});

test("a decommission drains the broker, and unregisters it after it is killed", async () => {
  const plan = await admin.planDecommission(1);
  await admin.executeReassignment(plan, { throttleBytesPerSecond: 1_000 });
  await admin.throttleReassignment(null);
  await until({ state: "drained", bytesMoved: plan.bytes, bytesLeft: 0 });
  await cluster.killBroker(1);
  await until({ state: "completed" });
  await vi.waitFor(async () => {
    expect((await admin.describeCluster()).brokers.map(({ id }) => id)).toEqual([2, 3]);
  }, WAIT);
  const ends = [0, 1, 2].map((partition) => ({ topic: "t", partition, offset: "end" as const }));
  expect((await admin.listOffsets(ends)).map(({ offset }) => offset)).toEqual([11, 10, 10]);
});
